// The recording adapter for KafkaJS.

import { setTimeout as sleep } from 'node:timers/promises'
import kafkajs from 'kafkajs'
import { headerName, type ReadMessage, type RecordedProcess } from '../recorder.ts'
import {
  breakMs,
  heartbeatIntervalMs as heartbeatInterval,
  type Place,
  type RecordedClient,
  sessionTimeoutMs as sessionTimeout,
} from './client.ts'

const { Kafka, logLevel } = kafkajs

export const kafkaJs: RecordedClient = {
  name: 'kafkajs',

  async producer({ recorder, bootstrapServers, topic }) {
    const process = recorder.process('kafkajs-producer')
    const producer = open(bootstrapServers, process).producer({
      idempotent: true,
      maxInFlightRequests: 1,
    })
    await producer.connect()
    return {
      async send(partition, count) {
        const name = `${topic}-${partition}`
        const value = recorder.take(name, count)
        const messages = Array.from({ length: count }, (_, i) => {
          const { key, value: text, header, timestamp } = recorder.message(value + i)
          const headers = { [headerName]: header }
          return { key, value: text, partition, headers, timestamp: `${timestamp}` }
        })
        const result = await process.operation({ sends: [[name, value, count]] }, async () => {
          const [first] = await producer.send({ topic, messages, acks: -1 })
          return { offsets: [Number(first?.baseOffset ?? -1)] }
        })
        return 'error' in result ? result : undefined
      },
      async close() {
        await producer.disconnect()
        process.end()
      },
    }
  },

  async member({ recorder, bootstrapServers, topic }, groupId) {
    const process = recorder.process('kafkajs-member')
    let isClosed = false
    const consumer = open(bootstrapServers, process).consumer({
      groupId,
      sessionTimeout,
      heartbeatInterval,
      maxWaitTimeInMs: 500,
      // Otherwise a consumer that is disconnected while it is failing keeps restarting forever.
      retry: { retries: 5, restartOnFailure: async () => !isClosed },
    })
    recordOwnership(consumer, process, topic)
    const commit = commitsOf(consumer)
    const eachBatch = async ({ batch }: kafkajs.EachBatchPayload): Promise<void> => {
      const { partition } = batch
      for (const message of batch.messages) process.read(readMessage(topic, partition, message))
      const next = Number(batch.lastOffset()) + 1
      await process.operation({ commits: [[`${topic}-${partition}`, next]] }, async () => {
        await commit({ topic, partition, offset: `${next}` })
        return {}
      })
      await sleep(breakMs)
    }
    try {
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ autoCommit: false, eachBatch })
    } catch (error) {
      await consumer.disconnect()
      throw error
    }
    return {
      // Ignores `hurry`, because KafkaJS cannot disconnect without leaving the group.
      async close() {
        isClosed = true
        await consumer.disconnect()
        process.end()
      },
    }
  },
}

function open(bootstrapServers: Place['bootstrapServers'], process: RecordedProcess) {
  return new Kafka({
    clientId: process.name,
    brokers: [...bootstrapServers],
    logLevel: logLevel.DEBUG,
    logCreator: () => endEndlessLoop,
    retry: { retries: 30, initialRetryTime: 100, maxRetryTime: 1_000 },
  })
}

/**
 * A KafkaJS consumer that is stopped just as a broker joins or leaves enters an endless fetch loop
 * that blocks this process. The logger is the only hook in that loop, so throw from it.
 */
function endEndlessLoop({ level, log }: kafkajs.LogEntry): void {
  if (level === logLevel.DEBUG && log.message === 'consumer not running, exiting') {
    throw new Error('KafkaJS was stopped')
  }
}

function readMessage(topic: string, partition: number, message: kafkajs.KafkaMessage): ReadMessage {
  const { offset, timestamp, key, value, headers } = message
  return {
    topic,
    partition,
    offset: Number(offset),
    timestamp: Number(timestamp),
    key: key?.toString(),
    value: value?.toString(),
    header: headers?.[headerName]?.toString(),
  }
}

/**
 * While a consumer is stopping, `commitOffsets` resolves without sending a request or emitting its
 * event. The returned function throws in that case.
 */
function commitsOf(consumer: kafkajs.Consumer) {
  let count = 0
  consumer.on('consumer.commit_offsets', () => {
    count += 1
  })
  return async (offset: kafkajs.TopicPartitionOffsetAndMetadata): Promise<void> => {
    const before = count
    await consumer.commitOffsets([offset])
    if (count === before) throw new Error('KafkaJS was stopped')
  }
}

/**
 * KafkaJS does not report the generation of an assignment, so take it from the second heartbeat
 * after the join. The first heartbeat may have been in flight before the join.
 */
function recordOwnership(
  consumer: kafkajs.Consumer,
  process: RecordedProcess,
  topic: string,
): void {
  let owned: readonly string[] = []
  let heartbeatCount = 0
  consumer.on('consumer.group_join', ({ payload: { groupId, memberAssignment } }) => {
    owned = (memberAssignment[topic] ?? []).map(partition => `${topic}-${partition}`)
    heartbeatCount = 0
    process.assign(owned, groupId, { isLoose: true })
  })
  // From JoinGroup's response until `group_join`, heartbeats have the next generation.
  consumer.on('consumer.network.request', ({ payload }) => {
    if (payload.apiName === 'JoinGroup') heartbeatCount = Number.POSITIVE_INFINITY
  })
  consumer.on('consumer.heartbeat', ({ payload: { groupId, groupGenerationId } }) => {
    heartbeatCount += 1
    if (heartbeatCount === 2) process.own(groupId, groupGenerationId, owned)
  })
}
