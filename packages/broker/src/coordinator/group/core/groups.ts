// The state machine for the groups of one __consumer_offsets partition. It passes each request or
// timeout to the right group or to the offset handling code. The result is an `Outcome`, which
// lists the records to append and the responses to send. State that is stored in the log changes
// only when `replay` applies a record.

import { unreachable } from '@klamm/base'
import type { Instant, Marker, Producer } from '../../runtime/core/outcome.ts'
import type { Machine } from '../../runtime/core/shard.ts'
import { ClassicGroup } from './classic/group.ts'
import { validateJoin } from './classic/join.ts'
import { assignmentCommitted, failedJoin } from './classic/rebalance.ts'
import { describedConsumerGroup } from './consumer/handle.ts'
import { failedHeartbeat, type PatternRequest } from './consumer/types.ts'
import { validateHeartbeat } from './consumer/validate.ts'
import type { GroupContext } from './context.ts'
import { describedGroup, filterOf } from './descriptions.ts'
import { Effects, emptyOutcome, type GroupChange, type GroupOutcome } from './effects.ts'
import { GroupTable } from './group-table.ts'
import type { GroupHandle } from './handle.ts'
import * as decisions from './offset-decisions.ts'
import { Offsets } from './offsets.ts'
import type { GroupOperation, RequestOperation, TimerOperation } from './operation.ts'
import type { GroupMetadataRecord, GroupRecord } from './records.ts'
import { decideShareRequest } from './share/requests.ts'
import type { GroupConfig } from './types.ts'

type Operation<Kind extends GroupOperation['kind']> = Extract<
  GroupOperation,
  { readonly kind: Kind }
>

export class Groups implements Machine<GroupOperation, GroupRecord, GroupChange, PatternRequest> {
  readonly table = new GroupTable()
  readonly offsets = new Offsets()
  readonly #context: GroupContext
  /**
   * Includes every group that has no offset, or one with an expiry time of its own. With an
   * unlimited retention only those can expire, so the other stopped groups cost no time.
   */
  readonly #expirable = new Set<string>()
  #config: GroupConfig

  constructor(config: GroupConfig, context: GroupContext) {
    this.#config = config
    this.#context = context
  }

  /** Sets the configuration for all later operations. */
  configure(config: GroupConfig): void {
    this.#config = config
  }

  /** The classic groups. */
  get groups(): ReadonlyMap<string, ClassicGroup> {
    return this.table.classic
  }

  /** The approximate memory used by group members and by the offsets of open transactions. */
  get heldBytes(): number {
    return this.table.bytes + this.offsets.heldBytes
  }

  /** Approximate memory used by the groups themselves and by their committed offsets. */
  get retainedBytes(): number {
    return this.table.retainedBytes + this.offsets.retainedBytes
  }

  /** The ids of all groups, including the groups that have only committed offsets. */
  groupIds(): ReadonlySet<string> {
    return new Set([...this.table.groupIds(), ...this.offsets.groupIds()])
  }

  decide(operation: GroupOperation, at: Instant): GroupOutcome {
    const effects = this.#effects(at)
    if (operation.replyTo === undefined) this.#decideTimer(operation, effects)
    else this.#decideRequest(operation, effects)
    return effects.outcome()
  }

  replay(record: GroupRecord, producer?: Producer): void {
    if (record.kind === 'offsetCommit' && producer !== undefined) {
      this.offsets.replayTransactional(record, producer.producerId)
    } else if (record.kind === 'offsetCommit' || record.kind === 'offsetTombstone') {
      this.offsets.replay(record)
    } else this.table.replay(record)
    const isLasting = record.kind === 'offsetCommit' && record.value.expireWallMs === undefined
    if (!isLasting) this.#mayExpire(record.groupId)
  }

  committed(record: GroupRecord, at: Instant, producer?: Producer): GroupOutcome {
    if (record.kind === 'groupMetadata') return this.#assignmentCommitted(record, at)
    const isPlainCommit = record.kind === 'offsetCommit' && producer === undefined
    if (isPlainCommit || record.kind === 'offsetTombstone') this.offsets.committed(record)
    return emptyOutcome
  }

  replayMarker({ producerId, isCommit }: Marker): void {
    this.offsets.replayMarker(producerId, isCommit)
  }

  committedMarker(): GroupOutcome {
    this.offsets.committedMarker()
    return emptyOutcome
  }

