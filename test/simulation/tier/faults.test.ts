// A tiered topic keeps its records while brokers and the store fail (TIER-1).

import { seeds } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { restored } from './restored.ts'
import { numbered, startSite, topic } from './site.ts'

const values = numbered(300)
const more = numbered(150, 'more')

test('while the store is down, nothing leaves the disk and only remote reads wait', async () => {
  const site = await startSite()
  await site.send(values)
  await site.offloaded()
  await site.sleep(2_000)
  const { logStartOffset } = site.leader().log
  site.bucket.setFaults({ isDown: true })
  await site.send(more)
  const reader = site.consume()
  await site.sleep(10_000)
  expect(site.leader().log.logStartOffset).toBeLessThanOrEqual(300)
  expect(reader.values).toEqual([])
  expect(await site.fetch(0)).toEqual({ error: 'NONE', start: 0, bytes: 0 })
  expect(await site.listOffset(0)).toBe('OFFSET_NOT_AVAILABLE')
  const beganMs = site.env.clock.monotonicMs()
  expect((await site.fetch(logStartOffset + 100)).bytes).toBeGreaterThan(0)
  expect(site.env.clock.monotonicMs() - beganMs).toBeLessThan(100)
  site.bucket.setFaults()
  await site.until(() => reader.values.length >= 450)
  expect(reader.values).toEqual([...values, ...more])
  await site.offloaded()
})

test.each(['missing', 'corrupt'])('a %s object is an error, never a gap', async kind => {
  const site = await startSite()
  await site.send(values)
  await site.offloaded()
  for (const [key, bytes] of site.bucket.objects) {
    if (!Buffer.from(bytes).includes(`${values[0]}`)) continue
    if (kind === 'missing') site.bucket.objects.delete(key)
    else site.bucket.objects.set(key, bytes.toReversed())
  }
  expect(await site.fetch(0)).toMatchObject({ error: 'KAFKA_STORAGE_ERROR', bytes: 0 })
  expect(await site.listOffset(0)).toBe('KAFKA_STORAGE_ERROR')
  expect((await site.fetch(200)).bytes).toBeGreaterThan(0)
})

test('a new replica copies only the local part, and serves the tier as the leader', async () => {
  const site = await startSite({ replicas: [1, 2] })
  await site.send(values)
  await site.offloaded()
  await site.sleep(2_000)
  const { get } = site.bucket.counts
  await site.settle(
    site.admin.alterPartitionReassignments([{ topic, partition: 0, replicas: [3] }]),
  )
  await site.until(() => site.findLeader()?.brokerId === 3)
  expect(site.leader().log.logStartOffset).toBeGreaterThan(250)
  expect(site.bucket.counts.get).toBe(get)
  expect(await site.readUpTo(values.at(-1))).toEqual(values)
})

