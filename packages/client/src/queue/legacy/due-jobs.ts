// Counts and lists the jobs that are due, from the state of the queue's share partitions.

import { DescribeSharePartitions } from '@klamm/protocol'
import type { TopicPartition } from '../../admin/leaders.ts'
import { fetchShareOffsets } from '../../admin/share-offsets.ts'
import type { OffsetRange } from '../cluster/log-reader.ts'
import { partitionError, readRanges, requestLeader } from '../cluster/log-reader.ts'
import { exists, notFound, type QueueContext, topicStates } from '../cluster/stored-queue.ts'
import { hasCode } from '../errors/errors.ts'
import type { Payloads } from '../payloads/records.ts'
import type { WaitingJob } from '../types/types.ts'
import { offsetRange, without } from './offset-ranges.ts'
import { positionId, priorityOf, storedJob } from './records.ts'

interface DueJobs {
  readonly at: TopicPartition
  readonly waiting: number
  readonly active: number
  readonly backingOff: number
  readonly oldestWaitingAt: number | undefined
  /** The offsets of the jobs that are known to be finished. */
  readonly finished: readonly OffsetRange[]
  /** Undefined if the broker does not report them. */
  readonly outcomes?: RecentOutcomes | undefined
}

/**
 * How the latest deliveries of a share partition ended, since its leader loaded it. Times are in ms
 * since the epoch, or -1.
 */
export interface RecentOutcomes {
  readonly accepted: number
  readonly lastAcceptedMs: number
  readonly failuresInARow: number
  readonly lastFailureMs: number
  readonly lastError: string | null
}

/** One entry per partition, highest priority first. */
export async function describeDueJobs(context: QueueContext): Promise<DueJobs[]> {
  const { isKlamm, topics, name } = context
  const states = await topicStates(context)
  if (!exists(states.normal)) throw notFound(name)
  const partitions = (
    isKlamm ? (['high', 'normal', 'low'] as const) : (['normal'] as const)
  ).flatMap(role => {
    const state = states[role]
    return exists(state) ? state.map((_, partition) => ({ topic: topics[role], partition })) : []
  })
  if (!isKlamm) return await describeOnKafka(context, partitions)
  return await Promise.all(partitions.map(at => describeOnLeader(context, at)))
}

/**
 * Asks a partition's leader for the state of the share partition. Works for any share group of a
 * Klamm cluster, not only for queues.
 */
export function describeOnLeader(
  { core, name }: Pick<QueueContext, 'core' | 'name'>,
  at: TopicPartition,
): Promise<DueJobs & { readonly startOffset: number; readonly endOffset: number }> {
  return requestLeader(core, at, {}, async (brokerId, { remainingMs }) => {
    const { topicId } = await core.metadata.topic(at.topic)
    const body = { groupId: name, topics: [{ topicId, partitions: [at.partition] }] }
    const options = { timeoutMs: remainingMs() }
    const response = await core.brokers.request(brokerId, DescribeSharePartitions, body, options)
    const state = response.topics[0]?.partitions[0]
    const error = partitionError(at, 'describing the jobs in', state)
    if (error !== undefined || state === undefined) return error as NonNullable<typeof error>
    const { waiting, active, backingOff, startOffset, oldestWaitingTimestamp } = state
    const finished = state.finished.map(each => ({
      start: each.firstOffset,
      end: each.lastOffset + 1,
    }))
    const { accepted, lastAcceptedMs, failuresInARow, lastFailureMs, lastError } = state
    const outcomes = { accepted, lastAcceptedMs, failuresInARow, lastFailureMs, lastError }
    return {
      at,
      outcomes: accepted < 0 ? undefined : outcomes,
      startOffset,
      endOffset: state.endOffset,
      waiting,
      // A job counts as active while the broker is still moving it to the dead letter topic or to
      // the topic of delayed jobs.
      active: active + state.deadLettering,
      backingOff,
      oldestWaitingAt: oldestWaitingTimestamp < 0 ? undefined : oldestWaitingTimestamp,
      finished: [{ start: 0, end: startOffset }, ...finished],
    }
  })
}

/**
 * Counts jobs on Apache Kafka, which reports only the share group's lag. The lag includes running
 * jobs, so they are counted as waiting.
 */
async function describeOnKafka(
  { core, name }: QueueContext,
  partitions: readonly TopicPartition[],
): Promise<DueJobs[]> {
  const [offsets] = await fetchShareOffsets(core, { groupId: name, topics: [name] }).catch(
    (error: unknown) => {
      if (hasCode(error, 'GROUP_ID_NOT_FOUND')) return []
      throw error
    },
  )
  const describe = async (at: TopicPartition): Promise<DueJobs> => {
    const { startOffset = -1, lag } =
      offsets?.partitions.find(p => p.partition === at.partition) ?? {}
    const { start, end } = await offsetRange(core, at)
    const waiting = lag ?? end - Math.max(start, startOffset)
    const finished = [{ start: 0, end: startOffset }]
    return { at, waiting, active: 0, backingOff: 0, oldestWaitingAt: undefined, finished }
  }
  return await Promise.all(partitions.map(describe))
}

export async function countDueJobs(
  context: QueueContext,
): Promise<Omit<DueJobs, 'at' | 'finished' | 'outcomes'>> {
  const partitions = await describeDueJobs(context)
  const sum = (name: 'waiting' | 'active' | 'backingOff'): number =>
    partitions.reduce((total, each) => total + each[name], 0)
  const times = partitions.flatMap(({ oldestWaitingAt }) => oldestWaitingAt ?? [])
  return {
    waiting: sum('waiting'),
    active: sum('active'),
    backingOff: sum('backingOff'),
    oldestWaitingAt: times.length === 0 ? undefined : Math.min(...times),
  }
}

export async function listDueJobs<Data>(
  context: QueueContext,
  payloads: Payloads<Data>,
  limit: number,
): Promise<WaitingJob<Data>[]> {
  const { core, topics } = context
  const rank = { high: 0, normal: 1, low: 2 }
  let jobs: WaitingJob<Data>[] = []
  for (const { at, finished } of await describeDueJobs(context)) {
    const priority = priorityOf(topics, at.topic)
    const unfinished = without(await offsetRange(core, at), finished)
    let left = limit
    for await (const records of readRanges(core, at, unfinished)) {
      const listed = records.slice(0, left)
      await payloads.prepareListed(listed.map(({ value }) => value))
      for (const record of listed) {
        const id = positionId(at.topic, at.partition, record.offset)
        jobs.push({
          ...storedJob(payloads, { ...record, id, priority }),
          timestamp: record.timestamp,
        })
      }
      left -= records.length
      if (left <= 0) break
    }
    jobs.sort((a, b) => rank[a.priority] - rank[b.priority] || a.timestamp - b.timestamp)
    jobs = jobs.slice(0, limit)
  }
  return jobs
}
