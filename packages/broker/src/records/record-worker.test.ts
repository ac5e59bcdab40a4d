import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execute, temporaryDirectory } from '@klamm/base/fixture'
import { rawBatch } from '@klamm/protocol/testing'
import { expect, test } from 'vitest'

const program = `
  import { readFileSync } from 'node:fs'
  import { PooledRecordWorker } from '${new URL('./record-worker.ts', import.meta.url)}'
  const worker = new PooledRecordWorker()
  const task = { kind: 'search', timestamp: 0, startOffset: 0, endOffset: 1 }
  const run = batch => worker.run({ ...task, batch })
  await run(new Uint8Array(0))
  const [batch, before, errors] = [readFileSync('batch'), process.memoryUsage.rss(), new Set()]
  for (let i = 0; i < 8; i++) errors.add((await run(batch)).outcome.error)
  const peakKiB = /VmHWM:\\s*(\\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))[1]
  const grownMiB = peakKiB / 1024 - before / 2 ** 20
  console.log(JSON.stringify({ errors: [...errors], grownMiB }))
  await worker[Symbol.asyncDispose]()`

test('batches that expand beyond the limit take the memory of one, however many come', async t => {
  t.skip(process.platform !== 'linux', 'the peak is read from /proc')
  const cwd = temporaryDirectory()
  const records = [{ offsetDelta: 0, value: new Uint8Array(65 * 2 ** 20) }]
  writeFileSync(join(cwd, 'batch'), rawBatch({ compression: 'zstd', records }))
  writeFileSync(join(cwd, 'main.mjs'), program)
  const { errors, grownMiB } = JSON.parse(
    (await execute(process.execPath, ['main.mjs'], { cwd })).stdout,
  )
  expect(errors).toEqual(['MESSAGE_TOO_LARGE'])
  expect(grownMiB).toBeLessThan(100)
})
