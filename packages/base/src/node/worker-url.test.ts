// Tests the URLs of worker files, both in the source tree and in a built package.

import { expect, test } from 'vitest'
import { siblingUrl } from './worker-url.ts'

test('siblingUrl() uses the file extension of the calling module', () => {
  expect(siblingUrl('worker', 'file:///app/src/launch.ts').href).toBe('file:///app/src/worker.ts')
  expect(siblingUrl('worker', 'file:///app/dist/launch.js').href).toBe('file:///app/dist/worker.js')
  expect(siblingUrl('worker', 'file:///app/launch.ts?v=1').href).toBe('file:///app/worker.ts')
})
