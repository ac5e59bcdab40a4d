import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { execute, temporaryDirectory } from '../testing/fixture.ts'

const program = `
  import { once } from 'node:events'
  import { isMainThread, parentPort } from 'node:worker_threads'
  import { SafeWorker } from '${new URL('./safe-worker.ts', import.meta.url)}'
  import { trimAllocator } from '${new URL('./trim-allocator.ts', import.meta.url)}'
  if (!isMainThread) {
    parentPort.postMessage('trimming')
    for (;;) trimAllocator()
  }
  for (let ms = 0; ms < 8; ms++) {
    const worker = new SafeWorker(new URL(import.meta.url), {})
    await once(worker, 'message')
    await new Promise(resolve => setTimeout(resolve, 2 * ms))
    await worker.terminate()
  }
  console.log('alive')`

test('terminating a thread that returns its memory does not abort the process', async () => {
  const file = join(temporaryDirectory(), 'main.mjs')
  writeFileSync(file, program)
  expect((await execute(process.execPath, [file])).stdout).toBe('alive\n')
})
