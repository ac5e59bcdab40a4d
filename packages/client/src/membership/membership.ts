// One member of a classic consumer group: joins, is assigned, keeps itself alive, gives up what it
// is told to, leaves. Decides everything; its driver sends the requests and runs the assignor.

import { assert, Backoff, type Random } from '@klamm/base'
import { countOf, noPartitions, type Partitions } from '../assignors/partitions.ts'
import { actionFor, type GroupAction, type GroupApi, type GroupError } from './actions.ts'
import type {
  JoinAnswer,
  MemberAssignment,
  MemberIdentity,
  MembershipEffect,
  MembershipOptions,
} from './effects.ts'
import { Holdings, noGeneration } from './holdings.ts'
import { Liveness } from './liveness.ts'
import { isFinal, isInGroup, isSettled, type MembershipState } from './state.ts'

/** How often a LeaveGroup may be lost before the coordinator has to find out by itself. */
const maxLostLeaves = 2

/** After so many errors in a row that say nothing it is given up. */
const maxUnexplained = 5

/** Always true: of the requests whose answers change the state, at most one is waited for. */
export class Membership {
  readonly #options: MembershipOptions
  readonly #backoff: Backoff
  readonly #liveness: Liveness
  readonly #holdings: Holdings
  #state: MembershipState = 'idle'
  #memberId = ''
  #generationId = noGeneration
  #leaderId = ''
  #protocolName = ''
  /** Something happened during a rebalance that only another one can take into account. */
  #rejoinReason: string | undefined
  #joinReason = ''
  /** When to send the next JoinGroup; undefined while one is under way. */
  #joinAtMs: number | undefined
  #revoking: Partitions = noPartitions
  #lostLeaves = 0
  #unexplained = 0
  #token = 0
  #effects: MembershipEffect[] = []

  constructor(options: MembershipOptions, random: Random) {
    this.#options = options
    this.#backoff = new Backoff(options.retry, random)
    this.#liveness = new Liveness(options)
    this.#holdings = new Holdings(options.isCooperative)
  }

