// `Q.later` as the inbox of a job store, and ordinary topics that have a queue's names.

import type { Kafka, Queue } from '@klamm/client'
import type { Simulation } from 'klamm/simulation'
import { expect, test, vi } from 'vitest'
import { InboxFeed } from '../../../../packages/broker/src/jobs/inbox/inbox-feed.ts'
import { Inbox } from '../../../../packages/broker/src/schedule/inbox.ts'
import { queueLink } from '../../../../packages/client/src/queue/definitions/definitions.ts'
import { expectCounts, listAll, onStore } from '../world.ts'

const hourMs = 3_600_000
const reminder = { jobId: 'r', dedupFor: 0, delay: 10_000 }

function at(world: Simulation, ms: number) {
  return { 'klamm.at': `${Math.floor(world.clock.wallMs()) + ms}` }
}

async function runsWithin(world: Simulation, queue: Queue<number>, ms: number): Promise<number[]> {
  const runs: number[] = []
  await using _worker = queue.worker(({ data }) => void runs.push(data))
  await world.clock.sleep(ms)
  return runs.sort()
}

test.for([1, 4])('a client reads its committed job, with %i partitions', partitions =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { partitions })
    const producer = kafka.producer({ transactionalId: 't' })
    const add = (jobId: string, data: number) =>
      producer.transaction(transaction =>
        queue.add('job', data, { ...reminder, jobId, transaction }),
      )
    await add('a', 1)
    expect(await queue.getJobCounts()).toMatchObject({ delayed: 1 })
    await add('b', 2)
    expect(await queue.getJob('b')).toMatchObject({ state: 'delayed', data: 2 })
    await add('c', 3)
    expect(await queue.cancel('c')).toBe('removed')
    await add('r', 4)
    await queue.add('job', 5, reminder)
    await add('p', 6)
    expect(await queue.promote('p')).toBe(true)
    expect(await runsWithin(world, queue, 15_000)).toEqual([1, 2, 5, 6])
  }, 3)(),
)

test(
  'a store asks its inbox only while that is in use',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const producer = kafka.producer()
    for (const delayed of [1, 2]) {
      const headers = at(world, hourMs)
      await producer.enqueue({ topic: 'q.later', key: `${delayed}`, value: '1', headers })
      expect(await queue.getJobCounts()).toMatchObject({ delayed })
      await world.clock.sleep(11_000)
      await queue.getJobCounts()
      using asked = vi.spyOn(Inbox.prototype, 'whenMoved')
      await Promise.all([
        queue.getJobCounts(),
        queue.getJob('x'),
        queue.cancel('x'),
        listAll(queue),
      ])
      expect(asked).not.toHaveBeenCalled()
    }
  }, 3),
)

test(
  'a producer can use an id again after Node has cancelled it, but not one that Node has reserved',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const producer = kafka.producer()
    const headers = { ...at(world, 5_000), 'klamm.dedup': '60000' }
    const send = (key: string, value: string) =>
      producer.enqueue({ topic: 'q.later', key, value, headers })
    await send('a', '1')
    await queue.cancel('a')
    await queue.add('job', 2, { jobId: 'b' })
    await world.clock.sleep(500)
    await send('a', '3')
    await send('b', '4')
    expect(await runsWithin(world, queue, 10_000)).toEqual([2, 3])
  }),
)

test(
  'a tombstone cancels a job that its options delay, and a record replaces the job of an add',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const producer = kafka.producer()
    const send = (key: string, value: string | null, headers = {}) =>
      producer.enqueue({ topic: 'q.later', key, value, headers })
    await send('a', '1', { 'klamm.options': '{"delay":5000}' })
    await queue.add('job', 2, reminder)
    await world.clock.sleep(1_000)
    await send('a', null)
    await send('r', '3', { ...at(world, 5_000), 'klamm.dedup': '0' })
    expect(await runsWithin(world, queue, 15_000)).toEqual([3])
  }),
)