test.each([0, 60])('an unclean leader with %i records keeps the tier', async count => {
  const configs = { 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' }
  const site = await startSite({ configs, replicas: [1, 2] })
  await site.send(values.slice(0, count))
  site.cluster.crash(2, 'power')
  await site.send(values.slice(count))
  await site.offloaded()
  await site.sleep(2_000)
  const { logStartOffset } = site.leader().log
  site.cluster.crash(1, 'power')
  site.cluster.start(2)
  await site.until(() => site.findLeader() !== undefined)
  await site.send(more)
  site.cluster.start(1)
  await site.until(() => site.cluster.isRedundant())
  await site.offloaded()
  const expected = [...values.slice(0, logStartOffset), ...more]
  expect(await site.readUpTo(more.at(-1))).toEqual(expected)
  expect(await (await restored(site)).readUpTo(more.at(-1))).toEqual(expected)
})

test('a restored cluster has the whole log, and moves it to a tier of its own', async () => {
  const site = await startSite()
  await site.send(values)
  await site.offloaded()
  await site.deleteBefore(10)
  await site.sleep(2_000)
  const copy = await restored(site)
  expect(copy.starts).toEqual([10, 10, 10])
  await copy.offloaded()
  expect(await copy.readUpTo(values.at(-1))).toEqual(values.slice(10))
})

test('a restore that continues the history leaves the tier in the store', async () => {
  const site = await startSite()
  await site.send(values)
  await site.offloaded()
  await site.sleep(2_000)
  const { logStartOffset } = site.leader().log
  const copy = await restored(site, true)
  expect(copy.starts).toEqual([logStartOffset, logStartOffset, logStartOffset])
  await copy.send(more)
  await copy.offloaded()
  await copy.sleep(15_000)
  expect(await copy.readUpTo(more.at(-1))).toEqual([...values, ...more])
})

test('an emptied store is a problem of the backup, until the lost records are deleted', async () => {
  const site = await startSite()
  await site.send(values)
  await site.offloaded()
  await site.sleep(2_000)
  for (const id of site.cluster.brokerIds) site.cluster.crash(id, 'process')
  await site.sleep(1_000)
  site.bucket.objects.clear()
  for (const id of site.cluster.brokerIds) site.cluster.start(id)
  await site.sleep(30_000)
  const problem = () => site.cluster.running[0]?.report().backup?.damage
  expect(problem()).toContain('partition 0 of history lacks tiered records between offsets 0 and')
  expect((await site.fetch(0)).error).toBe('KAFKA_STORAGE_ERROR')
  await site.deleteBefore(site.leader().log.logStartOffset)
  await site.sleep(5_000)
  expect(problem()).toBeUndefined()
})

test.each(seeds(2))('no record is lost to crashes and a flaky store (seed %i)', async seed => {
  const site = await startSite({ seed, configs: { 'min.insync.replicas': '2' } })
  const { cluster, bucket, world } = site
  const random = world.random('faults')
  const rates = { failureRate: 0.02, lostResponseRate: 0.02, lateRate: 0.02, corruptReadRate: 0.01 }
  const sent: string[] = []
  const readers = []
  for (let step = 0; step < 10; step++) {
    bucket.setFaults({ ...rates, delayMs: random.pick([5, 200]), isDown: random.chance(0.15) })
    const some = numbered(20 + random.below(40), `${step}`)
    await site.send(some, undefined, 1 + random.below(5))
    sent.push(...some)
    if (step % 4 === 3) readers.push(site.consume())
    await site.sleep(random.below(3_000))
    const id = site.findLeader()?.brokerId ?? 1
    const victim = random.pick([id, id, ...cluster.brokerIds])
    if (random.chance(0.3)) await site.settle(cluster.stop(victim, 5_000))
    else cluster.crash(victim, random.pick(['process', 'power'] as const))
    await site.sleep(random.below(12_000))
    cluster.start(victim)
    await site.until(() => cluster.isRedundant())
  }
  bucket.setFaults()
  await site.offloaded()
  await site.sleep(15_000)
  for (const reader of readers) {
    await site.until(() => reader.values.at(-1) === sent.at(-1))
    expect([...new Set(reader.values)]).toEqual(sent)
  }
  expect(await site.readUpTo(sent.at(-1))).toEqual(sent)
  expect(await (await restored(site)).readUpTo(sent.at(-1))).toEqual(sent)
})

test('retention.bytes limits the disk also while the store is down', async () => {
  const site = await startSite({ configs: { 'retention.bytes': '5000' } })
  await site.send(values)
  await site.offloaded()
  site.bucket.setFaults({ isDown: true })
  await site.sleep(40_000)
  await site.send(more)
  await site.until(() => site.replicas().every(({ log }) => log.sizeBytes < 5_500))
  site.bucket.setFaults()
  await site.offloaded()
  const kept = await site.readUpTo(more.at(-1))
  expect(kept).toEqual(more.slice(-kept.length))
  // A batch of three records has fewer than 163 bytes.
  expect((kept.length / 3) * 163).toBeGreaterThanOrEqual(5_000)
})
