// Implements `GroupHandle` for groups that use the classic protocol. Each operation modifies a copy
// of the group. The copy replaces the original after the operation's records have been appended. An
// unknown group, or a group that only stores offsets, is treated as an empty classic group.

import { unreachable } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol/errors'
import type { Effects } from '../effects.ts'
import type { GroupHandle } from '../handle.ts'
import type { MemberOperation } from '../operation.ts'
import type { GroupMetadataRecord } from '../records.ts'
import { consumerProtocolType, subscribedTopics } from '../subscription.ts'
import type { ListedGroup, OffsetCommitRequest } from '../types.ts'
import { departureRecord } from './departures.ts'
import { ClassicGroup } from './group.ts'
import { extendSession, heartbeat } from './heartbeat.ts'
import { join } from './join.ts'
import { leave } from './leave.ts'
import { metadataOf } from './member.ts'
import { failedJoin, joinExpired, sessionExpired, syncExpired } from './rebalance.ts'
import { groupStateNames } from './state.ts'
import { sync } from './sync.ts'
import { validateCommit } from './validate.ts'

export class ClassicGroupHandle implements GroupHandle {
  readonly isStored: boolean
  readonly group: ClassicGroup
  readonly #logged: GroupMetadataRecord | undefined

  /** `logged` is the group's latest record in the log. */
  constructor(groupId: string, group?: ClassicGroup, logged?: GroupMetadataRecord) {
    this.isStored = group !== undefined
    this.group = group ?? new ClassicGroup(groupId)
    this.#logged = logged
  }

  get memberCount(): number {
    return this.group.members.size
  }

  get isEmpty(): boolean {
    return this.group.state === 'empty'
  }

  get idleSinceWallMs(): number | undefined {
    const { pendingJoins, stateWallMs = 0 } = this.group
    return this.isEmpty && pendingJoins.size === 0 ? stateWallMs : undefined
  }

  decide(operation: MemberOperation, effects: Effects): void {
    if (operation.kind === 'heartbeat') {
      // Other operations modify a copy of the group, so that a failed append changes nothing. A
      // heartbeat, the most frequent operation, needs no copy because it only sets a timer.
      effects.answer(operation.replyTo, heartbeat(this.group, operation.request, effects))
      return
    }
    const group = this.group.clone()
    switch (operation.kind) {
      case 'join': {
        const { memberId } = operation.request
        if (this.isStored || memberId === '') join(group, operation, effects)
        else effects.answer(operation.replyTo, failedJoin('UNKNOWN_MEMBER_ID', memberId))
        break
      }
      case 'sync':
        sync(group, operation, effects)
        break
      case 'leave':
        effects.answer(operation.replyTo, leave(group, operation.request, effects))
        // Respond only after all earlier records are committed. Suppose that a client retries
        // LeaveGroup before its first attempt is committed. The retry appends nothing and gets
        // UNKNOWN_MEMBER_ID. Clients treat that as success, so the removal must be durable first.
        effects.waitForAppended()
        break
      case 'sessionExpired':
        sessionExpired(group, operation.memberId, effects)
        break
      case 'joinExpired':
        joinExpired(group, effects)
        break
      case 'syncExpired':
        syncExpired(group, operation.generationId, effects)
        break
      case 'rebalanceExpired':
      case 'patternResolved':
        // These events apply only to KIP-848 consumer groups. They can still arrive after such a
        // group has become a classic group, so ignore them.
        return
      default:
        unreachable(operation)
    }
    this.#store(group, effects)
  }

  /**
   * Validates an offset commit. A valid commit outside a transaction also extends the member's
   * session.
   */
  validateCommit(request: OffsetCommitRequest, effects: Effects): ErrorName {
    const error = validateCommit(this.group, request)
    const isAlive = error === 'NONE' && request.producer === undefined
    if (isAlive) extendSession(this.group, request.memberId, effects)
    return error
  }

  validateFetch(): ErrorName {
    return 'NONE'
  }

  subscribedTopics(): ReadonlySet<string> | 'all' | 'foreign' {
    const { members, protocolType, protocolName } = this.group
    if (!this.isEmpty && protocolType !== consumerProtocolType) return 'foreign'
    const all = new Set<string>()
    for (const member of members.values()) {
      const topics = subscribedTopics(metadataOf(member, protocolName ?? member.protocols[0]?.name))
      if (topics === undefined) return 'all'
      for (const topic of topics) all.add(topic)
    }
    return all
  }

  listed(): ListedGroup {
    const { groupId, protocolType = '', state } = this.group
    return { groupId, protocolType, state: groupStateNames[state], type: 'classic' }
  }

  delete(effects: Effects): void {
    const { groupId } = this.group
    if (this.#logged !== undefined) effects.append({ kind: 'groupTombstone', groupId })
    effects.change({ kind: 'groupRemoved', groupId })
  }

  #store(group: ClassicGroup, effects: Effects): void {
    if (this.#logged === undefined && isUnused(group)) {
      effects.change({ kind: 'groupRemoved', groupId: group.groupId })
      return
    }
    // If members have left, write that to the log so that a new coordinator does not wait for them.
    // Skip this if we are already appending a group record, which lists the current members.
    if (this.#logged !== undefined && !effects.hasRecords) {
      const departure = departureRecord(this.#logged, group)
      if (departure !== undefined) effects.append(departure)
    }
    effects.change({ kind: 'groupChanged', group })
  }
}

/** Whether the group has never had members and has no pending members. */
export function isUnused(group: ClassicGroup): boolean {
  return group.state === 'empty' && group.generationId === 0 && group.pendingJoins.size === 0
}
