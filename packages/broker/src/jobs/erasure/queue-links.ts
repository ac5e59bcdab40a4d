// Finds the queues that have exchanged messages with one queue. Their logs have copies of its jobs
// or results. Only a sender knows of its first message, so all stores are asked.

import { Deadline } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import { erasureStepMs, type QueueLinks } from '@klamm/protocol/job-erasure'
import { sourceTopicOf } from '@klamm/protocol/subscriptions'
import { askStore, isUnanswered, type LookupServices, type StorePartition } from './ask-store.ts'
import { isStore } from './queue-topics.ts'

const concurrentQueries = 8

export async function linksOf(
  services: LookupServices,
  queue: string,
  signal: AbortSignal,
): Promise<QueueLinks> {
  const image = services.image()
  const queueId = image.topics.byName(queue)?.id
  if (queueId === undefined)
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `the topic ${queue} does not exist`)
  const left: StorePartition[] = [...image.topics.values()]
    .filter(({ name }) => isStore(image, name))
    .flatMap(({ name: topic, partitions }) =>
      partitions.map(({ leader }, partitionIndex) => ({ topic, partitionIndex, leader })),
    )
  const [linked, retained, silent] = [new Set<string>(), new Set<string>(), new Set<string>()]
  const pending: QueueLinks['pending'][number][] = []
  let isSubscription = false
  using deadline = new Deadline(services.clock, erasureStepMs, 'finding linked queues', signal)
  const ask = async (store: StorePartition): Promise<void> => {
    const { topic, partitionIndex: partition } = store
    const found = await askStore(services, store, { op: 'messages', to: queue }, deadline.signal)
    if (topic === queue) {
      isSubscription ||= found.isSubscription
      for (const id of found.senders) linked.add(image.topics.byId(id)?.name ?? queue)
      return
    }
    if (found.hasRetention) retained.add(topic)
    if (found.pending) pending.push({ topic, partition, ...found.pending })
    if (found.pending || found.senders.includes(queueId)) linked.add(topic)
  }
  const work = async (): Promise<void> => {
    for (let store = left.pop(); store !== undefined; store = left.pop()) {
      try {
        await ask(store)
      } catch (error) {
        if (!isUnanswered(error)) throw error
        silent.add(store.topic)
      }
    }
  }
  await Promise.all(Array.from({ length: concurrentQueries }, work))
  linked.delete(queue)
  return {
    linked: [...linked].sort().map(topic => ({ topic, hasRetention: retained.has(topic) })),
    pending,
    silent: [...silent],
    // A deleted topic keeps no events.
    isSubscription: isSubscription && image.topics.byName(sourceTopicOf(queue) ?? '') !== undefined,
  }
}
