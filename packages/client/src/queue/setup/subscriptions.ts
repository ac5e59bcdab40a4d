// Creates, describes, replays and deletes subscriptions: queues that the brokers feed from a topic.

import { Metadata, zeroUuid } from '@klamm/protocol'
import type { JobOperation, JobOperations, StoreSummary } from '@klamm/protocol/jobs'
import {
  type EventHandlers,
  parseSubscriptionQueue,
  subscriptionOffsetMetadata,
  subscriptionQueueOf,
  type TopicPosition,
} from '@klamm/protocol/subscriptions'
import { describeFeatures } from '../../admin/features.ts'
import { fetchOffsets } from '../../admin/group-offsets.ts'
import { errorOf } from '../../admin/results.ts'
import { settleOne } from '../../admin/retry-loop.ts'
import { listOffsets, type OffsetSpec } from '../../admin/topic-offsets.ts'
import type { ClientCore } from '../../core.ts'
import { invalid, KafkaError } from '../../errors.ts'
import { mustBe } from '../../option-checks.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { checkQueueName, escapedTopicOf, topicsOf } from '../common/topics.ts'
import { buildOf } from '../definitions/definitions.ts'
import { hasCode, isDenied } from '../errors/errors.ts'
import { Operations } from '../store/operations.ts'
import { deleteQueue, listQueues } from './setup.ts'
import { leadersOf, summariesOf } from './upkeep.ts'

/** A number is a time in ms since the epoch. */
export type SubscriptionStart = 'start' | 'end' | number

/** The state of a subscription. */
export interface SubscriptionInfo {
  readonly topic: string
  readonly name: string
  /** The name of its queue, and of the consumer group that shows its lag. */
  readonly queue: string
  /** The events that it handles; undefined if it handles all. */
  readonly events: readonly string[] | undefined
  /** `unread`, plus the unfinished jobs. */
  readonly lag: number
  /** The records that it has not read yet, also those in and behind an open transaction. */
  readonly unread: number
  /** The records that were deleted from the topic before it read them, since the last replay. */
  readonly missed: number
  /** When that was last noticed, in ms since the epoch. */
  readonly missedAt?: number | undefined
  /** It has as many unfinished jobs as it may have, so the events of all keys wait in the topic. */
  readonly isFull: boolean
  /**
   * The events that were skipped in the week after their handler had gone, the time to replay them
   * from, and when the handler went.
   */
  readonly skipped?: Readonly<Record<'count' | 'since' | 'at', number>> | undefined
  /**
   * The events that had no handler, and that no code has skipped, with up to 50 of their names.
   * `due` of them are being delivered, and count as `unread`. Missing if there is none.
   */
  readonly passedOver?:
    | {
        readonly count: number
        readonly due: number
        readonly names: readonly { readonly name: string; readonly count: number }[]
      }
    | undefined
  /** The passed-over events whose offsets it had no room to keep, and when that last happened. */
  readonly forgotten?: Readonly<Record<'count' | 'at', number>> | undefined
  /** The dead letters that hold up their keys. */
  readonly heldKeys?: number | undefined
  /** With `schemaWait`: the events that a schema has rejected. */
  readonly invalid?: { readonly waiting: number; readonly dead: number } | undefined
  /** When its topic last lost records, of which an unknown number were unread. */
  readonly reset?: { readonly reason: 'recreated' | 'truncated'; readonly at: number } | undefined
  /** The partitions that it has failed to read for 30 s. */
  readonly unreadable?: readonly number[] | undefined
  /** So many records in a row had no event name that it waits at the next one. */
  readonly lacksNames?: true | undefined
  readonly deadLetters: number
  readonly workers: number
  /** Empty while the topic does not exist. `offset` is the next one to read. */
  readonly partitions: readonly Readonly<Record<'partition' | 'offset' | 'end' | 'lag', number>>[]
}

