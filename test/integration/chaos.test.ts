// One real fault, as `npm run chaos` inflicts many.

import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const main = fileURLToPath(new URL('../chaos/main.ts', import.meta.url))

test('a broker that is killed under load, before it has flushed, takes nothing with it', async () => {
  // Where nothing can be compiled it is killed at any moment.
  const faults = ['--fault', 'kill-before-flush', 'kill', '--minutes', '0']
  const load = ['--partitions', '2', '--send-pause-ms', '100']
  const { stdout } = await promisify(execFile)(process.execPath, [main, ...faults, ...load])
  expect(stdout).toMatch(/^round 1: kill/m)
  expect(stdout).toContain('all copies are equal')
})
