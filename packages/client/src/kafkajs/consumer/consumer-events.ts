// Converts the events of Klamm's own consumer to KafkaJS instrumentation events.

import type { Consumer as OurConsumer } from '../../consumer/consumer.ts'
import type { ConsumerEvents as OurEvents } from '../../consumer/events.ts'
import type { RequestObserver } from '../../network/call.ts'
import type { ConsumerPayloads } from '../event-payloads.ts'
import type { Events } from '../events.ts'
import type { Progress } from './progress.ts'

interface EventContext {
  readonly groupId: string
  /** The topics that the consumer subscribed to by name rather than by pattern. */
  readonly topics: readonly string[]
  readonly events: Events<ConsumerPayloads>
  readonly progress: Progress
  /** Returns the current time of the monotonic clock, in ms. */
  readonly nowMs: () => number
}

export function forwardEvents(consumer: OurConsumer, context: EventContext): void {
  const { groupId, events, progress, nowMs } = context
  let memberId = ''
  let groupGenerationId = -1
  consumer.on('join', join => {
    memberId = join.memberId
    groupGenerationId = join.generationId
    if (join.unsubscribed.length > 0) emitUnsubscribed(join, context)
    events.emit('consumer.group_join', {
      groupId,
      memberId,
      leaderId: join.leaderId,
      isLeader: join.isLeader,
      memberAssignment: Object.fromEntries(
        byTopic(join.assignment).map(([topic, of]) => [topic, of.map(each => each.partition)]),
      ),
      groupProtocol: join.protocolName,
      duration: Math.round(join.durationMs),
    })
  })
  consumer.on('rebalancing', rebalancing => {
    events.emit('consumer.rebalancing', { groupId, memberId: rebalancing.memberId })
  })
  consumer.on('heartbeat', () => {
    events.emit('consumer.heartbeat', { groupId, memberId, groupGenerationId })
  })
  consumer.on('rebalance', ({ revoked, lost }) => progress.revoked([...revoked, ...lost]))
  consumer.on('commit', ({ offsets: all, error }) => {
    // Unlike KafkaJS, the consumer also commits the offsets at which it starts.
    const offsets = all.filter(each => progress.hasMoved(each))
    if (error !== undefined || offsets.length === 0) return
    progress.committed(offsets, nowMs())
    const topics = byTopic(offsets).map(([topic, of]) => ({
      topic,
      partitions: of.map(({ partition, offset }) => ({ partition, offset: `${offset}` })),
    }))
    events.emit('consumer.commit_offsets', { groupId, memberId, groupGenerationId, topics })
  })
}

function emitUnsubscribed(
  join: OurEvents['join'],
  { groupId, topics, events }: EventContext,
): void {
  const { memberId, generationId, unsubscribed } = join
  const owned = join.assignment.map(({ topic }) => topic)
  events.emit('consumer.received_unsubscribed_topics', {
    groupId,
    generationId,
    memberId,
    assignedTopics: [...new Set([...owned, ...unsubscribed])],
    topicsSubscribed: [...new Set([...topics, ...owned])],
    topicsNotSubscribed: [...unsubscribed],
  })
}

function byTopic<T extends { readonly topic: string }>(items: readonly T[]): [string, T[]][] {
  return [...Map.groupBy(items, ({ topic }) => topic)]
}

/** Wraps `observer` to also emit fetch events. */
export function fetchObserver(
  observer: RequestObserver,
  events: Events<ConsumerPayloads>,
  wallMs: () => number,
): RequestObserver {
  return {
    begun: request => {
      observer.begun(request)
      const { api, brokerId: nodeId = -1 } = request
      if (api === 'Fetch') events.emit('consumer.fetch_start', { nodeId })
    },
    written: request => observer.written(request),
    ended: (request, error) => {
      observer.ended(request, error)
      const { api, brokerId: nodeId = -1, createdAtMs } = request
      if (api !== 'Fetch') return
      // KafkaJS has reported `numberOfBatches: 0` ever since it made its fetches concurrent.
      const duration = wallMs() - createdAtMs
      events.emit('consumer.fetch', { numberOfBatches: 0, duration, nodeId })
    },
  }
}
