// A short run of `npm run suite -- chaos` that injects one real fault.

import { fileURLToPath } from 'node:url'
import { execute } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { bundledCommand } from '../package/bundled.ts'

const main = fileURLToPath(new URL('../../chaos/main.ts', import.meta.url))

test('no acknowledged record is lost when a broker is killed under load before a flush', async () => {
  // Without a C compiler only `kill` is available, which kills the broker at an arbitrary moment.
  const faults = ['--fault', 'kill-before-flush', 'kill', '--minutes', '0']
  const load = ['--partitions', '2', '--send-pause-ms', '100']
  const args = [main, ...faults, ...load, '--klamm', bundledCommand]
  const { stdout } = await execute(process.execPath, args)
  expect(stdout).toMatch(/^round 1: kill/m)
  expect(stdout).toContain('the client history is consistent, and all replicas match')
})
