// Holds the classic, consumer and share groups of one __consumer_offsets partition. Callers do not
// need to know a group's type. `GroupTable` gives them a `GroupHandle`, which has the same
// interface for every type. It also converts a group to another type when a request requires that.

import { assert, unreachable } from '@klamm/base'
import { loadGroup } from './classic/departures.ts'
import type { ClassicGroup } from './classic/group.ts'
import { ClassicGroupHandle, isUnused } from './classic/handle.ts'
import { failedJoin } from './classic/rebalance.ts'
import { Draft } from './consumer/draft.ts'
import { ConsumerGroup } from './consumer/group.ts'
import { ConsumerGroupHandle } from './consumer/handle.ts'
import { consumerHeartbeat } from './consumer/heartbeat.ts'
import { noMemory, startTimers, unknownMember } from './consumer/members.ts'
import { downgradeEmpty, upgrade } from './consumer/migration.ts'
import type { ConsumerGroupRecord } from './consumer/records.ts'
import { type ConsumerHeartbeatReply, failedHeartbeat, joinEpoch } from './consumer/types.ts'
import type { Effects, GroupChange } from './effects.ts'
import { retainedGroupBytes } from './group-bytes.ts'
import type { GroupHandle } from './handle.ts'
import type { ConsumerHeartbeatOperation, JoinOperation } from './operation.ts'
import type { GroupMetadataRecord, GroupTombstoneRecord } from './records.ts'
import { ShareGroup } from './share/group.ts'
import { ShareGroupHandle, startShareSessions } from './share/handle.ts'
import type { ShareGroupRecord } from './share/types.ts'
import { consumerProtocolType } from './subscription.ts'

/** A group that is rebuilt entirely from its log records, with no other state in memory. */
interface ReplayableGroup<Entry> {
  readonly groupId: string
  readonly bytes: number
  readonly keptBytes?: number
  readonly isDeleted: boolean
  replay(record: Entry): void
}

/**
 * Holds the groups of one __consumer_offsets partition. Invariants:
 * - A group id belongs to only one type of group.
 * - Every group in the log is also in memory.
 * - A classic group may exist in memory only. It must then have a member or a pending member, or
 *   have had at least one generation.
 */
export class GroupTable {
  readonly #classic = new Map<string, ClassicGroup>()
  /** Maps the id of each classic group to the most recent record that was written for the group. */
  readonly #logged = new Map<string, GroupMetadataRecord>()
  readonly #consumer = new Map<string, ConsumerGroup>()
  readonly #share = new Map<string, ShareGroup>()
  #bytes = 0
  #retainedBytes = 0

  get classic(): ReadonlyMap<string, ClassicGroup> {
    return this.#classic
  }

  get logged(): ReadonlyMap<string, GroupMetadataRecord> {
    return this.#logged
  }

  get consumer(): ReadonlyMap<string, ConsumerGroup> {
    return this.#consumer
  }

  get share(): ReadonlyMap<string, ShareGroup> {
    return this.#share
  }

  /** Approximate memory used by the groups. */
  get bytes(): number {
    return this.#bytes
  }

  /** Approximate memory that the groups would use without members. */
  get retainedBytes(): number {
    return this.#retainedBytes
  }

