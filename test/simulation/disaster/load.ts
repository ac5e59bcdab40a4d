// The clients of the disaster scene: producers, a transactional producer, a consumer group and two
// job queues, on topics with one, two and three replicas.

import type { Env } from '@klamm/base/env'
import { Kafka, KafkaError } from '@klamm/client'

export const brokers = [1, 2, 3].map(id => `broker-${id}:9092`)
const replicaCounts = { triple: 3, pair: 2, solo: 1 } as const
export const queueReplicaCounts = { jobs: 3, thin: 1 } as const
export const topics = Object.keys(replicaCounts)
export const partitions = [0, 1, 2]
export const groupId = 'readers'
export const transactionalId = 'writer'

export interface Acknowledged {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly value: string
}

export async function createTopics(kafka: Kafka): Promise<void> {
  const numPartitions = partitions.length
  await kafka.admin().createTopics({
    topics: Object.entries(replicaCounts).map(([topic, replicationFactor]) => {
      return { topic, numPartitions, replicationFactor }
    }),
  })
  for (const [name, replicationFactor] of Object.entries(queueReplicaCounts)) {
    await kafka.queue(name, { replicationFactor })
  }
}

/** Runs until the machine of `env` crashes. */
export async function startLoad(env: Env, onAck: (record: Acknowledged) => void): Promise<void> {
  const kafka = new Kafka({ brokers, env })
  const repeat = async (pauseMs: number, step: (n: number) => Promise<unknown>) => {
    for (let n = 0; ; n++) {
      await step(n).catch(ignoreKafkaError)
      await env.clock.sleep(1 + env.random.below(pauseMs))
    }
  }
  for (const topic of topics) {
    const producer = kafka.producer()
    for (const partition of partitions) {
      void repeat(600, async n => {
        const value = `${n}`
        const [sent] = await producer.send({ topic, messages: [{ partition, value }] })
        onAck({ topic, partition, value, offset: Number(sent?.offset) })
      })
    }
  }
  const writer = kafka.producer({ transactionalId })
  void repeat(50, () =>
    writer.transaction(async transaction => {
      const messages = partitions.map(partition => ({ partition, value: 'in a transaction' }))
      await transaction.send({ topic: 'triple', messages })
      await env.clock.sleep(300)
    }),
  )
  const consumer = kafka.consumer({
    groupId,
    topics,
    fromBeginning: true,
    autoCommitIntervalMs: 200,
    // It also commits offsets beyond an open transaction.
    isolationLevel: 'read_uncommitted',
  })
  consumer.run({ eachMessage() {} }).catch(ignoreKafkaError)
  for (const name of Object.keys(queueReplicaCounts)) {
    const queue = await kafka.queue(name)
    queue.worker(() => undefined).on('error', ignoreKafkaError)
    void repeat(300, n => queue.add('before', n))
  }
}

function ignoreKafkaError(error: unknown): void {
  if (!KafkaError.is(error)) throw error
}