  get state(): MembershipState {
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
   * In whose name to commit now; undefined while the generation is about to change (wait until it
   * has) and without one. Never a generation in which the member does not own what it owns.
   */
  get commitIdentity(): MemberIdentity | undefined {
    if (!isSettled(this.#state) || this.#generationId === noGeneration) return undefined
    return { memberId: this.#memberId, generationId: this.#generationId }
  }

  /** Hands over the effects since the last call. */
  takeEffects(): readonly MembershipEffect[] {
    const effects = this.#effects
    this.#effects = []
    return effects
  }

  /** When `tick` has something to do; undefined: never, as things stand. */
  nextDeadlineMs(): number | undefined {
    const joinAtMs = this.#joinAtMs
    const aliveAtMs = this.#liveness.nextDeadlineMs(this.#sendsHeartbeats, this.#ownsSomething)
    if (joinAtMs === undefined) return aliveAtMs
    return aliveAtMs === undefined ? joinAtMs : Math.min(joinAtMs, aliveAtMs)
  }

  start(topics: Iterable<string>, nowMs: number): void {
    assert(this.#state === 'idle', 'a member starts once')
    this.#holdings.subscribe(topics)
    this.#prepareJoin('the consumer starts', nowMs)
  }

  /** The topics to subscribe to are others now. */
  subscribe(topics: Iterable<string>, nowMs: number): void {
    this.#holdings.subscribe(topics)
    this.requestRejoin('the subscription changed', nowMs)
  }

  /** Topics or partitions came or went: the assignment has to be made again. */
  requestRejoin(reason: string, nowMs: number): void {
    if (this.#state === 'stable') this.#prepareJoin(reason, nowMs)
    else if (isInGroup(this.#state)) this.#rejoinReason = reason
  }

  tick(nowMs: number): void {
    if (this.#joinAtMs !== undefined && nowMs >= this.#joinAtMs) this.#sendJoin()
    const liveness = this.#liveness
    if (this.#sendsHeartbeats) {
      const lateMs = liveness.takeStall(nowMs)
      if (lateMs !== undefined) this.#effects.push({ kind: 'stalled', lateMs })
    }
    if (this.#ownsSomething && liveness.takeExpiry(nowMs)) this.#effects.push({ kind: 'suspend' })
    if (this.#sendsHeartbeats && liveness.isHeartbeatDue(nowMs)) {
      const { memberId, generationId } = this
      const token = liveness.heartbeatSent(nowMs)
      this.#effects.push({ kind: 'heartbeat', token, identity: { memberId, generationId } })
    }
  }

  /** What was to be given up is. */
  revoked(token: number, nowMs: number): void {
    if (token !== this.#token) return
    if (this.#state === 'revoking') {
      // The subscription may have changed meanwhile, so that other partitions have to go as well.
      this.#holdings.release(this.#revoking)
      this.#prepareJoin(this.#joinReason, nowMs)
    } else if (this.#state === 'releasing') {
      this.#rejoinReason ??= 'partitions were given up'
      this.#becomeStable(nowMs)
    }
  }

  /** `sentAtMs` is when the request left: the coordinator may count from then on. */
  joined(token: number, answer: JoinAnswer, sentAtMs: number, nowMs: number): void {
    if (token !== this.#token || this.#state !== 'joining') return
    const action = actionFor('join', answer.error)
    if (action === 'adoptMemberId') {
      this.#memberId = answer.memberId
      this.#scheduleJoin(nowMs)
      return
    }
    if (action !== 'succeed') {
      this.#react('join', action, answer.error, nowMs)
      return
    }
    this.#backoff.succeeded()
    this.#memberId = answer.memberId
    this.#generationId = answer.generationId
    this.#protocolName = answer.protocolName
    this.#leaderId = answer.leader
    // It may have been parked for long. Who has nothing to lose counts from now.
    this.#liveness.acknowledged(this.#holdings.isEmpty ? nowMs : sentAtMs, nowMs)
    this.#resumeIfSuspended()
    const { protocolName, members } = answer
    if (this.isLeader && !answer.skipAssignment) {
      this.#state = 'assigning'
      this.#token += 1
      this.#effects.push({ kind: 'assign', token: this.#token, protocolName, members })
      return
    }
    // The assignment stands, but somebody has to see when it is not right any more (KIP-814).
    if (this.isLeader) this.#effects.push({ kind: 'oversee', members })
    this.#sendSync([])
  }

  /** What the assignor made. */
  assigned(token: number, assignments: readonly MemberAssignment[]): void {
    if (token !== this.#token || this.#state !== 'assigning') return
    this.#sendSync(assignments)
  }

  /** `partitions` is what the answer assigns; nothing matters of it when there is an error. */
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
      this.#react('sync', action, error, nowMs)
      return
    }
    this.#liveness.acknowledged(sentAtMs, nowMs)
    this.#holdings.assign(partitions)
    const { surplus } = this.#holdings
    if (countOf(surplus) === 0) {
      this.#becomeStable(nowMs)
      return
    }
    this.#state = 'releasing'
    this.#revoke(surplus)
  }

  heartbeatAnswered(token: number, error: GroupError, nowMs: number): void {
    const sentAtMs = this.#liveness.heartbeatAnswered(token)
    // Of another generation: the join that began it has told more.
    if (sentAtMs === undefined || !this.#sendsHeartbeats) return
    const action = actionFor('heartbeat', error)
    if (action === 'succeed' || action === 'rejoin') {
      this.#liveness.acknowledged(sentAtMs, nowMs)
      this.#effects.push({ kind: 'alive', generationId: this.#generationId })
      this.#resumeIfSuspended()
    }
    if (action === 'succeed') return
    if (action === 'retry' || action === 'findCoordinator') {
      this.#liveness.retryHeartbeat(nowMs + this.#options.retry.initialMs)
      if (action === 'findCoordinator') this.#effects.push({ kind: 'forgetCoordinator' })
      return
    }
    if (this.#state !== 'joining') {
      this.#interrupted(action, error, 'heartbeat', nowMs)
    } else if (action !== 'rejoin') {
      // The answer to the join says it better: it may be on its way, with the next generation.
      this.#liveness.retryHeartbeat(nowMs + this.#options.heartbeatIntervalMs)
    }
  }

  /** A commit in this identity was answered by an error. */
  commitRefused(identity: MemberIdentity, error: GroupError, nowMs: number): void {
    const isCurrent =
      identity.memberId === this.#memberId && identity.generationId === this.#generationId
    // While it joins, the next generation may be on its way.
    if (!isCurrent || !isInGroup(this.#state) || this.#state === 'joining') return
    const action = actionFor('commit', error)
    // Of the failures only this one concerns the member; the others concern the commit.
    if (action === 'fail' && error !== 'FENCED_INSTANCE_ID') return
    if (action === 'findCoordinator') this.#effects.push({ kind: 'forgetCoordinator' })
    else if (action !== 'retry') this.#interrupted(action, error, 'commit', nowMs)
  }

  /** Everything was given up before. A static member stays in the group until its session ends. */
  leave(): void {
    if (isFinal(this.#state) || this.#state === 'leaving') return
    this.#joinAtMs = undefined
    this.#token += 1
    this.#holdings.lose()
    if (this.#options.groupInstanceId !== undefined || this.#memberId === '') {
      this.#state = 'left'
      return
    }
    this.#state = 'leaving'
    this.#effects.push({ kind: 'leave', token: this.#token, memberId: this.#memberId })
  }

  /** Whether it was understood; else it may be tried again while there is time. */
  leaveAnswered(token: number, error: GroupError): boolean {
    if (token !== this.#token || this.#state !== 'leaving') return true
    if (error === 'LOST') this.#lostLeaves += 1
    const action = this.#lostLeaves >= maxLostLeaves ? 'fail' : actionFor('leave', error)
    if (action === 'findCoordinator') this.#effects.push({ kind: 'forgetCoordinator' })
    if (action === 'findCoordinator' || action === 'retry') return false
    this.#state = 'left'
    return true
  }

  /** The driver cannot go on: the assignor threw, no common version. */
  fail(error: GroupError, during: string): void {
    if (isFinal(this.#state)) return
    this.#lose()
    this.#token += 1
    this.#joinAtMs = undefined
    this.#state = 'failed'
    this.#effects.push({ kind: 'failed', error, during })
  }

  /**
   * While a JoinGroup is under way the coordinator waits with the member, not for it; but whoever
   * goes on with what it owns has to know that it is still heard.
   */
  get #sendsHeartbeats(): boolean {
    if (this.#generationId === noGeneration || !isInGroup(this.#state)) return false
    return this.#state !== 'joining' || !this.#holdings.isEmpty
  }

  get #ownsSomething(): boolean {
    return !this.#holdings.isEmpty && isInGroup(this.#state)
  }

  /** An answer outside of the dance of join and sync changes what to do. */
  #interrupted(action: GroupAction, error: GroupError, during: GroupApi, nowMs: number): void {
    if (action === 'rejoin') {
      if (this.#state === 'stable') this.#prepareJoin('the group rebalances', nowMs)
      return
    }
    this.#react(during, action, error, nowMs)
  }

  /** After a request that did not succeed. */
  #react(api: GroupApi, action: GroupAction, error: GroupError, nowMs: number): void {
    if (error === 'UNKNOWN_SERVER_ERROR') this.#unexplained += 1
    switch (this.#unexplained >= maxUnexplained ? 'fail' : action) {
      case 'fail':
        this.fail(error, api)
        return
      case 'resetMember':
      case 'resetGeneration':
        this.#lose()
        if (action === 'resetMember') this.#memberId = ''
        this.#generationId = noGeneration
        this.#leaderId = ''
        this.#joinReason = `the coordinator said ${error}`
        break
      case 'findCoordinator':
        this.#effects.push({ kind: 'forgetCoordinator' })
        break
      default:
    }
    this.#token += 1
    this.#state = 'joining'
    const isNews = action === 'rejoin' || action === 'resetMember' || action === 'resetGeneration'
    this.#joinAtMs = isNews && api !== 'join' ? nowMs : nowMs + this.#backoff.failed()
    if (this.#joinAtMs <= nowMs) this.#sendJoin()
  }

  #prepareJoin(reason: string, nowMs: number): void {
    this.#joinReason = reason
    const surplus = this.#holdings.surplusForJoin
    if (countOf(surplus) === 0) {
      this.#scheduleJoin(nowMs)
      return
    }
    this.#state = 'revoking'
    this.#revoke(surplus)
  }

  #scheduleJoin(nowMs: number): void {
    this.#state = 'joining'
    this.#joinAtMs = nowMs
    this.#sendJoin()
  }

  #sendJoin(): void {
    this.#joinAtMs = undefined
    // Whatever was to be taken into account by another join is, by this one.
    this.#rejoinReason = undefined
    this.#token += 1
    this.#effects.push({
      kind: 'join',
      token: this.#token,
      memberId: this.#memberId,
      owned: this.#holdings.owned,
      generationId: this.#holdings.generationId,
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
    const added = this.#holdings.take(this.#generationId)
    this.#state = 'stable'
    this.#unexplained = 0
    this.#effects.push({
      kind: 'own',
      partitions: this.#holdings.owned,
      added,
      generationId: this.#generationId,
      leaderId: this.#leaderId,
      protocolName: this.#protocolName,
      unsubscribed: this.#holdings.unsubscribed,
    })
    if (this.#rejoinReason !== undefined) this.#prepareJoin(this.#rejoinReason, nowMs)
  }

  #lose(): void {
    const lost = this.#holdings.lose()
    if (countOf(lost) > 0) this.#effects.push({ kind: 'lose', partitions: lost })
    // What comes next is handed out, whatever was held back before.
    this.#resumeIfSuspended()
  }

  #resumeIfSuspended(): void {
    if (this.#liveness.takeSuspension()) this.#effects.push({ kind: 'resume' })
  }
}
