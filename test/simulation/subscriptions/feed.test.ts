// How a topic feeds a subscription: unusual records, changes of the topic, limits and deploys.

import type { ProducerMessage } from '@klamm/client'
import {
  deleteSubscription,
  describeSubscription,
  listSubscriptions,
  replaySubscription,
} from '@klamm/client/internal'
import { errorCodes } from '@klamm/protocol'
import { eventHeader } from '@klamm/protocol/subscriptions'
import { expect, onTestFinished, test } from 'vitest'
import { subscriptionLimits } from '../../../packages/broker/src/jobs/rules/subscribing.ts'
import { TopicRequests } from '../../../packages/broker/src/jobs/subscriptions/topic-requests.ts'
import { subscriptionProblems } from '../../../packages/inspect/src/health/subscriptions.ts'
import { Site } from '../definitions/site.ts'
import { method } from '../mutations/patching.ts'
import { event, type Subscriber, startSubscriber, topic } from './subscriber.ts'

async function sceneOf(site: Site) {
  const { kafka } = await site.start()
  const [admin, producer, core] = [kafka.admin(), kafka.producer(), kafka.core()]
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
  return {
    ...{ site, kafka, admin, core },
    async publish(...messages: ProducerMessage[]): Promise<void> {
      await producer.send({ topic, messages })
      await site.sleep(2_000)
    },
    async deploy(options?: Subscriber) {
      const process = await site.start()
      const subscriber = await startSubscriber(process.kafka, options)
      await site.sleep(2_000)
      return { ...process, ...subscriber }
    },
    problems: async () =>
      subscriptionProblems(
        await describeSubscription(core, topic, 'billing'),
        site.cluster.node(1).wallMs,
      ).join(),
    describe: () => describeSubscription(core, topic, 'billing'),
  }
}

type Scene = Awaited<ReturnType<typeof sceneOf>>

function scene(name: string, body: (scene: Scene) => Promise<void>): void {
  test(name, () => {
    const site = new Site()
    return site.run(async () => body(await sceneOf(site)))
  })
}

function limitTo(readAhead: number, most: number, length = 1e9): void {
  const before = { ...subscriptionLimits }
  subscriptionLimits.readAhead = { jobs: readAhead, length }
  subscriptionLimits.most = { jobs: most, length }
  onTestFinished(() => void Object.assign(subscriptionLimits, before))
}

const range = (length: number): number[] => Array.from({ length }, (_, i) => i)
const both = { events: ['placed', 'paid'] }

scene('it starts at the start, the end or a time, and only the first time', async s => {
  await s.publish({ ...event(0), timestamp: 1_000 }, { ...event(1), timestamp: 2_000 })
  const [start, end] = [await s.deploy(), await s.deploy({ name: 'end', from: 'end' })]
  const time = await s.deploy({ name: 'time', from: 1_500 })
  await end.worker.close()
  await s.publish(event(2))
  const again = await s.deploy({ name: 'end', from: 'start' })
  expect([start, end, time, again].map(each => each.seen())).toEqual([[0, 1, 2], [], [1, 2], [2]])
  const second = { id: 'orders-0-1', name: 'placed', key: 'k', timestamp: 2_000 }
  expect(start.jobs[1]).toMatchObject(second)
})

scene('it is listed, replayed and deleted, and its group shows the lag', async s => {
  await (await s.kafka.queue('orders:plain')).add('job', 1)
  await expect(s.deploy({ name: 'plain' })).rejects.toThrow('in use as an ordinary queue')
  await expect(deleteSubscription(s.core, topic, 'plain')).rejects.toThrow('does not exist')
  const { worker, jobs } = await s.deploy()
  await s.publish(event(0))
  await replaySubscription(s.core, topic, 'billing', 'start')
  await s.publish(event(1))
  expect(jobs.map(({ id }) => id)).toEqual(['orders-0-0', 'orders-0-0.1', 'orders-0-1.1'])
  await worker.close()
  await s.publish(event(2), event(3))
  const listed = await listSubscriptions(s.core, topic)
  expect(listed).toMatchObject([{ name: 'billing', lag: 2, unread: 0, missed: 0, workers: 0 }])
  const offsets = await s.admin.fetchOffsets({ groupId: 'orders:billing' })
  expect(offsets).toMatchObject([{ topic, partitions: [{ offset: 2 }] }])
  await deleteSubscription(s.core, topic, 'billing')
  expect(await listSubscriptions(s.core)).toEqual([])
  expect(JSON.stringify(await s.admin.listGroups())).not.toContain('billing')
})