  groupIds(): string[] {
    return [...this.#classic.keys(), ...this.#consumer.keys(), ...this.#share.keys()]
  }

  handleOf(groupId: string): GroupHandle {
    const shareGroup = this.#share.get(groupId)
    if (shareGroup !== undefined) return new ShareGroupHandle(shareGroup)
    const group = this.#consumer.get(groupId)
    return group === undefined ? this.#classicHandle(groupId) : new ConsumerGroupHandle(group)
  }

  /** Handles JoinGroup. An empty consumer group (KIP-848) is first converted to a classic group. */
  join(operation: JoinOperation, effects: Effects): void {
    const { groupId, memberId, protocolType } = operation.request
    const group = this.#consumer.get(groupId)
    const storedType = group ? consumerProtocolType : this.#classic.get(groupId)?.protocolType
    // A group and its protocol type stay in memory even after all members have left. So if the
    // coordinator is out of memory, reject a join that would create a group or give the group a
    // longer protocol type.
    if (operation.isFull && protocolType.length > (storedType?.length ?? -1)) {
      effects.exhausted('groups')
      effects.answer(operation.replyTo, failedJoin(noMemory.error, memberId))
      return
    }
    if (group === undefined || group.members.size > 0) {
      this.handleOf(groupId).decide(operation, effects)
      return
    }
    using draft = new Draft(group, effects)
    new ClassicGroupHandle(groupId, ...downgradeEmpty(draft)).decide(operation, effects)
  }

  /**
   * Handles ConsumerGroupHeartbeat. A joining member creates the consumer group if it does not
   * exist, or converts a classic group into a consumer group.
   */
  consumerHeartbeat(
    operation: ConsumerHeartbeatOperation,
    effects: Effects,
  ): ConsumerHeartbeatReply {
    const { groupId, memberId, memberEpoch } = operation.request
    if (this.#share.has(groupId)) return failedHeartbeat(this.notFound(groupId))
    const known = this.#consumer.get(groupId)
    using draft = new Draft(known ?? new ConsumerGroup(groupId), effects)
    if (known !== undefined) return consumerHeartbeat(draft, operation)
    const classic = this.#classicHandle(groupId)
    if (memberEpoch !== joinEpoch) {
      // Suppose that the sender was the last KIP-848 member of this group and its session expired.
      // The group may then have been converted to a classic group. The sender should rejoin, so
      // return UNKNOWN_MEMBER_ID. GROUP_ID_NOT_FOUND would make the client give up.
      const mayRejoin = classic.group.protocolType === consumerProtocolType
      return failedHeartbeat(mayRejoin ? unknownMember(memberId) : this.notFound(groupId))
    }
    if (operation.isFull && !classic.isStored) {
      effects.exhausted('groups')
      return failedHeartbeat(noMemory)
    }
    classic.delete(effects)
    const failure = classic.isStored ? upgrade(draft, classic.group) : undefined
    const reply = failure ? failedHeartbeat(failure) : consumerHeartbeat(draft, operation)
    if (reply.error !== 'NONE') effects.discard()
    return reply
  }

  /**
   * The error for a request that needs a consumer group, if the group is missing or has another
   * type.
   */
  notFound(groupId: string) {
    const what = this.handleOf(groupId).isStored ? 'is not a consumer group' : 'not found'
    return {
      error: 'GROUP_ID_NOT_FOUND',
      message: `Group ${groupId.slice(0, 200)} ${what}.`,
    } as const
  }

  replay(
    record: GroupMetadataRecord | GroupTombstoneRecord | ConsumerGroupRecord | ShareGroupRecord,
  ): void {
    const { groupId } = record
    if (record.kind === 'groupMetadata') this.#logged.set(groupId, record)
    else if (record.kind === 'groupTombstone') this.#logged.delete(groupId)
    else if (record.kind === 'shareEpoch' || record.kind === 'shareMember') {
      this.#replayOn(this.#share, this.#share.get(groupId) ?? new ShareGroup(groupId), record)
    } else {
      const group = this.#consumer.get(groupId) ?? new ConsumerGroup(groupId)
      this.#replayOn(this.#consumer, group, record)
    }
  }

  apply(change: GroupChange): void {
    switch (change.kind) {
      case 'groupChanged': {
        const { group } = change
        this.#countClassic(this.#classic.get(group.groupId), -1)
        this.#countClassic(group, 1)
        this.#classic.set(group.groupId, group)
        break
      }
      case 'groupRemoved':
        this.#countClassic(this.#classic.get(change.groupId), -1)
        this.#classic.delete(change.groupId)
        break
      case 'topicsChecked':
      case 'patternChecked':
      case 'rebalanceTimerSet':
        this.#consumer.get(change.groupId)?.apply(change)
        break
      default:
        unreachable(change)
    }
  }

  /** Restores the groups and starts their timers, once the whole log has been replayed. */
  loaded(effects: Effects): void {
    for (const record of this.#logged.values()) {
      effects.change({ kind: 'groupChanged', group: loadGroup(record, effects) })
    }
    for (const group of this.#consumer.values()) startTimers(group, effects)
    for (const group of this.#share.values()) startShareSessions(group, effects)
  }

  /** Throws InvariantError if an invariant is violated. */
  check(): void {
    let bytes = 0
    for (const group of [
      ...this.#classic.values(),
      ...this.#consumer.values(),
      ...this.#share.values(),
    ]) {
      group.check()
      bytes += group.bytes
    }
    assert(this.#bytes === bytes, "the group table's byte count does not match its groups")
    let retainedBytes = 0
    for (const groupId of [...this.#consumer.keys(), ...this.#share.keys()]) {
      retainedBytes += retainedGroupBytes(groupId) + (this.#share.get(groupId)?.keptBytes ?? 0)
    }
    for (const [groupId, group] of this.#classic) {
      retainedBytes += retainedGroupBytes(groupId, group.protocolType)
      assert(this.#logged.has(groupId) || !isUnused(group), 'an unused group was not removed')
    }
    assert(
      this.#retainedBytes === retainedBytes,
      "the group table's retainedBytes does not match its groups",
    )
    const groupIds = this.groupIds()
    assert(new Set(groupIds).size === groupIds.length, 'a group id has more than one group type')
    for (const groupId of this.#logged.keys()) {
      assert(this.#classic.has(groupId), 'a classic group is in the log but not in memory')
    }
  }

  #countClassic(group: ClassicGroup | undefined, sign: 1 | -1): void {
    if (group === undefined) return
    this.#bytes += sign * group.bytes
    this.#retainedBytes += sign * retainedGroupBytes(group.groupId, group.protocolType)
  }

  #replayOn<Entry, Group extends ReplayableGroup<Entry>>(
    groups: Map<string, Group>,
    group: Group,
    record: Entry,
  ): void {
    const countBefore = groups.size
    this.#bytes -= group.bytes
    this.#retainedBytes -= group.keptBytes ?? 0
    group.replay(record)
    this.#bytes += group.bytes
    this.#retainedBytes += group.keptBytes ?? 0
    if (group.isDeleted) groups.delete(group.groupId)
    else groups.set(group.groupId, group)
    this.#retainedBytes += (groups.size - countBefore) * retainedGroupBytes(group.groupId)
  }

  #classicHandle(groupId: string): ClassicGroupHandle {
    return new ClassicGroupHandle(groupId, this.#classic.get(groupId), this.#logged.get(groupId))
  }
}
