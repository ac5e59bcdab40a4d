// State machine of one member of a classic consumer group: joining, assignment, heartbeats,
// revocation and leaving. It does no I/O; its driver sends the requests and runs the assignor.

import { assert, Backoff, type Random } from '@klamm/base'
import { countOf, noPartitions, type Partitions } from '../../assignors/partitions.ts'
import type { MemberIdentity } from '../../core/effects.ts'
import {
  actionFor,
  type GroupAction,
  type GroupApi,
  type GroupError,
} from '../../core/error-actions.ts'
import { HeartbeatState } from '../../core/heartbeat-state.ts'
import type { ClassicEffect, ClassicOptions, JoinResult, MemberAssignment } from './effects.ts'
import { MemberPartitions, noGeneration } from './member-partitions.ts'
import { type ClassicState, isFinal, isInGroup, isSettled } from './state.ts'

/**
 * After this many LeaveGroup requests without a response, the member stops retrying. The
 * coordinator then removes the member when its session times out.
 */
const maxUnansweredLeaveRequests = 2

/**
 * The member gives up after this many UNKNOWN_SERVER_ERROR responses. The count restarts whenever
 * the member reaches the `stable` state.
 */
const maxUnknownErrors = 5

/**
 * The state machine of a member of a classic consumer group. The member never has more than one
 * request in flight whose response could change its state.
 */
export class ClassicMembership {
  readonly #options: ClassicOptions
  readonly #backoff: Backoff
  readonly #heartbeats: HeartbeatState
  readonly #partitions: MemberPartitions
  #state: ClassicState = 'idle'
  #memberId = ''
  #generationId = noGeneration
  /** The last generation for which this member, as the leader, has sent an assignment. */
  #assignedGenerationId = noGeneration
  #leaderId = ''
  #protocolName = ''
  /** Set if a change during a rebalance requires another rebalance afterwards. */
  #rejoinReason: string | undefined
  #joinReason = ''
  /** When to send the next JoinGroup; undefined while one is in flight. */
  #joinAtMs: number | undefined
  #revoking: Partitions = noPartitions
  #unansweredLeaveRequests = 0
  #unknownErrors = 0
  #token = 0
  #effects: ClassicEffect[] = []

  constructor(options: ClassicOptions, random: Random) {
    this.#options = options
    this.#backoff = new Backoff(options.retry, random)
    this.#heartbeats = new HeartbeatState(options)
    this.#partitions = new MemberPartitions(options.isCooperative)
  }

  get state(): ClassicState {
    return this.#state
  }

  get isLeader(): boolean {
    return this.#leaderId !== '' && this.#leaderId === this.#memberId
  }

  get memberId(): string {
    return this.#memberId
  }

  get generationId(): number {
    return this.#generationId
  }

