// The recording adapter for @platformatic/kafka.

import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer, type MessagesStream, Producer } from '@platformatic/kafka'
import type { PartitionOffset } from '../event.ts'
import { headerName, type RecordedProcess } from '../recorder.ts'
import {
  breakMs,
  heartbeatIntervalMs as heartbeatInterval,
  type Place,
  type RecordedClient,
  sessionTimeoutMs as sessionTimeout,
} from './client.ts'

/** The most messages between two commits; a member also commits when it has caught up. */
const messagesPerCommit = 500

/** The client's default is 50 MB per fetch, which for small messages means gigabytes of objects. */
const maxBytes = 1_000_000

export const platformatic: RecordedClient = {
  name: 'platformatic',

  async producer({ recorder, bootstrapServers, topic }) {
    const process = recorder.process('platformatic-producer')
    const producer = new Producer({ ...base(bootstrapServers, process), idempotent: true })
    return {
      async send(partition, count) {
        const name = `${topic}-${partition}`
        const value = recorder.take(name, count)
        const messages = Array.from({ length: count }, (_, i) => {
          const { key, value: text, header, timestamp } = recorder.message(value + i)
          return {
            topic,
            partition,
            key: Buffer.from(key),
            value: Buffer.from(text),
            headers: new Map([[Buffer.from(headerName), Buffer.from(header)]]),
            timestamp: BigInt(timestamp),
          }
        })
        const result = await process.operation({ sends: [[name, value, count]] }, async () => {
          const { offsets } = await producer.send({ messages })
          return { offsets: [Number(offsets?.[0]?.offset ?? -1)] }
        })
        return 'error' in result ? result : undefined
      },
      async close() {
        await producer.close(true)
        process.end()
      },
    }
  },

  async member({ recorder, bootstrapServers, topic }, groupId) {
    const process = recorder.process('platformatic-member')
    const consumer = new Consumer({
      ...base(bootstrapServers, process),
      groupId,
      sessionTimeout,
      heartbeatInterval,
      rebalanceTimeout: sessionTimeout,
    })
    consumer.on('consumer:group:join', ({ generationId, assignments }) => {
      const own = (assignments ?? []).flatMap(({ partitions }) => partitions)
      const names = own.map(partition => `${topic}-${partition}`)
      process.assign(names, groupId, { isLoose: true, commitsAgain: true })
      if (generationId !== undefined) process.own(groupId, generationId, names)
    })
    // Without an error listener, a rebalance that fails during close crashes the process.
    consumer.on('error', () => undefined)
    const stream = await openStream(consumer, topic)
    // A stream ends with an error when its group rebalances at the wrong moment.
    const reading = Promise.allSettled([readAll(consumer, stream, process)])
    return {
      async close() {
        await consumer.close(true)
        await reading
        process.end()
      },
    }
  },
}

async function openStream(consumer: Consumer, topic: string) {
  try {
    return await consumer.consume({
      topics: [topic],
      mode: 'committed',
      fallbackMode: 'earliest',
      autocommit: false,
      maxBytes,
    })
  } catch (error) {
    await consumer.close(true)
    throw error
  }
}

function base(bootstrapServers: Place['bootstrapServers'], process: RecordedProcess) {
  return {
    clientId: process.name,
    bootstrapBrokers: [...bootstrapServers],
    retries: 100,
    retryDelay: 100,
    requestTimeout: 10_000,
    connectTimeout: 2_000,
  }
}

async function readAll(
  consumer: Consumer,
  stream: MessagesStream<Buffer, Buffer, Buffer, Buffer>,
  process: RecordedProcess,
): Promise<void> {
  const done = new Map<number, { readonly topic: string; readonly offset: bigint }>()
  let count = 0
  for await (const { topic, partition, offset, timestamp, key, value, headers } of stream) {
    process.read({
      topic,
      partition,
      offset: Number(offset),
      timestamp: Number(timestamp),
      key: key?.toString(),
      value: value?.toString(),
      header: [...headers].find(([name]) => `${name}` === headerName)?.[1]?.toString(),
    })
    done.set(partition, { topic, offset: offset + 1n })
    count += 1
    if (count % messagesPerCommit !== 0 && stream.readableLength > 0) continue
    const offsets = [...done].map(([index, each]) => ({
      ...each,
      partition: index,
      leaderEpoch: -1,
    }))
    const commits = offsets.map((each): PartitionOffset => {
      return [`${each.topic}-${each.partition}`, Number(each.offset)]
    })
    done.clear()
    await process.operation({ commits }, async () => {
      await consumer.commit({ offsets })
      return {}
    })
    await sleep(breakMs)
  }
}
