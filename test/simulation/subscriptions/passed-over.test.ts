// Events without a handler: counting them, delivering them late, and dropping them.

import { expect, onTestFinished } from 'vitest'
import { passingLimits } from '../../../packages/broker/src/jobs/rules/passing-over.ts'
import { subscriptionLimits } from '../../../packages/broker/src/jobs/rules/subscribing.ts'
import { scene } from './shop.ts'
import { event, startSubscriber, topic } from './subscriber.ts'

const all = { handles: ['placed', 'paid', 'refunded'] }
const manual = { ...all, deliverLate: false }

function limit<T extends object>(limits: T, values: Partial<T>): void {
  const before = { ...limits }
  Object.assign(limits, values)
  onTestFinished(() => void Object.assign(limits, before))
}

scene('the events of a publisher that rolls out first are counted, and delivered once', async s => {
  await s.deploy()
  await s.publish('paid 0', 'placed 1', 'refunded 2', 'paid 3')
  expect(await s.health()).toContain('3 events without a handler ("paid": 2, "refunded": 1)')
  await expect(s.billing.deliverPassedOver({ events: ['paid'] })).rejects.toThrow('no build has')
  await expect(s.billing.dropPassedOver({ events: [] })).rejects.toThrow('events must be')
  await s.deploy(manual)
  await s.publish('paid 4')
  expect(await s.billing.deliverPassedOver()).toBe(3)
  await s.site.sleep(3_000)
  expect(await s.billing.deliverPassedOver()).toBe(0)
  expect([s.handled(), await s.health()]).toEqual(['1 4 0! 2! 3!', ''])
})

scene('after rollbacks, only the events of the rollbacks are delivered', async s => {
  await s.deploy({ knows: ['paid'] })
  for (const n of [0, 2]) {
    const next = await s.deploy(manual)
    await s.publish(`paid ${n}`)
    await next.stop()
    await s.publish(`paid ${n + 1}`)
  }
  expect(await s.health()).not.toContain('replay')
  await s.deploy(all)
  expect([s.handled(), await s.health()]).toEqual(['0 2 1! 3!', ''])
})

scene('the jobs of a crashed build free their keys, and return in order', async s => {
  await s.deploy()
  ;(await s.deploy(all)).node.crash()
  await s.publish('paid 0', 'refunded 1', 'placed 2')
  await s.site.sleep(100_000)
  await s.publish('paid 3')
  expect(await s.billing.describe()).toMatchObject({
    deadLetters: 0,
    lag: 0,
    passedOver: { count: 3 },
  })
  expect(await s.billing.dropPassedOver({ events: ['refunded'] })).toBe(1)
  await s.deploy(all)
  expect([s.handled(), await s.health()]).toEqual(['2 0! 3!', ''])
})

scene('a rollback interrupts a delivery, and new events do not overtake it', async s => {
  limit(subscriptionLimits, { most: { jobs: 2, length: 1e9 } })
  await s.deploy()
  await s.publish('paid 0', 'refunded 1', 'paid 2', 'paid 3', 'refunded 4', 'paid 5')
  await s.billing.pause()
  await (await s.deploy({ handles: ['paid'] })).stop()
  await s.billing.resume()
  await s.publish('placed 6')
  await s.billing.pause()
  await s.deploy(all)
  await s.publish('paid 7')
  await s.billing.resume()
  await s.site.sleep(5_000)
  expect([s.handled(), await s.health()]).toEqual(['6 0! 2! 1! 3! 4! 5! 7', ''])
})

scene('events are skipped only once all running builds say so', async s => {
  const old = await s.deploy()
  await (await s.deploy({ knows: ['paid'] })).stop()
  await s.publish('paid 0', 'refunded 1')
  await s.deploy({ knows: ['paid'], skip: ['refunded'] })
  expect(await s.health()).toContain('2 events')
  await old.stop()
  await s.publish('paid 2', 'refunded 3')
  // Knowing a name skips its new events, but only the option drops the earlier ones.
  expect(await s.health()).toContain('1 event without a handler ("paid": 1)')
  await s.deploy(all)
  expect(s.handled()).toBe('0!')
})

