import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { execute, temporaryDirectory } from '../testing/fixture.ts'
import { loadGlibc } from './glibc.ts'

/** Starts a chain of safe and plain threads. Each prints whether it has glibc. */
const program = `
  import { writeSync } from 'node:fs'
  import { once } from 'node:events'
  import { parentPort, Worker, workerData } from 'node:worker_threads'
  import { loadGlibc } from '${new URL('./glibc.ts', import.meta.url)}'
  import { SafeWorker } from '${new URL('./safe-worker.ts', import.meta.url)}'
  if (parentPort !== null) await once(parentPort, 'message')
  writeSync(1, (loadGlibc() !== undefined) + ' ')
  const [next, ...rest] = workerData ?? process.argv.slice(2)
  const Thread = { safe: SafeWorker, plain: Worker }[next]
  if (Thread) new Thread(new URL(import.meta.url), { workerData: rest }).postMessage('go')`

test('koffi is not loaded in or below a thread that an application can terminate', async t => {
  t.skip(loadGlibc() === undefined, 'this system has no glibc')
  const file = join(temporaryDirectory(), 'main.mjs')
  writeFileSync(file, program)
  const { stdout } = await execute(process.execPath, [file, 'safe', 'safe', 'plain', 'safe'])
  expect(stdout).toBe('true true true false false ')
})
