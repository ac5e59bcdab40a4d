// Kafka users write Long.MAX_VALUE in a topic config to mean "never".

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { topicConfigs } from '../../../packages/broker/src/config/topic-configs.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'

const longConfigs = Object.entries(topicConfigs).flatMap(([name, { type }]) =>
  type === 'long' ? [name] : [],
)

/** These postpone compaction itself. */
const postponing = ['min.compaction.lag.ms', 'segment.ms']

const eager = {
  'cleanup.policy': 'compact,delete',
  'segment.ms': '1',
  'min.cleanable.dirty.ratio': '0.01',
}

const yearMs = 365 * 86_400_000

test.each(['9007199254740991', '9223372036854775807'])(
  'with %s in any long config of a topic, the latest record of each key is retained',
  async never => {
    const world = new SimWorld({ seed: 1 })
    const { scheduler } = world
    const config = new Map([
      ['log.retention.check.interval.ms', '500'],
      ['log.cleaner.backoff.ms', '500'],
      ['log.retention.ms', '-1'],
    ])
    const cluster = new SimCluster({ world, brokerIds: [1], config })
    cluster.start(1)
    await scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
    const env = world.node('client').start()
    const kafka = new Kafka({ brokers: ['broker-1:9092'], env })
    const cases = [...longConfigs.map(name => [name]), longConfigs]
    const topics = cases.map(names => ({
      topic: names.length === 1 ? `${names[0]}` : 'all',
      numPartitions: 1,
      configs: { ...eager, ...Object.fromEntries(names.map(name => [name, never])) },
    }))
    await scheduler.settle(kafka.admin().createTopics({ topics }))
    const producer = kafka.producer()
    const timestamp = env.clock.wallMs() - yearMs
    for (const { topic } of topics) {
      for (const [key, value] of [
        ['a', 'old'],
        ['a', null],
        ['b', 'kept'],
        ['c', 'last'],
      ] as const) {
        await scheduler.settle(producer.send({ topic, messages: [{ key, value, timestamp }] }))
      }
    }
    await scheduler.runFor(5_000)

    const stored = [...(cluster.broker(1)?.partitions ?? [])].map(({ topicName, log }) => {
      const batches = [...log.batches(log.logStartOffset, log.logEndOffset)]
      const offsets = batches.flatMap(batch => (batch.recordCount > 0 ? [batch.baseOffset] : []))
      return [topicName, offsets]
    })
    const expected = topics.map(({ topic }) => {
      const isPostponed = topic === 'all' || postponing.includes(topic)
      return [topic, isPostponed ? [0, 1, 2, 3] : [1, 2, 3]]
    })
    expect(Object.fromEntries(stored)).toEqual(Object.fromEntries(expected))
  },
)
