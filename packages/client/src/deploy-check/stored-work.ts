// Reads what a cluster stores for a queue, page by page and with queries only. The entries are
// the lines of a sample file, so the names of their fields are a stored format.

import type { StoredRecord } from '@klamm/protocol'
import {
  type ClaimedJob,
  type DescribedJob,
  type DescribedScheduler,
  type JobPayload,
  jobLimits,
  type NewJob,
  type Page,
  type StepUndo,
  type StoreSummary,
} from '@klamm/protocol/jobs'
import {
  eventPositionOf,
  type PassedRanges,
  parseSubscriptionQueue,
} from '@klamm/protocol/subscriptions'
import type { ConfigEntry } from '../admin/configs.ts'
import type { ClientCore } from '../core.ts'
import { readRanges } from '../queue/cluster/log-reader.ts'
import {
  findQueue,
  type QueueContext,
  type TopicStates,
  topicStates,
} from '../queue/cluster/stored-queue.ts'
import { isDenied } from '../queue/errors/errors.ts'
import { asError } from '../queue/errors/thrown.ts'
import { readState } from '../queue/setup/settings-record.ts'
import { describeSubscription, positionOf } from '../queue/setup/subscriptions.ts'
import { isJobStore, leadersOf } from '../queue/setup/upkeep.ts'
import { hasSteps } from '../queue/steps/host/replay-inputs.ts'
import { bytesOf } from '../queue/store/job-format.ts'
import type { Leaders } from '../queue/store/leaders.ts'

export interface StoredQueue {
  readonly type: 'queue'
  readonly topic: string
  readonly states: TopicStates
  /** About how many jobs and events follow. */
  readonly total: number
  readonly hasState?: boolean
  readonly schedulers?: number
  /** Whether its `passedOver` entries follow. Samples of 0.7.0 have none. */
  readonly hasPassedOver?: boolean
  readonly subscription?: StoreSummary['subscription']
  /** By role. Missing if the user may not read them. */
  readonly configs?: Record<string, [string, ConfigEntry][]> | undefined
}

export interface StoredJob {
  readonly type: 'job'
  /** As a worker would get it. */
  readonly job: Omit<ClaimedJob, 'claim' | 'data'> & JobPayload
  /** An `unread` event is still in its topic. */
  readonly status: DescribedJob['state'] | 'unread'
  /** Those that no step has taken yet. */
  readonly signals?: NonNullable<DescribedJob['replay']>['signals'] | undefined
  /** The steps with a pending undo. Samples of 0.7.0 lack them. */
  readonly undos?: readonly string[] | undefined
  readonly minVersion?: number | undefined
  /** Why the brokers would make a dead letter of this event. */
  readonly error?: string | undefined
}

export type Entry =
  | StoredQueue
  | StoredJob
  | { readonly type: 'passedOver'; readonly event: StoredJob }
  | { readonly type: 'scheduler'; readonly scheduler: DescribedScheduler }
  | { readonly type: 'state'; readonly key: string; readonly value: string }
  | {
      readonly type: 'unchecked' | 'note'
      readonly message: string
      readonly count: number
      /** In a note: the queue outside the build that has work, or may have if `count` is 0. */
      readonly other?: string
    }

/** The brokers' function that makes a job of a record. */
type EventOf = (
  topic: string,
  partition: number,
  generation: number,
  record: StoredRecord,
) => { job: NewJob; timestamp: number; error?: string | undefined } | undefined

interface Reading {
  readonly eventOf: EventOf
  /** Whether the passed-over events with this name are needed. */
  wants(name: string): boolean
}

const unfinished = ['waiting', 'active', 'delayed', 'blocked', 'suspended'] as const

/** The `queue` comes before its work. What the user may not read becomes an `unchecked` entry. */
export async function* readWork(
  core: ClientCore,
  name: string,
  reading: Reading,
): AsyncGenerator<Entry> {
  try {
    const context = { ...(await findQueue(core, name)), openCore: () => core }
    const { topics } = context
    const states = await topicStates(context)
    const head = { type: 'queue', topic: topics.normal, states } as const
    if (states.normal === 'missing') yield { ...head, total: 0 }
    else if (await isJobStore(context)) yield* readStore(context, head, reading)
    else yield unchecked('the check needs a job store')
  } catch (error) {
    if (!isDenied(error)) throw error
    yield unchecked(`the user may not read its work: ${error.message}`)
  }
}

