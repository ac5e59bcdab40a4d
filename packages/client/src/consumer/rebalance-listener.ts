// Applies changes of the assignment to a consumer, and reports them to the logger, the event
// listeners and the diagnostics channels. The counterpart of Java's `ConsumerRebalanceListener`.

import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { within } from '../network/with-timeout.ts'
import type { Assignment } from './assignment.ts'
import type { OffsetCommitter } from './commit/offset-committer.ts'
import type { ResolvedConsumerOptions } from './consumer-options.ts'
import type { Delivery } from './delivery/delivery.ts'
import type { EventHub } from './events.ts'
import type { FetchDriver } from './fetch/fetch-driver.ts'
import { listOf, type Partitions, type TopicPartition } from './group/assignors/partitions.ts'
import type { NewAssignment } from './group/core/effects.ts'
import type { GroupListener } from './group/group-driver.ts'
import type { OwnedPartition } from './owned-partition.ts'
import type { Waiters } from './waiters.ts'

/**
 * The fraction of the rebalance timeout for which a revocation waits for running handlers. The rest
 * is reserved for committing offsets.
 */
const handlerShare = 0.9

interface Dependencies<K, V> {
  readonly core: ClientCore
  readonly options: ResolvedConsumerOptions<K, V>
  readonly events: EventHub
  readonly assignment: Assignment<K, V>
  readonly delivery: Delivery<K, V>
  readonly driver: FetchDriver
  readonly committer: OffsetCommitter<K, V> | undefined
  readonly waiters: Waiters
  readonly onFailed: (error: KafkaError) => void
}

export class RebalanceListener<K, V> implements GroupListener {
  /** The number of assignments received so far. */
  rebalances = 0
  lastHeartbeatAtMs: number | undefined
  readonly #deps: Dependencies<K, V>

  constructor(deps: Dependencies<K, V>) {
    this.#deps = deps
  }

  onRebalancing(memberId: string): void {
    this.#deps.events.emit('rebalancing', { memberId })
  }

  async onPartitionsRevoked(partitions: Partitions): Promise<void> {
    const { core, options, assignment, committer } = this.#deps
    const revoking = assignment.pick(partitions)
    for (const partition of revoking) {
      const message = `partition ${partition.key} was revoked`
      partition.stop(new KafkaError('REBALANCE_IN_PROGRESS', message))
    }
    const handlersMs = Math.floor(options.rebalanceTimeoutMs * handlerShare)
    const idle = Promise.all(revoking.map(each => each.whenIdle()))
    const isIdle = await this.#finishesWithin(idle, handlersMs)
    if (!isIdle) {
      core.env.log.warn('message handlers did not finish in time: the rebalance continues anyway')
    }
    const commitMs = Math.max(1_000, options.rebalanceTimeoutMs - handlersMs)
    if (committer !== undefined)
      await this.#finishesWithin(committer.beforeRevoke(revoking), commitMs)
    if (core.scope.signal.aborted) return
    // Some partitions may have been lost during the wait.
    const revoked = revoking.filter(({ state }) => state === 'revoking')
    this.#remove(revoked)
    this.#reportRebalance([], revoked, [])
  }

  onPartitionsLost(partitions: Partitions): void {
    const lost = this.#deps.assignment.pick(partitions)
    for (const partition of lost) {
      partition.stop(new KafkaError('UNKNOWN_MEMBER_ID', `partition ${partition.key} was lost`))
    }
    this.#remove(lost)
    this.#reportRebalance([], [], lost)
  }

  onPartitionsAssigned(memberId: string, assigned: NewAssignment, durationMs: number): void {
    const { assignment, driver, waiters } = this.#deps
    const added = listOf(assigned.added).map(each => assignment.add(each))
    assignment.forgetReassigned()
    this.rebalances += 1
    this.#reportRebalance(added, [], [])
    this.#reportJoin(memberId, assigned, durationMs)
    driver.poll()
    waiters.check()
  }

  onSuspended(): void {
    this.#deps.core.env.log.warn('group session may have expired: delivery is suspended')
    this.#deps.delivery.suspend()
  }

  onResumed(): void {
    this.#deps.delivery.resume(this.#deps.assignment.owned.values())
  }

  onHeartbeat(generationId: number): void {
    const { core, events } = this.#deps
    this.lastHeartbeatAtMs = core.env.clock.wallMs()
    events.emit('heartbeat', { generationId })
    const { heartbeat } = core.diagnostics
    if (heartbeat.hasSubscribers) heartbeat.publish({ ...this.#ids, generationId })
  }

  onHeartbeatStalled(lateMs: number): void {
    const { core, events, options } = this.#deps
    const fields = { groupId: options.groupId, lateMs }
    core.env.log.warn('heartbeats to the group coordinator are overdue', fields)
    events.emit('heartbeat.stalled', { lateMs })
    const { heartbeatStalled } = core.diagnostics
    if (heartbeatStalled.hasSubscribers) heartbeatStalled.publish({ ...this.#ids, lateMs })
  }

  onCommitsAllowed(): void {
    this.#deps.committer?.commits.sendPending()
    this.#deps.waiters.check()
  }

  onFailed(error: KafkaError): void {
    this.#deps.onFailed(error)
  }

  #remove(partitions: readonly OwnedPartition<K, V>[]): void {
    this.#deps.assignment.remove(partitions)
    this.#deps.committer?.afterRemove(partitions)
  }

  async #finishesWithin(work: Promise<unknown>, ms: number): Promise<boolean> {
    const { env, scope } = this.#deps.core
    try {
      await within(work, env.clock, ms, 'revoking partitions', { signal: scope.signal })
      return true
    } catch (error) {
      if (!KafkaError.is(error)) throw error
      return false
    }
  }

  #reportJoin(memberId: string, assigned: NewAssignment, durationMs: number): void {
    const { core, events, options } = this.#deps
    const { partitions, generationId, leaderId, protocolName, unsubscribed } = assigned
    const event = {
      memberId,
      generationId,
      isLeader: leaderId === memberId,
      leaderId,
      protocolName,
      assignment: listOf(partitions),
      unsubscribed,
      durationMs,
    }
    if (unsubscribed.length > 0) {
      const fields = { groupId: options.groupId, topics: unsubscribed }
      core.env.log.warn('ignoring assigned topics that this member does not subscribe to', fields)
    }
    events.emit('join', event)
    const { consumerJoin } = core.diagnostics
    if (consumerJoin.hasSubscribers) consumerJoin.publish({ ...this.#ids, ...event })
  }

  #reportRebalance(
    assigned: readonly TopicPartition[],
    revoked: readonly TopicPartition[],
    lost: readonly TopicPartition[],
  ): void {
    const { core, events, options } = this.#deps
    const event = {
      assigned: toTopicPartitions(assigned),
      revoked: toTopicPartitions(revoked),
      lost: toTopicPartitions(lost),
    }
    core.env.log.info('the assignment changed', { groupId: options.groupId, ...event })
    events.emit('rebalance', event)
    const { consumerRebalance } = core.diagnostics
    if (consumerRebalance.hasSubscribers) consumerRebalance.publish({ ...this.#ids, ...event })
  }

  get #ids() {
    return { clientId: this.#deps.core.clientId, groupId: this.#deps.options.groupId }
  }
}

function toTopicPartitions(list: readonly TopicPartition[]): TopicPartition[] {
  return list.map(({ topic, partition }) => ({ topic, partition }))
}
