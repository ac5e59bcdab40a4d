// The state of a classic consumer group: members, generation and rebalance state. This file has
// only bookkeeping and invariants; the protocol logic is in join.ts, sync.ts, heartbeat.ts,
// leave.ts and rebalance.ts.

import { assert } from '@klamm/base'
import { memberTimersBytes } from '../group-bytes.ts'
import type { GroupMetadataRecord } from '../records.ts'
import { idBytes, type Member, memberBytes } from './member.ts'
import { commonProtocols, selectProtocol } from './select-protocol.ts'
import { type GroupState, isValidTransition } from './state.ts'

/** The initial rebalance delay, during which a new group waits for more members (KIP-134). */
export interface InitialDelay {
  /** How much longer the initial rebalance delay may be extended, in total. */
  readonly remainingMs: number
  /** Whether a member has joined since the initial rebalance delay started or was last extended. */
  readonly hasNewMembers: boolean
}

/**
 * A group that uses the classic protocol. An operation that changes the group runs on a clone of
 * the group. The clone replaces the original only after the resulting records have been appended,
 * so a failure changes nothing.
 *
 * Invariants:
 * - A group with members has a leader, and the leader is one of the members.
 * - Each group instance id belongs to one member.
 * - All members have the same protocol type and at least one protocol in common.
 * - SyncGroup requests wait for a response only in the state completingRebalance.
 */
export class ClassicGroup {
  readonly groupId: string
  #state: GroupState = 'empty'
  #stateWallMs: number | undefined
  #generationId = 0
  #protocolType: string | undefined
  #protocolName: string | undefined
  #leaderId: string | undefined
  /** The members, keyed by member id, oldest member first. */
  #members = new Map<string, Member>()
  /** Maps each static member's group instance id to its member id. */
  #staticMembers = new Map<string, string>()
  /** Member ids that were assigned but have not joined yet (KIP-394). */
  #pendingJoins = new Set<string>()
  /** Members that received this generation's JoinGroup response but have not sent SyncGroup. */
  #pendingSyncs = new Set<string>()
  /** Set during the first rebalance of an empty group, until the initial rebalance delay ends. */
  initialDelay: InitialDelay | undefined
  /**
   * Whether the group leader's assignment for this generation has been appended to the log. The
   * record may not be committed yet.
   */
  #isAssignmentAppended = false

  constructor(groupId: string) {
    this.groupId = groupId
  }