/** What a build declares beside its handlers. */
export type Declared = Pick<EventHandlers, 'known' | 'skips' | 'deliversLate' | 'deadHoldsKey'>

export interface SubscribeRequest {
  readonly topic: string
  readonly name: string
  /** Applies only if the subscription is new. */
  readonly from: SubscriptionStart
  /** The names that this process's worker handles. Default: all. */
  readonly events?: readonly string[] | undefined
  /** The name for records without the header. */
  readonly unnamed?: string | undefined
  readonly declared?: Declared | undefined
  readonly hasOnFailure?: boolean
}

/** The bit of Read in a topic's authorized operations. */
const readBit = 1 << 3
const parallelDescriptions = 16

/** Below `klamm.version` 7, clients stored a subscription's start as offsets with this metadata. */
const keptStartMetadata = 'klamm.subscription.start'

/** The brokers check the same, but only after the queue has been created. */
export async function checkMaySubscribe(core: ClientCore, topic: string): Promise<void> {
  const { mayRead } = await requireTopic(core, topic)
  if (!(await describeFeatures(core, {})).some(({ name }) => name === 'klamm.version')) {
    const message = `subscribing to the topic ${topic} needs a Klamm cluster; use a consumer`
    throw new KafkaError('ERR_UNSUPPORTED_VERSION', message)
  }
  if (mayRead) return
  const message = `not authorized to subscribe: it needs Read on the topic ${topic}`
  throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', message, { topic })
}

/** Call after the queue has been opened, and before its worker starts. */
export async function subscribe(core: ClientCore, request: SubscribeRequest): Promise<void> {
  const { topic, name, from, events, unnamed, declared } = request
  const context = contextOf(core, topic, name)
  const build = events && buildOf(events, declared, request.hasOnFailure)
  const handlers: EventHandlers = { build, events, unnamed, ...declared }
  // A restart does not depend on the topic's leaders.
  if (await run(context, { op: 'subscribe', handlers })) return
  const kept = await keptStartOf(context)
  let earlier = 0
  await runFrom(context, topic, kept ? 'end' : from, position => {
    const offsets = position.offsets.map((end, i) => (kept ? Math.min(end, kept[i] ?? 0) : end))
    earlier = sum(offsets)
    return { op: 'subscribe', handlers, from: { ...position, offsets } }
  })
  if (from !== 'end' || earlier === 0) return
  const message = "the new subscription starts after its topic's earlier events; a replay gets them"
  core.env.log.info(message, { topic, subscription: name, earlier })
}

/** By partition; undefined if none is kept. Rejects if a consumer has committed to the group. */
async function keptStartOf({ core, name }: QueueContext): Promise<number[] | undefined> {
  const partitions = (await fetchOffsets(core, { groupId: name })).flatMap(each => each.partitions)
  const kept: number[] = []
  for (const { partition, offset, metadata } of partitions) {
    if (metadata === keptStartMetadata) kept[partition] = offset ?? 0
    else if (metadata !== subscriptionOffsetMetadata) {
      const problem = `the consumer group ${name} has offsets, which it would overwrite`
      throw invalid(`cannot create the subscription: ${problem}; choose another name`)
    }
  }
  return kept.length > 0 ? Array.from(kept, offset => offset ?? 0) : undefined
}

/** The jobs that exist stay, and run before the replayed events with their keys. */
export async function replaySubscription(
  core: ClientCore,
  topic: string,
  name: string,
  from: SubscriptionStart,
): Promise<void> {
  const context = contextOf(core, topic, name)
  await summaryOf(context)
  await runFrom(context, topic, from, position => ({ op: 'replay', from: position }))
}

/** Returns the number of events. */
export async function settlePassedOver(
  core: ClientCore,
  topic: string,
  name: string,
  request: JobOperations['passedOver'][0],
): Promise<number> {
  const context = contextOf(core, topic, name)
  await summaryOf(context)
  using leaders = await leadersOf(context)
  return (await new Operations(leaders).run(0, { op: 'passedOver', ...request })).count
}

