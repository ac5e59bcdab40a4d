// Drives one coordinator shard on its partition: loads it from the log, runs operations, appends
// their records, waits for commits and timers, and sends responses and outgoing requests.

import { present } from '@klamm/base'
import { type Clock, type Logger, TaskScope, type Timer, untilAborted } from '@klamm/base/env'
import {
  isControlBatch,
  isTransactionalBatch,
  KafkaError,
  readBatchHeader,
  readMarker,
} from '@klamm/protocol'
import type { MetadataChanges } from '../../metadata/index.ts'
import { coordinatorError, loadInProgress, notCoordinator } from './coordinator-errors.ts'
import type { CoordinatorLimit, Instant, Marker, ReplyTo } from './core/outcome.ts'
import { type AnyOperation, type Machine, Shard } from './core/shard.ts'
import type { DueTimer } from './core/timers.ts'
import { ParkedRequest } from './parked-request.ts'
import type { ShardLog, ShardLogRecord } from './shard-log.ts'

/** Converts between the records of a coordinator shard and the bytes in its log. */
export interface ShardCodec<Entry> {
  encode(entry: Entry): ShardLogRecord
  /** Decodes the records of a stored data batch, in order. Records of unknown types are skipped. */
  decodeBatch(batch: Uint8Array): Iterable<Entry>
}

export interface ShardDriverOptions<Operation, Entry, Change, Request = never> {
  readonly machine: Machine<Operation, Entry, Change, Request>
  readonly codec: ShardCodec<Entry>
  readonly log: ShardLog
  readonly clock: Clock
  /** A logger with fields that identify the coordinator shard. */
  readonly logger: Logger
  /** How long a request may wait for the coordinator's log to be replicated before it times out. */
  readonly commitTimeoutMs: number
  /** Resolves in a later event loop iteration, when this coordinator shard may continue loading. */
  readonly nextTurn: () => Promise<void>
  /**
   * Sends an outgoing request of the state machine. Resolves with an operation that reports the
   * result to the state machine, or with undefined if there is nothing to report. This function
   * must handle all failures itself. `signal` aborts when the coordinator shard closes.
   */
  readonly send?:
    | ((request: Request, signal: AbortSignal) => Promise<Operation | undefined>)
    | undefined
  /** Called when an operation is refused for lack of memory. */
  readonly onExhausted?: (limit: CoordinatorLimit) => void
  /** Called when the log has been replayed, before the first request is served. */
  readonly onLoaded?: () => void
  /**
   * Called on an unexpected error in the coordinator shard or its log. The broker must shut down.
   */
  readonly onBug: (error: unknown) => void
}

/**
 * The approximate number of bytes to load per event loop iteration. A log may have hundreds of MiB,
 * so it is loaded in chunks; one chunk of this size blocks other requests for only a few ms.
 */
const loadChunkBytes = 64 * 1024

/**
 * If the work that a timer triggered fails to append to the log, it is retried after this delay.
 */
const appendRetryMs = 1_000

/** Maximum timers to run before yielding to the event loop. */
const maxTimersPerTurn = 200

export type ShardState = 'loading' | 'active' | 'resigned'

/**
 * Runs one coordinator shard during one leader epoch of its partition. Every waiting request gets a
 * response even if leadership is lost. After `resign` is called, the shard appends nothing.
 */
