// State machine of one member of a KIP-848 consumer group. The coordinator computes the assignment
// and sends it in heartbeat responses. The member revokes the partitions that are no longer
// assigned to it, starts consuming the new ones, and acknowledges both changes by listing its
// partitions in the next heartbeat.

import { assert, Backoff, type Random } from '@klamm/base'
import type { Partitions } from '../../assignors/partitions.ts'
import type { MemberIdentity } from '../../core/effects.ts'
import { actionFor, type GroupError } from '../../core/error-actions.ts'
import { HeartbeatState } from '../../core/heartbeat-state.ts'
import type {
  ConsumerEffect,
  ConsumerMembershipOptions,
  DescribedGroup,
  HeartbeatResult,
  SubscribedTopics,
} from './effects.ts'
import { Reconciliation } from './reconciliation.ts'

/** The state `left` is final. A member in the state `failed` can do nothing but leave the group. */
export type ConsumerMemberState =
  'idle' | 'joining' | 'reconciling' | 'stable' | 'leaving' | 'left' | 'failed'

const joinEpoch = 0
const leaveEpoch = -1
const staticLeaveEpoch = -2

/** Kafka's defaults. They apply until the coordinator has sent its heartbeat interval. */
const defaults = { sessionTimeoutMs: 45_000, heartbeatIntervalMs: 5_000 }

/** Prevents a busy loop if the coordinator sends a heartbeat interval of 0. */
const minHeartbeatIntervalMs = 10

/**
 * How long a static member waits for its instance id to become free, in ms. A crashed consumer with
 * the same instance id holds the id until its session expires, which takes at most 60 s with the
 * default broker settings.
 */
export const instanceIdWaitMs = 65_000

/**
 * After this many leave requests without a response, the member stops retrying. The coordinator
 * then removes the member when its session times out.
 */
const maxUnansweredLeaveRequests = 2

/** The member fails after this many consecutive UNKNOWN_SERVER_ERRORs. */
const maxUnknownErrors = 5

/** Invariant: at most one heartbeat and one revocation are in progress. */
export class ConsumerMembership {
  readonly #options: ConsumerMembershipOptions
  readonly #backoff: Backoff
  readonly #timings = { ...defaults }
  readonly #heartbeats = new HeartbeatState(this.#timings)
  readonly #partitions = new Reconciliation()
  #state: ConsumerMemberState = 'idle'
  #epoch = joinEpoch
  /** True if the last heartbeat succeeded and no heartbeat is in flight. */
  #isInSync = false
  /**
   * The fields that the next heartbeat must include. After a failed heartbeat, it must include all
   * of them.
   */
  #due = { full: true, topics: false, owned: false }
  /**
   * True while a heartbeat with a new subscription is in flight. Until the response arrives, the
   * assignment may still be based on the old subscription.
   */
  #isSubscribing = false
  /** True until the consumer has been notified that the join or revocation has finished. */
  #isRebalancing = true
  #revoking: Partitions | undefined
  #revokeToken = 0
  #instanceIdDeadlineMs: number | undefined
  /** Whether the coordinator has accepted this member, which may therefore hold partitions. */
  #hasJoined = false
  #unansweredLeaveRequests = 0
  #unknownErrors = 0
  #effects: ConsumerEffect[] = []

  constructor(options: ConsumerMembershipOptions, random: Random) {
    this.#options = options
    this.#backoff = new Backoff(options.retry, random)
  }

  get state(): ConsumerMemberState {
    return this.#state
  }

  get memberId(): string {
    return this.#options.memberId
  }

  /**
   * The member id and member epoch to send with offset commits. The epoch does not change while
   * partitions are being revoked.
   */
  get commitIdentity(): MemberIdentity | undefined {
    return this.#isMember ? { memberId: this.memberId, generationId: this.#epoch } : undefined
  }

  /**
   * After this long without an acknowledged heartbeat, delivery is suspended. The coordinator does
   * not send its session timeout, so this is estimated from the heartbeat interval.
   */
  get sessionTimeoutMs(): number {
    return this.#timings.sessionTimeoutMs
  }

  /** Returns and clears the effects produced since the last call. */
  takeEffects(): readonly ConsumerEffect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  /** When to call `tick` next; undefined if nothing is scheduled. */
  nextDeadlineMs(): number | undefined {
    return this.#heartbeats.nextDeadlineMs(this.#sendsHeartbeats, this.#partitions.owned.size > 0)
  }

