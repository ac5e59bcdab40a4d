// Checkers for the invariants of groups. Each is notified of events in a simulation, and throws
// Violation if its invariant is violated.

import type { ClassicGroup } from '../../group/core/classic/group.ts'
import type { ConsumerGroup } from '../../group/core/consumer/group.ts'
import { entriesOf } from '../../group/core/consumer/partitions.ts'
import type { GroupTable } from '../../group/core/group-table.ts'
import type { OffsetCommitRequest } from '../../group/core/types.ts'
import { partitionsOf } from './assignment.ts'
import { partitionCount } from './settings.ts'
import type { SimulatedMember } from './world.ts'

export type Rule = `GRP-${1 | 2 | 3 | 4 | 5 | 6 | 7 | 10}` | 'TXN-8'

export class Violation extends Error {
  override readonly name = 'Violation'
  readonly rule: Rule

  constructor(rule: Rule, message: string) {
    super(`${rule}: ${message}`)
    this.rule = rule
  }
}

export function demand(condition: boolean, rule: Rule, message: () => string): void {
  if (!condition) throw new Violation(rule, message())
}

/** GRP-1: in one generation each partition is assigned to at most one member. */
export class AssignmentChecker {
  /** group → generation → owner → the partitions assigned to that owner. */
  readonly #told = new Map<string, Map<number, Map<string, readonly number[]>>>()

  /** Reports a deleted group. A new group with the same id starts again at generation 1. */
  forgotten(groupId: string): void {
    this.#told.delete(groupId)
  }

  /** A member received its assignment. `owner` is its instance id, or else its member id. */
  assigned(groupId: string, generationId: number, owner: string, bytes: Uint8Array): void {
    const key = `${groupId} generation ${generationId}`
    const generations = this.#told.get(groupId) ?? new Map<number, Map<string, readonly number[]>>()
    this.#told.set(groupId, generations)
    const owners = generations.getOrInsert(generationId, new Map<string, readonly number[]>())
    const partitions = partitionsOf(bytes)
    const before = owners.get(owner) ?? partitions
    demand(`${before}` === `${partitions}`, 'GRP-1', () => {
      return `${key}: ${owner} was assigned ${before} and then ${partitions}`
    })
    owners.set(owner, partitions)
    for (const [other, theirs] of owners) {
      if (other === owner) continue
      const common = partitions.filter(partition => theirs.includes(partition))
      demand(common.length === 0, 'GRP-1', () => `${key}: ${owner} and ${other} share ${common}`)
    }
  }

  /**
   * Checks that a stable group's assignments are disjoint and, if `isComplete`, cover the topic.
   */
  stable(group: ClassicGroup, isComplete: boolean): void {
    const all: number[] = []
    for (const { assignment } of group.members.values()) all.push(...partitionsOf(assignment))
    const distinct = new Set(all)
    demand(
      distinct.size === all.length,
      'GRP-1',
      () => `${group.groupId} assigns a partition twice: ${all}`,
    )
    demand(!isComplete || distinct.size === partitionCount, 'GRP-1', () => {
      return `${group.groupId} is stable and assigns only ${all}`
    })
  }
}

/** GRP-1: a target assignment gives each partition to at most one member. */
export function checkTarget(group: ConsumerGroup): void {
  const all = [...group.members.keys()].flatMap(id =>
    [...entriesOf(group.targetOf(id))].map(String),
  )
  demand(
    new Set(all).size === all.length,
    'GRP-1',
    () => `${group.groupId} assigns a partition twice: ${all.join(' ')}`,
  )
}

/** The member's generation or epoch according to the coordinator; undefined for a non-member. */
function epochOf(table: GroupTable, groupId: string, memberId: string): number | undefined {
  const consumer = table.consumer.get(groupId)
  if (consumer?.members.has(memberId)) return consumer.assignmentOf(memberId).epoch
  const classic = table.classic.get(groupId)
  return classic?.members.has(memberId) ? classic.generationId : undefined
}

/** GRP-2: no two current members own the same partition. `member` just took its assignment. */
export function checkOwnership(
  member: SimulatedMember,
  members: readonly SimulatedMember[],
  table: GroupTable,
): void {
  const { groupId } = member.options
  if (epochOf(table, groupId, member.memberId) === undefined) return
  for (const other of members) {
    const epoch = other.isRunning ? epochOf(table, groupId, other.memberId) : undefined
    // A classic static member that missed a rebalance stays a member, but its generation fences it.
    const isStatic = other.options.groupInstanceId !== undefined && groupId !== 'consumer'
    if (other === member || epoch === undefined) continue
    if (isStatic && other.generationId !== epoch) continue
    const common = [...member.owned].filter(partition => other.owned.has(partition))
    demand(common.length === 0, 'GRP-2', () => {
      const [a, b] = [member, other].map(each => `${each.name} (${each.generationId})`)
      return `${a} takes ${common} that ${b} still holds`
    })
  }
}

