// Logs that are compacted while they are in use.

import { silentLogger } from '@klamm/base/env'
import { readRecords, splitBatches } from '@klamm/protocol'
import { malformedRecords } from '@klamm/protocol/testing'
import { expect, test, vi } from 'vitest'
import { ReplicaLog } from '../log/replica-log.ts'
import { describeEpochs } from '../partition/core/testing/describe.ts'
import {
  batchOf,
  brokers,
  damage,
  openReplica,
  partitionImage,
  type Replica,
  storeUnvalidated,
  takeDescriptors,
  topicId,
} from '../partition/testing/replica.ts'
import { appendProduced } from '../produce/append.ts'
import { pacerOn } from '../testing/pacer.ts'
import { settled } from '../testing/turns.ts'
import { type Cleaner, inlineCleaner } from './cleaner.ts'
import { CompactionTask } from './compaction-task.ts'
import { KeyOffsets } from './key-offsets.ts'

const backoffMs = 15_000

/** Everything but the last batch is compacted at the next round. */
const eager = {
  'cleanup.policy': 'compact',
  'segment.ms': '1',
  'min.cleanable.dirty.ratio': '0.01',
}

async function compacting(
  configs: Readonly<Record<string, string>> = eager,
  cleaner: Cleaner = inlineCleaner,
) {
  const replica = await openReplica(configs)
  const { clock, partition } = replica
  partition.lead(partitionImage({ replicas: [1], isr: [1] }), brokers)
  const current = new Set([partition])
  const failures: unknown[] = []
  const settings = { isEnabled: true, backoffMs, keyBytes: 10_000, maxBytesPerSecond: 1e9 }
  const task = CompactionTask.start({
    pacer: pacerOn(clock),
    clock,
    log: silentLogger,
    partitions: {
      get: (_topicId, index) => [...current].find(each => each.partitionIndex === index),
      [Symbol.iterator]: () => current.values(),
    },
    cleaner,
    settings: () => settings,
    onFailure: error => failures.push(error),
  })
  const produce = (key: string, value: string | null, producer = {}) => {
    const wallMs = clock.wallMs() - 1_000
    const options = { acks: 1, origin: 'client', zstdIsAllowed: true, wallMs } as const
    const batch = batchOf({ key, values: [value], timestamp: wallMs, ...producer })
    expect(appendProduced(partition, batch, options).error).toBe('NONE')
  }
  /** Advances the clock through one complete compaction round. */
  const pass = async () => {
    await settled()
    clock.advance(backoffMs)
    for (let i = 0; i < 50; i++) {
      await settled()
      clock.advance(1)
    }
  }
  const round = async () => {
    await pass()
    return recordsOf(replica)
  }
  return { ...replica, current, settings, task, failures, produce, pass, round }
}

function recordsOf({ partition: { log } }: Pick<Replica, 'partition'>): string[] {
  const { chunks } = log.read(log.logStartOffset, 1e9, log.logEndOffset, true)
  const text = (bytes: Uint8Array | null) => (bytes === null ? '' : new TextDecoder().decode(bytes))
  return chunks.flatMap(splitBatches).flatMap(batch => {
    return [...readRecords(batch)].map(r => `${r.offset} ${text(r.key)}=${text(r.value)}`)
  })
}

test('removes a key’s older records, preserves offsets, and leaves a clean log unchanged', async () => {
  const { clock, partition, task, failures, produce, round } = await compacting()
  for (let i = 0; i < 9; i++) produce(`k${i % 3}`, `${i}`)
  await settled()
  expect(await round()).toEqual(['5 k2=5', '6 k0=6', '7 k1=7', '8 k2=8'])
  expect(partition.log).toMatchObject({ logStartOffset: 0, logEndOffset: 9, cleanEndOffset: 8 })
  const { sizeBytes } = partition.log
  expect(await round()).toHaveLength(4)
  expect(partition.log.sizeBytes).toBe(sizeBytes)
  produce('k1', '9')
  await settled()
  expect(await round()).toEqual(['6 k0=6', '7 k1=7', '8 k2=8', '9 k1=9'])
  await task[Symbol.asyncDispose]()
  expect([clock.pendingTimers, failures]).toEqual([0, []])
})

