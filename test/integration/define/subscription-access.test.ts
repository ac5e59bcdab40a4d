// The ACLs of a subscription, and what health and the metrics say about one.

import { type Acl, Kafka } from '@klamm/client'
import { replaySubscription } from '@klamm/client/internal'
import { expect, test } from 'vitest'
import { subscribe } from '../../../packages/client/src/queue/setup/subscriptions.ts'
import { event, startSubscriber, topic } from '../../simulation/subscriptions/subscriber.ts'
import { klamm } from '../klamm-command.ts'
import { testCluster } from '../test-cluster.ts'

const polling = { timeout: 30_000 }

test('all rights on its queue do not replace the right to read the topic', async () => {
  await using cluster = await testCluster({
    zones: 1,
    users: [{ name: 'app', password: 'secret' }],
    config: { listeners: 'SASL_PLAINTEXT://127.0.0.1:0' },
  })
  const admin = cluster.client().admin()
  await admin.createTopics({ topics: [{ topic, numPartitions: 1 }] })
  await cluster
    .client()
    .producer()
    .send({ topic, messages: [event(7)] })
  const allow = (operation: Acl['operation'], resourceType: 'topic' | 'group', name: string) => {
    const acl = { principal: 'User:app', operation, resourceType, resourceName: name }
    return admin.createAcls([{ ...acl, patternType: 'prefixed' }])
  }
  await allow('describe', 'topic', topic)
  await allow('all', 'topic', '_orders-3a')
  await allow('all', 'topic', 'dlq._orders-3a')
  await allow('all', 'group', '_orders-3a')
  const sasl = { mechanism: 'scram-sha-256', username: 'app', password: 'secret' } as const
  const kafka = new Kafka({ brokers: cluster.bootstrapServers, sasl, logger: 'silent' })
  await using core = kafka.core()
  const denial = 'needs Read on the topic orders'
  await expect(startSubscriber(kafka)).rejects.toThrow(denial)
  await using queue = await kafka.queue('orders:billing', { ordered: true })
  const request = { topic, name: 'billing', from: 'start' } as const
  await expect(subscribe(core, request)).rejects.toThrow(denial)

  await using operator = cluster.client().core()
  await subscribe(operator, request)
  await expect.poll(() => queue.getJobCounts(), polling).toMatchObject({ waiting: 1 })
  await expect(queue.getJob('orders-0-0')).rejects.toThrow(denial)
  await expect(replaySubscription(core, topic, 'billing', 'start')).rejects.toThrow(denial)
  const worker = queue.worker(() => {})
  expect(`${await new Promise(resolve => worker.on('error', resolve))}`).toContain(denial)
  await worker.close()

  await allow('read', 'topic', topic)
  await expect(subscribe(core, request)).rejects.toThrow('Read on the group orders:billing')
  await allow('read', 'group', 'orders:')
  const allowed = await startSubscriber(kafka)
  await expect.poll(allowed.seen, polling).toEqual([7])
  await allowed.queue.close()
})

test('health and the metrics count the missed events', async () => {
  await using cluster = await testCluster({ zones: 1 })
  const kafka = cluster.client()
  await kafka.admin().createTopics({ topics: [{ topic, numPartitions: 1 }] })
  await (await startSubscriber(kafka)).worker.close()
  const messages = [0, 1, 2].map(value => event(value, 'k', 'other'))
  await kafka.producer().send({ topic, messages })
  await kafka.admin().deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: 2 }] })
  const warning = 'subscription orders:billing: it has missed 2 events'
  const { out } = await klamm('-b', cluster.bootstrapServers.join(), 'cluster', 'health')
  expect(out).toContain(warning)
  // Any change of the queue's settings makes the leader fetch again.
  await kafka.queue('orders:billing', { attempts: 9 })
  await expect.poll(() => cluster.metrics(), polling).toMatch(/subscription_missed_events\S+ 2\n/)
  const lag = /consumergroup_lag\{\S*consumergroup="orders:billing"\S+ 1\n/
  await expect.poll(() => cluster.metrics(), polling).toMatch(lag)
  await cluster.serveMetrics(0)
  expect(await (await fetch(new URL('/healthz', cluster.metricsUrl))).text()).toContain(warning)
})