/** Call before a redrive. Undefined if it keeps the order, or the queue is no subscription. */
export async function redriveWarning(core: ClientCore, queue: string): Promise<string | undefined> {
  const named = parseSubscriptionQueue(queue)
  // The redrive itself reports any error.
  const summary =
    named && (await summaryOf(contextOf(core, named.topic, named.name)).catch(() => {}))
  if (!summary || summary.counts.dead <= (summary.subscription.notices.heldKeys ?? 0))
    return undefined
  return 'a redriven event runs after the later events of its key, and may overwrite their effects; the option deadLetterHoldsKey keeps the order'
}

/** Rejects with NON_EMPTY_GROUP while workers are connected. */
export async function deleteSubscription(
  core: ClientCore,
  topic: string,
  name: string,
): Promise<void> {
  const context = contextOf(core, topic, name)
  await summaryOf(context)
  await deleteQueue(context)
}

/** Rejects with UNKNOWN_TOPIC_OR_PARTITION if there is no such subscription. */
export async function describeSubscription(
  core: ClientCore,
  topic: string,
  name: string,
): Promise<SubscriptionInfo> {
  const context = contextOf(core, topic, name)
  const found = await findTopic(core, topic).catch(async (error: unknown) => {
    // An ordinary queue's name may begin like a topic that the user may not describe.
    if (isDenied(error)) await summaryOf(context)
    throw error
  })
  // The starts come first: records that are read and deleted meanwhile must not count as missed.
  const [starts = [], ends = []] = await Promise.all(
    (['earliest', 'latest'] as const).map(at =>
      offsetsAt(core, topic, found?.count ?? 0, at, 'read_uncommitted'),
    ),
  )
  const { subscription, counts, workers, invalid } = await summaryOf(context)
  const { events, isFull, missed, unfinished } = subscription
  const offsets = subscription.topicId === found?.topicId ? subscription.offsets : []
  const partitions = starts.map((start, partition) => {
    const offset = Math.max(start, offsets[partition] ?? 0)
    const end = Math.max(offset, ends[partition] ?? 0)
    return { partition, offset, end, lag: end - offset + (unfinished[partition] ?? 0) }
  })
  const unread =
    sum(partitions.map(({ offset, end }) => end - offset)) +
    (subscription.notices.passedOver?.due ?? 0)
  const unnoticed = sum(partitions.map(({ offset }, i) => offset - (offsets[i] ?? 0)))
  return {
    ...{ topic, name, queue: context.name, events, lag: unread + sum(unfinished), unread },
    ...subscription.notices,
    ...(invalid && { invalid }),
    missed: (missed?.count ?? 0) + unnoticed,
    missedAt: unnoticed > 0 ? Math.floor(core.env.clock.wallMs()) : missed?.at,
    ...{ isFull, deadLetters: counts.dead, workers: workers.length, partitions },
  }
}

