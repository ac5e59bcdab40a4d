// The events that a consumer emits. An error thrown by a listener is logged and otherwise ignored.

import type { Logger } from '@klamm/base/env'
import type { KafkaError } from '../errors.ts'
import type { RecordErrorAction, RecordFailure } from './delivery/record-failure.ts'
import type { TopicPartition } from './group/assignors/partitions.ts'

/** The payload of each consumer event, by the event's name. */
export interface ConsumerEvents {
  /**
   * The consumer joined the group and received its assignment. With `groupProtocol: 'consumer'`
   * this is emitted after each assignment change, `generationId` is the member epoch, and the group
   * has no leader.
   */
  join: {
    readonly memberId: string
    readonly generationId: number
    readonly isLeader: boolean
    readonly leaderId: string
    /**
     * The name of the assignor that a classic group selected. With the `consumer` group protocol,
     * this is the `groupRemoteAssignor` option, or an empty string if that is not set.
     */
    readonly protocolName: string
    readonly assignment: readonly TopicPartition[]
    /**
     * Topics that this member was assigned but does not subscribe to. The consumer ignores them. A
     * KafkaJS group leader makes such assignments when members subscribe to different topics.
     */
    readonly unsubscribed: readonly string[]
    /** How long the join took, including the revocation of partitions before it. */
    readonly durationMs: number
  }
  /** A rebalance started: this member must rejoin, and may have partitions revoked. */
  rebalancing: { readonly memberId: string }
  /** The assignment changed. `lost` partitions were removed without committing their offsets. */
  rebalance: {
    readonly assigned: readonly TopicPartition[]
    readonly revoked: readonly TopicPartition[]
    readonly lost: readonly TopicPartition[]
  }
  /** A commit succeeded, or failed with `error`. Each offset is the next one to read. */
  commit: {
    readonly offsets: readonly (TopicPartition & { readonly offset: number })[]
    readonly error: unknown
  }
  heartbeat: { readonly generationId: number }
  /**
   * Heartbeats are overdue: the coordinator is unreachable, or a handler is blocking the event
   * loop. The partitions will be lost if the session times out.
   */
  'heartbeat.stalled': { readonly lateMs: number }
  /** A handler threw. It is retried unless `isFatal` is true. */
  crash: {
    readonly error: unknown
    readonly topic: string
    readonly partition: number
    /** The recent failures. With `attempts`, those of the message: 0 for a batch of several. */
    readonly restarts: number
    readonly isFatal: boolean
  }
  /** A record or batch could not be read, or a message is a dead letter after its `attempts`. */
  recordError: RecordFailure & { readonly action: RecordErrorAction }
  /** A deserializer could not be prepared, as in an outage of a schema registry. It is retried. */
  prepareError: TopicPartition & { readonly offset: number; readonly error: KafkaError }
  /** The offsets from `from` up to `to` were deleted unread. The consumer continues at `to`. */
  gap: TopicPartition & { readonly from: number; readonly to: number }
  /** The consumer was stopped or closed, or failed with `error`. */
  stop: { readonly error: unknown }
}

/** The name of a consumer event. */
export type ConsumerEventName = keyof ConsumerEvents

type Listener = (event: never) => void

export class EventHub<Events = ConsumerEvents> {
  readonly #log: Logger
  readonly #listeners = new Map<keyof Events, Set<Listener>>()

  constructor(log: Logger) {
    this.#log = log
  }

  on<E extends keyof Events>(name: E, listener: (event: Events[E]) => void): void {
    const listeners = this.#listeners.getOrInsert(name, new Set())
    listeners.add(listener as Listener)
  }

  off<E extends keyof Events>(name: E, listener: (event: Events[E]) => void): void {
    this.#listeners.get(name)?.delete(listener as Listener)
  }

  has(name: keyof Events): boolean {
    return (this.#listeners.get(name)?.size ?? 0) > 0
  }

  clear(): void {
    this.#listeners.clear()
  }

  emit<E extends keyof Events>(name: E, event: Events[E]): void {
    for (const listener of [...(this.#listeners.get(name) ?? [])]) {
      try {
        const reported = listener as (event: Events[E]) => unknown
        const result = reported(event)
        if (result instanceof Promise) result.catch((error: unknown) => this.#failed(name, error))
      } catch (error) {
        this.#failed(name, error)
      }
    }
  }

  #failed(name: keyof Events, error: unknown): void {
    this.#log.error('a consumer event listener threw', { event: name, error })
  }
}