  /**
   * The member id and generation to send with an offset commit. Undefined if the member has no
   * generation or the generation is about to change. The caller must then wait. This guarantees
   * that a commit carries a generation in which the member owns its partitions.
   */
  get commitIdentity(): MemberIdentity | undefined {
    if (!isSettled(this.#state) || this.#generationId === noGeneration) return undefined
    return { memberId: this.#memberId, generationId: this.#generationId }
  }

  /**
   * The identity for commits while JoinGroup waits for other members, which can take a session
   * timeout. The coordinator accepts it until the next generation begins, so the caller must be
   * able to retry. After one failed SyncGroup the partitions still have no other owner, because
   * the member claimed them in that generation. After more, a leader may have ignored its claim.
   */
  get rejoiningIdentity(): MemberIdentity | undefined {
    if (this.#state !== 'joining' || this.#partitions.isEmpty) return undefined
    if (this.#generationId > this.#partitions.generationId + 1) return undefined
    return { memberId: this.#memberId, generationId: this.#generationId }
  }

  /** Returns and clears the effects produced since the last call. */
  takeEffects(): readonly ClassicEffect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  /** When to call `tick` next; undefined if nothing is scheduled. */
  nextDeadlineMs(): number | undefined {
    const joinAtMs = this.#joinAtMs
    const aliveAtMs = this.#heartbeats.nextDeadlineMs(this.#sendsHeartbeats, this.#ownsPartitions)
    if (joinAtMs === undefined) return aliveAtMs
    return aliveAtMs === undefined ? joinAtMs : Math.min(joinAtMs, aliveAtMs)
  }

  start(topics: Iterable<string>, nowMs: number): void {
    assert(this.#state === 'idle', 'cannot start a group member that is not idle')
    this.#partitions.subscribe(topics)
    this.#prepareJoin('the consumer is starting', nowMs)
  }

  /** Replaces the subscription and rejoins. */
  subscribe(topics: Iterable<string>, nowMs: number): void {
    this.#partitions.subscribe(topics)
    this.requestRejoin('the subscription changed', nowMs)
  }

  /** Triggers a rebalance, for example because topics or partitions were added or removed. */
  requestRejoin(reason: string, nowMs: number): void {
    if (this.#state === 'stable') this.#prepareJoin(reason, nowMs)
    else if (isInGroup(this.#state)) this.#rejoinReason = reason
  }

  tick(nowMs: number): void {
    if (this.#joinAtMs !== undefined && nowMs >= this.#joinAtMs) this.#sendJoin()
    const heartbeats = this.#heartbeats
    if (this.#sendsHeartbeats) {
      const lateMs = heartbeats.takeStall(nowMs)
      if (lateMs !== undefined) this.#effects.push({ kind: 'stalled', lateMs })
    }
    if (this.#ownsPartitions && heartbeats.takeExpiry(nowMs))
      this.#effects.push({ kind: 'suspend' })
    if (this.#sendsHeartbeats && heartbeats.isHeartbeatDue(nowMs)) {
      const { memberId, generationId } = this
      const token = heartbeats.heartbeatSent(nowMs)
      this.#effects.push({ kind: 'heartbeat', token, identity: { memberId, generationId } })
    }
  }

  renew(nowMs: number): void {
    if (!this.#sendsHeartbeats) return
    this.#heartbeats.scheduleHeartbeat(nowMs)
    this.tick(nowMs)
  }

  /** Called by the driver when it has finished revoking the partitions of a `revoke` effect. */
  revoked(token: number, nowMs: number): void {
    if (token !== this.#token) return
    if (this.#state === 'revoking') {
      // The subscription may have changed meanwhile, so more partitions may have to be revoked.
      this.#partitions.release(this.#revoking)
      this.#prepareJoin(this.#joinReason, nowMs)
    } else if (this.#state === 'releasing') {
      this.#rejoinReason ??= 'partitions were revoked'
      this.#becomeStable(nowMs)
    }
  }

  /**
   * Handles the JoinGroup result. `sentAtMs` is when the request was sent; the coordinator's
   * session timer cannot have started before that time.
   */
  joined(token: number, result: JoinResult, sentAtMs: number, nowMs: number): void {
    if (token !== this.#token || this.#state !== 'joining') return
    const action = actionFor('join', result.error)
    if (action === 'adoptMemberId') {
      this.#memberId = result.memberId
      this.#scheduleJoin(nowMs)
      return
    }
    if (action !== 'succeed') {
      this.#onError('join', action, result.error, nowMs)
      return
    }
    this.#backoff.succeeded()
    this.#memberId = result.memberId
    this.#generationId = result.generationId
    this.#protocolName = result.protocolName
    this.#leaderId = result.leader
    // The member normally measures its session timeout from the time when it sent the request. But
    // a JoinGroup can take a long time. If the member owns no partitions, it is safe to measure
    // from now instead.
    this.#heartbeats.acknowledged(this.#partitions.isEmpty ? nowMs : sentAtMs, nowMs)
    this.#resumeIfSuspended()
    const { protocolName, members } = result
    if (this.isLeader && !result.skipAssignment) {
      // Suppose that this member has already sent an assignment for this generation. That earlier
      // SyncGroup request may still reach the coordinator, which keeps only the first assignment.
      // The first assignment may be based on outdated metadata, so rebalance again afterwards.
      if (result.generationId === this.#assignedGenerationId) {
        this.#rejoinReason ??= 'an outdated assignment may have been stored'
      }
      this.#state = 'assigning'
      this.#token += 1
      this.#effects.push({ kind: 'assign', token: this.#token, protocolName, members })
      return
    }
    // With `skipAssignment`, the existing assignment stays in place, but the leader must still
    // watch for topic changes (KIP-814).
    if (this.isLeader) this.#effects.push({ kind: 'watchTopics', members })
    this.#sendSync([])
  }

  /** Called by the driver with the assignments that the assignor computed. */
  assigned(token: number, assignments: readonly MemberAssignment[]): void {
    if (token !== this.#token || this.#state !== 'assigning') return
    this.#assignedGenerationId = this.#generationId
    this.#sendSync(assignments)
  }

  /**
   * Handles the SyncGroup result. `partitions` is the assignment in the response, and is ignored if
   * there is an error.
   */
  synced(
    token: number,
    error: GroupError,
    partitions: Partitions,
    sentAtMs: number,
    nowMs: number,
  ): void {
    if (token !== this.#token || this.#state !== 'syncing') return
    const action = actionFor('sync', error)
    if (action !== 'succeed') {
      this.#onError('sync', action, error, nowMs)
      return
    }
    this.#heartbeats.acknowledged(sentAtMs, nowMs)
    this.#partitions.assign(partitions)
    const { toRevoke } = this.#partitions
    if (countOf(toRevoke) === 0) {
      this.#becomeStable(nowMs)
      return
    }
    this.#state = 'releasing'
    this.#revoke(toRevoke)
  }

  onHeartbeatResponse(token: number, error: GroupError, nowMs: number): void {
    const sentAtMs = this.#heartbeats.onHeartbeatResponse(token)
    // Ignore the response to a heartbeat from an earlier generation, which a join has superseded.
    if (sentAtMs === undefined || !this.#sendsHeartbeats) return
    const action = actionFor('heartbeat', error)
    if (action === 'succeed' || action === 'rejoin') {
      this.#heartbeats.acknowledged(sentAtMs, nowMs)
      this.#effects.push({ kind: 'acknowledged', generationId: this.#generationId })
      this.#resumeIfSuspended()
    }
    if (action === 'succeed') return
    if (action === 'retry' || action === 'findCoordinator') {
      this.#heartbeats.scheduleHeartbeat(nowMs + this.#options.retry.initialMs)
      if (action === 'findCoordinator') this.#effects.push({ kind: 'forgetCoordinator' })
      return
    }
    if (this.#state !== 'joining') {
      this.#onSessionError(action, error, 'heartbeat', nowMs)
    } else if (action !== 'rejoin') {
      // Ignore a heartbeat error while joining. A JoinGroup response with the next generation may
      // already be on its way, and that response decides what the member does next.
      this.#heartbeats.scheduleHeartbeat(nowMs + this.#options.heartbeatIntervalMs)
    }
  }

  /**
   * Called when an offset commit that was sent with the given member id and generation has failed.
   */
  onCommitFailed(identity: MemberIdentity, error: GroupError, nowMs: number): void {
    const isCurrent =
      identity.memberId === this.#memberId && identity.generationId === this.#generationId
    // Ignore a failed commit while the member is joining. The commit's generation may be out of
    // date only because the JoinGroup response with the next generation has not arrived yet.
    if (!isCurrent || !isInGroup(this.#state) || this.#state === 'joining') return
    const action = actionFor('commit', error)
    // Of the fatal errors, only fencing ends the membership; the others fail just the commit.
    if (action === 'fail' && error !== 'FENCED_INSTANCE_ID') return
    if (action === 'findCoordinator') this.#effects.push({ kind: 'forgetCoordinator' })
    else if (action !== 'retry') this.#onSessionError(action, error, 'commit', nowMs)
  }

  /**
   * Leaves the group. The caller must have revoked all partitions. A static member stays in the
   * group until its session times out.
   */
  leave(): void {
    if (this.#state === 'left' || this.#state === 'leaving') return
    // A static member that has failed has nothing more to do. A dynamic member that has failed
    // still sends LeaveGroup, so that the group does not wait for its session to time out.
    if (this.#state === 'failed' && this.#options.groupInstanceId !== undefined) return
    this.#joinAtMs = undefined
    this.#token += 1
    this.#partitions.lose()
    if (this.#options.groupInstanceId !== undefined || this.#memberId === '') {
      this.#state = 'left'
      return
    }
    this.#state = 'leaving'
    this.#effects.push({ kind: 'leave', token: this.#token, memberId: this.#memberId })
  }

  /**
   * Handles a LeaveGroup response. Returns true if leaving is finished; otherwise the caller may
   * resend the request while time remains.
   */
  onLeaveResponse(token: number, error: GroupError): boolean {
    if (token !== this.#token || this.#state !== 'leaving') return true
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

  /**
   * Puts the member permanently in the `failed` state, for example if the assignor threw or the
   * client and the broker have no API version in common.
   */
  fail(error: GroupError, during: string): void {
    if (isFinal(this.#state)) return
    this.#lose()
    this.#token += 1
    this.#joinAtMs = undefined
    this.#state = 'failed'
    this.#effects.push({ kind: 'failed', error, during })
  }

  /**
   * Whether the member should send heartbeats now. The coordinator does not require them during a
   * JoinGroup. But a member that is still consuming partitions sends them anyway, because the
   * responses show the member that it is still in the group.
   */
  get #sendsHeartbeats(): boolean {
    if (this.#generationId === noGeneration || !isInGroup(this.#state)) return false
    return this.#state !== 'joining' || !this.#partitions.isEmpty
  }

  get #ownsPartitions(): boolean {
    return !this.#partitions.isEmpty && isInGroup(this.#state)
  }

  /** Handles an error from a heartbeat or commit, as opposed to a join or sync. */
  #onSessionError(action: GroupAction, error: GroupError, during: GroupApi, nowMs: number): void {
    if (action === 'rejoin') {
      if (this.#state === 'stable') this.#prepareJoin('the group is rebalancing', nowMs)
      return
    }
    this.#onError(during, action, error, nowMs)
  }

  /** Handles a failed request. */
  #onError(api: GroupApi, action: GroupAction, error: GroupError, nowMs: number): void {
    if (error === 'UNKNOWN_SERVER_ERROR') this.#unknownErrors += 1
    switch (this.#unknownErrors >= maxUnknownErrors ? 'fail' : action) {
      case 'fail':
        this.fail(error, api)
        return
      case 'resetMember':
      case 'resetGeneration':
        this.#lose()
        if (action === 'resetMember') this.#memberId = ''
        this.#generationId = noGeneration
        this.#leaderId = ''
        this.#joinReason = `the coordinator returned ${error}`
        break
      case 'findCoordinator':
        this.#effects.push({ kind: 'forgetCoordinator' })
        break
      default:
    }
    this.#token += 1
    this.#state = 'joining'
    const mustRejoin =
      action === 'rejoin' || action === 'resetMember' || action === 'resetGeneration'
    this.#joinAtMs = mustRejoin && api !== 'join' ? nowMs : nowMs + this.#backoff.failed()
    if (this.#joinAtMs <= nowMs) this.#sendJoin()
  }

  #prepareJoin(reason: string, nowMs: number): void {
    this.#joinReason = reason
    const toRevoke = this.#partitions.toRevokeBeforeJoin
    if (countOf(toRevoke) === 0) {
      this.#scheduleJoin(nowMs)
      return
    }
    this.#state = 'revoking'
    this.#revoke(toRevoke)
  }

  #scheduleJoin(nowMs: number): void {
    this.#state = 'joining'
    this.#joinAtMs = nowMs
    this.#sendJoin()
  }

  #sendJoin(): void {
    this.#joinAtMs = undefined
    // This join also satisfies any pending rejoin request.
    this.#rejoinReason = undefined
    this.#token += 1
    this.#effects.push({
      kind: 'join',
      token: this.#token,
      memberId: this.#memberId,
      owned: this.#partitions.owned,
      generationId: this.#partitions.generationId,
      reason: this.#joinReason,
    })
  }

  #sendSync(assignments: readonly MemberAssignment[]): void {
    this.#state = 'syncing'
    this.#token += 1
    this.#effects.push({
      kind: 'sync',
      token: this.#token,
      identity: { memberId: this.#memberId, generationId: this.#generationId },
      protocolName: this.#protocolName,
      assignments,
    })
  }

  #revoke(partitions: Partitions): void {
    this.#revoking = partitions
    this.#token += 1
    this.#effects.push({ kind: 'revoke', token: this.#token, partitions })
  }

  #becomeStable(nowMs: number): void {
    const added = this.#partitions.acceptAssignment(this.#generationId)
    this.#state = 'stable'
    this.#unknownErrors = 0
    this.#effects.push({
      kind: 'assigned',
      partitions: this.#partitions.owned,
      added,
      generationId: this.#generationId,
      leaderId: this.#leaderId,
      protocolName: this.#protocolName,
      unsubscribed: this.#partitions.unsubscribed,
    })
    if (this.#rejoinReason !== undefined) this.#prepareJoin(this.#rejoinReason, nowMs)
  }

  #lose(): void {
    const lost = this.#partitions.lose()
    if (countOf(lost) > 0) this.#effects.push({ kind: 'lose', partitions: lost })
    // If message delivery was suspended because the session may have expired, resume it, so that
    // the partitions of the next assignment are consumed.
    this.#resumeIfSuspended()
  }

  #resumeIfSuspended(): void {
    if (this.#heartbeats.clearSuspension()) this.#effects.push({ kind: 'resume' })
  }
}
