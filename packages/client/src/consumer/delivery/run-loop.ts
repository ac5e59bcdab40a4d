// Implements `Consumer.run`: passes messages or batches to the application's handler, sequentially
// within a partition and concurrently across partitions, until the consumer is stopped or fails.

import type { TrackedTask } from '../../default-env.ts'
import type { ProcessEvent } from '../../diagnostics.ts'
import { invalid } from '../../errors.ts'
import { Batch, type Message } from '../message.ts'
import type { OwnedPartition } from '../owned-partition.ts'
import type { ConsumerBatchOptions } from './batching.ts'
import { EventLoopYielder } from './event-loop-yielder.ts'
import { type FailureDependencies, HandlerFailures } from './handler-failures.ts'
import { withHandlerTimeout } from './handler-timeout.ts'
import { lazyContext } from './lazy-context.ts'
import { RecordFailed } from './record-failure.ts'
import type { RunningHandlers } from './running-handlers.ts'
import { maxTurnMessages } from './turn.ts'

/** The second argument that is passed to an `eachMessage` or `eachBatch` handler. */
export interface HandlerContext {
  /**
   * Aborts when the partition is revoked or lost, the consumer stops, or the handler times out. If
   * a handler that uses this signal returns after that, it may have given up. Its messages are
   * delivered again, except those that it has committed or passed to `resolveOffset`.
   */
  readonly signal: AbortSignal
}

/** The second argument of an `eachBatch` handler. */
export interface BatchContext extends HandlerContext {
  /**
   * Marks all messages up to and including `offset` as processed, even if the handler throws later.
   * If a handler that uses this function returns while its partition is paused or revoked, or the
   * consumer stops, the unresolved messages are delivered again.
   */
  resolveOffset(offset: number): void
}

/** The handler and the options of `Consumer.run`. */
export interface RunOptions<K, V> extends ConsumerBatchOptions {
  /** Called for each message, which counts as processed when the handler returns or resolves. */
  readonly eachMessage?: ((message: Message<K, V>, context: HandlerContext) => unknown) | undefined
  /** Called for each batch of messages fetched from one partition. */
  readonly eachBatch?: ((batch: Batch<K, V>, context: BatchContext) => unknown) | undefined
  /**
   * Whether the whole batch counts as processed when its handler returns. If false, messages not
   * marked with `resolveOffset` are redelivered. Default: `true`.
   */
  readonly eachBatchAutoResolve?: boolean | undefined
  /** The number of partitions processed concurrently. Default: 1. */
  readonly concurrency?: number | undefined
  /**
   * Aborting it stops the consumer. Running handlers may have given up because of it, so their
   * messages are delivered again, except those that they commit or pass to `resolveOffset`, and
   * that of an `eachMessage` which has aborted it. `stop()` lets running handlers finish.
   */
  readonly signal?: AbortSignal | undefined
  /** @internal Has no effect. */
  readonly abortHandlers?: boolean | undefined
}

/**
 * A run option for pipelines, which commit offsets themselves. If set, the position moves only when
 * `eachBatch` resolves an offset, and `eachBatch` is also called with an empty batch for offsets
 * without a message: markers, aborted records and skipped unreadable records.
 */
export const reportsGaps = Symbol('reportsGaps')

/** A run option for pipelines: whether the last error was not caused by the batch's messages. */
export const isTransactionFailure = Symbol('isTransactionFailure')

/** A run option for an `eachBatch` that traces each message itself, in place of the batch. */
export const tracesMessages = Symbol('tracesMessages')

export interface InternalRunOptions<K, V> extends RunOptions<K, V> {
  readonly [tracesMessages]?: boolean
  readonly [reportsGaps]?: boolean
  readonly [isTransactionFailure]?: () => boolean
}

interface RunLoopDependencies<K, V> extends FailureDependencies<K, V> {
  readonly handlers: RunningHandlers
  readonly batchSize: number | undefined
}

/** A loop that calls the handler. The `concurrency` option sets the number of these loops. */
interface Worker<K, V> {
  readonly task: TrackedTask
  partition: OwnedPartition<K, V> | undefined
}

