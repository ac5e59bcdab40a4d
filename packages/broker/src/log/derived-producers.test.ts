// The last stable offset and the aborted transactions of a log, compared with a plain model through
// truncation, deletion, moved batches and restarts.

import type { Random } from '@klamm/base'
import { silentLogger } from '@klamm/base/env'
import { seededTest, TestClock } from '@klamm/base/testing'
import { markerBatch, readBatchHeader } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { appendTo } from '../partition/testing/replica.ts'
import { MemoryEngine } from '../storage/engine/memory-engine.ts'
import { openSegmentStore } from '../storage/segments/segment-store.ts'
import { ReplicaLog } from './replica-log.ts'
import { committedRecords } from './testing/committed-records.ts'

/** One offset of the log. */
interface Entry {
  readonly producerId: number
  readonly kind: 'data' | 'commit' | 'abort'
}

async function opened(engine = new MemoryEngine()) {
  const store = await openSegmentStore(engine, {
    log: silentLogger,
    pageRows: 3,
    indexCacheBytes: 0,
    checkpointRows: 4,
    onFailure(error) {
      throw error
    },
  })
  const stored = store.log('orders-0')
  const log = new ReplicaLog(stored, new TestClock())
  const add = ({ producerId, kind }: Entry): void => {
    const baseOffset = log.logEndOffset
    const producer = { producerId, producerEpoch: 0 }
    if (kind === 'data') {
      const values = [`${baseOffset}`]
      appendTo(log, 1, { ...producer, baseSequence: baseOffset, isTransactional: true, values })
      return
    }
    const place = { baseOffset, partitionLeaderEpoch: 1, timestamp: 1 }
    const bytes = markerBatch({
      ...producer,
      ...place,
      isCommit: kind === 'commit',
      coordinatorEpoch: 7,
    })
    log.append(bytes, readBatchHeader(bytes))
  }
  const reopen = async () => {
    await store.close()
    return opened(engine)
  }
  return { stored, log, add, reopen }
}

/** The offset of the marker that decides the entry at `offset`; -1 if there is none. */
function markerOf(entries: readonly Entry[], offset: number): number {
  const { producerId } = entries[offset] as Entry
  return entries.findIndex((e, i) => i > offset && e.producerId === producerId && e.kind !== 'data')
}

function expectAsModel(log: ReplicaLog, entries: readonly Entry[], random: Random): void {
  const { logStartOffset: start, logEndOffset: end } = log
  const data = entries.flatMap(({ kind }, offset) =>
    kind === 'data' && offset >= start ? [offset] : [],
  )
  const stable = data.find(offset => markerOf(entries, offset) < 0) ?? end
  expect(log.transactions.lastStableOffset(start, end)).toBe(stable)
  const from = start + random.below(stable - start + 1)
  const committed = data.filter(offset => {
    return (
      offset >= from && offset < stable && entries[markerOf(entries, offset)]?.kind === 'commit'
    )
  })
  const read = committedRecords(log, { from, to: stable, maxBytes: random.below(600) })
  expect(read).toEqual(committed.map(String))
  for (const producerId of [1, 2, 3]) {
    const first = data.find(o => entries[o]?.producerId === producerId && markerOf(entries, o) < 0)
    expect(log.producers.producer(producerId)?.currentTxnFirstOffset).toBe(first)
  }
}

seededTest('a read_committed reader gets exactly the committed records', 12, async random => {
  let replica = await opened()
  const entries: Entry[] = []
  for (let step = 0; step < 120; step++) {
    const { log, stored, add } = replica
    const anyOffset = log.logStartOffset + random.below(entries.length - log.logStartOffset + 1)
    if (random.chance(0.05)) {
      entries.length = anyOffset
      await log.truncate(anyOffset)
    } else if (random.chance(0.04)) log.advanceStart(anyOffset)
    else if (random.chance(0.06)) replica = await replica.reopen()
    else if (random.chance(0.2)) {
      await stored.whenDurable(log.logEndOffset)
      log.checkpointHighWatermark(random.chance(0.5) ? log.logEndOffset : anyOffset)
    } else if (random.chance(0.07)) {
      // Rewrite a batch as space reclamation does. Its header does not show commit or abort.
      await stored.whenDurable(log.logEndOffset)
      const infos = [...log.batches(anyOffset, anyOffset + 1)]
      const { chunks } = log.read(anyOffset, 1, log.logEndOffset, true)
      await log.replace(
        infos,
        chunks.map(bytes => ({ bytes, header: readBatchHeader(bytes) })),
      )
    } else {
      const kind = random.pick(['data', 'data', 'data', 'commit', 'abort'] as const)
      entries.push({ producerId: 1 + random.below(3), kind })
      add(entries.at(-1) as Entry)
    }
    expectAsModel(replica.log, entries, random)
  }
})

test('a transaction is undecided until its marker is below the high watermark', async () => {
  const { log, add } = await opened()
  for (const producerId of [1, 2, 3]) add({ producerId, kind: 'data' })
  for (const producerId of [2, 1, 3]) add({ producerId, kind: 'commit' })
  const stable = [0, 1, 2, 3, 4, 5, 6].map(highWatermark => {
    log.transactions.committed(highWatermark)
    return log.transactions.lastStableOffset(0, highWatermark)
  })
  expect(stable).toEqual([0, 0, 0, 0, 0, 2, 6])
})

test('a truncated abort marker has no effect on a transaction that then commits', async () => {
  const { log, add } = await opened()
  add({ producerId: 1, kind: 'data' })
  add({ producerId: 1, kind: 'abort' })
  await log.truncate(1)
  expect(log.transactions.lastStableOffset(0, 1)).toBe(0)
  add({ producerId: 1, kind: 'commit' })
  add({ producerId: 2, kind: 'data' })
  add({ producerId: 2, kind: 'abort' })
  expect(log.abortedIn(0, 4)).toEqual([{ producerId: 2, firstOffset: 2 }])
})

test('the coordinator epoch of a deleted marker still fences after a restart', async () => {
  const { log, add, reopen } = await opened()
  add({ producerId: 1, kind: 'data' })
  add({ producerId: 1, kind: 'commit' })
  log.advanceStart(2)
  const { producers } = (await reopen()).log
  const marker = { producerId: 1, producerEpoch: 0, coordinatorEpoch: 6, isCommit: false }
  expect(producers.checkMarker(marker)).toBe('TRANSACTION_COORDINATOR_FENCED')
  expect(producers.producer(1)?.batches).toHaveLength(1)
})
