// Loads and saves the state of one share partition through the share coordinator. Only one request
// is in flight at a time. Changes that happen during a request go into the next write. Each write
// also renews the `DeliveryLease`, without which this leader may not deliver records.

import { Backoff } from '@klamm/base'
import { untilAborted } from '@klamm/base/env'
import { type ErrorName, KafkaError } from '@klamm/protocol'
import type { LoadedShareState, SharePartitionKey } from '../coordinator/share/share-persister.ts'
import { DeliveryLease, leaseWaitMs } from './core/delivery-lease.ts'
import { type ShareEvents, SharePartitionState } from './core/share-partition-state.ts'
import type { Moment } from './core/stored-ranges.ts'
import type { ShareContext } from './share-context.ts'

export interface StateStoreOptions {
  readonly key: SharePartitionKey
  readonly leaderEpoch: number
  readonly logEndOffset: () => number
  /**
   * Whether this leader needs a time-limited lease to deliver records. The lease is needed if the
   * partition has other replicas, because one of them could take over as leader.
   */
  readonly needsLease: () => boolean
  readonly events: ShareEvents
  /** Called after every load and write, successful or not. */
  readonly onChange: () => void
}

const retryBackoff = { initialMs: 20, maxMs: 1_000 }

export class StateStore {
  readonly #context: ShareContext
  readonly #options: StateStoreOptions
  readonly #backoff: Backoff
  #loaded: { readonly state: SharePartitionState; readonly stored: LoadedShareState } | undefined
  #lease = new DeliveryLease()
  /**
   * Set while a caller waits for the `DeliveryLease` to be renewed. Any write to the share
   * coordinator renews the lease. But the new lease begins when the write starts, so it can expire
   * before a slow write completes. In that case the write is repeated.
   */
  #renewal: PromiseWithResolvers<void> | undefined
  #storedStartOffset = 0
  /**
   * Requests to the share coordinator are numbered from 1. `#started` and `#completed` are the
   * numbers of the latest request that has started and completed. The store keeps sending requests
   * until `#completed` reaches `#requested`.
   */
  #started = 0
  #completed = 0
  #requested = 0
  /**
   * The results of the request in flight and of the next request, each set only if a caller is
   * waiting for that result.
   */
  #current: PromiseWithResolvers<ErrorName> | undefined
  #next: PromiseWithResolvers<ErrorName> | undefined
  #isRunning = false
  #isClosed = false

  constructor(context: ShareContext, options: StateStoreOptions) {
    this.#context = context
    this.#options = options
    this.#backoff = new Backoff(retryBackoff, context.random)
  }

  /** Undefined if the state is not loaded yet, or the group has no state for this partition. */
  get state(): SharePartitionState | undefined {
    return this.#loaded?.state
  }

  /**
   * The start offset that the share coordinator has stored. All records below it are finished
   * (acknowledged or archived).
   */
  get storedStartOffset(): number {
    return this.#storedStartOffset
  }

  get isIdle(): boolean {
    return !this.#isRunning
  }

  /** Whether the last load or write failed. */
  get isFailing(): boolean {
    return this.#backoff.failures > 0
  }

  /**
   * True after `close`. The store also closes itself when it learns that a newer partition leader
   * has taken over the share state (invariant SHR-5).
   */
  get isClosed(): boolean {
    return this.#isClosed
  }

  /**
   * Whether this leader may deliver records now. That is safe only while no other broker can be
   * delivering the same records (invariant SHR-6).
   */
  mayDeliver(nowMs: number): boolean {
    return this.#lease.isValid(nowMs) || !this.#options.needsLease()
  }

  /** Resolves when `mayDeliver` is true, or when a write has failed. The state must be loaded. */
  renewLease(): Promise<void> {
    this.#renewal ??= Promise.withResolvers()
    const { promise } = this.#renewal
    this.flush()
    return promise
  }

  /**
   * Starts a request that checks the cached state against the share coordinator. Returns the
   * request's number, which the caller can pass to `hasSynced`.
   *
   * If nothing is cached, the request loads the state. Otherwise the request writes the cached
   * state, even if nothing has changed. The coordinator rejects that write if the group's offsets
   * were reset. The broker has no other way to detect a reset.
   */
  sync(): number {
    const requested = this.#started + 1
    this.#requested = requested
    this.flush()
    return requested
  }

