// Drives the `Membership` state machine: sends its requests to the coordinator, runs the assignor
// when this member is the leader, and has the consumer revoke and add partitions.

import type { Timer } from '@klamm/base/env'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import { unlessAborted } from '../../network/with-timeout.ts'
import type { ResolvedConsumerOptions } from '../consumer-options.ts'
import type { NewPartitions } from '../fetch/new-partitions.ts'
import { PartitionHistory } from '../fetch/partition-history.ts'
import { AssignedTopicsWatcher } from './assigned-topics-watcher.ts'
import { noPartitions, type Partitions } from './assignors/partitions.ts'
import { isCooperative } from './assignors/registry.ts'
import { GroupRequests } from './group-requests.ts'
import { assignGroup, countTopics, type Ownership, subscriptionFor } from './leader.ts'
import type { GroupError } from './membership/actions.ts'
import type { MembershipEffect, Owning } from './membership/effects.ts'
import { Membership } from './membership/membership.ts'

/** The callbacks through which the group controls the consumer. */
export interface GroupHost {
  readonly newPartitions: NewPartitions
  /** An existing member has to rejoin. */
  rebalancing(): void
  /** Stops delivery, waits for handlers and commits. Always resolves, in bounded time. */
  revoke(partitions: Partitions): Promise<void>
  /** Drops partitions that may already belong to another member. */
  lose(partitions: Partitions): void
  /** Applies a new assignment. `durationMs` is the time the join took, including revocation. */
  own(owning: Owning, durationMs: number): void
  suspend(): void
  resume(): void
  alive(generationId: number): void
  stalled(lateMs: number): void
  /** Queued commits may be sent now. */
  settled(): void
  failed(error: KafkaError): void
}

type Effect<K extends MembershipEffect['kind']> = Extract<MembershipEffect, { kind: K }>

export class Group {
  readonly membership: Membership
  readonly #core: ClientCore
  readonly #options: ResolvedConsumerOptions<unknown, unknown>
  readonly #groupId: string
  readonly #host: GroupHost
  #topics: ReadonlySet<string> = new Set()
  #last: Ownership = { owned: noPartitions, generationId: -1 }
  readonly #requests: GroupRequests
  readonly #topicsWatcher: AssignedTopicsWatcher
  readonly #history: PartitionHistory
  #timer: Timer | undefined
  /** Monotonic time at which the current join started; undefined if none is in progress. */
  #joiningSinceMs: number | undefined
  #cause: unknown
  #left: PromiseWithResolvers<void> | undefined
  #isDriving = false