  apply(change: GroupChange): void {
    this.table.apply(change)
    if (change.kind === 'groupChanged') this.#mayExpire(change.group.groupId)
    else if (change.kind === 'groupRemoved') this.#mayExpire(change.groupId)
  }

  loaded(at: Instant): GroupOutcome {
    const effects = this.#effects(at)
    this.table.loaded(effects)
    effects.startExpiryTimer(false)
    return effects.outcome()
  }

  /** Throws InvariantError if an invariant is violated. For tests and simulation. */
  check(): void {
    this.table.check()
  }

  #effects(at: Instant): Effects {
    return new Effects(at, this.#config, this.#context)
  }

  #decideTimer(operation: TimerOperation, effects: Effects): void {
    if (operation.kind === 'expireOffsets') this.#expireOffsets(effects)
    else if (operation.kind === 'topicDeleted') {
      decisions.deleteTopicOffsets(this.offsets, operation, effects)
    } else this.table.handleOf(operation.groupId).decide(operation, effects)
  }

  #decideRequest(operation: RequestOperation, effects: Effects): void {
    switch (operation.kind) {
      case 'join': {
        const error = validateJoin(operation.request, this.#config)
        if (error === 'NONE') this.table.join(operation, effects)
        else effects.answer(operation.replyTo, failedJoin(error, operation.request.memberId))
        break
      }
      case 'sync':
      case 'heartbeat':
      case 'leave':
        this.table.handleOf(operation.request.groupId).decide(operation, effects)
        break
      case 'consumerHeartbeat':
        this.#consumerHeartbeat(operation, effects)
        break
      case 'shareHeartbeat':
      case 'describeShareGroup':
      case 'emptyShareGroup': {
        const { groupId } = operation.request
        const other = this.#find(groupId) === undefined ? undefined : 'other'
        decideShareRequest(this.table.share.get(groupId) ?? other, operation, effects)
        break
      }
      case 'commitOffsets':
        this.#commitOffsets(operation, effects)
        break
      case 'fetchOffsets':
        this.#fetchOffsets(operation, effects)
        break
      case 'deleteOffsets':
        this.#deleteOffsets(operation, effects)
        break
      case 'describeGroup':
        this.#describeGroup(operation, effects)
        break
      case 'describeConsumerGroup':
        this.#describeConsumerGroup(operation, effects)
        break
      case 'listGroups':
        this.#listGroups(operation, effects)
        break
      case 'deleteGroup':
        this.#deleteGroup(operation, effects)
        break
      default:
        unreachable(operation)
    }
  }

  #consumerHeartbeat(operation: Operation<'consumerHeartbeat'>, effects: Effects): void {
    const failure = validateHeartbeat(operation.request, this.#config.consumer)
    const reply =
      failure === undefined
        ? this.table.consumerHeartbeat(operation, effects)
        : failedHeartbeat(failure)
    // A response must wait for replication if it may depend on records that are not replicated yet.
    // This applies to errors, to new assignments and to responses to a leaving member. A negative
    // epoch identifies a leaving member.
    const mustWait =
      reply.error !== 'NONE' || reply.assignment !== undefined || reply.memberEpoch < 0
    if (mustWait) effects.waitForAppended()
    effects.answer(operation.replyTo, reply)
  }

  #commitOffsets(operation: Operation<'commitOffsets'>, effects: Effects): void {
    const { request, replyTo } = operation
    const group = this.#find(request.groupId)
    const error = group?.validateCommit(request, effects) ?? decisions.validateFirstCommit(request)
    if (error === 'NONE') decisions.commit(this.offsets, operation, effects)
    else effects.refuse(replyTo, error)
  }

  #fetchOffsets({ request, replyTo }: Operation<'fetchOffsets'>, effects: Effects): void {
    const error = this.table.handleOf(request.groupId).validateFetch(request)
    if (error === 'NONE') effects.answer(replyTo, decisions.fetch(this.offsets, request, effects))
    else effects.refuse(replyTo, error)
  }

  #deleteOffsets({ request, replyTo }: Operation<'deleteOffsets'>, effects: Effects): void {
    const group = this.table.share.has(request.groupId) ? undefined : this.#find(request.groupId)
    effects.answer(replyTo, decisions.deleteOffsets(group, this.offsets, request, effects))
  }

  /** As in Kafka, DescribeGroups finds only classic groups. */
  #describeGroup(
    { request: groupId, replyTo }: Operation<'describeGroup'>,
    effects: Effects,
  ): void {
    effects.waitForAppended()
    const isOnlyOffsets = this.#find(groupId)?.isStored === false
    const group = isOnlyOffsets ? new ClassicGroup(groupId) : this.table.classic.get(groupId)
    effects.answer(replyTo, describedGroup(groupId, group))
  }

  #describeConsumerGroup(
    { request: groupId, replyTo }: Operation<'describeConsumerGroup'>,
    effects: Effects,
  ): void {
    effects.waitForAppended()
    const group = this.table.consumer.get(groupId)
    if (group !== undefined) effects.answer(replyTo, describedConsumerGroup(group, effects))
    else effects.answer(replyTo, { groupId, failure: this.table.notFound(groupId) })
  }

  #listGroups({ request, replyTo }: Operation<'listGroups'>, effects: Effects): void {
    effects.waitForAppended()
    const listed = [...this.groupIds()].flatMap(groupId => this.#find(groupId)?.listed() ?? [])
    effects.answer(replyTo, listed.filter(filterOf(request)))
  }

  #deleteGroup({ request: groupId, replyTo }: Operation<'deleteGroup'>, effects: Effects): void {
    if (this.table.share.has(groupId)) {
      effects.answer(replyTo, { groupId, error: 'NON_EMPTY_GROUP', isShareGroup: true })
      return
    }
    const group = this.#find(groupId)
    if (group === undefined || !group.isEmpty) {
      const error = group === undefined ? 'GROUP_ID_NOT_FOUND' : 'NON_EMPTY_GROUP'
      effects.answer(replyTo, { groupId, error })
      return
    }
    decisions.deleteAllOffsets(this.offsets, groupId, effects)
    group.delete(effects)
    effects.answer(replyTo, { groupId, error: 'NONE' })
  }

  /**
   * Deletes expired offsets and groups. Runs once per retention check interval, and again after a
   * short pause if the tombstones filled a whole batch, because more may remain.
   */
  #expireOffsets(effects: Effects): void {
    let left = decisions.maxTombstonesPerBatch
    for (const groupId of this.#expirable) {
      if (!this.#canExpire(groupId)) this.#expirable.delete(groupId)
    }
    const retentionMs = decisions.retentionOf(effects)
    for (const groupId of Number.isFinite(retentionMs) ? this.groupIds() : this.#expirable) {
      if (left <= 0) break
      const group = this.table.handleOf(groupId)
      const sinceWallMs = group.idleSinceWallMs
      if (sinceWallMs === undefined) continue
      const idle = { groupId, sinceWallMs, retentionMs }
      const expired = decisions.expireOffsets(this.offsets, idle, left, effects)
      left -= expired.count
      if (!expired.isNoneLeft || !group.isStored) continue
      group.delete(effects)
      left -= 1
    }
    effects.startExpiryTimer(left <= 0)
  }

  #mayExpire(groupId: string): void {
    if (this.#find(groupId) === undefined) this.#expirable.delete(groupId)
    else this.#expirable.add(groupId)
  }

  /** Whether a group belongs in `#expirable`. */
  #canExpire(groupId: string): boolean {
    let hasOffset = false
    const areLasting = this.offsets.visit('appended', groupId, (_topic, _partition, value) => {
      hasOffset = true
      return value.expireWallMs === undefined
    })
    return hasOffset ? !areLasting : this.#find(groupId) !== undefined
  }

  /** Sends a classic group's assignment to its members, unless another rebalance has started. */
  #assignmentCommitted(record: GroupMetadataRecord, at: Instant): GroupOutcome {
    const group = this.table.classic.get(record.groupId)
    const isAwaited =
      group?.state === 'completingRebalance' && group.generationId === record.generationId
    if (!isAwaited) return emptyOutcome
    const assignments = new Map<string, Uint8Array>()
    for (const { memberId, assignment } of record.members) assignments.set(memberId, assignment)
    const effects = this.#effects(at)
    const next = group.clone()
    assignmentCommitted(next, assignments, effects)
    effects.change({ kind: 'groupChanged', group: next })
    return effects.outcome()
  }

  /** Returns the group's handle, or undefined if the group does not exist and has no offsets. */
  #find(groupId: string): GroupHandle | undefined {
    const group = this.table.handleOf(groupId)
    return group.isStored || this.offsets.has(groupId) ? group : undefined
  }
}