scene('no key or header of an event steers or drops its job', async s => {
  const { seen, jobs, queue } = await s.deploy()
  const foreign = { 'klamm.id': 'x', 'klamm.dedup': '9999', 'klamm.rules': '{', 'klamm.name': 'y' }
  const headers = { ...foreign, 'klamm.at': '9'.repeat(14), [eventHeader]: 'placed', tenant: 't' }
  const keys = [null, '', Buffer.from([0xff, 0]), 'k'.repeat(5_000)]
  await s.publish(...keys.map((key, i) => ({ ...event(i, key), headers })))
  await s.publish({ ...event(0), value: null })
  expect(seen().slice(0, 4).sort()).toEqual(range(4))
  expect(jobs[0]?.headers).toEqual({ tenant: 't' })
  expect((await queue.getSummary()).totals.added).toBe(5)
})

scene('a malformed event is a dead letter, and its key goes on', async s => {
  const [named, unnamed] = [await s.deploy(), await s.deploy({ name: 'cdc', unnamed: 'placed' })]
  await s.publish({ key: 'k', value: '7' }, { ...event(0), value: '{' }, event(1))
  expect([named.seen(), unnamed.seen()]).toEqual([[1], [7, 1]])
  const dead = { state: 'dead', data: 7, error: expect.stringContaining(eventHeader) }
  expect(await named.queue.getJob('orders-0-0')).toMatchObject(dead)
  expect(await s.describe()).toMatchObject({ deadLetters: 2, lag: 0 })
  const copies: unknown[] = []
  const topics = [`dlq.${named.queue.topic}`]
  const consumer = s.kafka.consumer({ groupId: 'copies', topics, fromBeginning: true })
  void consumer.run({ eachMessage: ({ key, value }) => void copies.push(key, value) })
  await s.site.sleep(10_000)
  expect(copies).toEqual([null, null, null, null])
})

scene('an event may be larger than an added job, up to 16 MiB', async s => {
  const { seen, queue } = await s.deploy()
  const configs = { 'max.message.bytes': 20e6 }
  await s.admin.alterConfigs({ resources: [{ type: 'topic', name: topic, configs }] })
  const producer = s.kafka.producer({ compression: 'gzip' })
  for (const length of [2e6, 17e6])
    await producer.send({ topic, messages: [{ ...event(0), value: '0'.padEnd(length) }] })
  await s.publish(event(1))
  expect(seen()).toEqual([0, 1])
  expect((await queue.getJob('orders-0-1'))?.error).toContain('a job may have 16777216')
})

scene('it follows new partitions after the old ones, and a new topic', async s => {
  limitTo(2, 2)
  const { queue, seen } = await s.deploy()
  await queue.pause()
  const open = await s.kafka.producer({ transactionalId: 'open' }).beginTransaction()
  await open.send({ topic, messages: [event(-1)] })
  await s.publish(...range(6).map(i => event(i)))
  await s.admin.createPartitions({ topicPartitions: [{ topic, count: 2 }] })
  await s.kafka.producer().send({ topic, messages: [{ ...event(6), partition: 1 }] })
  await queue.resume()
  await s.site.sleep(3_000)
  expect((await s.describe()).lag).toBe(8)
  await open.abort()
  await s.site.sleep(3_000)
  await s.admin.deleteTopics({ topics: [topic] })
  expect(await s.describe()).toMatchObject({ lag: 0, partitions: [] })
  await s.admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
  await s.publish({ ...event(7), partition: 0 })
  expect(seen()).toEqual(range(8))
  expect(await s.problems()).toContain('its topic was recreated')
})

scene('a blocked key holds up others only once it has filled the subscription', async s => {
  limitTo(2, 10)
  const handle = ({ key }: { key?: string | undefined }) => key === 'bad' && Promise.reject(key)
  const backoff = { type: 'fixed', delay: 600_000 } as const
  const { seen } = await s.deploy({ handle, settings: { backoff } })
  for (const value of [1, 2]) {
    await s.publish(...range(6).map(() => event(0, 'bad')))
    await s.publish(event(value))
  }
  expect(seen()).toEqual([1])
  expect(await s.describe()).toMatchObject({ isFull: true, lag: 13, unread: 3 })
})

