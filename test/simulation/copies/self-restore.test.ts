import { expect, test } from 'vitest'
import { disasters, simulateSelfRestore } from './self-restore.ts'

test.each(disasters)('empty instances restore a cluster only when it has ended: %s', async kind => {
  const { failure, restores } = await simulateSelfRestore(1, kind)
  expect(failure).toBeUndefined()
  expect(restores).toBeGreaterThan(0)
})
