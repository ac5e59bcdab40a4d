// How much a broker rewrites after one `remove` or `erase`, beside an unrelated topic.
//
//   npm run bench -- erasure [--quick] [--shared]
//
// With `--shared` the queue gets jobs while the topic is written, so every file has some of them.

import { randomBytes } from 'node:crypto'
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { startCluster } from '@klamm/cluster'
import { markdownTable } from './report.ts'

const { values } = parseArgs({
  options: { quick: { type: 'boolean' }, shared: { type: 'boolean' } },
})
const value = randomBytes(100_000)
/** A store needs some seconds to delete its log, and has a quarter of this. */
const intervalMs = values.quick ? 1_000 : 16_000

/** The allocated bytes of each file of segments and job tables. */
function filesIn(directory: string): Map<string, number> {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter(path =>
    /(segment|jobs)-.*data\.mdb$/.test(path),
  )
  return new Map(
    paths.map(path => [
      path,
      512 * (statSync(join(directory, path), { throwIfNoEntry: false })?.blocks ?? 0),
    ]),
  )
}

async function newMegabytes(directory: string, work: () => Promise<unknown>): Promise<string> {
  const before = filesIn(directory)
  await work()
  const added = [...filesIn(directory)].filter(([path]) => !before.has(path))
  return (added.reduce((sum, [, bytes]) => sum + bytes, 0) / 1e6).toFixed(0)
}

async function measure(megabytes: number, dataDirectory: string): Promise<string[]> {
  const config = { 'klamm.queue.purge.interval.ms': intervalMs }
  await using cluster = await startCluster({ mode: 'process', zones: 1, dataDirectory, config })
  const queue = await cluster.client().queue('mail')
  const producer = cluster.client().producer()
  const [removed, erased] = [await queue.add('job', 1), await queue.add('job', 2)]
  for (let i = 0; i < megabytes; i++) {
    await producer.send({ topic: 'clicks', messages: Array(10).fill({ value }) })
    if (values.shared) await queue.add('job', i)
  }
  const afterRemove = await newMegabytes(dataDirectory, async () => {
    await queue.remove(removed.id)
    await sleep(4 * intervalMs)
  })
  const afterErase = await newMegabytes(dataDirectory, () => queue.erase({ id: erased.id }))
  return [`${megabytes}`, afterRemove, afterErase]
}

const rows: string[][] = []
for (const megabytes of values.quick ? [10] : [100, 1_000]) {
  const directory = mkdtempSync(join(tmpdir(), 'klamm-bench-erasure-'))
  try {
    rows.push(await measure(megabytes, directory))
  } finally {
    rmSync(directory, { recursive: true })
  }
}
console.log(
  markdownTable(['unrelated MB', 'MB of new files after remove', 'then after erase'], rows),
)