scene('the backlog stays in the topic, and deleted events count as missed', async s => {
  limitTo(1e9, 1e9, 1)
  await (await s.deploy()).worker.close()
  await s.publish(...range(10).map(i => event(i)))
  await s.admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: 8 }] })
  expect(await s.describe()).toMatchObject({ missed: 7, lag: 3, unread: 2 })
  expect((await s.deploy()).seen()).toEqual([0, 8, 9])
  expect(await s.describe()).toMatchObject({ missed: 7, lag: 0 })
})

scene('an idle subscription makes no commits', async s => {
  const { queue } = await s.deploy()
  await s.publish(event(0), event(1, 'k', 'other'))
  const before = await s.admin.fetchTopicOffsets(queue.topic)
  await s.site.sleep(120_000)
  expect(await s.admin.fetchTopicOffsets(queue.topic)).toEqual(before)
})

scene('a new handler gets the events from while the service was down', async s => {
  await (await s.deploy()).worker.close()
  await s.publish(event(0, 'k', 'paid'), event(1, 'k', 'other'), event(2))
  expect((await s.deploy(both)).seen()).toEqual([0, 2])
})

scene('an old instance that restarts late does not drop the events of a new handler', async s => {
  const first = await s.deploy(both)
  const old = await s.deploy()
  await s.site.sleep(90_000)
  first.node.crash()
  await s.publish(event(0, 'k', 'paid'), event(1))
  await s.site.sleep(30_000)
  expect(old.seen()).toEqual([])
  expect([...(await s.deploy(both)).seen(), ...old.seen()]).toEqual([0, 1])
})

for (const [name, builds, waitMs] of [
  ['a deploy that removes a handler', [both, {}], 8_000],
  ['a withdrawn canary', [{}, both], 65_000],
] as const) {
  scene(`${name} frees the keys`, async s => {
    const all = [await s.deploy(builds[0]), await s.deploy(builds[1])]
    await all[builds.indexOf(both)]?.worker.close()
    await s.publish(...range(600).map(() => event(0, 'k', 'paid')), event(1))
    await s.site.sleep(waitMs)
    await s.publish(event(2, 'k', 'paid'), event(3))
    expect(all.flatMap(each => each.seen())).toEqual([1, 3])
    expect(await s.describe()).toMatchObject({ events: ['placed'], lag: 0, deadLetters: 600 })
    expect(await s.problems()).toContain('skipped 1 event whose handler is gone')
  })
}

scene('the events of a new build that has crashed become dead letters', async s => {
  const [old, crashing] = [await s.deploy(), await s.deploy(both)]
  crashing.node.crash()
  await (await s.deploy()).worker.close()
  await s.site.sleep(1_000)
  await s.publish(event(0, 'k', 'paid'), event(1))
  await s.site.sleep(65_000)
  await s.publish(event(2, 'k', 'paid'), event(3))
  expect(old.seen()).toEqual([1, 3])
  expect(await s.describe()).toMatchObject({ lag: 0, deadLetters: 2 })
})

scene('a topic without names stops the subscription until it has a default', async s => {
  limitTo(3, 10)
  await s.deploy()
  await s.publish(...range(5).map(i => ({ key: 'k', value: `${i}` })))
  expect(await s.describe()).toMatchObject({ deadLetters: 3, unread: 2, lacksNames: true })
  await s.deploy({ unnamed: 'placed' })
  expect([(await s.describe()).lag, await s.problems()]).toEqual([0, ''])
})

scene('a partition that cannot be read is reported until it can', async s => {
  const undo = method(TopicRequests.prototype, 'fetch', original => {
    return async function (partitions, offsets) {
      const all = await original.call(this, partitions, offsets, false)
      return all.map(each => ({ ...each, errorCode: errorCodes.KAFKA_STORAGE_ERROR }))
    }
  })
  onTestFinished(undo)
  await s.deploy()
  await s.site.sleep(31_000)
  expect(await s.problems()).toContain('cannot read partition 0')
  undo()
  await s.site.sleep(2_000)
  expect(await s.problems()).toBe('')
})

scene('it does not take over the offsets of a consumer group', async s => {
  const partitions = [{ partition: 0, offset: 0 }]
  await s.admin.setOffsets({ groupId: 'orders:billing', topic, partitions })
  await expect(s.deploy()).rejects.toThrow('the consumer group orders:billing has offsets')
})
