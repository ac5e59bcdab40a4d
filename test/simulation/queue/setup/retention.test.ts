// Kafka consumers of a queue's topic, and the queue option `retention`.

import type { Kafka } from '@klamm/client'
import { expect, test } from 'vitest'
import { onKafka, onStore } from '../world.ts'

async function reportedRetention(kafka: Kafka): Promise<unknown> {
  const resources = [{ type: 'topic', name: 'mail' }] as const
  const [topic] = await kafka.admin().describeConfigs({ resources })
  return topic?.configs.get('retention.ms')?.value
}

test(
  'a late consumer reads every job within the retention, which deletes no job',
  onStore(async (kafka, { clock }) => {
    const queue = await kafka.queue('mail', { retention: 60_000, history: { count: 0 } })
    await queue.add('reminder', '', { delay: 86_400_000 })
    queue.worker(() => {}, { concurrency: 50 })
    const job = { name: 'send', data: 'x'.repeat(10_000) }
    await queue.addBulk(Array.from({ length: 200 }, () => job))
    await clock.sleep(40_000)

    let count = 0
    const consumer = kafka.consumer({ groupId: 'audit', fromBeginning: true })
    await consumer.subscribe({ topics: ['mail'] })
    void consumer.run({ eachMessage: () => void count++ })
    await clock.sleep(40_000)
    expect(count).toBe(200)
    expect((await kafka.admin().fetchTopicOffsets('mail'))[0]?.low).toBeGreaterThan(150)
    expect(await queue.getJobCounts()).toMatchObject({ delayed: 1 })
  }),
)

test(
  'the topic reports the retention that holds, and an omitted option changes nothing',
  onStore(async kafka => {
    const queue = await kafka.queue('mail')
    expect(await reportedRetention(kafka)).toBe('0')
    await kafka.queue('mail', { retention: 5_000 })
    await kafka.queue('mail')
    expect(await reportedRetention(kafka)).toBe('5000')
    expect(await queue.getSettings()).toMatchObject({ retention: 5_000 })
    await kafka.queue('mail', { retention: 0 })
    expect(await reportedRetention(kafka)).toBe('0')
    await expect(kafka.queue('mail', { retention: -1 })).rejects.toThrow('retention must be')
  }),
)

test(
  'a queue on Apache Kafka rejects a retention, which would delete its jobs',
  onKafka(async kafka => {
    await kafka.queue('mail')
    const before = await reportedRetention(kafka)
    await expect(kafka.queue('mail', { retention: 5_000 })).rejects.toThrow('option retention')
    expect(await reportedRetention(kafka)).toBe(before)
  }),
)