test('a round scans an idle log once, however many passes another log needs', async () => {
  const { partition, current, settings, task, produce, round } = await compacting()
  const idle = (await openReplica(eager)).partition
  current.add(Object.defineProperty(idle, 'partitionIndex', { value: 1 }))
  const [scans, passes] = [vi.spyOn(idle.log, 'batches'), vi.spyOn(partition.log, 'compactedTo')]
  settings.keyBytes = KeyOffsets.bytesFor(2)
  for (let i = 0; i < 9; i++) produce('k', `${i}`)
  await settled()
  expect(await round()).toEqual(['7 k=7', '8 k=8'])
  expect(passes.mock.calls.length).toBeGreaterThan(1)
  expect(scans).toHaveBeenCalledOnce()
  await task[Symbol.asyncDispose]()
})

test('does not compact a log with cleanup.policy=delete', async () => {
  const { task, produce, round } = await compacting({ ...eager, 'cleanup.policy': 'delete' })
  for (let i = 0; i < 5; i++) produce('k', `${i}`)
  await settled()
  expect(await round()).toHaveLength(5)
  await task[Symbol.asyncDispose]()
})

test('compaction can be disabled and re-enabled at run time', async () => {
  const { settings, task, produce, round } = await compacting()
  settings.isEnabled = false
  for (let i = 0; i < 5; i++) produce('k', `${i}`)
  await settled()
  expect(await round()).toHaveLength(5)
  settings.isEnabled = true
  expect(await round()).toEqual(['3 k=3', '4 k=4'])
  await task[Symbol.asyncDispose]()
})

test('raising the rate limit ends a wait that the old limit caused', async () => {
  const { settings, task, produce, round } = await compacting()
  settings.maxBytesPerSecond = 0
  for (let i = 0; i < 5; i++) produce('k', `${i}`)
  await settled()
  expect(await round()).toHaveLength(5)
  settings.maxBytesPerSecond = 1e9
  expect(await round()).toEqual(['3 k=3', '4 k=4'])
  await task[Symbol.asyncDispose]()
})

test('a restart rebuilds the same leader epochs and producer state from a compacted log', async () => {
  const { store, clock, partition, task, produce, round } = await compacting()
  const producer = { producerId: 7, producerEpoch: 0 }
  for (let i = 0; i < 8; i++) produce('k', `${i}`, { ...producer, baseSequence: i })
  partition.lead(partitionImage({ replicas: [1], isr: [1], leaderEpoch: 4 }), brokers)
  for (let i = 8; i < 12; i++) produce('k', `${i}`)
  await settled()
  expect(await round()).toEqual(['10 k=10', '11 k=11'])
  const rebuilt = new ReplicaLog(store.log(`${topicId}-0`), clock)
  expect(describeEpochs(rebuilt.epochs)).toEqual(describeEpochs(partition.log.epochs))
  const sequences = (log: ReplicaLog) => {
    return log.producers.producer(7)?.batches.map(batch => [batch.firstSequence, batch.baseOffset])
  }
  expect(sequences(rebuilt)).toEqual(sequences(partition.log))
  expect(sequences(rebuilt)).toHaveLength(5)
  await task[Symbol.asyncDispose]()
})

test('abandons the compaction of a log that is truncated, removed or corrupt', async () => {
  for (const event of ['cut', 'gone', 'damaged'] as const) {
    let onClean = (): void => undefined
    const cleaner: Cleaner = {
      ...inlineCleaner,
      async clean(taskOf) {
        onClean()
        return inlineCleaner.clean(taskOf)
      },
    }
    const replica = await compacting(eager, cleaner)
    const { partition, current, task, failures, produce, round } = replica
    for (let i = 0; i < 5; i++) produce('k', `${i}`)
    await settled()
    onClean = () => {
      if (event === 'cut') void partition.log.truncate(4)
      if (event === 'gone') current.clear()
      if (event === 'damaged') damage(replica)
    }
    if (event === 'damaged') onClean()
    if (event === 'damaged') {
      await expect(round()).rejects.toThrow('a test says so')
      expect(replica.damages).toHaveLength(1)
    } else expect((await round()).length, event).toBe(event === 'cut' ? 4 : 5)
    expect([failures, partition.log.cleanEndOffset], event).toEqual([[], 0])
    await task[Symbol.asyncDispose]()
  }
})