  start(topics: SubscribedTopics, nowMs: number): void {
    assert(this.#state === 'idle', 'cannot start a group member that is not idle')
    this.#partitions.subscribe(topics)
    this.#state = 'joining'
    this.#sendHeartbeat(nowMs)
  }

  /** Called by the driver when the subscribed topics or their ids have changed. */
  subscribe(topics: SubscribedTopics, nowMs: number): void {
    if (!this.#sendsHeartbeats) return
    const before = this.#partitions.topics
    if (topics.size !== before.size || [...before.keys()].some(topic => !topics.has(topic))) {
      this.#due.topics = true
    }
    this.#lose(this.#partitions.subscribe(topics))
    this.#reconcile(nowMs)
  }

  tick(nowMs: number): void {
    if (!this.#sendsHeartbeats) return
    const heartbeats = this.#heartbeats
    const lateMs = heartbeats.takeStall(nowMs)
    if (lateMs !== undefined && this.#isMember) this.#effects.push({ kind: 'stalled', lateMs })
    if (this.#partitions.owned.size > 0 && heartbeats.takeExpiry(nowMs)) {
      this.#effects.push({ kind: 'suspend' })
    }
    if (heartbeats.isHeartbeatDue(nowMs)) this.#sendHeartbeat(nowMs)
  }

  renew(nowMs: number): void {
    this.#heartbeatNow(nowMs)
  }

  onHeartbeatResponse(token: number, result: HeartbeatResult, nowMs: number): void {
    if (this.#heartbeats.onHeartbeatResponse(token) === undefined || !this.#sendsHeartbeats) return
    if (result.error !== 'NONE') {
      this.#onHeartbeatError(result.error, nowMs)
      return
    }
    const intervalMs = Math.max(minHeartbeatIntervalMs, result.heartbeatIntervalMs)
    // Use the longest heartbeat interval seen so far to estimate the session timeout. The latest
    // interval could mislead, because the coordinator may shorten it while the member waits for
    // partitions.
    this.#setTimings(Math.max(intervalMs, this.#isMember ? this.#timings.heartbeatIntervalMs : 0))
    this.#backoff.succeeded()
    this.#hasJoined = true
    this.#unknownErrors = 0
    this.#instanceIdDeadlineMs = undefined
    this.#state = 'reconciling'
    this.#epoch = result.memberEpoch
    this.#isInSync = true
    this.#isSubscribing = false
    this.#heartbeats.acknowledged(result.sentAtMs, nowMs)
    this.#heartbeats.scheduleHeartbeat(result.sentAtMs + intervalMs)
    this.#effects.push({ kind: 'acknowledged', generationId: this.#epoch })
    this.#resumeIfSuspended()
    // Acknowledge a changed assignment even if this member has nothing to do: the coordinator may
    // be waiting for the member to revoke partitions that the member never started to consume.
    if (result.assignment !== null && this.#partitions.assign(result.assignment)) {
      this.#due.owned = true
    }
    if (this.#partitions.hasUnknownTopics) this.#effects.push({ kind: 'refreshMetadata' })
    this.#reconcile(nowMs)
  }

  /** Called by the driver when it has finished revoking the partitions of a `revoke` effect. */
  revoked(token: number, nowMs: number): void {
    if (token !== this.#revokeToken || this.#revoking === undefined) return
    this.#partitions.release(this.#revoking)
    this.#revoking = undefined
    this.#due.owned = true
    this.#reconcile(nowMs)
  }

  /**
   * Handles a failed commit. If the error concerns the membership, sends a heartbeat to find out
   * whether the member was fenced or has only missed a new epoch.
   */
  onCommitFailed({ generationId }: MemberIdentity, error: GroupError, nowMs: number): void {
    const action = actionFor('commit', error)
    const isAboutMember =
      action === 'resetMember' || action === 'resetGeneration' || error === 'FENCED_INSTANCE_ID'
    if (isAboutMember && generationId === this.#epoch) this.#heartbeatNow(nowMs)
  }

  /**
   * Handles a ConsumerGroupDescribe response. Returns true if this member has received its whole
   * target assignment, or if an error makes it impossible to find out. If the assignment is
   * incomplete, sends a heartbeat early to request the remaining partitions.
   */
  onDescribeResponse(group: DescribedGroup | GroupError, nowMs: number): boolean {
    if (typeof group === 'string') {
      const action = actionFor('consumerHeartbeat', group)
      if (action === 'findCoordinator') this.#effects.push({ kind: 'forgetCoordinator' })
      return action === 'fail' || group === 'UNKNOWN_SERVER_ERROR'
    }
    const targets = group.members.flatMap(member => member.targetAssignment.topicPartitions)
    const assignedIds = new Set(targets.map(({ topicId }) => topicId))
    // Look for a subscribed topic that is assigned to no member. There are two possible causes. The
    // coordinator may not know the topic yet, or this client may not know that the topic was
    // deleted.
    const lacksTopic = [...this.#partitions.topics.values()].some(topicId => {
      return topicId !== undefined && !assignedIds.has(topicId)
    })
    const own = group.members.find(({ memberId }) => memberId === this.memberId)?.targetAssignment
    const isCurrent = own !== undefined && group.assignmentEpoch >= group.groupEpoch
    if (isCurrent && lacksTopic) this.#effects.push({ kind: 'refreshMetadata' })
    if (isCurrent && !lacksTopic && this.#partitions.isAssigned(own.topicPartitions)) return true
    this.#heartbeatNow(nowMs)
    return false
  }

  /** Leaves the group. The caller must have revoked all partitions. */
  leave(): void {
    if (this.#state === 'idle') this.#state = 'left'
    // A failed member also sends a leave request if it had joined. Otherwise the group would wait
    // for that member's session to time out.
    if (!this.#sendsHeartbeats && !(this.#state === 'failed' && this.#hasJoined)) return
    this.#partitions.lose()
    this.#revoking = undefined
    this.#state = 'leaving'
    const memberEpoch = this.#options.groupInstanceId === undefined ? leaveEpoch : staticLeaveEpoch
    const request = { memberEpoch, isFull: false, topics: null, owned: null }
    this.#effects.push({ kind: 'leave', request })
  }

  /**
   * Handles the response to a leave request. Returns true if the member has finished leaving.
   * Returns false if the caller should resend the request, provided that there is time left.
   */
  onLeaveResponse(error: GroupError): boolean {
    if (error === 'LOST') this.#unansweredLeaveRequests += 1
    const action =
      this.#unansweredLeaveRequests >= maxUnansweredLeaveRequests
        ? 'fail'
        : actionFor('leave', error)
    if (action === 'findCoordinator') this.#effects.push({ kind: 'forgetCoordinator' })
    if (action === 'findCoordinator' || action === 'retry') return false
    this.#state = 'left'
    return true
  }

  get #isMember(): boolean {
    return this.#state === 'stable' || this.#state === 'reconciling'
  }

  get #sendsHeartbeats(): boolean {
    return this.#state === 'joining' || this.#isMember
  }

  /** Sends the next heartbeat early, unless a heartbeat is in flight or being retried. */
  #heartbeatNow(nowMs: number): void {
    if (this.#isInSync && this.#isMember) this.#sendHeartbeat(nowMs)
  }

  #sendHeartbeat(nowMs: number): void {
    const { full, topics, owned } = this.#due
    const request = {
      memberEpoch: this.#epoch,
      isFull: full,
      topics: full || topics ? [...this.#partitions.topics.keys()] : null,
      owned: full || owned ? this.#partitions.ownedById : null,
    }
    this.#due = { full: false, topics: false, owned: false }
    this.#isSubscribing ||= topics
    this.#isInSync = false
    this.#effects.push({ kind: 'heartbeat', token: this.#heartbeats.heartbeatSent(nowMs), request })
  }

  /**
   * Revokes or adds partitions, as the next step towards owning exactly the assigned partitions.
   */
  #reconcile(nowMs: number): void {
    if (!this.#isMember) return
    this.#state = 'reconciling'
    const { toRevoke, toAdd } = this.#partitions
    if (this.#revoking === undefined && toRevoke.size > 0) {
      this.#revoking = toRevoke
      this.#revokeToken += 1
      this.#isRebalancing = true
      this.#effects.push({ kind: 'revoke', token: this.#revokeToken, partitions: toRevoke })
    }
    if (this.#revoking === undefined) {
      // Start owning new partitions only if the last heartbeat succeeded and none is in flight.
      // Suppose that a heartbeat is still unanswered. That heartbeat told the coordinator that this
      // member does not own the new partitions. The coordinator may therefore have moved them to
      // another member already, without waiting for this member to revoke them.
      const mayAdd = this.#isInSync && toAdd.size > 0
      if (mayAdd || (this.#isRebalancing && toAdd.size === 0)) this.#acquire(toAdd)
      const isSubscribed = !this.#due.topics && !this.#isSubscribing
      const isComplete = (mayAdd || toAdd.size === 0) && !this.#partitions.hasUnknownTopics
      if (isSubscribed && isComplete) this.#state = 'stable'
    }
    const mayAcknowledge = this.#due.owned && this.#revoking === undefined
    if (this.#due.topics || mayAcknowledge) this.#heartbeatNow(nowMs)
  }

  #acquire(added: Partitions): void {
    this.#partitions.acquire(added)
    if (added.size > 0) this.#due.owned = true
    this.#isRebalancing = false
    this.#effects.push({
      kind: 'assigned',
      partitions: this.#partitions.owned,
      added,
      generationId: this.#epoch,
      leaderId: '',
      protocolName: this.#options.assignor ?? '',
      unsubscribed: [],
    })
  }

  #onHeartbeatError(error: GroupError, nowMs: number): void {
    // The coordinator may or may not have applied the failed request, so the next heartbeat must
    // include all fields.
    this.#due.full = true
    this.#unknownErrors = error === 'UNKNOWN_SERVER_ERROR' ? this.#unknownErrors + 1 : 0
    const action = actionFor(this.#isMember ? 'consumerHeartbeat' : 'consumerJoin', error)
    const isExhausted =
      this.#unknownErrors >= maxUnknownErrors || this.#hasInstanceIdWaitExpired(error, nowMs)
    if (action === 'fail' || isExhausted) {
      const during = this.#isMember ? 'heartbeat' : 'join'
      this.#loseMembership()
      if (error === 'FENCED_INSTANCE_ID') this.#hasJoined = false
      this.#state = 'failed'
      this.#effects.push({ kind: 'failed', error, during })
    } else if (action === 'resetGeneration' && this.#isMember) {
      this.#loseMembership()
      this.#state = 'joining'
      this.#sendHeartbeat(nowMs)
    } else {
      if (action === 'findCoordinator') this.#effects.push({ kind: 'forgetCoordinator' })
      // Limit the backoff, because a longer one could let the member's session expire.
      const waitMs = Math.min(this.#backoff.failed(), this.#timings.heartbeatIntervalMs)
      this.#heartbeats.scheduleHeartbeat(nowMs + waitMs)
    }
  }

  /**
   * Whether to stop waiting for another member to release this member's `group.instance.id`. If the
   * other member had crashed, its session would expire within `instanceIdWaitMs`. If the id is
   * still in use after that time, the other member must be running.
   */
  #hasInstanceIdWaitExpired(error: GroupError, nowMs: number): boolean {
    if (error !== 'UNRELEASED_INSTANCE_ID') return false
    if (this.#instanceIdDeadlineMs === undefined) this.#effects.push({ kind: 'instanceIdInUse' })
    this.#instanceIdDeadlineMs ??= nowMs + instanceIdWaitMs
    return nowMs >= this.#instanceIdDeadlineMs
  }

  #loseMembership(): void {
    this.#epoch = joinEpoch
    this.#revoking = undefined
    this.#isRebalancing = true
    this.#lose(this.#partitions.lose())
  }

  #lose(partitions: Partitions): void {
    if (partitions.size === 0) return
    this.#due.owned = true
    this.#effects.push({ kind: 'lose', partitions })
    // Resume suspended delivery only if the member owns no partitions. Otherwise delivery stays
    // suspended until a heartbeat response arrives.
    if (this.#partitions.owned.size === 0) this.#resumeIfSuspended()
  }

  #resumeIfSuspended(): void {
    if (this.#heartbeats.clearSuspension()) this.#effects.push({ kind: 'resume' })
  }

  /**
   * Estimates the session timeout from the heartbeat interval, using the ratio of Kafka's defaults.
   * The estimate is capped at the default timeout, but is always at least three intervals.
   */
  #setTimings(intervalMs: number): void {
    const scaledMs = (intervalMs * defaults.sessionTimeoutMs) / defaults.heartbeatIntervalMs
    this.#timings.heartbeatIntervalMs = intervalMs
    this.#timings.sessionTimeoutMs = Math.max(
      3 * intervalMs,
      Math.min(scaledMs, defaults.sessionTimeoutMs),
    )
  }
}