export class RunLoop<K, V> {
  readonly #deps: RunLoopDependencies<K, V>
  readonly #run: InternalRunOptions<K, V>
  readonly #signal: AbortSignal
  readonly #yielder: EventLoopYielder
  readonly #failures: HandlerFailures<K, V>
  /** Whether the handler has ever read the `signal` of its context. It may have kept it. */
  #usesSignal = false
  /** The same for `resolveOffset`. A handler may give up before it has called that once. */
  #usesResolve = false
  /** Set when the `signal` of `run` has aborted: the workers whose handler has aborted it. */
  #aborters: readonly TrackedTask[] | undefined

  /** Throws ERR_INVALID_ARGUMENT if the options in `run` are invalid. */
  constructor(deps: RunLoopDependencies<K, V>, run: RunOptions<K, V>, signal: AbortSignal) {
    const { eachMessage, eachBatch, concurrency = 1 } = run
    if ((eachMessage === undefined) === (eachBatch === undefined)) {
      throw invalid('exactly one of eachMessage and eachBatch must be set')
    }
    if (!Number.isSafeInteger(concurrency) || concurrency < 1) {
      throw invalid(`concurrency must be a positive integer, got ${concurrency}`)
    }
    this.#deps = deps
    // A pipeline applies the timeout inside its transactions.
    this.#run = reportsGaps in run ? run : withTimeouts(run, deps)
    this.#failures = new HandlerFailures(deps, signal)
    this.#signal = signal
    this.#yielder = new EventLoopYielder(deps.core.env.clock)
  }

