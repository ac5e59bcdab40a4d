// Previews and applies a reset of a group's offsets in one topic, or deletes them.

import type { Admin } from '@klamm/client'
import { ApiError } from '@klamm/cluster/http/json-api'
import { type AnyGroup, fetchPositions, keyOf } from '@klamm/inspect/state/groups'
import type { PartitionReset, ResetPreview } from '../../api/groups.ts'
import type { CallOptions } from '../context.ts'
import { checkOffsets, offsetRangesOf } from '../topics.ts'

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
  // Brokers would store an offset beyond the log end, and the consumer would then skip or repeat
  // records.
  await checkOffsets(admin, topic, partitions, call)
  const request = { groupId, topic, partitions }
  await (groupType === 'share'
    ? admin.setShareOffsets(request, call)
    : admin.setOffsets(request, call))
}

export async function deleteOffsets(
  admin: Admin,
  group: AnyGroup,
  topic: string,
  call: CallOptions,
): Promise<void> {
  const { groupId, groupType, members } = group
  const positions = (await fetchPositions(admin, group, call)).filter(each => each.topic === topic)
  if (positions.length === 0) {
    throw new ApiError('NOT_FOUND', `group ${groupId} has no offsets in topic ${topic}`)
  }
  const isRead = members.some(({ assignment = [] }) => assignment.some(a => a.topic === topic))
  if (isRead || (groupType === 'share' && members.length > 0)) {
    const message = `cannot delete the offsets of group ${groupId} in topic ${topic}: it has members`
    throw new ApiError('CONFLICT', `${message}; stop its consumers first`)
  }
  const partitions = positions.map(({ partition }) => partition)
  await (groupType === 'share'
    ? admin.deleteShareOffsets({ groupId, topics: [topic] }, call)
    : admin.deleteOffsets({ groupId, topics: [{ topic, partitions }] }, call))
}
