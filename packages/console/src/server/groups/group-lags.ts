// Reads the members and the lag of several groups together, so that they share their requests.

import { type GroupOverview, KafkaError } from '@klamm/client'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { type AnyGroup, describeAnyGroups, fetchPositions } from '@klamm/inspect/state/groups'
import {
  type GroupPositions,
  type PartitionLag,
  readLags,
  topicsReadBy,
  totalLag,
} from '@klamm/inspect/state/lag'
import { orError } from '@klamm/inspect/state/or-error'
import type { GroupSummary } from '../../api/groups.ts'
import type { CallOptions, UserContext } from '../context.ts'
import { optionalTimeoutMs } from '../limits.ts'

/** The maximum number of concurrent requests for the offsets of groups. */
const parallelGroups = 64

/**
 * The maximum number of offsets held in memory for one group list. Further groups are listed
 * without their lag.
 */
const maxListedOffsets = 200_000

export interface ListedGroup {
  readonly summary: GroupSummary
  readonly topics: ReadonlySet<string>
  readonly group: AnyGroup | undefined
  /** Undefined if the group's offsets could not be read. */
  readonly partitions: readonly PartitionLag[] | undefined
}

/**
 * If a group cannot be read, its summary has an `error` field, so that one group does not fail the
 * whole list.
 */
export async function summarize(
  { admin, core }: Pick<UserContext, 'admin' | 'core'>,
  groups: readonly GroupOverview[],
  call: CallOptions,
): Promise<ListedGroup[]> {
  const described = await describeAnyGroups(
    admin,
    groups.map(({ groupId }) => groupId),
    call,
  )
  let offsets = 0
  const read = await concurrently(groups, parallelGroups, async overview => {
    const { value: group, error } = described.get(overview.groupId) ?? {}
    if (error !== undefined) return { overview, group, error: error.message }
    if (offsets > maxListedOffsets) {
      return {
        overview,
        group,
        error: 'the listed groups have too many offsets in total; open this group to see its lag',
      }
    }
    // `group` is undefined for other group types, such as `streams`. Such groups store their
    // offsets in the same way as classic groups, so read the offsets as for a classic group.
    const type = group ?? { ...overview, groupType: 'classic' as const }
    const positions = await orError(fetchPositions(admin, type, call))
    if (KafkaError.is(positions)) return { overview, group, error: positions.message }
    offsets += positions.length
    return { overview, group, positions }
  })
  const lags = await lagReader(
    core,
    read.flatMap(({ group, positions }) => (positions ? { group, positions } : [])),
    call,
  )
  return read.map(({ overview, group, positions, error }) => {
    const topics = new Set(positions && topicsReadBy({ group, positions }))
    const partitions = positions && lags.lagsOf({ group, positions })
    const summary = {
      ...(group === undefined ? listedFields(overview) : describedFields(group)),
      ...(partitions === undefined
        ? { topics: null, lag: null, error: error ?? null }
        : lags.totalOf(partitions)),
    }
    return { summary, topics, group, partitions }
  })
}

export function listedFields({ groupId, groupType, state }: GroupOverview) {
  return { groupId, type: groupType.toLowerCase() || 'classic', state, members: null }
}

export function describedFields({ groupId, groupType, state, members }: AnyGroup) {
  return { groupId, type: groupType, state, members: members.length }
}

/** The lag of an offline partition is undefined. */
export async function lagReader(
  core: UserContext['core'],
  groups: readonly GroupPositions[],
  call: CallOptions,
) {
  // Use a short timeout, because the client retries an offline partition until the timeout ends.
  const count = groups.reduce((sum, { positions }) => sum + positions.length, 0)
  const timeoutMs = Math.min(Math.ceil(optionalTimeoutMs + count / 10), call.timeoutMs)
  const { lagsOf, error } = await readLags(core, groups, { ...call, timeoutMs })
  const totalOf = (
    partitions: readonly PartitionLag[],
  ): Pick<GroupSummary, 'topics' | 'lag' | 'isUpperBound' | 'error'> => {
    const { lag = null, isUpperBound } = totalLag(partitions)
    return {
      topics: new Set(partitions.map(({ topic }) => topic)).size,
      lag,
      isUpperBound: isUpperBound || undefined,
      error: lag === null && partitions.length > 0 ? (error?.message ?? null) : null,
    }
  }
  return { lagsOf, totalOf }
}