  /**
   * Resolves when the signal has aborted and all handlers have returned. Rejects on a fatal error.
   */
  async run(): Promise<void> {
    const { concurrency = 1 } = this.#run
    await Promise.all(Array.from({ length: concurrency }, () => this.#work()))
  }

  /** Like `RunSignal.onAbort`, but with the workers' tasks, which cost nothing per message. */
  interrupt(): void {
    this.#aborters = this.#deps.handlers.current()
  }

  async #work(): Promise<void> {
    const { handlers } = this.#deps
    const worker: Worker<K, V> = {
      task: handlers.add({
        partition: () => worker.partition,
        willReturn: () => true,
        isTraceable: true,
      }),
      partition: undefined,
    }
    try {
      await worker.task.run(() => this.#processPartitions(worker))
    } finally {
      handlers.remove(worker.task)
    }
  }

  async #processPartitions(worker: Worker<K, V>): Promise<void> {
    const { delivery } = this.#deps
    while (!this.#signal.aborted) {
      const partition = delivery.claim()
      worker.partition = partition
      if (partition === undefined) {
        await delivery.whenReady(this.#signal)
        this.#yielder.startSlice()
        continue
      }
      worker.task.enter()
      try {
        if (this.#failures.backsOff(partition)) continue
        if (this.#run.eachMessage !== undefined) await this.#deliverMessages(partition, worker.task)
        else await this.#deliverBatches(partition)
      } finally {
        delivery.release(partition)
      }
    }
  }

  /**
   * Passes the partition's messages to `eachMessage`. This is the hot path, so it awaits the
   * handler's result only if that is a promise, and avoids allocations per message.
   */
  async #deliverMessages(partition: OwnedPartition<K, V>, task: TrackedTask): Promise<void> {
    const { reader, fetch } = partition
    const yielder = this.#yielder
    const { signal } = partition.abort
    const context = lazyContext({ signal: () => this.#use(signal) })
    const turn = this.#deps.delivery.startTurn(maxTurnMessages)
    while (turn.takes() && this.#canDeliver(partition)) {
      let message: Message<K, V> | undefined
      try {
        message = reader.next()
      } catch (error) {
        await this.#onUnreadable(partition, error)
        continue
      }
      if (message === undefined) return
      const { version } = fetch
      try {
        const result = this.#handle(message, context)
        if (isThenable(result)) await result
        if (this.mayHaveGivenUp(signal, task)) return partition.rewind()
      } catch (error) {
        if (!(await this.#failures.handle(partition, [message], error))) return
      }
      this.#deps.attempts?.finished(partition.key)
      partition.failures = undefined
      if (fetch.version === version) fetch.done(message.offset + 1, message.leaderEpoch)
      if (yielder.isDue()) await yielder.yieldNow()
      // Give the following messages a new async context. `stop` uses the context to tell whether
      // the running handler called it. Suppose that the handler of an earlier message set a timer,
      // and the timer calls `stop`. With a shared context, `stop` would blame the running handler
      // for that call. A new context per message would reduce throughput, so create one only when
      // `hasReadClock` is true, about once per millisecond.
      if (yielder.hasReadClock) task.enter()
    }
  }

  /**
   * Whether a handler that has returned may have done so because of a signal. One that has never
   * seen its own has finished, so `stop` or a rebalance repeats none of its messages. Any handler
   * may know that of `run`. A batch passes no `task`: its loop may end at an abort of its own.
   */
  mayHaveGivenUp(signal: AbortSignal, task?: TrackedTask): boolean {
    if (this.#aborters !== undefined && !(task && this.#aborters.includes(task))) return true
    return this.#usesSignal && signal.aborted
  }

  #use(signal: AbortSignal): AbortSignal {
    this.#usesSignal = true
    return signal
  }

  #handle(message: Message<K, V>, context: HandlerContext): unknown {
    const { consumerProcess } = this.#deps.core.diagnostics
    const { eachMessage = () => {} } = this.#run
    if (!consumerProcess.hasSubscribers) return eachMessage(message, context)
    const event = this.#event(message, [message])
    const handle = async (): Promise<unknown> => eachMessage(message, context)
    return consumerProcess.tracePromise(() => event.around(handle), event)
  }

  async #deliverBatches(partition: OwnedPartition<K, V>): Promise<void> {
    const { reader, fetch } = partition
    const { options, attempts, batchSize } = this.#deps
    const most = Math.min(attempts?.maxMessages(partition.key) ?? Infinity, batchSize ?? Infinity)
    const maxBytes = batchSize === undefined ? options.maxBytesPerPartition : Infinity
    while (this.#canDeliver(partition)) {
      let messages: Message<K, V>[] | undefined
      try {
        messages = reader.nextBatch(maxBytes, this.#run[reportsGaps], most)
      } catch (error) {
        await this.#onUnreadable(partition, error)
        continue
      }
      if (messages === undefined) return
      const { version } = fetch
      const batch = new Batch(partition, messages, fetch.highWatermark, reader.readOffset)
      const { signal } = partition.abort
      try {
        const result = this.#handleBatch(batch, partition)
        if (isThenable(result)) await result
        if (this.mayHaveGivenUp(signal) && fetch.position < batch.nextOffset) {
          return partition.rewind()
        }
      } catch (error) {
        if (!(await this.#onBatchError(partition, batch, error))) return
        if (fetch.version === version) reader.batchDone()
      }
      attempts?.finished(partition.key)
      partition.failures = undefined
      if (fetch.version === version) this.#batchHandled(partition, batch)
      if (this.#yielder.isDue()) await this.#yielder.yieldNow()
      // Switch to another partition, since this one may never run out of records.
      return
    }
  }

  /** Resolves with true if the batch's only message has become a dead letter, and is finished. */
  async #onBatchError(
    partition: OwnedPartition<K, V>,
    batch: Batch<K, V>,
    error: unknown,
  ): Promise<boolean> {
    const messages = this.#run[isTransactionFailure]?.() ? [] : batch.messages
    if (!(await this.#failures.handle(partition, messages, error))) return false
    if (this.#run[reportsGaps] !== true) return true
    try {
      // Without this commit, a failure of the next message would go back to the dead letter.
      const { highWatermark, nextOffset } = batch
      await this.#handleBatch(new Batch(partition, [], highWatermark, nextOffset), partition)
      return true
    } catch (failure) {
      return await this.#failures.handle(partition, [], failure)
    }
  }

  #batchHandled(partition: OwnedPartition<K, V>, { nextOffset }: Batch<K, V>): void {
    const { eachBatchAutoResolve = true } = this.#run
    const { fetch, state } = partition
    // While delivery goes on, the handler has skipped what it has not resolved.
    const isInterrupted = fetch.isPaused || state !== 'active' || this.#signal.aborted
    const resolvesAll = eachBatchAutoResolve && !(this.#usesResolve && isInterrupted)
    if (resolvesAll || fetch.position >= nextOffset) partition.reader.batchDone()
    else partition.rewind()
  }

  #handleBatch(batch: Batch<K, V>, owned: OwnedPartition<K, V>): unknown {
    const { consumerProcess } = this.#deps.core.diagnostics
    const { eachBatch = () => {} } = this.#run
    const { fetch } = owned
    const { version } = fetch
    const resolveOffset = (offset: number): void => {
      if (fetch.version !== version) return
      // A batch may end with offsets that are not delivered, such as transaction markers.
      const nextOffset = offset === batch.lastOffset ? batch.nextOffset : offset + 1
      fetch.done(nextOffset, owned.reader.leaderEpoch)
    }
    const get = (): typeof resolveOffset => {
      this.#usesResolve = true
      return resolveOffset
    }
    const { signal } = owned.abort
    const context = lazyContext({ signal: () => this.#use(signal), resolveOffset: get })
    const isTraced = consumerProcess.hasSubscribers && !this.#run[tracesMessages]
    if (!isTraced || batch.length === 0) return eachBatch(batch, context)
    const event = this.#event(batch, batch.messages)
    const handle = async (): Promise<unknown> => eachBatch(batch, context)
    return consumerProcess.tracePromise(() => event.around(handle), event)
  }

  #event(
    { topic, partition }: { readonly topic: string; readonly partition: number },
    messages: readonly Message<K, V>[],
  ): ProcessEvent {
    const { clientId } = this.#deps.core
    const { groupId } = this.#deps.options
    const offset = messages[0]?.offset ?? -1
    const around = <T>(handler: () => T): T => handler()
    return { clientId, groupId, topic, partition, offset, messages, around }
  }

  #canDeliver(partition: OwnedPartition<K, V>): boolean {
    if (this.#signal.aborted || this.#deps.delivery.isSuspended) return false
    return partition.isDeliverable
  }

  /** Skips an unreadable record, or rejects if the failure is fatal. */
  async #onUnreadable(partition: OwnedPartition<K, V>, error: unknown): Promise<void> {
    if (!(error instanceof RecordFailed)) throw error
    const { fetch, reader } = partition
    const { version } = fetch
    try {
      await this.#deps.recordErrors.handle(error.failure, this.#signal)
    } catch (fatal) {
      partition.rewind()
      // The consumer was stopped while it was writing to the dead-letter topic. The record will be
      // read again.
      if (this.#signal.aborted || this.#failures.postpones(partition, fatal)) return
      throw fatal
    }
    if (fetch.version !== version || this.#run[reportsGaps] === true) return
    fetch.done(error.failure.nextOffset, reader.leaderEpoch)
  }
}

function withTimeouts<K, V>(
  run: RunOptions<K, V>,
  { core, options }: RunLoopDependencies<K, V>,
): RunOptions<K, V> {
  const { timeoutMs } = options.handling
  if (timeoutMs === undefined) return run
  const limit = { clock: core.env.clock, timeoutMs, closed: core.scope.signal }
  const limited =
    <Input, Context extends HandlerContext>(handler: (input: Input, context: Context) => unknown) =>
    async (input: Input, context: Context): Promise<void> => {
      const own = new AbortController()
      const forward = (): void => own.abort(outer?.reason)
      let outer: AbortSignal | undefined
      let hasEnded = false
      // Read `context.signal` only when the handler reads its own: see `mayHaveGivenUp`.
      const get = (): AbortSignal => {
        outer ??= context.signal
        if (outer.aborted) forward()
        else if (!hasEnded) outer.addEventListener('abort', forward)
        return own.signal
      }
      const ofBatch = 'resolveOffset' in context && { resolveOffset: () => context.resolveOffset }
      const ownContext = lazyContext({ signal: get, ...ofBatch }) as Context
      try {
        const call = (): unknown => handler(input, ownContext)
        await withHandlerTimeout(limit, call, error => own.abort(error))
      } finally {
        hasEnded = true
        outer?.removeEventListener('abort', forward)
      }
    }
  const { eachMessage, eachBatch } = run
  return {
    ...run,
    eachMessage: eachMessage && limited(eachMessage),
    eachBatch: eachBatch && limited(eachBatch),
  }
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return (
    typeof value === 'object' &&
    value !== null &&
    typeof (value as { readonly then?: unknown }).then === 'function'
  )
}
