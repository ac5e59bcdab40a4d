// Counts the records of a topic by key and minute, exactly once, in any number of processes.

import { json, type Kafka, string } from 'klamm'

const day = 86_400_000

/** Each key of the queue is one window: the record's key, and the minute of its timestamp. */
export async function openCounts(kafka: Kafka, name: string) {
  const counts = await kafka.queue(name, { state: json<number>(), partitions: 3 })
  counts.worker((_job, { state }) => state.set((state.value ?? 0) + 1, { ttl: 7 * day }), {
    concurrency: 100,
  })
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
      output.enqueue({ topic: queue, key: `${key} ${minute}`, value: '' })
    },
  })
}
