// Subscriptions to logs that are tiered, restored, compacted or truncated.

import { expect, onTestFinished, test } from 'vitest'
import { subscriptionLimits } from '../../../packages/broker/src/jobs/rules/subscribing.ts'
import { restored } from '../tier/restored.ts'
import { startSite, topic } from '../tier/site.ts'
import { startSubscriber } from './subscriber.ts'

const options = { topic, unnamed: 'placed' }
const onDisk = { 'remote.storage.enable': 'false' }
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
const sorted = (values: number[]) => values.sort((a, b) => a - b)

test('it reads the tiered records, and goes on in a restored cluster', async () => {
  const site = await startSite()
  await site.send(range(0, 150).map(String))
  await site.offloaded()
  expect(site.leader().log.logStartOffset).toBeGreaterThan(0)
  const first = await site.settle(startSubscriber(site.kafka, options))
  await site.sleep(5_000)
  expect(sorted(first.seen())).toEqual(range(0, 150))
  await site.settle(first.worker.close())
  await site.send(['150'])
  await site.sleep(3_000)
  const copy = await restored(site)
  await copy.send(['151'])
  const second = await copy.settle(startSubscriber(copy.kafka, options))
  await copy.sleep(3_000)
  expect(second.jobs.map(({ id }) => id).sort()).toEqual(['history-0-150', 'history-0-151'])
})

test('the default retention of the tier waits for it while it is away', async () => {
  const { readAhead } = subscriptionLimits
  subscriptionLimits.readAhead = { ...readAhead, jobs: 3 }
  onTestFinished(() => void Object.assign(subscriptionLimits, { readAhead }))
  const site = await startSite()
  const first = await site.settle(startSubscriber(site.kafka, options))
  await site.send(range(0, 30).map(String))
  await site.until(() => first.jobs.length === 30)
  await site.settle(first.worker.close())
  await site.send(range(30, 150).map(String))
  await site.offloaded()
  for (const node of site.world.nodes) node.setWallOffset(8 * 86_400_000)
  await site.sleep(30_000)
  const { startOffset, log } = site.leader()
  expect(startOffset).toBeGreaterThanOrEqual(30)
  expect(startOffset).toBeLessThan(40)
  expect(log.logStartOffset).toBe(150)
  const notices = site.cluster.running.flatMap(each => each.report().notices)
  expect(notices.map(({ message }) => message).join()).toMatch(
    /history:billing keeps .* and 11\d records in the object store/,
  )
  const second = await site.settle(startSubscriber(site.kafka, options))
  await site.until(() => site.leader().startOffset === 150)
  await site.sleep(3_000)
  expect(sorted(second.seen())).toEqual(range(30, 150))
})

test('it passes the gaps of a compacted topic', async () => {
  const compacted = { 'cleanup.policy': 'compact', 'segment.ms': '1000' }
  const configs = { ...onDisk, ...compacted, 'min.cleanable.dirty.ratio': '0' }
  const site = await startSite({ configs })
  const producer = site.kafka.producer()
  for (const [i, keys] of ['aba', 'aa', 'a', 'c', 'd'].entries()) {
    const messages = [...keys].map(key => ({ key, value: `${i}` }))
    await site.settle(producer.send({ topic, messages }))
    await site.sleep(16_000)
  }
  const { seen } = await site.settle(startSubscriber(site.kafka, options))
  await site.sleep(2_000)
  expect(sorted(seen())).toEqual([0, 2, 3, 4])
})

test('after an unclean election, it gets the records that reuse offsets', async () => {
  const unclean = { 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' }
  const site = await startSite({ configs: { ...onDisk, ...unclean }, replicas: [1, 2] })
  const { jobs } = await site.settle(startSubscriber(site.kafka, options))
  await site.send(['0'])
  site.cluster.crash(2, 'process')
  await site.send(['1', '2'])
  await site.until(() => jobs.length === 3)
  await site.sleep(2_000)
  site.cluster.crash(1, 'process')
  site.cluster.start(2)
  await site.until(() => site.findLeader()?.brokerId === 2)
  await site.send(['3', '4', '5'])
  await site.until(() => jobs.length === 6)
  expect(jobs.find(({ data }) => data === 3)?.id).toBe('history-0-1.1')
})
