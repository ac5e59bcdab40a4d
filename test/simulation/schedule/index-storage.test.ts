// The stored index is derived data: it is resumed after a restart, rebuilt if it is corrupt or does
// not match its log, and deleted with its replica.

import { afterEach, expect, test, vi } from 'vitest'
import { ScheduleIndex } from '../../../packages/broker/src/schedule/core/schedule-index.ts'
import { indexProblem } from './index-checker.ts'
import { later, ScheduleCluster } from './schedule-cluster.ts'

afterEach(() => vi.restoreAllMocks())

const name = 'schedule-1'
const ids = (count: number, prefix = '') => Array.from({ length: count }, (_, i) => `${prefix}${i}`)

/** Schedules jobs that are due in a minute, and waits until their index is stored. */
async function schedule(site: ScheduleCluster, all: readonly string[]): Promise<void> {
  const headers = { 'klamm.at': site.wallMs + 60_000 }
  const jobs = all.map(id => ({ id, headers }))
  await site.produce(jobs, { producerId: -1, producerEpoch: -1, baseSequence: -1 })
  await site.runFor(3_000)
}

test('a restart reads only the part of the log that the stored index lacks', async () => {
  const site = await ScheduleCluster.start()
  await schedule(site, ids(100))
  await site.produce([{ id: '7', value: null }])
  site.cluster.crash(1, 'power')
  const apply = vi.spyOn(ScheduleIndex.prototype, 'apply')
  await site.recover()
  expect(await site.describe({ maxEntries: 0 })).toMatchObject({ count: 99 })
  expect(apply.mock.calls.map(([, { offset }]) => offset)).toEqual([100])
})

test.for(['flipBit', 'dropKey'] as const)('no job is lost after %s in the index', async damage => {
  const site = await ScheduleCluster.start()
  const { disk } = site.cluster.node(1)
  const expected: string[] = []
  for (let round = 0; round < 8; round++) {
    await schedule(site, ids(3, `${round}-`))
    expected.push(...ids(3, `${round}-`))
    site.cluster.crash(1, 'process')
    expect(disk[damage](name)).toBeDefined()
    await site.runFor(60_000)
    await site.recover()
    await site.runFor(200)
    expect(site.values().sort()).toEqual(expected)
    expect(indexProblem(site.leader(later)!)).toBeUndefined()
  }
  expect(site.cluster.failures).toEqual([])
})

test('an index that is ahead of its log is rebuilt', async () => {
  const site = await ScheduleCluster.start()
  const { disk } = site.cluster.node(1)
  await schedule(site, ids(3, 'old-'))
  await site.settle(site.cluster.stop(1, 0))
  const before = disk.image()
  await site.recover()
  await schedule(site, ids(3, 'lost-'))
  site.cluster.crash(1, 'power')
  const { durable, visible } = disk.file(name)
  disk.restore(before)
  Object.assign(disk.file(name), { durable, visible })
  await site.recover()
  await schedule(site, ids(5, 'new-'))
  expect((await site.describe()).ids).toEqual([...ids(3, 'old-'), ...ids(5, 'new-')])
})

test('a moved replica and a deleted topic leave no index, even on a broker that was down', async () => {
  const site = await ScheduleCluster.start({ brokers: 3 })
  const withIndex = () =>
    site.cluster.brokerIds.filter(id => site.cluster.node(id).disk.names.includes(name))
  await schedule(site, ids(10))
  expect(withIndex()).toEqual([1, 2, 3])
  const moves = [{ topic: later, partition: 0, replicas: [2, 3] }]
  await site.settle(site.admin.alterPartitionReassignments(moves))
  await site.runFor(1_000)
  expect(withIndex()).toEqual([2, 3])
  expect(await site.describe()).toMatchObject({ count: 10 })
  await site.settle(site.cluster.stop(3, 5_000))
  await site.settle(site.admin.deleteTopics({ topics: [later] }))
  await site.recover()
  await site.runFor(1_000)
  expect(withIndex()).toEqual([])
})

test('the index of a deleted topic is removed from a file shared with other topics', async () => {
  const site = await ScheduleCluster.start()
  const keyCount = () => site.cluster.node(1).disk.file(name).durable.size
  await site.create('other', { 'klamm.schedule.target': 'q' })
  await schedule(site, ids(3_000))
  expect(keyCount()).toBeGreaterThan(6_000)
  await site.settle(site.admin.deleteTopics({ topics: [later] }))
  await site.runFor(1_000)
  expect(keyCount()).toBeLessThan(5)
})

test('with its default configs a schedule topic shrinks to the jobs that still wait', async () => {
  const site = await ScheduleCluster.start()
  await site.produce([{ id: 'waits', headers: { 'klamm.at': site.wallMs + 1e9 } }])
  for (let round = 0; round < 3; round++) {
    await site.produce(ids(500, `${round}-`).map(id => ({ id, value: 'x'.repeat(100) })))
    await site.runFor(330_000)
  }
  expect(site.values()).toHaveLength(1_500)
  const keys = site.records(later).map(({ key }) => key)
  expect(keys.filter(key => /^(waits|0-)/.test(`${key}`))).toEqual(['waits'])
  // The last batch of a log is not compacted yet, so the move record that it deletes stays too.
  const live = site.records(later).filter(({ value }) => value !== null)
  expect(live.map(({ key }) => key)).toEqual(['waits', expect.stringContaining('__klamm.move')])
})

test('idle schedule partitions cause no more events than other partitions', async () => {
  const eventsWith = async (configs: Record<string, string>): Promise<number> => {
    const site = await ScheduleCluster.start()
    await site.create('many', configs, Array(300).fill([1]))
    await schedule(site, ids(1))
    const { scheduler } = site.world
    const before = scheduler.eventCount
    await site.runFor(20_000)
    return scheduler.eventCount - before
  }
  const ordinary = await eventsWith({})
  expect(await eventsWith({ 'klamm.schedule.target': 'q' })).toBeLessThan(ordinary + 20)
})
