// The child process of the crash tests. It appends to a segment store on LMDB until it is killed,
// and prints `<log id> <offset>` to stdout whenever a log's durable end offset advances. Each batch
// is a function of its log and offset, so the test can compute the expected contents afterwards.

import { pathToFileURL } from 'node:url'
import { silentLogger } from '@klamm/base/env'
import { openLmdbEngine } from '../engine/lmdb-engine.ts'
import { openSegmentStore, type PartitionLog } from '../segments/segment-store.ts'
import { type MadeBatch, makeBatch } from './batches.ts'

export const crashLogs = ['log-0', 'log-1', 'log-2']
export const crashSegmentBytes = 2 * 1024 * 1024

/** Builds the batch that log `id` has at `baseOffset`. */
export function crashBatch(id: string, baseOffset: number): MadeBatch {
  const isLarge = baseOffset % 20 === 7
  return makeBatch({
    baseOffset,
    count: 1 + (baseOffset % 3),
    sizeBytes: 61 + ((baseOffset * 7919) % (isLarge ? 60_000 : 1_000)),
    seed: crashLogs.indexOf(id),
  })
}

async function write(directory: string, durability: 'fsync' | 'os'): Promise<void> {
  const engine = openLmdbEngine({ directory, durability })
  engine.allowJournal?.()
  const store = await openSegmentStore(engine, {
    log: silentLogger,
    segmentBytes: crashSegmentBytes,
    cacheBytes: 0,
    onFailure: error => {
      throw error
    },
  })
  const logs = crashLogs.map(id => store.log(id))
  for (const log of logs) log.onDurable = end => process.stdout.write(`${log.id} ${end}\n`)
  for (let round = 0; ; round++) {
    for (const log of logs) append(log)
    // Simulates retention, so that old segments are deleted while new ones are written.
    if (round % 50 === 0) for (const log of logs) advance(log)
    while (store.queuedBytes > 500_000) await logs[0]?.whenDurable(logs[0].logEndOffset)
    if (round % 10 === 0) await new Promise<void>(resolve => setImmediate(resolve))
  }
}

function append(log: PartitionLog): void {
  const { bytes, header } = crashBatch(log.id, log.logEndOffset)
  log.append(bytes, header)
}

function advance(log: PartitionLog): void {
  const offset = log.durableEndOffset - 2000
  if (offset > log.logStartOffset) log.setLogStartOffset(offset)
}

const [, script, directory, durability] = process.argv
if (script !== undefined && import.meta.url === pathToFileURL(script).href) {
  await write(directory ?? '', durability === 'os' ? 'os' : 'fsync')
}
