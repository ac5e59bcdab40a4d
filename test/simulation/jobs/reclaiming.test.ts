// How a store's log is reclaimed, and what the topic's retention keeps of it.

import { StorageError } from '@klamm/base/env'
import { expect, onTestFinished, test } from 'vitest'
import { saveMeta } from '../../../packages/broker/src/jobs/state/meta.ts'
import { IndexedReplicas } from '../../../packages/broker/src/log-index/indexed-replicas.ts'
import { method } from '../mutations/patching.ts'
import { AgingStore, simulateAging } from './aging.ts'
import { StoreCluster } from './store-cluster.ts'

async function start(historyJobs: number, brokers = 1): Promise<AgingStore> {
  const group = { 'klamm.history.jobs': historyJobs }
  const store = new AgingStore(await StoreCluster.start({ brokers, group }))
  store.dataBytes = 10_000
  return store
}

async function runRounds(store: AgingStore, rounds: number, jobs: number, pauseMs: number) {
  for (let i = 0; i < rounds; i++) {
    await store.run(jobs)
    await store.site.runFor(pauseMs)
  }
}

test('an old store keeps its log small and copies little, while its leaders crash', async () => {
  expect((await simulateAging(1)).failure).toBeUndefined()
})

test('history that will expire is not copied, and pauses between jobs change nothing', async () => {
  using store = await start(400)
  await runRounds(store, 60, 40, 8_000)
  await store.checkSize()
  expect(store.appended.byReclaiming).toBeLessThan(0.01 * store.appended.byJobs)
})

test('a small history is copied after a burst, for at most an eighth of what that frees', async () => {
  using store = await start(10)
  await runRounds(store, 5, 100, 10_000)
  const { appended, rewritten } = store
  expect(appended.byReclaiming).toBeGreaterThan(0.05 * appended.byJobs)
  expect(appended.byReclaiming).toBeLessThan(1.25 * rewritten.bytes)
  expect(rewritten.bytes).toBeLessThan(appended.byJobs / 8)
})

test('reclaiming keeps up with a load that leaves it no turn', async () => {
  using store = await start(0)
  await store.addDelayed(200)
  onTestFinished(method(IndexedReplicas.prototype, 'wakeInBackground', () => () => {}))
  const ends: number[] = []
  while (ends.push(store.log.logEndOffset) <= 100) {
    await runRounds(store, 1, 20, 2_000)
    // A deletion follows its copies within 6 s.
    const earlierBytes = store.log.bytesBefore(ends.at(-3) ?? 0)
    expect(earlierBytes).toBeLessThan(4 * (await store.liveBytes()) + 530_000)
  }
  expect(store.appended.byReclaiming).toBeLessThan(0.5 * store.appended.byJobs)
  store.checkReplay()
})

test('rows that were logged many times with one value are not copied for ever', async () => {
  using store = await start(0)
  await store.addDelayed(1)
  for (let i = 0; i < 50; i++)
    store.leader.change(({ rows }) => rows.set(`y${i % 10}`, 'x'.repeat(100_000)))
  await store.site.runFor(15_000)
  await store.checkSize()
  const { logEndOffset } = store.log
  await store.site.runFor(15_000)
  expect(store.log.logEndOffset).toBe(logEndOffset)
  store.checkReplay()
})

test('an old commit that is corrupt is replaced, and the store stays online', async () => {
  using store = await start(0)
  await store.addDelayed(100)
  const { log } = store
  const corrupt = log.logEndOffset - 1
  const read = log.read.bind(log)
  log.read = (offset, ...rest) => {
    if (offset === corrupt) throw new StorageError('corrupt', 'a wrong checksum')
    return read(offset, ...rest)
  }
  await runRounds(store, 8, 40, 8_000)
  expect(log.logStartOffset).toBeGreaterThan(corrupt)
  expect(await store.site.counts()).toEqual({ delayed: 100 })
  store.checkReplay()
})

test('a demand deletes a log without garbage within its retention, under a new leader', async () => {
  using store = await start(0, 3)
  const { site } = store
  await store.configure({ 'retention.ms': 3_600_000 })
  await store.addDelayed(100)
  const offset = store.demandReclaim()
  await site.settle(store.leader.committed())
  site.cluster.crash(store.leader.partition.brokerId, 'process')
  await runRounds(store, 1, 1, 15_000)
  expect(store.log.logStartOffset).toBe(offset)
  expect(store.leader.store.meta.reclaimBelow).toBeUndefined()
  store.checkReplay()
})

test('an idle store deletes its log when the retention ends, or is lowered', async () => {
  using store = await start(0)
  await store.configure({ 'retention.ms': 100_000 })
  await runRounds(store, 2, 50, 49_000)
  expect(store.log.logStartOffset).toBe(0)
  await store.site.runFor(60_000)
  await store.checkSize()

  await runRounds(store, 3, 50, 10_000)
  expect(store.log.sizeBytes).toBeGreaterThan(1_500_000)
  await store.configure({ 'retention.ms': 1_000 })
  await store.site.runFor(10_000)
  await store.checkSize()
})

test.each([-1, 3_600_000])('retention.bytes limits a retention.ms of %i', async ms => {
  using store = await start(0)
  await store.configure({ 'retention.ms': ms, 'retention.bytes': 2_000_000 })
  await runRounds(store, 15, 40, 8_000)
  expect(store.log.sizeBytes).toBeGreaterThanOrEqual(2_000_000)
  await store.checkSize(2_000_000)
})

test('an idle store at its retention.bytes does not push out its records', async () => {
  using store = await start(0)
  await store.configure({ 'retention.ms': -1, 'retention.bytes': 1_000_000 })
  await store.site.counts()
  while (store.log.sizeBytes < 960_000) store.leader.change(saveMeta)
  await store.addDelayed(5)
  await store.site.runFor(20_000)
  const { logEndOffset } = store.log
  await store.site.runFor(20_000)
  expect(store.log.logEndOffset).toBe(logEndOffset)
})

test("neither a producer's timestamp nor a clock that was ahead decides what is kept", async () => {
  using store = await start(0)
  const { site } = store
  await store.configure({ 'retention.ms': 60_000 })
  const messages = [{ value: 'old', timestamp: 1 }]
  await site.settle(site.kafka.producer().send({ topic: 'q', messages }))
  store.leader.change(changing => {
    changing.nowMs += 86_400_000
    changing.rows.set('y', '1')
  })
  await runRounds(store, 4, 50, 10_000)
  expect(store.log.logStartOffset).toBe(0)
  await site.runFor(70_000)
  await store.checkSize()
})

test('the history of jobs that arrive one at a time is not copied', async () => {
  using store = await start(2_000)
  store.dataBytes = 750
  await runRounds(store, 3_500, 1, 10)
  expect(store.log.logStartOffset).toBeGreaterThan(0)
  expect(store.appended.byReclaiming).toBeLessThan(0.02 * store.appended.byJobs)
})
