// Helpers that read a topic as a `read_committed` consumer.

import { type Message, string } from '@klamm/client'
import { eventually } from '../eventually.ts'
import { maxWaitMs } from './client.ts'
import type { Site } from './site.ts'

/** Waits until all transactions in the topic have their markers, then reads it to the end. */
export async function readCommitted(site: Site, topic: string): Promise<Message<string, string>[]> {
  const ends = async (isolationLevel: 'read_committed' | 'read_uncommitted'): Promise<string> =>
    `${(await site.admin.fetchTopicOffsets(topic, { isolationLevel })).map(({ high }) => high)}`
  const isStable = async (): Promise<true | undefined> =>
    (await ends('read_uncommitted')) === (await ends('read_committed')) || undefined
  await eventually(isStable, `the last stable offset of ${topic} reaching its end`)
  return await readStable(site, topic)
}

/** Reads the topic up to its last stable offsets. */
export async function readStable(site: Site, topic: string): Promise<Message<string, string>[]> {
  await using consumer = site.kafka.consumer({
    topics: [topic],
    partitions: 'all',
    fromBeginning: true,
    isolationLevel: 'read_committed',
    maxWaitMs,
    key: string(),
    value: string(),
  })
  const seen: Message<string, string>[] = []
  const running = consumer.run({ eachMessage: message => void seen.push(message) })
  await Promise.race([running, consumer.caughtUp({ signal: AbortSignal.timeout(60_000) })])
  return seen
}

/** The committed values of all partitions, sorted. */
export async function committedValues(site: Site, topic: string): Promise<string[]> {
  return (await readCommitted(site, topic)).map(({ value }) => `${value}`).sort()
}

/** The group's committed offsets, once no transaction has pending offset commits. */
export async function stableOffsets(site: Site, groupId: string): Promise<number[]> {
  const topics = await site.admin.fetchOffsets({ groupId, requireStable: true })
  return topics.flatMap(({ partitions }) => partitions.map(({ offset }) => offset))
}