  /** Restores a group from its record, in the stable or empty state. */
  static fromRecord(record: GroupMetadataRecord): ClassicGroup {
    const group = new ClassicGroup(record.groupId)
    group.#state = record.members.length === 0 ? 'empty' : 'stable'
    group.#stateWallMs = record.stateWallMs
    group.#generationId = record.generationId
    group.#protocolType = record.protocolType
    group.#protocolName = record.protocolName
    for (const member of record.members) {
      group.#members.set(member.memberId, {
        ...member,
        isNew: false,
        isOrphaned: false,
        awaitingJoin: undefined,
        awaitingSync: undefined,
      })
      if (member.groupInstanceId !== undefined) {
        group.#staticMembers.set(member.groupInstanceId, member.memberId)
      }
    }
    const first = group.#members.keys().next().value
    const { leaderId } = record
    group.#leaderId = leaderId !== undefined && group.#members.has(leaderId) ? leaderId : first
    return group
  }

  clone(): ClassicGroup {
    const copy = new ClassicGroup(this.groupId)
    copy.#state = this.#state
    copy.#stateWallMs = this.#stateWallMs
    copy.#generationId = this.#generationId
    copy.#protocolType = this.#protocolType
    copy.#protocolName = this.#protocolName
    copy.#leaderId = this.#leaderId
    copy.#members = new Map(this.#members)
    copy.#staticMembers = new Map(this.#staticMembers)
    copy.#pendingJoins = new Set(this.#pendingJoins)
    copy.#pendingSyncs = new Set(this.#pendingSyncs)
    copy.initialDelay = this.initialDelay
    copy.#isAssignmentAppended = this.#isAssignmentAppended
    return copy
  }

  get state(): GroupState {
    return this.#state
  }

  /** The time of the last state transition; undefined if there was none. */
  get stateWallMs(): number | undefined {
    return this.#stateWallMs
  }

  get generationId(): number {
    return this.#generationId
  }

  /** Undefined for a group that never had members and is used only to store offsets. */
  get protocolType(): string | undefined {
    return this.#protocolType
  }

  /** The protocol (assignment strategy) of this generation. */
  get protocolName(): string | undefined {
    return this.#protocolName
  }

  get leaderId(): string | undefined {
    return this.#leaderId
  }

  get members(): ReadonlyMap<string, Member> {
    return this.#members
  }

  get pendingJoins(): ReadonlySet<string> {
    return this.#pendingJoins
  }

  get pendingSyncs(): ReadonlySet<string> {
    return this.#pendingSyncs
  }

  get isAssignmentAppended(): boolean {
    return this.#isAssignmentAppended
  }

  /** Approximate memory used by members and their client-supplied data. */
  get bytes(): number {
    let bytes = memberTimersBytes(this.groupId, this.#members.size + this.#pendingJoins.size)
    for (const member of this.#members.values()) bytes += memberBytes(member)
    for (const memberId of this.#pendingJoins) bytes += idBytes(memberId)
    return bytes
  }

  member(memberId: string): Member | undefined {
    return this.#members.get(memberId)
  }

  staticMemberId(groupInstanceId: string): string | undefined {
    return this.#staticMembers.get(groupInstanceId)
  }

  /** The largest rebalance timeout of any member; 0 without members. */
  get rebalanceTimeoutMs(): number {
    let longest = 0
    for (const member of this.#members.values()) {
      longest = Math.max(longest, member.rebalanceTimeoutMs)
    }
    return longest
  }

  get awaitingJoinCount(): number {
    let count = 0
    for (const member of this.#members.values()) if (member.awaitingJoin !== undefined) count += 1
    return count
  }

  /** Whether all members, including pending ones, have joined the current rebalance. */
  get hasAllMembersJoined(): boolean {
    return this.#pendingJoins.size === 0 && this.awaitingJoinCount === this.#members.size
  }

  /** Whether a member with these protocols is compatible with the group. */
  supports(protocolType: string, protocols: Member['protocols']): boolean {
    if (this.#members.size === 0) return protocolType !== '' && protocols.length > 0
    if (protocolType !== this.#protocolType) return false
    const common = commonProtocols(this.#members.values())
    return protocols.some(({ name }) => common.has(name))
  }

  /** The protocol that the next generation would use. */
  nextProtocolName(): string | undefined {
    return selectProtocol(this.#members.values())
  }

  addPendingJoin(memberId: string): void {
    assert(!this.#members.has(memberId), 'a group member was added again as a pending member')
    this.#pendingJoins.add(memberId)
  }

  add(member: Member, protocolType: string): void {
    assert(!this.#members.has(member.memberId), 'a member was added to its group twice')
    if (this.#members.size === 0) this.#protocolType = protocolType
    assert(this.#protocolType === protocolType, 'protocol type differs between group members')
    const { memberId, groupInstanceId } = member
    if (groupInstanceId !== undefined) {
      assert(!this.#staticMembers.has(groupInstanceId), 'group instance id is already in use')
      this.#staticMembers.set(groupInstanceId, memberId)
    }
    this.#members.set(memberId, member)
    this.#pendingJoins.delete(memberId)
    this.#leaderId ??= memberId
  }

  /** Replaces an existing member's state. */
  update(member: Member): void {
    assert(this.#members.has(member.memberId), 'cannot update a member that is not in the group')
    this.#members.set(member.memberId, member)
  }

  /** Gives a restarted static member a new member id and preserves its other state. */
  replaceStatic(old: Member, newMemberId: string): Member {
    const { groupInstanceId } = old
    assert(groupInstanceId !== undefined, 'cannot replace the id of a non-static member')
    const members = [...this.#members]
    const next = { ...old, memberId: newMemberId }
    // Keep the member's position in the map: the order of the members determines which one becomes
    // the group leader, and breaks ties in the protocol vote.
    this.#members = new Map(
      members.map(([id, member]) => (id === old.memberId ? [newMemberId, next] : [id, member])),
    )
    this.#staticMembers.set(groupInstanceId, newMemberId)
    if (this.#leaderId === old.memberId) this.#leaderId = newMemberId
    if (this.#pendingSyncs.delete(old.memberId)) this.#pendingSyncs.add(newMemberId)
    return next
  }

  /** Removes a member or a pending member. */
  remove(memberId: string): void {
    const instanceId = this.#members.get(memberId)?.groupInstanceId
    if (instanceId !== undefined) this.#staticMembers.delete(instanceId)
    this.#members.delete(memberId)
    this.#pendingJoins.delete(memberId)
    this.#pendingSyncs.delete(memberId)
    if (this.#leaderId === memberId) this.#leaderId = this.#members.keys().next().value
  }

  /**
   * Ensures that the leader is a member that has rejoined. Returns false if no member has rejoined.
   */
  electWaitingLeader(): boolean {
    const leader = this.#members.get(this.#leaderId ?? '')
    if (leader?.awaitingJoin !== undefined) return true
    for (const member of this.#members.values()) {
      if (member.awaitingJoin === undefined) continue
      this.#leaderId = member.memberId
      return true
    }
    return false
  }

  /** Starts the next generation; the group becomes empty if no member is left. */
  startGeneration(wallMs: number): void {
    this.#generationId = this.#generationId === 0x7fff_ffff ? 1 : this.#generationId + 1
    this.#pendingSyncs.clear()
    this.#isAssignmentAppended = false
    this.initialDelay = undefined
    this.#protocolName = this.nextProtocolName()
    this.transition(this.#members.size === 0 ? 'empty' : 'completingRebalance', wallMs)
  }

  expectSync(memberId: string): void {
    assert(this.#members.has(memberId), 'cannot await SyncGroup from a non-member')
    this.#pendingSyncs.add(memberId)
  }

  synced(memberId: string): void {
    this.#pendingSyncs.delete(memberId)
  }

  clearPendingSyncs(): void {
    this.#pendingSyncs.clear()
  }

  assignmentAppended(): void {
    assert(
      this.#state === 'completingRebalance',
      'an assignment was appended, but the group is not in completingRebalance',
    )
    this.#isAssignmentAppended = true
  }

  assignmentDropped(): void {
    this.#isAssignmentAppended = false
  }

  transition(to: GroupState, wallMs: number): void {
    assert(isValidTransition(this.#state, to), 'invalid group state transition', () => {
      return `${this.groupId}: ${this.#state} to ${to}`
    })
    this.#state = to
    this.#stateWallMs = wallMs
  }

  /**
   * Builds the record that stores this group in the log. A member that has no entry in
   * `assignments` is stored with its current assignment.
   */
  toRecord(assignments?: ReadonlyMap<string, Uint8Array>): GroupMetadataRecord {
    const members = [...this.#members.values()].map(member => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      runId: member.runId,
      rebalanceTimeoutMs: member.rebalanceTimeoutMs,
      sessionTimeoutMs: member.sessionTimeoutMs,
      protocols: member.protocols,
      assignment: assignments?.get(member.memberId) ?? member.assignment,
    }))
    return {
      kind: 'groupMetadata',
      groupId: this.groupId,
      protocolType: this.#protocolType,
      generationId: this.#generationId,
      protocolName: this.#protocolName,
      leaderId: this.#leaderId,
      stateWallMs: this.#stateWallMs,
      members,
    }
  }

  /** Throws InvariantError if an invariant is violated. */
  check(): void {
    const { size } = this.#members
    assert(
      (this.#leaderId === undefined) === (size === 0),
      'the group has members but no leader, or a leader but no members',
    )
    if (this.#leaderId !== undefined) {
      assert(this.#members.has(this.#leaderId), 'the group leader is not a member of the group')
      assert(commonProtocols(this.#members.values()).size > 0, 'members have no common protocol')
    }
    for (const [instanceId, memberId] of this.#staticMembers) {
      const member = this.#members.get(memberId)
      assert(member?.groupInstanceId === instanceId, 'instance id maps to the wrong member')
    }
    for (const member of this.#members.values()) {
      const { awaitingJoin, awaitingSync } = member
      if (awaitingJoin !== undefined) {
        assert(
          this.#state === 'preparingRebalance',
          'a JoinGroup request is waiting, but the group is not in preparingRebalance',
        )
      }
      if (awaitingSync !== undefined) {
        assert(
          this.#state === 'completingRebalance',
          'a SyncGroup request is waiting, but the group is not in completingRebalance',
        )
      }
    }
    assert((this.#state === 'empty') <= (size === 0), 'a group in the empty state has members')
  }
}
