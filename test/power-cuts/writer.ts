// The process whose power is cut. It exercises a segment store and a Raft store on one disk, and
// reports which writes are durable. Usage: `node writer.ts DIRECTORY SEED ROUNDS DURABILITY [BUG]`

import { openSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { type Random, seededRandom } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import { TestClock } from '@klamm/base/testing'
import { openLmdbEngine } from '../../packages/broker/src/storage/engine/lmdb-engine.ts'
import { openRaftStore } from '../../packages/broker/src/storage/raft/raft-store.ts'
import { indexName } from '../../packages/broker/src/storage/segments/index-file.ts'
import {
  openSegmentStore,
  type PartitionLog,
} from '../../packages/broker/src/storage/segments/segment-store.ts'
import {
  firstRaftState,
  raftHistory,
} from '../../packages/broker/src/storage/testing/raft-writes.ts'
import { CompactedLog } from './compacted-log.ts'
import { erase } from './erasure.ts'
import { batchAt, logIds, maxOpenFiles, reportFile, storeOptions } from './test-data.ts'
import { reportingWhenFlushed } from './when-flushed.ts'

const [, , directory = '', seed = '1', rounds = '100', durability = 'fsync', bug = ''] =
  process.argv
const injected = bug === '' ? undefined : (await import('./bugs.ts')).bugNamed(bug)
injected?.apply()
const reports = openSync(join(directory, reportFile), 'a')
const reportNow = (line: string): number => writeSync(reports, `${line}\n`)

const fail = (error: unknown): never => {
  throw error
}
const random = seededRandom(`writer ${seed}`)
/** Small, because so are the segments. */
const journalSizes = { fileBytes: 64 * 1024, afterCommits: 1 }
const common = { directory, maxOpenFiles, journalSizes }
const { engine, report } =
  durability === 'os'
    ? reportingWhenFlushed(
        openLmdbEngine({ ...common, durability, bootId: 'before the cut' }),
        reportNow,
      )
    : {
        engine: openLmdbEngine({ ...common, durability: 'fsync' }),
        report: reportNow,
      }
const clock = new TestClock()
const raft = openRaftStore(engine, 'raft')
raft.load()
await raft.format(firstRaftState)
const options = { log: silentLogger, clock, onFailure: fail, ...storeOptions }
const store = await openSegmentStore(engine, options)
const epochs = new Map(logIds.map(id => [id, 1]))
const logs = logIds.map(id => store.log(id))
for (const log of logs) log.onDurable = end => report(`end ${log.id} ${end}`)
const compacted = await CompactedLog.open(store, { report, onFailure: fail })

// The writes of erasures would make the cuts that reveal other bugs rarer.
const erases = injected === undefined || injected.needsErasure === true
const erasures = erase(erases ? 2 : 0, engine, store, reportNow)
const history = raftHistory()
for (let round = 1; round <= Number(rounds); round++) {
  if (round === 20) engine.allowJournal?.()
  if (round % 10 === 0) await appendOneByOne(random.pick(logs), random.below(40))
  for (const log of logs) if (random.chance(0.7)) append(log, 1 + random.below(6))
  if (random.chance(0.7)) compacted.append()
  compacted.tick()
  clock.advance(150)
  const log = random.pick(logs)
  if (random.chance(0.05)) truncate(log, random)
  if (random.chance(0.1)) advanceLogStart(log, random)
  if (random.chance(0.2)) await store.reclaim(random.chance(0.3) ? 1e9 : undefined)
  writeRaft(round)
  if (round >= 30) await erasures.next()
  if (random.chance(0.5)) await log.whenDurable(log.logEndOffset).catch(() => {})
}
for await (const _ of erasures) {
  clock.advance(150)
  await nodeClock.sleep(1)
}
await Promise.all(logs.map(log => log.whenDurable(log.logEndOffset)))
await compacted[Symbol.asyncDispose]()
await store.close()
// Simulate the first start on data written by release 0.1.0, which has no index.
await engine.drop(indexName)
await (await openSegmentStore(engine, { ...options, checkpointRows: 25 })).close()
await raft.close()
await engine.close()

function append(log: PartitionLog, count: number): void {
  for (let i = 0; i < count; i++) {
    const { bytes, header } = batchAt(log.id, log.logEndOffset, epochs.get(log.id) ?? 1)
    log.append(bytes, header)
  }
}

/** Makes small commits, which go to the journal. */
async function appendOneByOne(log: PartitionLog, count: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    append(log, 1)
    await log.whenDurable(log.logEndOffset)
  }
}

/** Truncates the log, as a follower does when it has records that its new leader lacks. */
function truncate(log: PartitionLog, random: Random): void {
  const { logStartOffset, logEndOffset } = log
  const from = log.batchAt(logStartOffset + random.below(logEndOffset - logStartOffset + 1))
  if (from === undefined || from.baseOffset < logStartOffset) return
  const epoch = (epochs.get(log.id) ?? 1) + 1
  epochs.set(log.id, epoch)
  report(`cutSoon ${log.id} ${from.baseOffset}`)
  log
    .truncate(from.baseOffset)
    .then(() => report(`cut ${log.id} ${from.baseOffset} ${epoch}`), fail)
}

function advanceLogStart(log: PartitionLog, random: Random): void {
  const { logStartOffset, durableEndOffset } = log
  if (durableEndOffset <= logStartOffset) return
  const offset = logStartOffset + random.below(durableEndOffset - logStartOffset)
  report(`startSoon ${log.id} ${offset}`)
  log.setLogStartOffset(offset).then(() => report(`start ${log.id} ${offset}`), fail)
}

function writeRaft(number: number): void {
  reportNow(`soon raft ${number}`)
  raft.write(history.next().value.write).then(() => reportNow(`done raft ${number}`), fail)
}