test.for([1, 4])('a tombstone cancels the job of a transaction, with %i partitions', partitions =>
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q', { partitions })
    const jobs = await kafka.producer({ transactionalId: 't' }).transaction(async transaction => {
      await queue.add('job', 1, { delay: 10_000, transaction })
      return [
        await queue.add('job', 2, { delay: 10_000, transaction }),
        await queue.add('job', 3, { ...reminder, group: 'g', transaction }),
      ]
    })
    await expectCounts(world, queue, { delayed: 3 })
    const messages = jobs.map(({ id }) => ({ key: id, value: null }))
    await kafka.producer().send({ topic: 'q.later', messages })
    expect(await runsWithin(world, queue, 15_000)).toEqual([1])
  })(),
)

test(
  'a promoted or replaced job frees its id but for its window, and an invalid record replaces none',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const producer = kafka.producer()
    const send = (key: string, value: string, headers: Record<string, string>) =>
      producer.enqueue({ topic: 'q.later', key, value, headers })
    const unique = { 'klamm.dedup': '60000' }
    await send('a', '1', at(world, hourMs))
    await send('b', '2', { ...at(world, hourMs), ...unique })
    await send('r', '3', at(world, hourMs))
    await send('valid', '4', at(world, 5_000))
    await Promise.all([queue.promote('a'), queue.promote('b'), queue.add('job', 5, reminder)])
    await world.clock.sleep(1_000)
    await Promise.all([send('a', '6', unique), send('b', '7', unique), send('r', '8', unique)])
    await send('valid', '9', { 'klamm.options': '{' })
    expect(await runsWithin(world, queue, 15_000)).toEqual([1, 2, 4, 5, 6, 8])
  }),
)

test(
  'a move whose request and then whose response is lost takes effect once',
  onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const { deliver } = InboxFeed.prototype
    using spy = vi.spyOn(InboxFeed.prototype, 'deliver').mockResolvedValueOnce(false)
    spy.mockImplementationOnce(function (this: InboxFeed, ...args) {
      return deliver.apply(this, args).then(() => false)
    })
    await kafka.producer().enqueue({ topic: 'q.later', key: 'a', value: '1' })
    expect(await runsWithin(world, queue, 5_000)).toEqual([1])
    expect(spy).toHaveBeenCalledTimes(3)
  }),
)

test('a new inbox moves the stored jobs once, and leaves cron schedules running', async () => {
  await onStore(async (kafka, world) => {
    const queue = await kafka.queue<number>('q')
    const target = (value: string) =>
      kafka.admin().alterConfigs({
        resources: [
          { type: 'topic', name: 'q.later', configs: { 'klamm.schedule.target': value } },
        ],
      })
    // With another target, it stores its jobs as it did below `klamm.version` 6.
    await target('other')
    const [soon, late] = [at(world, 20_000), at(world, hourMs)]
    const adopted = (token: string) => ({
      ...late,
      'klamm.adoption': `${token} 0 ${soon['klamm.at']}`,
    })
    const messages = [
      ...Array.from({ length: 1_200 }, (_, i) => ({ key: `n${i}`, value: '0', headers: late })),
      { key: 'replaced', value: '1', headers: soon },
      { key: 'replaced', value: '2', headers: soon },
      { key: 'cancelled', value: '3', headers: soon },
      { key: 'cancelled', value: null },
      { key: 'copied', value: '4', headers: adopted('a') },
      { key: 'not copied', value: '5', headers: adopted('b') },
      { key: 'r', value: '6', headers: soon },
      { key: 'cron', value: '9', headers: { 'klamm.cron': '* * * * *' } },
    ]
    await kafka.producer().send({ topic: 'q.later', messages })
    await world.clock.sleep(1_000)
    await queue.add('job', 7, reminder)
    const job = { id: 'copied', name: '', data: btoa('8'), dedup: 0, once: ['a', hourMs] as const }
    await queue[queueLink].store('').operations.run(0, { op: 'add', job })
    await target('q')
    const fresh = await world.client().queue<number>('q')
    expect(await fresh.cancel('n1199')).toBe('removed')
    for (const each of [queue, fresh]) expect((await each.getJobCounts()).delayed).toBe(1_202)
    expect(await runsWithin(world, fresh, 59_000)).toEqual([2, 5, 7, 8, 9])
  })()
})