/**
 * GRP-4: while a group has members, only members can commit, using their current generation or
 * epoch. In a consumer group, an older epoch is also valid for partitions that the member has owned
 * since that epoch.
 */
export function checkAcceptedCommit(request: OffsetCommitRequest, table: GroupTable): void {
  const { groupId, memberId, generationId, groupInstanceId } = request
  if (generationId < 0 && table.handleOf(groupId).isEmpty) return
  const who = `${groupInstanceId ?? memberId} of generation ${generationId}`
  const epoch = epochOf(table, groupId, memberId)
  demand(epoch !== undefined, 'GRP-4', () => `${who} commits but is not a member`)
  const consumer = table.consumer.get(groupId)
  const { assigned, revoking } = consumer?.assignmentOf(memberId) ?? {}
  const held = new Map([...(assigned?.get('t') ?? []), ...(revoking?.get('t') ?? [])])
  const isHeld = request.topics[0]?.partitions.every(({ partition }) => {
    return (held.get(partition) ?? Infinity) <= generationId && generationId < (epoch ?? 0)
  })
  demand(
    generationId === epoch || isHeld === true,
    'GRP-4',
    () => `${who} commits, but the current epoch is ${epoch}`,
  )
  const owner = (consumer ?? table.classic.get(groupId))?.staticMemberId(groupInstanceId ?? '')
  demand(groupInstanceId === undefined || owner === memberId, 'GRP-4', () => {
    return `${who} commits although ${owner} has fenced it`
  })
}

/**
 * GRP-3, GRP-5 and GRP-7: a committed offset comes from the last acknowledged commit or from a
 * later commit whose result is unknown. It never moves backwards, and is not deleted while the
 * group is in use.
 */
export class OffsetChecker {
  readonly #retentionMs: number
  /** Group and partition → its known commits. Each commit is identified by its offset. */
  readonly #known = new Map<string, { floor: number; acked: number; possible: Set<number> }>()
  /** Group → the last time at which the group had members. */
  readonly #inUseMs = new Map<string, number>()

  constructor(retentionMs: number) {
    this.#retentionMs = retentionMs
  }

  inUse(groupId: string, nowMs: number): void {
    this.#inUseMs.set(groupId, nowMs)
  }

  /** Reports that a commit reached the coordinator. `offset` is higher than all earlier ones. */
  attempted(groupId: string, partition: number, offset: number): void {
    this.#of(groupId, partition).possible.add(offset)
  }

  rejected(groupId: string, partition: number, offset: number): void {
    this.#of(groupId, partition).possible.delete(offset)
  }

  acknowledged(groupId: string, partition: number, offset: number): void {
    const known = this.#of(groupId, partition)
    known.acked = Math.max(known.acked, offset)
    this.#raise(known, offset)
  }

  /** Reports an OffsetFetch response. `offset` is -1 if there is no committed offset. */
  fetched(groupId: string, partition: number, offset: number, nowMs: number): void {
    const known = this.#of(groupId, partition)
    const where = `${groupId} partition ${partition}`
    if (offset === -1) {
      if (known.floor === 0) return
      const idleMs = nowMs - (this.#inUseMs.get(groupId) ?? Number.NEGATIVE_INFINITY)
      demand(idleMs >= this.#retentionMs, idleMs === 0 ? 'GRP-5' : 'GRP-3', () => {
        return `${where} lost committed offset ${known.floor} after ${idleMs} ms without members`
      })
      // The offset has expired, so earlier commit attempts no longer matter.
      this.#known.delete(`${groupId} ${partition}`)
      return
    }
    const rule = offset < known.acked ? 'GRP-7' : 'GRP-3'
    demand(offset >= known.floor, rule, () => `${where} went back from ${known.floor} to ${offset}`)
    const isKnown = offset === known.floor || known.possible.has(offset)
    demand(isKnown, 'GRP-3', () => `${where} is at ${offset}, which no client committed`)
    this.#raise(known, offset)
  }

  #of(groupId: string, partition: number) {
    const key = `${groupId} ${partition}`
    const known = this.#known.get(key) ?? { floor: 0, acked: 0, possible: new Set<number>() }
    this.#known.set(key, known)
    return known
  }

  #raise(known: { floor: number; possible: Set<number> }, offset: number): void {
    known.floor = Math.max(known.floor, offset)
    for (const other of known.possible) if (other <= known.floor) known.possible.delete(other)
  }
}
