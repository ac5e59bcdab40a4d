// Counts the records of a topic by key and minute, exactly once, in any number of processes.

import { defineQueue, type Kafka, string, typed } from 'klamm'

/** Each key of the queue is one window: the record's key, and the minute of its timestamp. */
export async function openCounts(kafka: Kafka, name: string) {
  const counts = defineQueue(name, {
    client: kafka,
    partitions: 3,
    state: typed<number>(),
    jobs: { count: {} },
  })
  await counts.worker(
    { count: (_job, { state }) => state.set((state.value ?? 0) + 1, { ttl: '7d' }) },
    { concurrency: 100 },
  )
  return counts
}

/** A record becomes a job in the transaction that commits its offset. */
export async function feed(kafka: Kafka, topic: string, queue: string, signal: AbortSignal) {
  await using pipeline = kafka.pipeline({
    consumer: { groupId: `${queue}-feed`, topics: [topic], key: string() },
  })
  await pipeline.run({
    signal,
    eachMessage({ key, timestamp }, output) {
      if (key === null) return
      const minute = new Date(timestamp).toISOString().slice(0, 16)
      const headers = { 'klamm.name': 'count' }
      output.enqueue({ topic: queue, key: `${key} ${minute}`, value: '', headers })
    },
  })
}