scene('deleted events count as missed without a delivery, unless code skips them', async s => {
  const deleteUpTo = async (offset: number) => {
    await s.kafka.admin().deleteTopicRecords({ topic, partitions: [{ partition: 0, offset }] })
    await s.site.sleep(30_000)
    const { missed, passedOver } = await s.billing.describe()
    return [missed, passedOver?.count]
  }
  const old = await s.deploy()
  await s.publish('paid 0', 'paid 1')
  expect(await deleteUpTo(1)).toEqual([0, 2])
  await s.publish('paid 2', 'refunded 3')
  expect(await deleteUpTo(2)).toEqual([2, 2])
  await s.deploy({ knows: ['paid'] })
  await old.stop()
  expect(await deleteUpTo(4)).toEqual([3, undefined])
})

scene('a subscriber that declares no known names passes over the others', async s => {
  await startSubscriber(s.kafka)
  await s.publish('paid 0')
  await s.kafka.admin().deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: 1 }] })
  await s.site.sleep(30_000)
  expect([await s.billing.dropPassedOver(), await s.health()]).toEqual([1, ''])
})

scene('any number of names can be delivered and dropped one by one', async s => {
  await s.deploy()
  const messages = Array.from({ length: 1_200 }, (_, i) => event(i, 'k', `n${i % 600}`))
  await s.kafka.producer().send({ topic, messages })
  await s.deploy({ handles: ['n3', 'n599'] })
  await s.billing.dropPassedOver({ events: ['n500'] })
  await s.deploy({ handles: ['n500', 'n599', 'n400'] })
  expect(s.handled()).toBe('3! 599! 603! 1199! 400! 1000!')
  expect(await s.billing.describe()).toMatchObject({
    missed: 0,
    passedOver: { count: 1_192, due: 0 },
  })
})

scene('after too many rollbacks the oldest events are reported as forgotten', async s => {
  limit(passingLimits, { periods: 1 })
  await s.deploy()
  await s.publish('paid 0')
  const next = await s.deploy(manual)
  await s.publish('paid 1')
  await next.stop()
  await s.publish('paid 2')
  await s.deploy(all)
  expect(s.handled()).toBe('1 2!')
  expect(await s.health()).toContain('no room to remember 1 passed-over event')
})

scene('events that the topic has deleted count as missed', async s => {
  await s.deploy()
  await s.publish('paid 0', 'placed 1', 'paid 2', 'refunded 3')
  const admin = s.kafka.admin()
  await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: 2 }] })
  await s.deploy({ handles: ['paid'] })
  expect([s.handled(), (await s.billing.describe()).missed]).toEqual(['1 2!', 1])
  await admin.deleteTopics({ topics: [topic] })
  await admin.createTopics({ topics: [{ topic }] })
  await s.site.sleep(3_000)
  expect(await s.health()).toContain('missed 2 events')
})

scene('the repeated record of an outbox is not delivered, however late', async s => {
  const send = async (...values: number[]) => {
    const messages = values.map(n => {
      const headers = { 'klamm.event': 'paid', 'klamm.once': `t${n} 120000 orders` }
      return { ...event(n), headers }
    })
    await s.kafka.producer().send({ topic, messages })
    await s.site.sleep(2_000)
  }
  await s.deploy()
  const next = await s.deploy(manual)
  await send(0)
  await next.stop()
  await send(1, 0, 1, 2)
  await s.site.sleep(130_000)
  await s.deploy(all)
  expect([s.handled(), await s.health()]).toEqual(['0 1! 2!', ''])
})

scene('a replay takes over the events that it reads again', async s => {
  await s.deploy()
  await s.publish('paid 0')
  await s.publish('placed 1', 'paid 2', 'refunded 3')
  await s.deploy({ handles: ['placed', 'paid'], deliverLate: false })
  await s.billing.replay({ from: s.seen[0]?.timestamp ?? 0 })
  await s.site.sleep(3_000)
  expect(await s.health()).toContain('("paid": 1, "refunded": 1)')
  await s.deploy(all)
  expect([s.handled(), await s.health()]).toEqual(['1 1 2 0! 3!', ''])
})
