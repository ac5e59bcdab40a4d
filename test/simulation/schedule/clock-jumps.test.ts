// Times that a broker stored while its clock was ahead do not hold jobs back afterwards.

import { expect, test } from 'vitest'
import { createShareQueue, ShareQueue } from '../share/share-queue.ts'
import { ScheduleCluster } from './schedule-cluster.ts'

const hourMs = 3_600_000
const monthMs = 30 * 24 * hourMs
const config = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}
const everySecond = (missed = 'once') => ({
  id: missed,
  headers: { 'klamm.cron': '* * * * * *', 'klamm.missed': missed },
})

/** Sets the clock of broker 1 ahead while `meanwhile` runs, and for 3 s after that. */
async function ahead(site: ScheduleCluster, ms: number, meanwhile?: () => Promise<unknown>) {
  site.cluster.node(1).setWallOffset(ms)
  await meanwhile?.()
  await site.runFor(3_000)
  site.cluster.node(1).setWallOffset(0)
}

async function restart(site: ScheduleCluster): Promise<void> {
  site.cluster.crash(1, 'process')
  await site.recover()
}

async function ticksIn10s(site: ScheduleCluster, id: string): Promise<number> {
  const count = (): number => site.values().filter(value => value === id).length
  await site.runFor(2_000)
  const before = count()
  await site.runFor(10_000)
  return count() - before
}

test.each([
  [monthMs, 'once', false],
  [monthMs, 'all', true],
  [hourMs, 'skip', false],
  [hourMs, 'once', true],
])('after a jump of %i ms, policy %s resumes (restart: %s)', async (ms, missed, restarts) => {
  const site = await ScheduleCluster.start()
  await site.produce([everySecond(missed)])
  await ahead(site, ms)
  if (restarts) await restart(site)
  expect(await ticksIn10s(site, missed)).toBeGreaterThanOrEqual(9)
})

test('a schedule that was created in the future starts now, unless it has a start', async () => {
  const site = await ScheduleCluster.start()
  const startMs = site.wallMs + 2 * monthMs
  const late = { id: 'late', headers: { 'klamm.cron': '@daily', 'klamm.at': startMs } }
  await ahead(site, monthMs, () => site.produce([everySecond(), late]))
  await site.produce([everySecond()])
  expect(await ticksIn10s(site, 'once')).toBeGreaterThanOrEqual(9)
  expect((await site.describe({}, 1)).entries.at(-1)?.dueMs).toBeGreaterThanOrEqual(startMs)
})

test('ticks that have run do not run again after a jump of a few minutes', async () => {
  const site = await ScheduleCluster.start()
  await site.produce([everySecond()])
  await ahead(site, 70_000)
  await site.runFor(75_000)
  site.cluster.node(1).setWallOffset(-65_000)
  await site.produce([everySecond()])
  await site.runFor(70_000)
  const ticks = site.records().map(({ headers }) => Number(headers['klamm.at']))
  expect(ticks.length).toBeGreaterThan(75)
  expect(new Set(ticks).size).toBe(ticks.length)
})

test('a deduplication window that began in the future has its length from now', async () => {
  const site = await ScheduleCluster.start()
  const job = (id: string, more = {}) => ({ id, headers: { 'klamm.dedup': 20_000, ...more } })
  const jobs = Array.from({ length: 500 }, (_, i) => job(`${i}`))
  await ahead(site, monthMs, () => site.produce(jobs))
  await site.runFor(5_000)
  expect((await site.produce(jobs)).klammDropped).toHaveLength(500)
  await site.runFor(20_000)
  expect((await site.produce(jobs)).klammDropped).toEqual([])
})

test.each([
  ['in its partition', 30_000],
  ['in the schedule topic', 70_000],
])('a retry that waits %s runs after its back-off', async (_, delay) => {
  const site = await ScheduleCluster.start({ config })
  const backoff = { type: 'fixed', delay, jitter: 0 } as const
  await site.settle(createShareQueue(site.kafka, 'mail', { backoff }))
  const queue = new ShareQueue(site.kafka, 'mail')
  const runsMs: number[] = []
  queue.worker(job => {
    runsMs.push(site.wallMs)
    if (job.attemptsMade === 0) throw new Error('once')
  })
  await site.runFor(10_000)
  await ahead(site, monthMs, () => site.settle(queue.add('a', 1)))
  await restart(site)
  await site.until(() => runsMs.length === 2)
  expect((runsMs[1] ?? 0) - (runsMs[0] ?? 0)).toBeGreaterThanOrEqual(delay)
})

test('a retry from a leader whose clock is ahead is due after its back-off', async () => {
  const site = await ScheduleCluster.start()
  const times = { 'klamm.at': site.wallMs + monthMs, 'klamm.dedup': 24 * hourMs + 5_000 }
  await site.produce([
    { id: 'retry:a', headers: { ...times, 'klamm.attempts': 1 } },
    { id: 'retry:mine', headers: times },
  ])
  await site.runFor(6_000)
  expect(site.values()).toEqual(['retry:a'])
})