function baseOffsetsOf({ partition: { log } }: Pick<Replica, 'partition'>): number[] {
  const batches = [...log.batches(log.logStartOffset, log.logEndOffset)]
  return batches.filter(({ recordCount }) => recordCount > 0).map(({ baseOffset }) => baseOffset)
}

test.each(Object.entries(malformedRecords))(
  'a stored batch with %s is retained, supersedes no key, and does not stop compaction',
  async (_what, malformed) => {
    const { partition, task, failures, produce, pass } = await compacting()
    produce('k', 'the malformed batch has this key too')
    produce('other', 'old')
    storeUnvalidated(partition, { ...malformed, compression: 'gzip' })
    const next = partition.log.logEndOffset
    produce('other', 'new')
    produce('last', 'x')
    await pass()
    expect(baseOffsetsOf({ partition })).toEqual([0, 2, next, next + 1])
    await task[Symbol.asyncDispose]()
    expect(failures).toEqual([])
  },
)

test('records without a timestamp wait for min.compaction.lag.ms from their append', async () => {
  const replica = await compacting({ ...eager, 'min.compaction.lag.ms': '100000' })
  const { clock, partition, task, pass } = replica
  clock.wallNowMs += 1_000_000
  for (let i = 0; i < 3; i++) storeUnvalidated(partition, { baseTimestamp: -1 })
  await pass()
  expect(baseOffsetsOf(replica)).toEqual([0, 1, 2])
  clock.wallNowMs += 100_000
  await pass()
  expect(baseOffsetsOf(replica)).toEqual([1, 2])
  await task[Symbol.asyncDispose]()
})

test('a timestamp in the far future does not stop compaction', async () => {
  const replica = await compacting()
  storeUnvalidated(replica.partition, { baseTimestamp: 2n ** 63n - 1n })
  for (let i = 0; i < 3; i++) replica.produce('k', `${i}`)
  expect(await replica.round()).toEqual(['2 k=1', '3 k=2'])
  await replica.task[Symbol.asyncDispose]()
})

test('with default configs, a value goes a week after a tombstone that ends the log', async () => {
  const replica = await compacting({ 'cleanup.policy': 'compact' })
  const { clock, partition, settings, task, failures, produce, round } = replica
  // Each pass takes only a few keys.
  settings.keyBytes = KeyOffsets.bytesFor(2)
  const others = Array.from({ length: 12 }, (_, i) => `${i + 1} k${i}=v`)
  produce('ann', 'secret')
  for (const i of others.keys()) produce(`k${i}`, 'v')
  produce('ann', null)
  clock.wallNowMs += 6 * 86_400_000
  expect(await round()).toContain('0 ann=secret')
  clock.wallNowMs += 2 * 86_400_000
  await round()
  expect(await round()).toEqual([...others, '13 ann='])
  produce('bob', 'v')
  clock.wallNowMs += 8 * 86_400_000
  expect(await round()).toEqual([...others, '14 bob=v'])
  expect([partition.log.logEndOffset, failures]).toEqual([15, []])
  await task[Symbol.asyncDispose]()
})

test('without a free file descriptor, a log is compacted in a later round', async () => {
  const { partition, task, failures, damages, produce, pass, round } = await compacting()
  for (let i = 0; i < 3; i++) produce('k', `${i}`)
  const free = takeDescriptors(partition)
  await pass()
  expect([partition.log.cleanEndOffset, failures, damages]).toEqual([0, [], []])
  free()
  expect(await round()).toEqual(['1 k=1', '2 k=2'])
  await task[Symbol.asyncDispose]()
})