/** The unfinished jobs, events and schedulers of a queue, or why they cannot be counted. */
export async function countWork(core: ClientCore, name: string): Promise<number | string> {
  try {
    for await (const first of readWork(core, name, {
      eventOf: () => undefined,
      wants: () => false,
    })) {
      if ('message' in first) return first.count || first.message
      if (first.type !== 'queue') continue
      const { count = 0, due = 0 } = first.subscription?.notices.passedOver ?? {}
      return first.total + (first.schedulers ?? 0) + count - due
    }
    return 0
  } catch (error) {
    // The outage of another service's queue must not end the check.
    return asError(error).message
  }
}

function unchecked(message: string, count = 0): Entry {
  return { type: 'unchecked', message, count }
}

async function* readStore(
  context: QueueContext,
  head: Omit<StoredQueue, 'total'>,
  reading: Reading,
): AsyncGenerator<Entry> {
  const { core, name } = context
  using leaders = await leadersOf(context)
  const summaries = await leaders.each(at => leaders.query(at, { op: 'summary' }))
  const count = (state: DescribedJob['state']): number =>
    summaries.reduce((sum, { counts }) => sum + counts[state], 0)
  const { subscription, states, isBullmq } = summaries[0] ?? {}
  const source = subscription && parseSubscriptionQueue(name)
  const lag = source && (await describeSubscription(core, source.topic, source.name))
  const total = unfinished.reduce((sum, state) => sum + count(state), lag?.unread ?? 0)
  if (isBullmq) return yield unchecked('BullMQ runs this queue', total)
  const hasState = states !== undefined
  const schedulers = summaries.reduce((sum, each) => sum + each.schedulers, 0)
  const hasPassedOver = !!lag?.passedOver
  const configs = await configsOf(context)
  yield { ...head, total, hasState, schedulers, hasPassedOver, subscription, configs }
  if (count('dead') > 0)
    yield { type: 'note', message: 'dead letters are not checked', count: count('dead') }
  for (const partition of summaries.keys()) {
    for await (const entry of readPartition(leaders, partition, hasState)) {
      // An event that has become a job meanwhile is read from its topic below.
      const at = entry.type === 'job' && !entry.job.steps && lag && eventPositionOf(entry.job.id)
      const range = at ? lag?.partitions[at.partition] : undefined
      if (!(at && range && at.offset >= range.offset && at.offset < range.end)) yield entry
    }
  }
  if (!lag?.partitions.length) return
  const { topic } = lag
  if (hasPassedOver) yield* readPassedOver(leaders, topic, reading)
  const { offsets: stable } = await positionOf(core, topic, 'end')
  for (const { partition, offset: start, end: last } of lag.partitions) {
    const end = Math.max(start, Math.min(last, stable[partition] ?? 0))
    if (end < last) yield unchecked('events are in or behind an open transaction', last - end)
    if (end === start) continue
    for await (const [event] of readEvents(
      core,
      topic,
      { partition, from: start, to: end },
      reading.eventOf,
    ))
      yield event
  }
}

async function* readEvents(
  core: ClientCore,
  topic: string,
  { partition, from: start, to: end }: PassedRanges['ranges'][number],
  eventOf: EventOf,
): AsyncGenerator<[event: StoredJob, offset: number]> {
  for await (const records of readRanges(core, { topic, partition }, [{ start, end }])) {
    for (const record of records) {
      const event = eventOf(topic, partition, 0, record)
      if (event === undefined) continue
      const { id = '', name, rules, key, headers } = event.job
      const data = bytesOf(event.job.data)?.toString('base64') ?? null
      const { timestamp, error } = event
      const job = { id, name, rules, key, headers, data, timestamp, attemptsMade: 0 }
      yield [{ type: 'job', status: 'unread', job, error }, record.offset]
    }
  }
}

