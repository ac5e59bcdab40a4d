// Previews and applies a reset of a group's offsets in one topic.

import type { Admin, TopicPartition } from '@klamm/client'
import { ApiError } from '@klamm/http/errors'
import { type AnyGroup, fetchPositions, keyOf } from '@klamm/inspect/state/groups'
import type { PartitionReset, ResetPreview } from '../../api/groups.ts'
import type { CallOptions } from '../context.ts'

export interface ResetTarget {
  readonly topic: string
  readonly partitions?: readonly number[] | undefined
  readonly to: 'earliest' | 'latest' | { readonly time: number } | { readonly offset: number }
}

export async function previewReset(
  admin: Admin,
  group: AnyGroup,
  { topic, partitions, to }: ResetTarget,
  call: CallOptions,
): Promise<ResetPreview> {
  const logs = await offsetRangesOf(admin, topic, partitions, call)
  const request = { groupId: group.groupId, topic, partitions: logs.map(each => each.partition) }
  const targets =
    typeof to === 'object' && 'offset' in to
      ? logs.map(() => to)
      : await admin.resetOffsets(
          { ...request, to: typeof to === 'object' ? to.time : to, dryRun: true },
          call,
        )
  const positions = await fetchPositions(admin, group, call)
  const offsets = new Map(positions.map(each => [keyOf(each), each.offset]))
  const resets = logs.map(({ partition, low, high }, i): PartitionReset => {
    const offset = Math.min(Math.max(targets[i]?.offset ?? high, low), high)
    const before = offsets.get(keyOf({ topic, partition })) ?? -1
    return {
      partition,
      before: before < 0 ? null : `${before}`,
      offset: `${offset}`,
      change: before < 0 ? null : offset - Math.min(Math.max(before, low), high),
      lag: high - offset,
    }
  })
  return { members: group.members.length, partitions: resets }
}

export async function applyReset(
  admin: Admin,
  { groupId, groupType, members }: AnyGroup,
  topic: string,
  partitions: readonly { readonly partition: number; readonly offset: number }[],
  call: CallOptions,
): Promise<void> {
  if (members.length > 0) {
    const message = `cannot reset the offsets of group ${groupId}: it has members; stop its consumers first`
    throw new ApiError('CONFLICT', message)
  }
  const logs = await offsetRangesOf(
    admin,
    topic,
    partitions.map(({ partition }) => partition),
    call,
  )
  // Reject offsets beyond the log end: brokers would store them, and the consumer would then skip
  // or repeat records.
  for (const [i, { partition, offset }] of partitions.entries()) {
    const high = logs[i]?.high ?? 0
    if (offset <= high) continue
    const message = `the offset of ${topic}-${partition} must be at most its end offset ${high}, got ${offset}`
    throw new ApiError('INVALID_REQUEST', message)
  }
  const request = { groupId, topic, partitions }
  await (groupType === 'share'
    ? admin.setShareOffsets(request, call)
    : admin.setOffsets(request, call))
}

/**
 * Returns the start and end offsets of the `selected` partitions, in the order given. If `selected`
 * is undefined, returns those of all partitions.
 */
async function offsetRangesOf(
  admin: Admin,
  topic: string,
  selected: readonly number[] | undefined,
  call: CallOptions,
): Promise<(TopicPartition & { low: number; high: number })[]> {
  const [described] = await admin.describeTopics([topic], call)
  const count = described?.partitions.length ?? 0
  const partitions = selected ?? Array.from({ length: count }, (_, i) => i)
  if (partitions.some(each => each >= count) || new Set(partitions).size < partitions.length) {
    const got = partitions.join(',').slice(0, 100)
    const message =
      `the partition numbers for topic ${topic} ` +
      `must be unique and between 0 and ${count - 1}, got ${got}`
    throw new ApiError('INVALID_REQUEST', message)
  }
  const find = (at: 'earliest' | 'latest') =>
    admin.listOffsets(
      partitions.map(partition => ({ topic, partition, at })),
      call,
    )
  const [lows, highs] = await Promise.all([find('earliest'), find('latest')])
  return partitions.map((partition, i) => {
    return { topic, partition, low: lows[i]?.offset ?? 0, high: highs[i]?.offset ?? 0 }
  })
}