  constructor(
    core: ClientCore,
    options: ResolvedConsumerOptions<unknown, unknown>,
    groupId: string,
    host: GroupHost,
  ) {
    this.#core = core
    this.#options = options
    this.#groupId = groupId
    this.#host = host
    this.membership = new Membership(
      {
        groupInstanceId: options.groupInstanceId,
        sessionTimeoutMs: options.sessionTimeoutMs,
        heartbeatIntervalMs: options.heartbeatIntervalMs,
        isCooperative: isCooperative(options.assignors),
        retry: core.options.retry,
      },
      core.env.random,
    )
    this.#requests = new GroupRequests(core, groupId, options)
    this.#history = new PartitionHistory(core, options, host.newPartitions)
    this.#topicsWatcher = new AssignedTopicsWatcher(core, topic => {
      const reason = `the partitions of ${topic} changed`
      this.#input(nowMs => this.membership.requestRejoin(reason, nowMs))
    })
  }

  start(topics: ReadonlySet<string>): void {
    this.#topics = topics
    this.#input(nowMs => this.membership.start(topics, nowMs))
  }

  /** Updates the subscribed topics. */
  subscribe(topics: ReadonlySet<string>): void {
    if (isSameSet(topics, this.#topics)) return
    this.#topics = topics
    this.#input(nowMs => this.membership.subscribe(topics, nowMs))
  }

  /** Rejoins: the partitions may have changed, and a leader that reads none cannot notice. */
  topicRecreated(): void {
    if (this.membership.isLeader) return
    this.#input(nowMs => this.membership.requestRejoin('a topic was re-created', nowMs))
  }

  commitRefused(
    identity: { readonly memberId: string; readonly generationId: number },
    error: GroupError,
  ): void {
    this.#input(nowMs => this.membership.commitRefused(identity, error, nowMs))
  }

  /**
   * Leaves the group, if this member is configured to. Resolves when the coordinator has responded
   * or the signal aborts. The caller must have stopped all partitions first.
   */
  async leave(signal: AbortSignal): Promise<void> {
    this.#left ??= Promise.withResolvers()
    const { promise, resolve } = this.#left
    const onAbort = (): void => resolve()
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', onAbort, { once: true })
    this.#input(() => this.membership.leave())
    await promise
    signal.removeEventListener('abort', onAbort)
    this.stop()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#topicsWatcher[Symbol.dispose]()
    this.#left?.resolve()
  }

  #input(tell: (nowMs: number) => void): void {
    tell(this.#nowMs)
    this.#drive()
  }

  get #nowMs(): number {
    return this.#core.env.clock.monotonicMs()
  }

  #drive(): void {
    // If the host calls back in, the loop that is already running performs the new effects.
    if (this.#isDriving) return
    this.#isDriving = true
    const { membership } = this
    for (;;) {
      const effects = membership.takeEffects()
      if (effects.length === 0) break
      for (const effect of effects) this.#perform(effect)
    }
    this.#isDriving = false
    if (membership.state === 'left' || membership.state === 'failed') this.#left?.resolve()
    if (membership.commitIdentity !== undefined) this.#host.settled()
    this.#setTimer()
  }

  #setTimer(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    const atMs = this.membership.nextDeadlineMs()
    if (atMs === undefined) return
    this.#timer = this.#core.env.clock.setTimer(Math.max(0, atMs - this.#nowMs), () => {
      this.#timer = undefined
      this.#input(nowMs => this.membership.tick(nowMs))
    })
  }

  #perform(effect: MembershipEffect): void {
    const host = this.#host
    switch (effect.kind) {
      case 'join':
        this.#joinBegins()
        this.#spawn('join', signal => this.#join(effect, signal))
        break
      case 'assign':
        this.#spawn('assign', signal => this.#assign(effect, signal))
        break
      case 'oversee':
        this.#spawn('oversee', signal => this.#oversee(effect, signal))
        break
      case 'sync':
        this.#spawn('sync', signal => this.#sync(effect, signal))
        break
      case 'heartbeat':
        this.#spawn('heartbeat', signal => this.#heartbeat(effect, signal))
        break
      case 'leave':
        this.#spawn('leave', signal => this.#leave(effect, signal))
        break
      case 'forgetCoordinator':
        this.#core.coordinators.forget('group', this.#groupId)
        break
      case 'revoke':
        this.#joinBegins()
        this.#spawn('revoke', async () => {
          await host.revoke(effect.partitions)
          this.#input(nowMs => this.membership.revoked(effect.token, nowMs))
        })
        break
      case 'lose':
        host.lose(effect.partitions)
        break
      case 'own':
        this.#last = { owned: effect.partitions, generationId: effect.generationId }
        host.own(effect, this.#nowMs - (this.#joiningSinceMs ?? this.#nowMs))
        this.#joiningSinceMs = undefined
        break
      case 'failed':
        host.failed(this.#failure(effect))
        break
      default:
        this.#performLiveness(effect)
    }
  }

  #performLiveness(effect: Effect<'suspend' | 'resume' | 'stalled' | 'alive'>): void {
    const host = this.#host
    switch (effect.kind) {
      case 'suspend':
        host.suspend()
        break
      case 'resume':
        host.resume()
        break
      case 'stalled':
        host.stalled(effect.lateMs)
        break
      default:
        host.alive(effect.generationId)
    }
  }

  #joinBegins(): void {
    if (this.#joiningSinceMs !== undefined) return
    this.#joiningSinceMs = this.#nowMs
    if (this.membership.memberId !== '') this.#host.rebalancing()
  }

  #spawn(task: string, work: (signal: AbortSignal) => Promise<void>): void {
    this.#core.scope.spawn(task, work)
  }

  async #join(effect: Effect<'join'>, signal: AbortSignal): Promise<void> {
    const { token, memberId, owned, generationId, reason } = effect
    const { assignors, rackId } = this.#options
    const protocols = () =>
      assignors.map(assignor => {
        const now = { owned, generationId }
        const metadata = subscriptionFor(assignor, this.#topics, now, this.#last, rackId)
        return { name: assignor.name, metadata }
      })
    const answer = await this.#requests.join(memberId, reason, protocols, signal)
    this.#input(nowMs => this.membership.joined(token, answer, answer.sentAtMs, nowMs))
    if (!this.membership.isLeader) this.#topicsWatcher.unwatch()
  }

  async #assign(effect: Effect<'assign'>, signal: AbortSignal): Promise<void> {
    const { token, protocolName, members } = effect
    const assignor = this.#options.assignors.find(({ name }) => name === protocolName)
    this.#topicsWatcher.unwatch()
    try {
      if (assignor === undefined) {
        const message = `this member does not support the selected assignor ${protocolName}`
        throw new KafkaError('INCONSISTENT_GROUP_PROTOCOL', message)
      }
      // A custom assignor may itself be waiting for the consumer to close.
      const assigning = assignGroup(this.#core, assignor, members, signal, async topics => {
        await this.#history.compare(topics, signal)
        return this.#host.newPartitions.encode(topics)
      })
      const assigned = await unlessAborted(assigning, signal)
      this.#topicsWatcher.watch(assigned.partitionCounts)
      this.#input(() => this.membership.assigned(token, assigned.assignments))
      if (assigned.needsSecondRound) this.#spawn('second half', end => this.#ensureSecondRound(end))
    } catch (error) {
      if (signal.aborted) return
      this.#cause = error
      this.#input(() => this.membership.fail('UNKNOWN_SERVER_ERROR', 'assignment'))
    }
  }

  /** Monitors an existing assignment, made by this member or its previous static instance. */
  async #oversee({ members }: Effect<'oversee'>, signal: AbortSignal): Promise<void> {
    const counts = await countTopics(this.#core, members, signal)
    this.#topicsWatcher.watch(counts)
    if (!isCooperative(this.#options.assignors)) return
    await this.#ensureSecondRound(signal, async () => {
      const assigned = await this.#requests.assigned(signal)
      if (assigned === undefined) return true
      return [...counts].every(([topic, count]) => (assigned.get(topic)?.length ?? 0) >= count)
    })
  }

  /**
   * Forces the second round of a cooperative rebalance if it never comes. It normally starts when
   * members have revoked their partitions. A static member that crashes in between and returns has
   * nothing to revoke, so its old partitions would stay unassigned forever (KIP-345 and KIP-429 do
   * not cover this case).
   */
  async #ensureSecondRound(signal: AbortSignal, isWhole = async () => false): Promise<void> {
    const { generationId } = this.membership
    await this.#core.env.clock.sleep(this.#options.rebalanceTimeoutMs, signal)
    const isStill = () => this.membership.generationId === generationId && this.membership.isLeader
    if (!isStill() || (await isWhole()) || !isStill()) return
    const reason = 'revoked partitions are still unassigned'
    this.#input(nowMs => this.membership.requestRejoin(reason, nowMs))
  }

  async #sync(effect: Effect<'sync'>, signal: AbortSignal): Promise<void> {
    const { token, identity, protocolName, assignments } = effect
    const answer = await this.#requests.sync(identity, protocolName, assignments, signal)
    const { error, partitions, userData, sentAtMs } = answer
    this.#host.newPartitions.adopt(userData)
    this.#input(nowMs => this.membership.synced(token, error, partitions, sentAtMs, nowMs))
  }

  async #heartbeat({ token, identity }: Effect<'heartbeat'>, signal: AbortSignal): Promise<void> {
    const error = await this.#requests.heartbeat(identity, signal)
    this.#input(nowMs => this.membership.heartbeatAnswered(token, error, nowMs))
  }

  async #leave({ token, memberId }: Effect<'leave'>, signal: AbortSignal): Promise<void> {
    for (;;) {
      const error = await this.#requests.leave(memberId, signal)
      const isUnderstood = this.membership.leaveAnswered(token, error)
      this.#drive()
      if (isUnderstood) return
      await this.#core.env.clock.sleep(this.#core.options.retry.initialMs, signal)
    }
  }

  #failure({ error, during }: Effect<'failed'>): KafkaError {
    // Attach an earlier error as the cause only if the error code is a generic one.
    const isUnexplained = error === 'UNKNOWN_SERVER_ERROR' || error === 'UNSUPPORTED_VERSION'
    const cause = isUnexplained ? (this.#cause ?? this.#requests.cause) : undefined
    if (KafkaError.is(cause)) return cause
    const code = error === 'LOST' ? 'ERR_CONNECTION' : error
    const why = cause instanceof Error ? `: ${cause.message}` : ''
    const message = `membership in group ${this.#groupId} failed (${during}): ${error}${why}`
    return new KafkaError(code, message, { fatal: true, retriable: false, cause })
  }
}

function isSameSet(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  return a.size === b.size && a.isSubsetOf(b)
}
