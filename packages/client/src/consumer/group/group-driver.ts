// The code shared by the drivers of both group protocols: passes inputs to a membership state
// machine, runs its timer, and passes its partition-related effects to a `GroupListener`.

import type { Timer } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import type { KafkaError } from '../../errors.ts'
import { finishesBefore } from '../../network/with-timeout.ts'
import type { Partitions } from './assignors/partitions.ts'
import type { GroupEffect, MemberIdentity, NewAssignment } from './core/effects.ts'
import type { GroupError } from './core/error-actions.ts'

/** The callbacks through which the group controls the consumer. */
export interface GroupListener {
  /** Called when a rebalance starts for a member that has already joined the group. */
  onRebalancing(memberId: string): void
  /**
   * Stops delivering the partitions' messages, waits for their handlers, and commits their offsets.
   * Always resolves, in bounded time.
   */
  onPartitionsRevoked(partitions: Partitions): Promise<void>
  /** Drops partitions that may already belong to another member. */
  onPartitionsLost(partitions: Partitions): void
  /** `durationMs` is the time that the rebalance took, including revocation. */
  onPartitionsAssigned(memberId: string, assignment: NewAssignment, durationMs: number): void
  onSuspended(): void
  onResumed(): void
  onHeartbeat(generationId: number): void
  onHeartbeatStalled(lateMs: number): void
  /**
   * Called when the member has a member id and generation to commit with, so that queued commits
   * may be sent.
   */
  onCommitsAllowed(): void
  /** The membership has ended, and all partitions were lost. The member can only `leave`. */
  onFailed(error: KafkaError): void
}

/** The state machine of a group protocol, with effects of type `E`. */
export interface Membership<E> {
  readonly state: string
  readonly memberId: string
  /**
   * The member id and generation to commit with. Undefined while there is none, such as during a
   * join; commits must then wait.
   */
  readonly commitIdentity: MemberIdentity | undefined
  /** In place of `commitIdentity` during a join, for commits that can be retried. */
  readonly rejoiningIdentity?: MemberIdentity | undefined
  takeEffects(): readonly E[]
  nextDeadlineMs(): number | undefined
  tick(nowMs: number): void
  /** Sends the next heartbeat early, if the member sends heartbeats and none is in flight. */
  renew(nowMs: number): void
  revoked(token: number, nowMs: number): void
  onCommitFailed(identity: MemberIdentity, error: GroupError, nowMs: number): void
  leave(): void
}

export type Failure = Extract<GroupEffect, { kind: 'failed' }>

export abstract class GroupDriver<E = unknown> {
  protected abstract readonly membership: Membership<E>
  protected readonly core: ClientCore
  protected readonly groupId: string
  readonly #listener: GroupListener
  #timer: Timer | undefined
  /** Monotonic time at which the current rebalance started; undefined if none is in progress. */
  #rebalancingSinceMs: number | undefined
  #left: PromiseWithResolvers<void> | undefined
  #isDriving = false
  #isStopped = false

