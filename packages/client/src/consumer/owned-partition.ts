// The state of one assigned partition: its position and committed offset, whether a handler is
// running on it, and whether it is being revoked.

import type { Timer } from '@klamm/base/env'
import type { KafkaError } from '../errors.ts'
import type { Deserializers, Preparing } from '../serde/prepare.ts'
import type { CommitOwner } from './commit/commits.ts'
import { PartitionReader, type ReaderOwner } from './delivery/partition-reader.ts'
import type { FetchPartition } from './fetch/core/fetch-partition.ts'

/**
 * In the `revoking` state, message delivery has stopped, but the offsets of processed messages are
 * still committed.
 */
export type OwnedState = 'active' | 'revoking' | 'removed'

/** The callbacks through which an `OwnedPartition` calls its consumer. */
export interface PartitionCallbacks<K, V> {
  commitMessage(partition: OwnedPartition<K, V>, offset: number, leaderEpoch: number): Promise<void>
  /** A batch was processed, which may free buffer space for another fetch. */
  released(partition: OwnedPartition<K, V>): void
  /** The partition's buffered batches were dropped. */
  dropped(partition: OwnedPartition<K, V>): void
  untilPrepared(
    partition: OwnedPartition<K, V>,
    offset: number,
    first: Promise<unknown>,
    again: () => Preparing,
  ): Promise<void>
  prepared(partition: OwnedPartition<K, V>): void
}

export class OwnedPartition<K, V> implements ReaderOwner, CommitOwner {
  readonly topic: string
  readonly partition: number
  readonly key: string
  readonly fetch: FetchPartition
  readonly reader: PartitionReader<K, V>
  state: OwnedState = 'active'
  /** The offset committed at the coordinator; -1 if there is none. */
  committed = -1
  committedSeekEpoch = -1
  /** The position when this consumer last owned the partition; -1 if there is no such position. */
  earlierPosition = -1
  /** Nothing is delivered until the start offset is committed; see `StartCommits`. */
  awaitsStartCommit = false
  /** Whether the partition is in the `Delivery` queue. */
  isQueued = false
  /** After a handler throws, delivery is blocked until this timer fires. */
  backoff: Timer | undefined
  /**
   * How often, and since which monotonic time, the handler has failed at one position. A
   * pause forgets them, because nothing is retried during it.
   */
  failures: Readonly<Record<'position' | 'count' | 'firstMs', number>> | undefined
  /** How often the partition has been given to a handler or an iterator. */
  claims = 0
  /** Aborts when the partition is revoked or lost, or the consumer stops. */
  abort = new AbortController()
  /** Whether `onPartitionsRevoked` has yet to succeed for the partition. */
  needsFlush = false
  /** False once a revocation or a stop has decided whether to deliver the partial batch. */
  mayGetLastBatch = true
  /**
   * Set if the partition has its own stream (see `Consumer.partitions`). It is called to wake that
   * stream when records can be delivered.
   */
  onReady: (() => void) | undefined
  readonly #owner: PartitionCallbacks<K, V>
  #isBusy = false
  #isInLastBatch = false
  #whenIdle: PromiseWithResolvers<void> | undefined

  constructor(
    fetch: FetchPartition,
    deserializers: Deserializers<K, V>,
    owner: PartitionCallbacks<K, V>,
  ) {
    this.topic = fetch.topic
    this.partition = fetch.partition
    this.key = fetch.key
    this.fetch = fetch
    this.reader = new PartitionReader<K, V>(this, fetch, deserializers)
    this.#owner = owner
  }

  /** Whether a handler is processing the partition's records. */
  get isBusy(): boolean {
    return this.#isBusy
  }

  /** Whether the running handler has the partial batch of a stopped partition. */
  get isInLastBatch(): boolean {
    return this.#isInLastBatch
  }

  /** Whether a record can be delivered now. */
  get isReady(): boolean {
    return !this.#isBusy && this.isDeliverable && this.reader.hasMore
  }

  get isDeliverable(): boolean {
    const isOwned = this.state === 'active' || (this.#isInLastBatch && this.state === 'revoking')
    return isOwned && !this.fetch.isPaused && !this.fetch.isHeld && !this.awaitsStartCommit
  }

  /** Whether automatic commits have to wait for a rebalance hook. */
  get awaitsHook(): boolean {
    return this.fetch.isHeld || (this.needsFlush && this.state !== 'active')
  }

  /**
   * Whether the position differs from the committed offset. After a seek, the position may be lower
   * than the committed offset.
   */
  get isCommitDue(): boolean {
    return this.fetch.position >= 0 && this.fetch.position !== this.committed
  }

  begin(): void {
    this.#isBusy = true
    this.claims += 1
  }

  /** Begins a partial batch after `stop`. Its handler gets a signal that has not aborted. */
  beginLastBatch(): void {
    this.abort = new AbortController()
    this.#isInLastBatch = true
    this.begin()
  }

  end(): void {
    this.#isInLastBatch = false
    this.#isBusy = false
    this.#whenIdle?.resolve()
    this.#whenIdle = undefined
  }

  /** Resolves when no handler is running on the partition. */
  whenIdle(): Promise<void> {
    if (!this.#isBusy) return Promise.resolve()
    this.#whenIdle ??= Promise.withResolvers()
    return this.#whenIdle.promise
  }

  /** Stops delivery and aborts the running handler's signal. */
  stop(reason: KafkaError): void {
    if (this.state === 'active') this.state = 'revoking'
    this.unblock()
    this.abort.abort(reason)
  }

  unblock(): void {
    this.backoff?.cancel()
    this.backoff = undefined
  }

  /** Redelivers the records that were delivered but not processed. */
  rewind(): void {
    this.fetch.rewind()
    this.#owner.dropped(this)
  }

  released(): void {
    this.#owner.released(this)
  }

  untilPrepared(offset: number, first: Promise<unknown>, again: () => Preparing): Promise<void> {
    return this.#owner.untilPrepared(this, offset, first, again)
  }

  prepared(): void {
    this.#owner.prepared(this)
  }

  commitMessage(offset: number, leaderEpoch: number, seekEpoch: number): Promise<void> {
    if (this.state !== 'removed') {
      // A message read before a seek must not move the position.
      if (seekEpoch !== this.fetch.seekEpoch) return Promise.resolve()
      const { version } = this.fetch
      this.fetch.done(offset, leaderEpoch)
      if (version !== this.fetch.version) this.#owner.dropped(this)
    }
    const committed = this.#owner.commitMessage(this, offset, leaderEpoch)
    // Awaiting the commit is optional, so avoid an unhandled rejection.
    committed.catch(() => {})
    return committed
  }
}
