// A subscription is a queue that a topic feeds. These are its names, and its parts of the job
// store's messages. See docs/internals/design/subscriptions.md.

import { queueNameOf } from './queue-name.ts'

/** The header with the name of an event. */
export const eventHeader = 'klamm.event'

/**
 * The id of an event, and optionally `;topic=` and the only topic in which it counts: several
 * events of another topic may derive from one. A job has the id alone.
 */
export const eventIdHeader = 'klamm.event.id'

/** The `version` of the publisher's definition. */
export const eventVersionHeader = 'klamm.event.version'

/**
 * On an event from an outbox: its row's token, how many ms to remember that, and its topic, with
 * spaces between. It has no effect in another topic, where several events may derive from one.
 */
export const onceHeader = 'klamm.once'

/** The metadata of the offsets in the consumer group that shows a subscription's lag. */
export const subscriptionOffsetMetadata = 'klamm.subscription'

/** The name of the subscription's queue, and of that group. No topic's name has a colon. */
export function subscriptionQueueOf(topic: string, name: string): string {
  return `${topic}:${name}`
}

/** An ordinary queue may have such a name too; `StoreSummary.subscription` tells them apart. */
export function parseSubscriptionQueue(
  queue: string,
): { readonly topic: string; readonly name: string } | undefined {
  const [, topic, name] = /^([\w.-]+):(.+)$/s.exec(queue) ?? []
  return topic === undefined || name === undefined ? undefined : { topic, name }
}

/** The only topic that can feed the queue with this main topic. */
export function sourceTopicOf(queueTopic: string): string | undefined {
  return parseSubscriptionQueue(queueNameOf(queueTopic))?.topic
}

export interface EventPosition {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** The generation keeps the ids unique when offsets are read again. */
export function eventJobId(
  { topic, partition, offset }: EventPosition,
  generation: number,
): string {
  return `${topic}-${partition}-${offset}${generation === 0 ? '' : `.${generation}`}`
}

/** For a record without an id. The time tells it from a lost one that had the same offset. */
export function foreignEventId(position: EventPosition, timestamp: number): string {
  return `${eventJobId(position, 0)}-${timestamp}`
}

export function eventPositionOf(jobId: string): EventPosition | undefined {
  const [, topic, partition, offset] = /^(.+)-(\d+)-(\d+)(?:\.\d+)?$/.exec(jobId) ?? []
  if (topic === undefined) return undefined
  return { topic, partition: Number(partition), offset: Number(offset) }
}

/** The next offset to read in each partition of a topic. */
export interface TopicPosition {
  readonly topicId: string
  readonly offsets: readonly number[]
}

/** The events that one build of a service handles. */
export interface EventHandlers {
  /** The `ClaimJobsBody.build` of its workers. This and `events` are missing if it handles all. */
  readonly build?: number | undefined
  readonly events?: readonly string[] | undefined
  /** The name of a record without `eventHeader`. */
  readonly unnamed?: string | undefined
  /** The other events of its definition. */
  readonly known?: readonly string[] | undefined
  /** The names to skip, even if they have had a handler. */
  readonly skips?: readonly string[] | undefined
  /** It gets the passed-over events of its handlers without an operator's request. */
  readonly deliversLate?: boolean | undefined
  readonly deadHoldsKey?: boolean | undefined
}

/** The events that wait for a handler or an operator, outside the order of their keys. */
export interface PassedOver {
  readonly count: number
  /** Those among them that are being delivered. */
  readonly due: number
  /** The most frequent names. Empty for a user who may not read the topic. */
  readonly names: readonly { readonly name: string; readonly count: number }[]
}

/** Where the passed-over events of one period are; the broker's `Period` explains the fields. */
export interface PassedRanges {
  readonly number: number
  readonly unnamed: string
  readonly ranges: readonly Readonly<Record<'partition' | 'from' | 'to', number>>[]
  readonly settled: readonly string[]
  readonly counts: { readonly names: PassedOver['names']; readonly others: number }
  readonly deliveries: readonly { readonly name: string; readonly cursor: readonly number[] }[]
}

/** What an operator should know about a subscription. A replay clears the first two. */
export interface SubscriptionNotices {
  /**
   * The events that were skipped because their handler was gone, the earliest of their timestamps,
   * and when the last build with such a handler ended.
   */
  readonly skipped?: Readonly<Record<'count' | 'since' | 'at', number>> | undefined
  /** When its topic last lost records, of which an unknown number were unread. */
  readonly reset?: { readonly reason: 'recreated' | 'truncated'; readonly at: number } | undefined
  readonly passedOver?: PassedOver | undefined
  /** The passed-over events whose offsets it had no room to keep, and when that last happened. */
  readonly forgotten?: Readonly<Record<'count' | 'at', number>> | undefined
  /** The dead letters that hold up their keys. */
  readonly heldKeys?: number | undefined
  /** The partitions that it has failed to read for a while. */
  readonly unreadable?: readonly number[] | undefined
  /** So many records in a row had no event name that it waits at the next one. */
  readonly lacksNames?: true | undefined
}

/** For this long, missed, skipped and lost events are reported: a week. */
export const subscriptionNoticeMs: number = 7 * 86_400_000

export interface SubscriptionSummary extends TopicPosition {
  readonly notices: SubscriptionNotices
  /** The highest in its jobs' ids; see `eventJobId`. */
  readonly generation: number
  /** The number of unfinished jobs from each partition. */
  readonly unfinished: readonly number[]
  /** By partition: the first offset that it has not read, or has passed over. Since 0.10.0. */
  readonly neededFrom?: readonly number[] | undefined
  /** The events that become jobs. Missing if all do. */
  readonly events?: readonly string[] | undefined
  /** The offsets that were deleted before they were read, and when that was last noticed. */
  readonly missed?: { readonly count: number; readonly at: number } | undefined
  /** It has as many unfinished jobs as it may have, so it reads no further event. */
  readonly isFull: boolean
}
