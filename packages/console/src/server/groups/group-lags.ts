// Reads the members and the lag of several groups together, with one ListOffsets for each leader.

import { type Admin, type GroupOverview, KafkaError } from '@klamm/client'
import type { GroupSummary } from '../../api/groups.ts'
import {
  type AnyGroup,
  describeAnyGroups,
  fetchEndOffsets,
  fetchPositions,
  lagAt,
  type Position,
} from '../../inspect/groups.ts'
import { orError } from '../../inspect/or-error.ts'
import { concurrently } from '../concurrently.ts'
import type { CallOptions } from '../context.ts'
import { optionalTimeoutMs } from '../limits.ts'

/** The maximum number of concurrent requests for the offsets of groups. */
const parallelGroups = 64

/**
 * The maximum number of offsets held in memory for one group list. Further groups are listed
 * without their lag.
 */
const maxListedOffsets = 200_000

export interface PartitionLag extends Position {
  readonly end: number | undefined
  readonly lag: number | undefined
}

export interface ListedGroup {
  readonly summary: GroupSummary
  readonly topics: ReadonlySet<string>
}

/**
 * If a group cannot be read, its summary has an `error` field, so that one group does not fail the
 * whole list.
 */
export async function summarize(
  admin: Admin,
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
    admin,
    read.flatMap(({ positions = [] }) => positions),
    call,
  )
  return read.map(({ overview, group, positions, error }) => {
    const topics = new Set(positions?.map(({ topic }) => topic))
    const summary = {
      ...(group === undefined ? listedFields(overview) : describedFields(group)),
      ...(positions === undefined
        ? { topics: null, lag: null, error: error ?? null }
        : lags.totalOf(positions)),
    }
    return { summary, topics }
  })
}

export function listedFields({ groupId, groupType, state }: GroupOverview) {
  return { groupId, type: groupType.toLowerCase() || 'classic', state, members: null }
}

export function describedFields({ groupId, groupType, state, members }: AnyGroup) {
  return { groupId, type: groupType, state, members: members.length }
}

/** Looks up the end offsets for these positions. The lag of an offline partition is undefined. */
export async function lagReader(admin: Admin, all: readonly Position[], call: CallOptions) {
  // Use a short timeout, because the client retries an offline partition until the timeout ends.
  const timeoutMs = optionalTimeoutMs + all.length / 10
  const ends = await fetchEndOffsets(admin, all, {
    ...call,
    timeoutMs: Math.min(timeoutMs, call.timeoutMs),
  })
  const lagOf = (position: Position): PartitionLag => {
    const end = ends.of(position)
    const lag = lagAt(position, end)
    return { ...position, end, lag: lag === undefined ? undefined : Math.max(0, lag) }
  }
  const totalOf = (
    positions: readonly Position[],
  ): Pick<GroupSummary, 'topics' | 'lag' | 'error'> => {
    const lags = positions.map(lagOf)
    const isUnknown = lags.some(({ lag, end }) => lag === undefined && end === undefined)
    const known = lags.flatMap(({ lag }) => lag ?? [])
    return {
      topics: new Set(positions.map(({ topic }) => topic)).size,
      lag: isUnknown || known.length === 0 ? null : known.reduce((sum, lag) => sum + lag),
      error: isUnknown ? (ends.error?.message ?? null) : null,
    }
  }
  return { lagOf, totalOf }
}
