// Counts and lists the unfinished jobs. Apache Kafka reports only the start offset and the lag of a
// share group. The lag includes running jobs, so they count as waiting.

import type { TopicPartition } from '../../admin/leaders.ts'
import { fetchShareOffsets } from '../../admin/share-offsets.ts'
import { type OffsetRange, readRanges } from '../cluster/log-reader.ts'
import { exists, notFound, type QueueContext, topicStates } from '../cluster/stored-queue.ts'
import { hasCode } from '../errors/errors.ts'
import type { Payloads } from '../payloads/records.ts'
import { positionId, storedJob } from '../topic-records/job-record.ts'
import { merged, offsetRange } from '../topic-records/offset-ranges.ts'
import type { JobCounts, WaitingJob } from '../types/types.ts'
import { countDeadLetters } from './dead-letters.ts'

interface DueJobs {
  readonly at: TopicPartition
  readonly waiting: number
  /** The offsets from the first unfinished job on. */
  readonly ranges: readonly OffsetRange[]
}

async function describeDueJobs(context: QueueContext): Promise<DueJobs[]> {
  const { core, name } = context
  const { normal } = await topicStates(context)
  if (!exists(normal)) throw notFound(name)
  const [offsets] = await fetchShareOffsets(core, { groupId: name, topics: [name] }).catch(
    (error: unknown) => {
      if (hasCode(error, 'GROUP_ID_NOT_FOUND')) return []
      throw error
    },
  )
  const describe = async (partition: number): Promise<DueJobs> => {
    const at = { topic: name, partition }
    const { startOffset = -1, lag } = offsets?.partitions.find(p => p.partition === partition) ?? {}
    const log = await offsetRange(core, at)
    const [start, end] = [Math.max(log.start, startOffset), log.end]
    return { at, waiting: lag ?? end - start, ranges: merged([{ start, end }]) }
  }
  return await Promise.all([...normal.keys()].map(describe))
}

export async function countJobs(context: QueueContext): Promise<JobCounts> {
  // The dead letters come last, so that a job that dies is counted twice rather than missed.
  const waiting = (await describeDueJobs(context)).reduce((sum, each) => sum + each.waiting, 0)
  const dead = await countDeadLetters(context)
  return { waiting, active: 0, delayed: 0, dead, oldestWaitingAt: undefined }
}

/** When the oldest unfinished job was added; undefined if there is none. */
export async function oldestJobTime(context: QueueContext): Promise<number | undefined> {
  const times: number[] = []
  for (const { at, ranges } of await describeDueJobs(context)) {
    for await (const [first] of readRanges(context.core, at, ranges)) {
      if (first === undefined) continue
      times.push(first.timestamp)
      break
    }
  }
  return times.length === 0 ? undefined : Math.min(...times)
}

export async function listDueJobs<Data>(
  context: QueueContext,
  payloads: Payloads<Data>,
  limit: number,
): Promise<WaitingJob<Data>[]> {
  let jobs: WaitingJob<Data>[] = []
  for (const { at, ranges } of await describeDueJobs(context)) {
    let left = limit
    for await (const records of readRanges(context.core, at, ranges)) {
      const listed = records.slice(0, left)
      await payloads.prepareListed(listed.map(({ value }) => value))
      for (const record of listed) {
        const id = positionId(at.topic, at.partition, record.offset)
        jobs.push({ ...storedJob(payloads, { ...record, id }), timestamp: record.timestamp })
      }
      left -= records.length
      if (left <= 0) break
    }
    jobs = jobs.sort((a, b) => a.timestamp - b.timestamp).slice(0, limit)
  }
  return jobs
}