export class ShardDriver<Operation extends AnyOperation, Entry, Change, Request = never>
  implements AsyncDisposable
{
  readonly #options: ShardDriverOptions<Operation, Entry, Change, Request>
  readonly #shard: Shard<Operation, Entry, Change, Request>
  readonly #scope: TaskScope
  readonly #parked = new Set<ParkedRequest<unknown>>()
  #state: ShardState = 'loading'
  #requestCount = 0
  #resultCount = 0
  /** The operations that were scheduled while the coordinator shard was loading. */
  #scheduled: { readonly key: string; readonly operation: Operation }[] = []
  #isAwaitingCommits = false
  #timer: Timer | undefined
  #timerDeadlineMs = Number.POSITIVE_INFINITY

  private constructor(options: ShardDriverOptions<Operation, Entry, Change, Request>) {
    this.#options = options
    const { machine, commitTimeoutMs } = options
    this.#shard = new Shard(machine, { commitTimeoutMs, appendRetryMs })
    this.#scope = new TaskScope((_task, error) => this.#failed(error))
  }

  /** Creates the driver and starts loading the shard. */
  static start<Operation extends AnyOperation, Entry, Change, Request = never>(
    options: ShardDriverOptions<Operation, Entry, Change, Request>,
  ): ShardDriver<Operation, Entry, Change, Request> {
    const driver = new ShardDriver(options)
    driver.#scope.spawn('load coordinator shard', signal => driver.#load(signal))
    return driver
  }

  get state(): ShardState {
    return this.#state
  }

  /**
   * Runs an operation synchronously and resolves with its response. Rejects with KafkaError
   * (NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, or the operation's
   * own error) or with `signal.reason`.
   */
  run<Reply>(make: (replyTo: ReplyTo<Reply>) => Operation, signal: AbortSignal): Promise<Reply> {
    return this.#park<Reply>(signal, replyTo => this.#run(make(replyTo), undefined))
  }

  /**
   * Appends a transaction marker to the log before returning. The returned promise resolves when
   * the marker is committed and applied. It rejects if the append fails, or with the same errors as
   * the `run` method.
   */
  async appendMarker(marker: Marker, signal: AbortSignal): Promise<void> {
    await this.#park<void>(signal, replyTo => {
      const endOffset = this.#options.log.appendMarker(marker)
      this.#shard.markerAppended(marker, replyTo, endOffset, this.#at)
    })
  }

  metadataChanged(changes: MetadataChanges): void {
    if (this.#state !== 'active') return
    this.#shard.metadataChanged(changes, this.#at)
    this.#flushAndReschedule()
  }

  /**
   * Schedules a background operation, which is retried until its records are appended successfully.
   */
  schedule(key: string, operation: Operation): void {
    if (this.#state === 'loading') this.#scheduled.push({ key, operation })
    if (this.#state !== 'active') return
    this.#shard.schedule(key, operation, this.#at.nowMs)
    this.#armTimer()
  }

  /**
   * Stops serving after a loss of leadership. Requests that are still waiting for a response fail
   * with NOT_COORDINATOR.
   */
  resign(): void {
    if (this.#state === 'resigned') return
    this.#state = 'resigned'
    this.#timer?.cancel()
    const parked = [...this.#parked]
    this.#parked.clear()
    for (const request of parked) request.reject(notCoordinator())
    const level = parked.length === 0 ? 'debug' : 'info'
    this.#options.logger[level]('coordinator shard resigned', { parked: parked.length })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.resign()
    await this.#scope[Symbol.asyncDispose]()
  }

  get #at(): Instant {
    const { clock } = this.#options
    return { nowMs: clock.monotonicMs(), wallMs: clock.wallMs() }
  }

  #park<Reply>(signal: AbortSignal, begin: (replyTo: ReplyTo<Reply>) => void): Promise<Reply> {
    if (signal.aborted) return Promise.reject(signal.reason)
    if (this.#state === 'loading') return Promise.reject(loadInProgress())
    if (this.#state === 'resigned') return Promise.reject(notCoordinator())
    this.#requestCount += 1
    const request = new ParkedRequest<Reply>(this.#requestCount, signal, aborted => {
      this.#parked.delete(aborted)
    })
    this.#parked.add(request)
    try {
      begin(request)
    } catch (error) {
      // The caller never receives this request's promise, so resolve it now: a later rejection
      // would be unhandled.
      this.#parked.delete(request)
      request.resolve(undefined)
      throw error
    }
    this.#flushAndReschedule()
    return request.promise
  }

  async #load(signal: AbortSignal): Promise<void> {
    const { log, logger, clock } = this.#options
    const startedMs = clock.monotonicMs()
    let offset = log.logStartOffset
    do {
      offset = await this.#loadFrom(offset, signal)
      // Wait until all loaded records are below the high watermark. The previous leader may have
      // acknowledged records that are still above our high watermark. If we ignored those records,
      // a group's offsets could move backwards (invariant GRP-3).
      await untilAborted(log.whenCommitted(offset), signal)
      if (this.#state !== 'loading') return
    } while (offset < log.logEndOffset)
    this.#state = 'active'
    this.#shard.loaded(offset, this.#at)
    for (const { key, operation } of this.#scheduled) this.schedule(key, operation)
    this.#scheduled = []
    this.#options.onLoaded?.()
    this.#flushAndReschedule()
    // A small service has a hundred shards, nearly all of them empty.
    logger[offset === 0 ? 'debug' : 'info']('coordinator shard loaded', {
      endOffset: offset,
      durationMs: Math.round(clock.monotonicMs() - startedMs),
    })
  }

  /** Loads the records from `offset` to the end of the log; resolves with the offset reached. */
  async #loadFrom(offset: number, signal: AbortSignal): Promise<number> {
    const { log, nextTurn } = this.#options
    let nextOffset = offset
    for (;;) {
      const chunk = await log.read(nextOffset, loadChunkBytes)
      signal.throwIfAborted()
      if (this.#state !== 'loading' || chunk.batches.length === 0) return nextOffset
      for (const batch of chunk.batches) this.#loadBatch(batch)
      nextOffset = chunk.nextOffset
      if (nextOffset < log.logEndOffset) await untilAborted(nextTurn(), signal)
    }
  }

  #loadBatch(batch: Uint8Array): void {
    const header = readBatchHeader(batch)
    const { producerId, producerEpoch } = header
    const at = this.#at
    if (isControlBatch(header)) {
      // Compaction may remove a marker's record but keep its batch header.
      const marker = header.recordCount === 0 ? undefined : readMarker(batch, header)
      if (marker !== undefined) this.#shard.loadMarker({ producerId, producerEpoch, ...marker }, at)
      return
    }
    const producer = isTransactionalBatch(header) ? { producerId, producerEpoch } : undefined
    for (const entry of this.#options.codec.decodeBatch(batch))
      this.#shard.load(entry, at, producer)
  }

  #run(operation: Operation, timer: DueTimer<Operation> | undefined): void {
    const at = this.#at
    const outcome = this.#shard.decide(operation, at)
    if (outcome.exhausted !== undefined) this.#options.onExhausted?.(outcome.exhausted)
    let endOffset = this.#shard.appendedOffset
    if (outcome.records.length > 0) {
      try {
        const { log, codec } = this.#options
        endOffset = log.append(
          outcome.records.map(record => codec.encode(record)),
          outcome.producer,
        )
      } catch (error) {
        this.#appendFailed(operation, timer, error)
        return
      }
    }
    this.#shard.appended(outcome, endOffset, at)
    for (const followUp of outcome.followUps ?? []) {
      if (this.#state === 'active') this.#run(followUp, undefined)
    }
  }

  #appendFailed(
    operation: Operation,
    timer: DueTimer<Operation> | undefined,
    error: unknown,
  ): void {
    if (!(error instanceof KafkaError)) throw error
    const name = coordinatorError(error.errorName)
    this.#options.logger.debug('appending coordinator records failed', { error: error.errorName })
    this.#shard.appendFailed(operation, name, timer, this.#at)
    if (name === 'NOT_COORDINATOR') this.resign()
  }

  /**
   * Sends the responses and outgoing requests that are ready, starts waiting for appended records
   * to be replicated, and sets the timer for the coordinator shard's next deadline. Call this
   * method after any change to the shard.
   */
  #flushAndReschedule(): void {
    for (const { replyTo, reply, error } of this.#shard.takeAnswers()) {
      if (!(replyTo instanceof ParkedRequest) || !this.#parked.delete(replyTo)) continue
      if (error === undefined) replyTo.resolve(reply)
      else replyTo.reject(new KafkaError(coordinatorError(error), 'rejected by the coordinator'))
    }
    if (this.#state !== 'active') return
    for (const request of this.#shard.takeRequests()) this.#send(request)
    this.#awaitCommits()
    this.#armTimer()
  }

  /**
   * Sends a request on behalf of the coordinator's state machine, then feeds the result back into
   * the state machine. If handling the result produces records that cannot be appended to the log,
   * a timer feeds the same result in again after `appendRetryMs`.
   */
  #send(request: Request): void {
    const send = present(this.#options.send, 'cannot send a coordinator request: no `send` option')
    this.#scope.spawn('send coordinator request', async signal => {
      const operation = await send(request, signal)
      if (operation === undefined || this.#state !== 'active') return
      this.#resultCount += 1
      this.#run(operation, { key: `result ${this.#resultCount}`, deadlineMs: 0, operation })
      this.#flushAndReschedule()
    })
  }

  #awaitCommits(): void {
    if (this.#isAwaitingCommits || this.#shard.nextPendingOffset === undefined) return
    this.#isAwaitingCommits = true
    this.#scope.spawn('await coordinator commits', async signal => {
      const { log } = this.#options
      for (;;) {
        const offset = this.#shard.nextPendingOffset
        if (offset === undefined) break
        await untilAborted(log.whenCommitted(offset), signal)
        // If this broker lost leadership during the wait, the high watermark must not be used.
        if (this.#state !== 'active') return
        this.#shard.committed(Math.max(offset, log.highWatermark), this.#at)
        this.#flushAndReschedule()
      }
      this.#isAwaitingCommits = false
    })
  }

  /**
   * Sets the timer for the coordinator shard's next deadline. A timer that fires early is harmless.
   */
  #armTimer(): void {
    const deadlineMs = this.#shard.nextDeadlineMs()
    if (deadlineMs === undefined || deadlineMs >= this.#timerDeadlineMs) return
    const { clock } = this.#options
    this.#timer?.cancel()
    this.#timerDeadlineMs = deadlineMs
    this.#timer = clock.setTimer(Math.max(deadlineMs - clock.monotonicMs(), 0), () => {
      this.#timerDeadlineMs = Number.POSITIVE_INFINITY
      if (this.#state !== 'active') return
      try {
        this.#runDue()
      } catch (error) {
        this.#failed(error)
      }
    })
  }

  #runDue(): void {
    for (let i = 0; i < maxTimersPerTurn && this.#state === 'active'; i++) {
      const due = this.#shard.takeDue(this.#at.nowMs)
      if (due === undefined) break
      this.#run(due.operation, due)
    }
    this.#flushAndReschedule()
  }

  #failed(error: unknown): void {
    const { logger, onBug } = this.#options
    if (error instanceof KafkaError) {
      logger.info('coordinator shard stopped: this broker no longer leads its partition', {
        error: error.errorName,
      })
      this.resign()
      return
    }
    this.resign()
    onBug(error)
  }
}