  hasSynced(number: number): boolean {
    return this.#completed >= number
  }

  /**
   * Resolves with the error code of the next request that this store sends to the share
   * coordinator. The store retries a failed request, but the promise reports only the first
   * attempt.
   */
  nextResult(): Promise<ErrorName> {
    if (this.#isClosed) return Promise.resolve('NOT_LEADER_OR_FOLLOWER')
    this.#next ??= Promise.withResolvers()
    return this.#next.promise
  }

  /** Starts to write the state if it has changed. */
  flush(): void {
    if (this.#isRunning || !this.#hasWork()) return
    this.#isRunning = true
    this.#context.scope.spawn('storing a share partition', signal => this.#run(signal))
  }

  close(): void {
    this.#isClosed = true
    this.#loaded = undefined
    this.#current?.resolve('NOT_LEADER_OR_FOLLOWER')
    this.#next?.resolve('NOT_LEADER_OR_FOLLOWER')
    this.#endRenewal()
  }

  #endRenewal(): void {
    this.#renewal?.resolve()
    this.#renewal = undefined
  }

  #hasWork(): boolean {
    if (this.#isClosed) return false
    if (this.#renewal !== undefined) return true
    return this.#requested > this.#completed || this.state?.hasChanges === true
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (this.#hasWork()) {
      this.#started += 1
      this.#requested = this.#started
      this.#current = this.#next
      this.#next = undefined
      const error = await this.#attempt(signal)
      if (this.#isClosed) break
      const delayMs = this.#settle(error)
      if (error !== 'NONE' || this.mayDeliver(this.#context.clock.monotonicMs())) this.#endRenewal()
      this.#options.onChange()
      if (delayMs > 0) await this.#context.clock.sleep(delayMs, signal)
    }
    this.#isRunning = false
  }

  async #attempt(signal: AbortSignal): Promise<ErrorName> {
    const { key, leaderEpoch, logEndOffset, needsLease, events } = this.#options
    const { clock, persister } = this.#context
    try {
      if (this.#loaded === undefined) {
        const stored = await untilAborted(persister.load(key, leaderEpoch), signal)
        if (stored.leaseMs > 0) await clock.sleep(leaseWaitMs(stored.leaseMs), signal)
        if (this.#isClosed) return 'NONE'
        const state = new SharePartitionState(stored.state, logEndOffset(), this.#moment(), events)
        this.#loaded = { state, stored }
        this.#lease = new DeliveryLease()
        this.#storedStartOffset = state.startOffset
      } else {
        const { state, stored } = this.#loaded
        const written = state.takeWrite(this.#moment())
        const leaseMs = this.#lease.writeStarted(clock.monotonicMs(), needsLease())
        await untilAborted(stored.write(written, leaseMs), signal)
        this.#lease.writeSucceeded(clock.monotonicMs())
        state.stored()
        this.#storedStartOffset = written.startOffset
      }
      return 'NONE'
    } catch (error) {
      if (error instanceof KafkaError) return error.errorName
      throw error
    }
  }

  /**
   * Handles the result of a load or write. Returns how long to wait before the next request, in ms.
   */
  #settle(error: ErrorName): number {
    const hasNoState = error === 'UNKNOWN_TOPIC_OR_PARTITION'
    if (error === 'NONE' || (hasNoState && this.#loaded === undefined)) {
      this.#completed = this.#started
      this.#backoff.succeeded()
      this.#current?.resolve('NONE')
    } else if (error === 'FENCED_LEADER_EPOCH') {
      this.close()
    } else if (error === 'FENCED_STATE_EPOCH' || hasNoState) {
      // The coordinator rejected our state as stale. Either the group's offsets were reset, or a
      // newer leader has taken over. Drop the state, and the next load will show which happened.
      this.#loaded = undefined
      this.#storedStartOffset = 0
      this.#current?.resolve('NOT_LEADER_OR_FOLLOWER')
      this.#next?.resolve('NOT_LEADER_OR_FOLLOWER')
      this.#next = undefined
    } else {
      this.#current?.resolve('COORDINATOR_NOT_AVAILABLE')
      return this.#backoff.failed()
    }
    return 0
  }

  #moment(): Moment {
    const { clock } = this.#context
    return { nowMs: clock.monotonicMs(), wallMs: clock.wallMs() }
  }
}
