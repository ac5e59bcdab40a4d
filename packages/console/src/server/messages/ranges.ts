// The offsets that a query covers in each partition.

import type { OffsetSpec } from '@klamm/client'
import type { TopicInfo } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { RequestContext } from '../context.ts'
import { rethrowUnlessPartitionError } from './search.ts'

export interface Range {
  readonly partition: number
  readonly start: number
  /** Exclusive. */
  readonly end: number
}

export interface RangeQuery {
  /** Default: all. */
  readonly partition?: number | undefined
  /** Default: the log start offset. */
  readonly offset?: number | undefined
  readonly time?: number | undefined
  readonly uncommitted: boolean
}

/** Partitions whose offsets are not available are left out, with a warning. */
export async function rangesOf(
  { admin, call }: RequestContext,
  { name: topic, partitions }: TopicInfo,
  query: RangeQuery,
): Promise<{ readonly ranges: Range[]; readonly warnings: string[] }> {
  const wanted = partitions.filter(each => (query.partition ?? each.partition) === each.partition)
  if (wanted.length === 0) {
    const message =
      `partition must be between 0 and ${partitions.length - 1} for topic ${topic}, ` +
      `got ${query.partition}`
    throw new ApiError('NOT_FOUND', message)
  }
  const led = wanted.filter(({ leaderId }) => leaderId >= 0)
  const warnings = wanted
    .filter(({ leaderId }) => leaderId < 0)
    .map(({ partition }) => `partition ${partition} was skipped: it has no leader`)
  const isolationLevel = query.uncommitted ? 'read_uncommitted' : 'read_committed'
  const options = {
    ...call,
    timeoutMs: call.timeoutMs / 2,
    isolationLevel,
    failures: 'return',
  } as const
  const list = (at: OffsetSpec) =>
    admin.listOffsets(
      led.map(({ partition }) => ({ topic, partition, at })),
      options,
    )
  const [starts, ends] = await Promise.all([list(query.time ?? 'earliest'), list('latest')])
  const ranges = led.flatMap(({ partition }, i): Range[] => {
    const error = starts[i]?.error ?? ends[i]?.error
    if (error !== undefined) {
      rethrowUnlessPartitionError(error)
      warnings.push(`partition ${partition} was skipped: ${error.message}`)
      return []
    }
    const [start = -1, end = 0] = [starts[i]?.value?.offset, ends[i]?.value?.offset]
    // A negative start offset means that no record has a timestamp at or after `query.time`.
    return [{ partition, start: start < 0 ? end : Math.max(start, query.offset ?? 0), end }]
  })
  return { ranges, warnings }
}