/** Those that the user may describe, of one topic or of all. */
export async function listSubscriptions(
  core: ClientCore,
  topic?: string,
): Promise<SubscriptionInfo[]> {
  const named = (await listQueues(core)).flatMap(queue => parseSubscriptionQueue(queue) ?? [])
  const left = named.filter(each => each.topic === (topic ?? each.topic))
  const all: SubscriptionInfo[] = []
  while (left.length > 0) {
    const some = left.splice(0, parallelDescriptions).map(each =>
      describeSubscription(core, each.topic, each.name).catch((error: unknown) => {
        if (isDenied(error) || hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION')) return []
        throw error
      }),
    )
    all.push(...(await Promise.all(some)).flat())
  }
  return all
}

function contextOf(core: ClientCore, topic: string, subscription: string): QueueContext {
  const name = subscriptionQueueOf(topic, subscription)
  checkQueueName(name)
  const topics = topicsOf(escapedTopicOf(name))
  return { core, openCore: () => core, name, topics, isKlamm: true }
}

async function summaryOf(
  context: QueueContext,
): Promise<StoreSummary & { readonly subscription: object }> {
  const [summary] = await summariesOf(context).catch((error: unknown) => {
    if (hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION')) return []
    throw error
  })
  if (summary?.subscription) return { ...summary, subscription: summary.subscription }
  const message = `the subscription ${context.name} does not exist`
  throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message, { retriable: false })
}

type Change = JobOperation<'subscribe' | 'replay'>

async function run(context: QueueContext, change: Change): Promise<boolean> {
  using leaders = await leadersOf(context)
  return await new Operations(leaders).run<Change['op']>(0, change)
}

async function runFrom(
  context: QueueContext,
  topic: string,
  from: SubscriptionStart,
  changeOf: (position: TopicPosition) => Change,
): Promise<void> {
  const { core, name } = context
  if (from !== 'start' && from !== 'end' && !(Number.isSafeInteger(from) && from >= 0))
    throw mustBe('from', "'start', 'end' or a time in ms since the epoch", from)
  const failure = await settleOne(core, `positioning the subscription ${name}`, {}, async () => {
    const change = changeOf(await positionOf(core, topic, from))
    return await run(context, change).then(
      () => undefined,
      (error: Error) => {
        // After any other error, a second attempt could replay twice.
        if (!hasCode(error, 'INVALID_PARTITIONS')) return error
        const message = `the brokers do not agree on the partitions of the topic ${topic} yet`
        throw new KafkaError('LEADER_NOT_AVAILABLE', message, { topic, cause: error })
      },
    )
  })
  if (failure !== undefined) throw failure
}

export async function positionOf(
  core: ClientCore,
  topic: string,
  from: SubscriptionStart,
): Promise<TopicPosition> {
  const { topicId, count } = await requireTopic(core, topic)
  // The ends come first, so that no event falls between them and a search that finds none.
  const bounds = await offsetsAt(core, topic, count, from === 'start' ? 'earliest' : 'latest')
  if (typeof from !== 'number') return { topicId, offsets: bounds }
  const found = await offsetsAt(core, topic, count, from)
  return { topicId, offsets: found.map((offset, i) => (offset < 0 ? (bounds[i] ?? 0) : offset)) }
}

async function offsetsAt(
  core: ClientCore,
  topic: string,
  length: number,
  at: OffsetSpec,
  isolationLevel: 'read_committed' | 'read_uncommitted' = 'read_committed',
): Promise<number[]> {
  const queries = Array.from({ length }, (_, partition) => ({ topic, partition, at }))
  const found = await listOffsets(core, queries, { isolationLevel })
  return found.map(({ offset }) => offset)
}

interface FoundTopic {
  readonly topicId: string
  readonly count: number
  readonly mayRead: boolean
}

/** Retries briefly, because a broker may not know of a new topic yet. */
function requireTopic(core: ClientCore, topic: string): Promise<FoundTopic> {
  return settleOne(core, `describing the topic ${topic}`, {}, async () => {
    const found = await findTopic(core, topic)
    if (found !== undefined) return found
    const message = `the topic ${topic} does not exist`
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message, { topic })
  })
}

function findTopic(core: ClientCore, topic: string): Promise<FoundTopic | undefined> {
  const body = {
    topics: [{ name: topic, topicId: zeroUuid }],
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: true,
  }
  const what = `describing the topic ${topic}`
  return settleOne(core, what, {}, async ({ send }) => {
    const [found] = (await send('any', Metadata, body)).topics
    const error = found && errorOf(found.errorCode, null, what, { topic })
    if (!found || hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION', 'INVALID_TOPIC_EXCEPTION'))
      return undefined
    if (error !== undefined) throw error
    const mayRead = (found.topicAuthorizedOperations & readBit) !== 0
    return { topicId: found.topicId, count: found.partitions.length, mayRead }
  })
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0)
}
