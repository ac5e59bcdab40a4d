// The recording adapter for @klamm/client. Its consumers rewind only when a partition is assigned
// to them again.

import { setTimeout as sleep } from 'node:timers/promises'
import { type Batch, type Consumer, Kafka } from '@klamm/client'
import { headerName, type RecordedProcess } from '../recorder.ts'
import { breakMs, heartbeatIntervalMs, type RecordedClient, sessionTimeoutMs } from './client.ts'

export const klamm: RecordedClient = {
  name: 'klamm',

  async producer({ recorder, bootstrapServers: brokers, topic }) {
    const process = recorder.process('klamm-producer')
    const producer = new Kafka({ brokers, clientId: process.name }).producer()
    return {
      async send(partition, count) {
        const name = `${topic}-${partition}`
        const value = recorder.take(name, count)
        const messages = Array.from({ length: count }, (_, i) => {
          const { header, ...message } = recorder.message(value + i)
          return { ...message, partition, headers: { [headerName]: header } }
        })
        const result = await process.operation({ sends: [[name, value, count]] }, async () => {
          const [first] = await producer.send({ topic, messages })
          return { offsets: [first?.offset ?? -1] }
        })
        return 'error' in result ? result : undefined
      },
      async close() {
        await producer.close()
        process.end()
      },
    }
  },

  async member({ recorder, bootstrapServers: brokers, topic }, groupId) {
    const process = recorder.process('klamm-member')
    const consumer = new Kafka({ brokers, clientId: process.name }).consumer({
      groupId,
      topics: [topic],
      fromBeginning: true,
      autoCommit: false,
      sessionTimeoutMs,
      heartbeatIntervalMs,
    })
    const names = (list: readonly { topic: string; partition: number }[]): string[] => {
      return list.map(each => `${each.topic}-${each.partition}`)
    }
    consumer.on('join', ({ generationId, assignment }) => {
      process.own(groupId, generationId, names(assignment))
    })
    consumer.on('rebalance', ({ assigned }) => process.assign(names(assigned), groupId))
    const reading = Promise.allSettled([readAll(consumer, process)])
    return {
      async close({ hurry }) {
        await consumer.close(hurry ? { timeoutMs: 0 } : {})
        const [result] = await reading
        if (result.status === 'rejected') throw result.reason
        process.end()
      },
    }
  },
}

async function readAll(consumer: Consumer, process: RecordedProcess): Promise<void> {
  for await (const batch of consumer.batches()) {
    readBatch(batch, process)
    const commits = [[`${batch.topic}-${batch.partition}`, batch.lastOffset + 1]] as const
    await process.operation({ commits }, async () => {
      await batch.commit()
      return {}
    })
    await sleep(breakMs)
  }
}

export function readBatch(batch: Batch, process: RecordedProcess): void {
  for (const { topic, partition, offset, timestamp, key, value, headers } of batch) {
    process.read({
      topic,
      partition,
      offset,
      timestamp,
      key: key?.toString(),
      value: value?.toString(),
      header: headers.get(headerName)?.toString(),
    })
  }
}