async function* readPassedOver(
  leaders: Leaders,
  topic: string,
  { eventOf, wants }: Reading,
): AsyncGenerator<Entry> {
  const { offsets: starts } = await positionOf(leaders.core, topic, 'start')
  const periodAfter = (after: number) => leaders.query(0, { op: 'passedRanges', after })
  for (let period = await periodAfter(0); period; period = await periodAfter(period.number)) {
    const { counts, ranges, settled, deliveries, unnamed } = period
    if (counts.others === 0 && !counts.names.some(({ name }) => wants(name))) continue
    for (const [index, range] of ranges.entries()) {
      const from = Math.max(range.from, starts[range.partition] ?? range.to)
      if (from >= range.to) continue
      for await (const [event, offset] of readEvents(
        leaders.core,
        topic,
        { ...range, from },
        eventOf,
      )) {
        const name = event.job.name || unnamed
        const [done = 0, next = 0] = deliveries.find(each => each.name === name)?.cursor ?? []
        if (!settled.includes(name) && (index - done || offset - next) >= 0)
          yield { type: 'passedOver', event: { ...event, job: { ...event.job, name } } }
      }
    }
  }
}

async function configsOf(context: QueueContext): Promise<StoredQueue['configs']> {
  try {
    const { group, normal, dead } = (await readState(context)).configs
    if (!group || !normal || !dead) return undefined
    const isRetention = ([name]: [string, unknown]): boolean => name === 'retention.ms'
    const [ofJobs, ofDead] = [[...normal].filter(isRetention), [...dead].filter(isRetention)]
    return { group: [...group], normal: ofJobs, dead: ofDead }
  } catch (error) {
    if (isDenied(error)) return undefined
    throw error
  }
}

async function* readPartition(
  leaders: Leaders,
  at: number,
  hasState: boolean,
): AsyncGenerator<Entry> {
  for await (const scheduler of paged(page => leaders.query(at, { op: 'schedulers', ...page })))
    yield { type: 'scheduler', scheduler }
  // One list of all states misses no job that changes its state, and new jobs do not prolong it.
  const list = { op: 'list', order: 'newest', parts: ['data', 'steps', 'replay'] } as const
  for await (const described of paged(page => leaders.query(at, { ...list, ...page }))) {
    const { state: status, minWorkerVersion: minVersion } = described
    if (!unfinished.some(each => each === status)) continue
    const job = asClaimed(described)
    const key = hasState && hasSteps(job) && job.rules?.group
    const state = key ? (await leaders.query(at, { op: 'state', key }))?.value : undefined
    yield {
      type: 'job',
      status,
      minVersion,
      signals: described.replay?.signals,
      undos: described.replay?.undos,
      job: { ...job, state },
    }
  }
  if (!hasState) return
  for await (const { key, value } of paged(page => leaders.query(at, { op: 'states', ...page })))
    yield { type: 'state', key, value }
}

async function* paged<T>(
  read: (page: { limit: number; cursor: string | undefined }) => Promise<Page<T>>,
): AsyncGenerator<T> {
  let cursor: string | undefined
  do {
    const page = await read({ limit: jobLimits.items, cursor })
    yield* page.items
    cursor = page.cursor
  } while (cursor !== undefined)
}

/** Without a result, the rank is just below the step's last failure, so that this call has it. */
export function undoOf(name: string, { steps = [] }: Pick<ClaimedJob, 'steps'>): StepUndo {
  const own = steps.filter(step => step.name === name)
  const last = Math.max(1, ...own.map(({ order = 0 }) => order))
  return { name, rank: own.some(step => step.endedAt) ? last : last - 0.5, attempt: 1 }
}

function asClaimed(job: DescribedJob): StoredJob['job'] {
  const { id, name, rules, timestamp, attemptsMade, steps = [], undo } = job
  const stepEnds = Math.max(0, ...steps.map(({ order = 0 }) => order))
  const pending = (undo?.steps ?? []).filter(({ state }) => state === 'pending')
  return {
    ...{ id, name, rules, timestamp, attemptsMade, data: null },
    ...job.payload,
    ...(steps.length > 0 && { steps, stepEnds }),
    ...(job.replay?.isExact && steps.length + pending.length > 0 && { replay: 'exact' }),
    ...(job.flow && { hasDependencies: true }),
    ...(undo?.state === 'running' && { undo: pending.map(({ name }) => undoOf(name, job)) }),
  }
}
