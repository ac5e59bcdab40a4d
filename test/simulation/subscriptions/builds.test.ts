// Builds with different schemas, long failures, and the ids of events.

import { defineQueue, defineTopic } from '@klamm/client/queue'
import { expect } from 'vitest'
import { z } from 'zod'
import { eventsOf, scene } from './shop.ts'
import { event, topic } from './subscriber.ts'

const narrow = { schema: z.number().max(9) } as const

scene('an event that most instances reject runs in order on the one that accepts it', async s => {
  await s.deploy()
  const failures: unknown[] = []
  for (let i = 0; i < 7; i++) {
    const { worker } = await s.deploy({ ...narrow, schemaWait: 0 })
    worker.on('failed', job => failures.push(job))
  }
  const values = [10, 1, 11, 12, 2, 13, 14, 3]
  await s.publish(...values.map(n => `placed ${n}`))
  expect([s.handled(), await s.health(), failures]).toEqual([values.join(' '), '', []])
  expect(s.seen.map(each => each.attemptsMade)).toEqual(values.map(() => 0))
})

scene('a rejected event waits for a deploy, and bad data ends as a dead letter', async s => {
  await s.deploy({ ...narrow, schemaWait: '3m' })
  await s.publish('placed 10', 'placed 100', 'placed 1')
  await s.site.sleep(60_000)
  expect(await s.health()).toContain('rejected 1 job, waiting')
  await s.deploy({ schema: z.number().max(99), schemaWait: '3m' })
  await s.site.sleep(170_000)
  expect(s.handled()).toBe('10')
  await s.site.sleep(40_000)
  expect(s.handled()).toBe('10 1')
  expect(await s.health()).toContain('rejected 1 job, now among the dead letters')
  await s.billing.deadLetters.remove({ all: true })
  expect(await s.health()).toBe('')
})

scene('the jobs of a batch, and a signal, wait for the build that accepts them', async s => {
  const seen: unknown[] = []
  const start = async (data: z.ZodNumber) => {
    const { kafka: client } = await s.site.start()
    const mail = defineQueue('mail', { client, jobs: { send: { data } } })
    await mail.batchWorker(jobs => void seen.push(...jobs.map(job => job.data)), { size: 5 })
    const vote = defineQueue('vote', { client, jobs: { ask: { signals: { n: data } } } })
    await vote.worker({ ask: async (_, { step }) => void seen.push(await step.waitForEvent('n')) })
  }
  await start(narrow.schema)
  const [mail, vote] = [await s.kafka.queue('mail'), await s.kafka.queue('vote')]
  await mail.addBulk([10, 1].map(data => ({ name: 'send', data })))
  await vote.signal((await vote.add('ask', null)).id, 'n', 20)
  await s.site.sleep(5_000)
  expect([seen, (await mail.getSummary()).invalid]).toEqual([[1], { waiting: 1, dead: 0 }])
  await start(z.number())
  await s.site.sleep(5_000)
  expect(seen.sort()).toEqual([1, 10, 20])
})

scene('an event waits for its version, unless the subscriber does not want it', async s => {
  const events = eventsOf(['placed', 'paid'])
  const next = defineTopic(topic, { client: s.kafka, events, version: 2 })
  await s.deploy()
  await (await s.deploy({ handles: ['paid'], version: 2 })).worker.close()
  await next.publish('paid', 0, { key: 'k' })
  await s.site.sleep(70_000)
  await s.publish('placed 1')
  await next.publish('placed', 2, { key: 'k' })
  await s.publish('placed 3')
  expect([s.handled(), await s.health()]).toEqual(['1', expect.stringContaining('version')])
  await s.deploy({ version: 2 })
  expect(s.handled()).toBe('1 2 3')
})

for (const [name, build, order] of [
  ['the default attempts outlast an outage', {}, '0 1'],
  ['a dead letter can hold its key', { deadLetterHoldsKey: true, attempts: 1 }, '0 1'],
  ['a redrive that changes the order warns', { attempts: 1 }, '1 0'],
] as const) {
  scene(name, async s => {
    let isDown = true
    await s.deploy({ ...build, handle: ({ data }) => isDown && data === 0 && Promise.reject(name) })
    await s.publish('placed 0', 'placed 1')
    await s.site.sleep(120_000)
    expect((await s.health()).includes('hold up 1 key')).toBe('deadLetterHoldsKey' in build)
    isDown = false
    await s.billing.deadLetters.redrive({ all: true })
    await s.site.sleep(200_000)
    expect([s.handled(), await s.health()]).toEqual([order, ''])
    expect(s.lines.join().includes('runs after the later events')).toBe(order === '1 0')
  })
}

scene('the plain queue of a subscription warns of the order once', async s => {
  const warnings = () => s.lines.filter(line => line.includes('runs after the later')).length
  await s.deploy({ attempts: 1, handle: () => Promise.reject('down') })
  await s.publish('placed 0', 'placed 1')
  const queue = await s.kafka.queue('orders:billing')
  expect([await queue.retry('orders-0-0'), warnings()]).toEqual([true, 1])
  expect([await queue.retry('orders-0-1'), warnings()]).toEqual([true, 1])
})

scene('an id survives a replay, and differs for a new event at the same offset', async s => {
  const publish = async (): Promise<void> => {
    await s.kafka.producer().send({ topic, messages: [event(0)] })
    await s.publish('placed 1', 'placed 1')
  }
  await s.deploy()
  await publish()
  await s.billing.replay({ from: 'start' })
  await s.site.sleep(3_000)
  await s.kafka.admin().deleteTopics({ topics: [topic] })
  await s.kafka.admin().createTopics({ topics: [{ topic, numPartitions: 1 }] })
  await publish()
  const ids = s.seen.map(({ eventId }) => eventId)
  expect(ids.map(id => ids.indexOf(id))).toEqual([0, 1, 2, 0, 1, 2, 6, 7, 8])
  expect(s.seen[1]).toMatchObject({ id: 'orders-0-1', eventId: expect.stringMatching(/^\S{22}$/) })
  expect(s.seen[1]?.headers).toEqual({})
})
