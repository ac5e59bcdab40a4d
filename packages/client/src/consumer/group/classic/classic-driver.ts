// Drives the `ClassicMembership` state machine: sends its requests to the coordinator, and runs the
// assignor when this member is the leader.

import type { ClientCore } from '../../../core.ts'
import { KafkaError } from '../../../errors.ts'
import { unlessAborted } from '../../../network/with-timeout.ts'
import type { ResolvedConsumerOptions } from '../../consumer-options.ts'
import type { NewPartitions } from '../../fetch/new-partitions.ts'
import { PartitionHistory } from '../../fetch/partition-history.ts'
import { noPartitions } from '../assignors/partitions.ts'
import { isCooperative } from '../assignors/registry.ts'
import { type Failure, GroupDriver, type GroupListener } from '../group-driver.ts'
import { AssignedTopicsWatcher } from './assigned-topics-watcher.ts'
import { ClassicRequests } from './classic-requests.ts'
import { ClassicMembership } from './core/classic-membership.ts'
import type { ClassicEffect } from './core/effects.ts'
import {
  assignGroup,
  type Ownership,
  subscribedPartitionCounts,
  subscriptionFor,
} from './leader.ts'

/** Keeps a short heartbeat interval from turning every brief delay into a warning. */
const minStallMs = 9_000

type Effect<K extends ClassicEffect['kind']> = Extract<ClassicEffect, { kind: K }>

const advice: Partial<Record<Failure['error'], string>> = {
  INCONSISTENT_GROUP_PROTOCOL:
    ": `assignors` must include one that all members have, such as KafkaJS's 'RoundRobinAssigner'",
  INVALID_SESSION_TIMEOUT: ": `sessionTimeoutMs` must be within the broker's limits",
  FENCED_INSTANCE_ID: ': give each consumer a unique `groupInstanceId`',
}

export class ClassicDriver extends GroupDriver<ClassicEffect> {
  protected readonly membership: ClassicMembership
  readonly #options: ResolvedConsumerOptions<unknown, unknown>
  readonly #newPartitions: NewPartitions
  readonly #requests: ClassicRequests
  readonly #topicsWatcher: AssignedTopicsWatcher
  readonly #history: PartitionHistory
  #topics: ReadonlySet<string> = new Set()
  #last: Ownership = { owned: noPartitions, generationId: -1 }
  #cause: unknown