async function produceFirst(kafka: Kafka, topic: string, ...values: string[]): Promise<void> {
  await kafka.admin().createTopics({ topics: [{ topic, numPartitions: 2 }] })
  await kafka.producer().send({ topic, messages: values.map(value => ({ value })) })
}

test(
  'records that were produced before two processes first open the queue become jobs',
  onStore(async (kafka, world) => {
    await produceFirst(kafka, 'q', '1', '2')
    await produceFirst(kafka, 'q.later', '3')
    const headers = at(world, 20_000)
    await kafka
      .producer()
      .enqueue({ topic: 'q.later', partition: 1, key: 'a', value: '4', headers })
    const [queue] = await Promise.all([kafka.queue<number>('q'), world.client().queue('q')])
    await expectCounts(world, queue, { waiting: 3, delayed: 1 })
    expect(await runsWithin(world, queue, 25_000)).toEqual([1, 2, 3, 4])
  }, 3),
)

test(
  'a topic that a group consumes, or that has configs, is taken over only on request',
  onStore(async (kafka, world) => {
    const admin = kafka.admin()
    await produceFirst(kafka, 'q', '1')
    await admin.setOffsets({
      groupId: 'audit',
      topic: 'q',
      partitions: [{ partition: 0, offset: 0 }],
    })
    await expect(kafka.queue('q')).rejects.toThrow('The group audit consumes it')
    await admin.createTopics({ topics: [{ topic: 'p', configs: { 'retention.ms': 5 } }] })
    await expect(kafka.queue('p')).rejects.toThrow('It has its own retention.ms')
    await expectCounts(world, await kafka.queue('q', { takeOver: true }), { waiting: 1 })
  }),
)

test(
  "records that the queue's share group has finished before the first opening do not run again",
  onStore(async (kafka, world) => {
    const admin = kafka.admin()
    await admin.createTopics({ topics: [{ topic: 'q', numPartitions: 1 }] })
    await kafka.producer().send({ topic: 'q', messages: [{ value: '1' }, { value: '2' }] })
    await admin.setShareOffsets({
      groupId: 'q',
      topic: 'q',
      partitions: [{ partition: 0, offset: 1 }],
    })
    expect(await runsWithin(world, await kafka.queue<number>('q'), 10_000)).toEqual([2])
  }),
)

test("topics that are created with the configs of a queue's are ordinary ones", async () => {
  const configsOf = async (kafka: Kafka, name: string) => {
    const [described] = await kafka
      .admin()
      .describeConfigs({ resources: [{ type: 'topic', name }] })
    const own = [...described!.configs.values()].filter(({ source }) => source === 'topic')
    return Object.fromEntries(own.map(each => [each.name, `${each.value}`]))
  }
  const topics: { topic: string; configs: Record<string, string> }[] = []
  const writeBack = (kafka: Kafka) =>
    kafka.admin().alterConfigs({
      resources: topics.map(({ topic: name, configs }) => ({ type: 'topic', name, configs })),
    })
  await onStore(async kafka => {
    await kafka.queue('q')
    for (const topic of ['q', 'q.later'])
      topics.push({ topic, configs: await configsOf(kafka, topic) })
    await writeBack(kafka)
    for (const { topic, configs } of topics) expect(await configsOf(kafka, topic)).toEqual(configs)
  })()
  await onStore(async kafka => {
    await kafka.admin().createTopics({ topics })
    await writeBack(kafka)
    for (const { topic } of topics) {
      const names = Object.keys(await configsOf(kafka, topic))
      expect(names.filter(name => name.startsWith('klamm.'))).toEqual(['klamm.queue.origin'])
    }
    await expect(kafka.queue('q')).rejects.toThrow('restore a backup')
  })()
})