  constructor(core: ClientCore, groupId: string, listener: GroupListener) {
    this.core = core
    this.groupId = groupId
    this.#listener = listener
    core.env.clock.beforeSkip?.(() => {
      if (!this.#isStopped) this.input(nowMs => this.membership.renew(nowMs))
    }, core.scope.signal)
  }

  /** Whether the member has its assignment and no rebalance is in progress. */
  get isStable(): boolean {
    return this.membership.state === 'stable'
  }

  get commitIdentity(): MemberIdentity | undefined {
    return this.membership.commitIdentity
  }

  get rejoiningIdentity(): MemberIdentity | undefined {
    return this.membership.rejoiningIdentity
  }

  /** Joins the group. */
  abstract start(topics: ReadonlySet<string>): void

  /** Called when the subscription changes. */
  abstract subscribe(topics: ReadonlySet<string>): void

  /**
   * Called when the metadata of `topics` changes. `isRecreated` is true if an assigned topic was
   * re-created and so has a new id.
   */
  abstract onMetadataChange(topics: ReadonlySet<string>, isRecreated: boolean): void

  /**
   * Implemented only for the KIP-848 protocol, which assigns partitions incrementally. Resolves to
   * true if the member has received its whole target assignment. Otherwise waits for a backoff and
   * resolves to false. `attempt` counts from 1.
   */
  hasTargetAssignment?(attempt: number, signal: AbortSignal): Promise<boolean>

  /**
   * Implemented only for classic groups. Resolves to true if a partition of this member's topics
   * has no owner, because it is between the two rounds of a cooperative rebalance (KIP-429).
   */
  isBetweenRounds?(signal: AbortSignal): Promise<boolean>

  onCommitFailed(identity: MemberIdentity, error: GroupError): void {
    this.input(nowMs => this.membership.onCommitFailed(identity, error, nowMs))
  }

  /**
   * Leaves the group. A static member of a classic group sends no request to do so. Resolves when
   * the coordinator has responded or the signal aborts. The caller must first stop consuming all
   * partitions.
   */
  async leave(signal: AbortSignal): Promise<void> {
    this.#left ??= Promise.withResolvers()
    this.input(() => this.membership.leave())
    await finishesBefore(this.#left.promise, signal)
    this.stop()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#timer = undefined
    this.#left?.resolve()
  }

  protected abstract perform(effect: E): void

  /** The error with which the consumer stops. */
  protected abstract errorOf(failure: Failure): KafkaError

  protected get nowMs(): number {
    return this.core.env.clock.monotonicMs()
  }

  /**
   * Calls `feed`, which passes an input to the state machine, and then performs the effects that
   * the state machine has produced.
   */
  protected input<T>(feed: (nowMs: number) => T): T {
    const result = feed(this.nowMs)
    this.#drive()
    return result
  }

  protected rebalanceStarts(isMember: boolean): void {
    if (this.#rebalancingSinceMs !== undefined) return
    this.#rebalancingSinceMs = this.nowMs
    if (isMember) this.#listener.onRebalancing(this.membership.memberId)
  }

  protected performCommon(effect: GroupEffect): void {
    const listener = this.#listener
    switch (effect.kind) {
      case 'forgetCoordinator':
        this.core.coordinators.forget('group', this.groupId)
        break
      case 'revoke':
        this.rebalanceStarts(true)
        this.core.scope.spawn('revoke', async () => {
          await listener.onPartitionsRevoked(effect.partitions)
          this.input(nowMs => this.membership.revoked(effect.token, nowMs))
        })
        break
      case 'lose':
        listener.onPartitionsLost(effect.partitions)
        break
      case 'assigned': {
        const durationMs = this.nowMs - (this.#rebalancingSinceMs ?? this.nowMs)
        listener.onPartitionsAssigned(this.membership.memberId, effect, durationMs)
        this.#rebalancingSinceMs = undefined
        break
      }
      case 'suspend':
        listener.onSuspended()
        break
      case 'resume':
        listener.onResumed()
        break
      case 'stalled':
        listener.onHeartbeatStalled(effect.lateMs)
        break
      case 'acknowledged':
        listener.onHeartbeat(effect.generationId)
        break
      default:
        listener.onFailed(this.errorOf(effect))
    }
  }

  #drive(): void {
    // If a listener callback has re-entered the driver, return. The loop below is already running
    // further up the call stack, and will perform the new effects.
    if (this.#isDriving) return
    this.#isDriving = true
    const { membership } = this
    for (;;) {
      const effects = membership.takeEffects()
      if (effects.length === 0) break
      for (const effect of effects) this.perform(effect)
    }
    this.#isDriving = false
    if (membership.state === 'left' || membership.state === 'failed') this.#left?.resolve()
    if (membership.commitIdentity ?? membership.rejoiningIdentity) this.#listener.onCommitsAllowed()
    this.#setTimer()
  }

  #setTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    const atMs = this.membership.nextDeadlineMs()
    if (atMs === undefined) return
    this.#timer = this.core.env.clock.setTimer(Math.max(0, atMs - this.nowMs), () => {
      this.#timer = undefined
      this.input(nowMs => this.membership.tick(nowMs))
    })
  }
}
