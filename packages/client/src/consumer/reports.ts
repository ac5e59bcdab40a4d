// Reports consumer events to the logger, event listeners and diagnostics channels.

import type { ClientCore } from '../core.ts'
import type { EventHub } from './events.ts'
import { listOf, type TopicPartition } from './group/assignors/partitions.ts'
import type { Owning } from './group/membership/effects.ts'

export class Reports {
  readonly #core: ClientCore
  readonly #events: EventHub
  readonly #groupId: string | undefined

  constructor(core: ClientCore, events: EventHub, groupId: string | undefined) {
    this.#core = core
    this.#events = events
    this.#groupId = groupId
  }

  rebalancing(memberId: string): void {
    this.#events.emit('rebalancing', { memberId })
  }

  join(memberId: string, owning: Owning, durationMs: number): void {
    const { partitions, generationId, leaderId, protocolName, unsubscribed } = owning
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
      const fields = { groupId: this.#groupId, topics: unsubscribed }
      this.#core.env.log.warn(
        'ignoring assigned topics that this member does not subscribe to',
        fields,
      )
    }
    this.#events.emit('join', event)
    const { consumerJoin } = this.#core.diagnostics
    if (consumerJoin.hasSubscribers) consumerJoin.publish({ ...this.#who, ...event })
  }

  rebalance(
    assigned: readonly TopicPartition[],
    revoked: readonly TopicPartition[],
    lost: readonly TopicPartition[],
  ): void {
    const event = { assigned: plain(assigned), revoked: plain(revoked), lost: plain(lost) }
    this.#core.env.log.info('the assignment changed', { groupId: this.#groupId, ...event })
    this.#events.emit('rebalance', event)
    const { consumerRebalance } = this.#core.diagnostics
    if (consumerRebalance.hasSubscribers) consumerRebalance.publish({ ...this.#who, ...event })
  }

  heartbeat(generationId: number): void {
    this.#events.emit('heartbeat', { generationId })
    const { heartbeat } = this.#core.diagnostics
    if (heartbeat.hasSubscribers) heartbeat.publish({ ...this.#who, generationId })
  }

  stalled(lateMs: number): void {
    this.#core.env.log.warn('heartbeats to the group coordinator are overdue', {
      groupId: this.#groupId,
      lateMs,
    })
    this.#events.emit('heartbeat.stalled', { lateMs })
    const { heartbeatStalled } = this.#core.diagnostics
    if (heartbeatStalled.hasSubscribers) heartbeatStalled.publish({ ...this.#who, lateMs })
  }

  get #who() {
    return { clientId: this.#core.clientId, groupId: this.#groupId }
  }
}

function plain(list: readonly TopicPartition[]): TopicPartition[] {
  return list.map(({ topic, partition }) => ({ topic, partition }))
}