  constructor(
    core: ClientCore,
    options: ResolvedConsumerOptions<unknown, unknown>,
    groupId: string,
    listener: GroupListener,
    newPartitions: NewPartitions,
  ) {
    super(core, groupId, listener)
    this.#options = options
    this.#newPartitions = newPartitions
    this.membership = new ClassicMembership(
      {
        groupInstanceId: options.groupInstanceId,
        sessionTimeoutMs: options.sessionTimeoutMs,
        heartbeatIntervalMs: options.heartbeatIntervalMs,
        minStallMs: Math.min(minStallMs, options.sessionTimeoutMs / 2),
        isCooperative: isCooperative(options.assignors),
        retry: core.options.retry,
      },
      core.env.random,
    )
    this.#requests = new ClassicRequests(core, groupId, options)
    this.#history = new PartitionHistory(core, options, newPartitions)
    this.#topicsWatcher = new AssignedTopicsWatcher(core, topic => {
      const reason = `the partitions of ${topic} changed`
      this.input(nowMs => this.membership.requestRejoin(reason, nowMs))
    })
  }

  start(topics: ReadonlySet<string>): void {
    this.#topics = topics
    this.input(nowMs => this.membership.start(topics, nowMs))
  }

  subscribe(topics: ReadonlySet<string>): void {
    if (isSameSet(topics, this.#topics)) return
    this.#topics = topics
    this.input(nowMs => this.membership.subscribe(topics, nowMs))
  }

  onMetadataChange(topics: ReadonlySet<string>, isRecreated: boolean): void {
    if (this.membership.state !== 'idle') this.subscribe(topics)
    // A re-created topic may have a different number of partitions. The group leader would not
    // notice if it does not consume that topic, so this member triggers the rebalance.
    if (!isRecreated || this.membership.isLeader) return
    this.input(nowMs => this.membership.requestRejoin('a topic was re-created', nowMs))
  }

  override async isBetweenRounds(signal: AbortSignal): Promise<boolean> {
    if (!isCooperative(this.#options.assignors)) return false
    const assigned = await this.#requests.assigned(signal)
    if (assigned === undefined) return false
    return [...this.#topics].some(topic => {
      const count = this.core.metadata.cached(topic)?.partitions.length ?? 0
      return (assigned.get(topic)?.length ?? 0) < count
    })
  }

  override stop(): void {
    this.#topicsWatcher[Symbol.dispose]()
    super.stop()
  }

  protected perform(effect: ClassicEffect): void {
    switch (effect.kind) {
      case 'join':
        this.rebalanceStarts(this.membership.memberId !== '')
        this.#spawn('join', signal => this.#join(effect, signal))
        break
      case 'assign':
        this.#spawn('assign', signal => this.#assign(effect, signal))
        break
      case 'watchTopics':
        this.#spawn('watch topics', signal => this.#watchTopics(effect, signal))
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
      case 'assigned':
        this.#last = { owned: effect.partitions, generationId: effect.generationId }
        this.performCommon(effect)
        break
      default:
        this.performCommon(effect)
    }
  }

  #spawn(task: string, work: (signal: AbortSignal) => Promise<void>): void {
    this.core.scope.spawn(task, work)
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
    const result = await this.#requests.join(memberId, reason, protocols, signal)
    this.input(nowMs => this.membership.joined(token, result, result.sentAtMs, nowMs))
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
      // Stop waiting for the assignor when the signal aborts. Otherwise closing could deadlock,
      // because a custom assignor may itself be waiting for the consumer to close.
      const assigning = assignGroup(this.core, assignor, members, signal, async topics => {
        return this.#newPartitions.encode(await this.#history.withUncommitted(topics, signal))
      })
      const assigned = await unlessAborted(assigning, signal)
      this.#topicsWatcher.watch(assigned.partitionCounts)
      this.input(() => this.membership.assigned(token, assigned.assignments))
      if (assigned.needsSecondRound)
        this.#spawn('second round', end => this.#ensureSecondRound(end))
    } catch (error) {
      if (signal.aborted) return
      this.#cause = error
      this.input(() => this.membership.fail('UNKNOWN_SERVER_ERROR', 'assignment'))
    }
  }

  /**
   * Watches the topics of an existing assignment for partition changes. The assignment was computed
   * earlier, by this member or by a previous member with the same group instance id.
   */
  async #watchTopics({ members }: Effect<'watchTopics'>, signal: AbortSignal): Promise<void> {
    const counts = await subscribedPartitionCounts(this.core, members, signal)
    this.#topicsWatcher.watch(counts)
    if (!isCooperative(this.#options.assignors)) return
    await this.#ensureSecondRound(signal, async () => {
      const assigned = await this.#requests.assigned(signal)
      // A needless cooperative rebalance stops no partition, so rebalance when in doubt.
      if (assigned === undefined) return false
      return [...counts].every(([topic, count]) => (assigned.get(topic)?.length ?? 0) >= count)
    })
  }

  /**
   * Starts the second round of a cooperative rebalance if no other member starts it. Normally a
   * member starts that round by rejoining after it has revoked partitions. Suppose that a static
   * member crashes and restarts between the rounds. It then has nothing to revoke, so its old
   * partitions would stay unassigned forever. KIP-345 and KIP-429 do not cover this case.
   */
  async #ensureSecondRound(signal: AbortSignal, isComplete = async () => false): Promise<void> {
    const { generationId } = this.membership
    await this.core.env.clock.sleep(this.#options.rebalanceTimeoutMs, signal)
    const isUnchanged = () =>
      this.membership.generationId === generationId && this.membership.isLeader
    if (!isUnchanged() || (await isComplete()) || !isUnchanged()) return
    const reason = 'revoked partitions are still unassigned'
    this.input(nowMs => this.membership.requestRejoin(reason, nowMs))
  }

  async #sync(effect: Effect<'sync'>, signal: AbortSignal): Promise<void> {
    const { token, identity, protocolName, assignments } = effect
    const result = await this.#requests.sync(identity, protocolName, assignments, signal)
    const { error, partitions, userData, sentAtMs } = result
    this.#newPartitions.adopt(userData)
    this.input(nowMs => this.membership.synced(token, error, partitions, sentAtMs, nowMs))
  }

  async #heartbeat({ token, identity }: Effect<'heartbeat'>, signal: AbortSignal): Promise<void> {
    const error = await this.#requests.heartbeat(identity, signal)
    this.input(nowMs => this.membership.onHeartbeatResponse(token, error, nowMs))
  }

  async #leave({ token, memberId }: Effect<'leave'>, signal: AbortSignal): Promise<void> {
    for (;;) {
      const error = await this.#requests.leave(memberId, signal)
      if (this.input(() => this.membership.onLeaveResponse(token, error))) return
      await this.core.env.clock.sleep(this.core.options.retry.initialMs, signal)
    }
  }

  protected errorOf({ error, during }: Failure): KafkaError {
    // Attach an earlier error as the cause only if the error code is a generic one.
    const isGeneric = error === 'UNKNOWN_SERVER_ERROR' || error === 'UNSUPPORTED_VERSION'
    const cause = isGeneric ? (this.#cause ?? this.#requests.cause) : undefined
    if (KafkaError.is(cause)) return cause
    const code = error === 'LOST' ? 'ERR_CONNECTION' : error
    const why = cause instanceof Error ? `: ${cause.message}` : (advice[error] ?? '')
    const message = `membership in group ${this.groupId} failed (${during}): ${error}${why}`
    return new KafkaError(code, message, { fatal: true, retriable: false, cause })
  }
}

function isSameSet(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  return a.size === b.size && [...a].every(each => b.has(each))
}
