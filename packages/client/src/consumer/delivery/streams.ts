// Pull-based consumption: async iterators over messages or batches. When the application requests
// the next item, the previous one is marked as processed. Records are prefetched only as bytes and
// are decoded on request, so a slow application causes backpressure.

import type { Clock } from '@klamm/base/env'
import type { TrackedTask } from '../../default-env.ts'
import { abortedError } from '../../errors.ts'
import { refusePipeline } from '../handler-options.ts'
import { Batch, type Message } from '../message.ts'
import type { OwnedPartition } from '../owned-partition.ts'
import type { Delivery } from './delivery.ts'
import { EventLoopYielder } from './event-loop-yielder.ts'
import type { RecordErrors } from './record-errors.ts'
import { RecordFailed, type RecordFailure } from './record-failure.ts'
import type { HandledPartition, RunningHandlers } from './running-handlers.ts'
import { maxTurnMessages, type Turn } from './turn.ts'

/** Supplies the items of a stream. */
export interface StreamSource<T> {
  /** The partition of the item that `take` returned last. */
  readonly partition: HandledPartition | undefined
  /** Returns the next item, or undefined if none is available yet. May throw `RecordFailed`. */
  take(): T | undefined
  /** Marks the last item as processed. */
  finish(): void
  /** Leaves the last item unprocessed, so that it is redelivered. */
  abandon(): void
  /** Skips an unreadable record or batch. */
  skip(failure: RecordFailure): void
  /** Resolves when `take` may return an item, or when the signal aborts. */
  wait(signal: AbortSignal): Promise<void>
}

interface StreamOptions {
  readonly clock: Clock
  readonly recordErrors: RecordErrors
  readonly handlers: RunningHandlers
  readonly consumer: { readonly autoCommit: boolean; readonly groupId: string | undefined }
  /** Aborting this signal ends the stream. `failure` then returns the error, if there was one. */
  readonly stopSignal: AbortSignal
  readonly failure: () => unknown
  /** The caller's signal. Aborting it ends the stream with ERR_ABORTED. */
  readonly signal: AbortSignal | undefined
  /** Called when the stream fails with an error that the caller did not cause. */
  readonly onFatal: (error: unknown) => void
  readonly onEnd: () => void
  /** Awaited before the application's loop over the stream ends. */
  readonly beforeReturn?: () => Promise<void>
}

export class RecordStream<T> implements AsyncIterableIterator<T, undefined> {
  readonly #source: StreamSource<T>
  readonly #options: StreamOptions
  readonly #yielder: EventLoopYielder
  readonly #abort = new AbortController()
  readonly #task: TrackedTask
  /** Set while a `next` call is pending. Further calls queue behind it. */
  #waiting: Promise<IteratorResult<T, undefined>> | undefined
  #isEnded = false
  #isInLoop = false
  #hasEntered = false

  constructor(source: StreamSource<T>, options: StreamOptions) {
    this.#source = source
    this.#options = options
    this.#yielder = new EventLoopYielder(options.clock)
    if (options.consumer.autoCommit && options.consumer.groupId !== undefined) refusePipeline(this)
    this.#task = options.handlers.add({
      partition: () => source.partition,
      willReturn: () => this.#isInLoop,
      isTraceable: false,
    })
    for (const signal of [options.stopSignal, options.signal]) {
      if (signal?.aborted === true) this.#abort.abort()
      else signal?.addEventListener('abort', this.#onAbort)
    }
  }

  [Symbol.asyncIterator](): this {
    this.#isInLoop = true
    return this
  }

  /** Waits for the next item. Calls that overlap are answered in order. */
  next(): Promise<IteratorResult<T, undefined>> {
    if (this.#waiting !== undefined) {
      return this.#waiting.then(
        () => this.next(),
        () => this.next(),
      )
    }
    // The loop's body may have cut its work short because of the caller's signal.
    if (this.#options.signal?.aborted !== true) this.#source.finish()
    // Give the next iteration of the application's `for await` loop a new async context.
    // `Consumer.stop` waits for the running iteration, unless the context shows that this iteration
    // called `stop`, where waiting would deadlock. Suppose that an earlier iteration set a timer,
    // and the timer calls `stop`. With a shared context, that call would seem to come from the
    // running iteration.
    if (this.#yielder.hasReadClock) this.#enterAgain()
    if (!this.#abort.signal.aborted && !this.#isEnded && !this.#yielder.isDue()) {
      try {
        const value = this.#source.take()
        // Build the result inline. V8 resolves a promise faster when given an object literal.
        if (value !== undefined && this.#hasEntered) return Promise.resolve({ done: false, value })
        if (value !== undefined) return Promise.resolve(this.#trackedResult(value))
      } catch (error) {
        return this.#wait(error)
      }
    }
    return this.#wait(undefined)
  }

  /** Ends the stream. The last item counts as unprocessed unless it was committed. */
  async return(): Promise<IteratorResult<T, undefined>> {
    if (!this.#isEnded) this.#source.abandon()
    this.#end()
    await this.#options.beforeReturn?.()
    return { done: true, value: undefined }
  }

  /**
   * Ends the stream like `return`, but is called from outside the application's loop. A pending
   * `next` call resolves with `done: true`.
   */
  end(): void {
    this.#onAbort()
    if (this.#waiting === undefined) void this.return()
  }

  #enterAgain(): void {
    if (this.#hasEntered && !this.#isEnded) this.#task.enter()
  }

  /**
   * Returns an iterator result whose `value` getter sets an async context for the application's
   * `for await` loop. `Consumer.stop` normally waits for the loop body to finish, which would
   * deadlock if the body is awaiting `stop`. The context lets `stop` detect that case.
   *
   * The first `next` call cannot set the context, because it runs before the loop's first await.
   * The context would then leak to the code that started the loop.
   */
  #trackedResult(value: T): IteratorYieldResult<T> {
    const read = (): T => {
      if (!this.#hasEntered && !this.#isEnded) this.#task.enter()
      this.#hasEntered = true
      return value
    }
    const set = (replacement: T): void => {
      value = replacement
    }
    const accessor = { get: read, set, enumerable: true, configurable: true }
    return Object.defineProperty({ done: false, value }, 'value', accessor)
  }

  #wait(error: unknown): Promise<IteratorResult<T, undefined>> {
    this.#enterAgain()
    const waiting = this.#next(error).finally(() => {
      this.#waiting = undefined
    })
    this.#waiting = waiting
    return waiting
  }

  async #next(thrown: unknown): Promise<IteratorResult<T, undefined>> {
    let error = thrown
    const { signal } = this.#abort
    try {
      if (this.#yielder.isDue()) await this.#yielder.yieldNow()
      for (;;) {
        if (error !== undefined) await this.#skipUnreadable(error)
        if (signal.aborted || this.#isEnded) break
        try {
          error = undefined
          const value = this.#source.take()
          if (value !== undefined && this.#hasEntered) return { done: false, value }
          if (value !== undefined) return this.#trackedResult(value)
        } catch (caught) {
          error = caught
          continue
        }
        await this.#source.wait(signal)
        this.#yielder.startSlice()
      }
    } catch (fatal) {
      // Ignore errors from operations that were interrupted because the stream is stopping.
      if (!signal.aborted) {
        this.#source.abandon()
        this.#end()
        this.#options.onFatal(fatal)
        throw fatal
      }
    }
    try {
      return this.#last()
    } finally {
      await this.#options.beforeReturn?.()
    }
  }

  async #skipUnreadable(error: unknown): Promise<void> {
    if (!(error instanceof RecordFailed)) throw error
    const { recordErrors } = this.#options
    await this.#task.run(() => recordErrors.handle(error.failure, this.#abort.signal))
    this.#source.skip(error.failure)
  }

  #last(): IteratorResult<T, undefined> {
    const isFirstTime = !this.#isEnded
    const { signal, failure, stopSignal } = this.#options
    this.#source.abandon()
    this.#end()
    if (isFirstTime && signal?.aborted === true) throw abortedError(signal)
    const reason = failure()
    if (isFirstTime && stopSignal.aborted && reason !== undefined) throw reason
    return { done: true, value: undefined }
  }

  #end(): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#options.handlers.remove(this.#task)
    this.#onAbort()
    this.#options.onEnd()
  }

  /**
   * Called when `stopSignal` or the caller's signal aborts. Removes the listeners from both signals
   * immediately, because the signals may outlive the stream, and the stream may never be used
   * again.
   */
  readonly #onAbort = (): void => {
    const { stopSignal, signal } = this.#options
    for (const each of [stopSignal, signal]) each?.removeEventListener('abort', this.#onAbort)
    this.#abort.abort()
  }
}

/** Supplies messages or batches from all partitions, round-robin. */
export class SharedSource<K, V, T> implements StreamSource<T> {
  readonly #delivery: Delivery<K, V>
  readonly #read: (partition: OwnedPartition<K, V>) => T | undefined
  readonly #done: (partition: OwnedPartition<K, V>, item: T) => void
  #partition: OwnedPartition<K, V> | undefined
  #version = -1
  #item: T | undefined
  readonly #maxTurnItems: number
  #turn: Turn | undefined
  #hasFailed = false

  constructor(
    delivery: Delivery<K, V>,
    maxTurnItems: number,
    read: (partition: OwnedPartition<K, V>) => T | undefined,
    done: (partition: OwnedPartition<K, V>, item: T) => void,
  ) {
    this.#delivery = delivery
    this.#maxTurnItems = maxTurnItems
    this.#read = read
    this.#done = done
  }

  get partition(): HandledPartition | undefined {
    return this.#partition
  }

  take(): T | undefined {
    for (;;) {
      let partition = this.#partition
      if (partition === undefined) {
        partition = this.#delivery.claim()
        if (partition === undefined) return undefined
        this.#partition = partition
        this.#turn = this.#delivery.startTurn(this.#maxTurnItems)
      }
      if (this.#turn?.takes() && canDeliver(partition, this.#delivery)) {
        this.#hasFailed = true
        const item = this.#read(partition)
        this.#hasFailed = false
        if (item !== undefined) {
          this.#item = item
          this.#version = partition.fetch.version
          return item
        }
      }
      this.#partition = undefined
      this.#delivery.release(partition)
    }
  }

  finish(): void {
    const item = this.#item
    const partition = this.#partition
    if (item === undefined || partition === undefined) return
    this.#item = undefined
    if (partition.fetch.version === this.#version) this.#done(partition, item)
  }

  abandon(): void {
    const partition = this.#partition
    if (partition === undefined) return
    this.#partition = undefined
    const isUndone = this.#item !== undefined && partition.fetch.version === this.#version
    if (isUndone || this.#hasFailed) partition.rewind()
    this.#item = undefined
    this.#hasFailed = false
    this.#delivery.release(partition)
  }

  skip({ nextOffset }: RecordFailure): void {
    const partition = this.#partition
    this.#hasFailed = false
    partition?.fetch.done(nextOffset, partition.reader.leaderEpoch)
  }

  wait(signal: AbortSignal): Promise<void> {
    return this.#delivery.whenReady(signal)
  }
}

/** Supplies the messages of a single partition. */
export class PartitionSource<K, V> implements StreamSource<Message<K, V>> {
  readonly #delivery: Delivery<K, V>
  readonly #partition: OwnedPartition<K, V>
  #message: Message<K, V> | undefined
  #version = -1
  #hasFailed = false
  #wake: (() => void) | undefined

  constructor(delivery: Delivery<K, V>, partition: OwnedPartition<K, V>) {
    this.#delivery = delivery
    this.#partition = partition
    partition.onReady = () => this.#wake?.()
  }

  get partition(): HandledPartition {
    return this.#partition
  }

  take(): Message<K, V> | undefined {
    const partition = this.#partition
    if (partition.isBusy || !canDeliver(partition, this.#delivery)) return undefined
    this.#hasFailed = true
    const message = partition.reader.next()
    this.#hasFailed = false
    if (message === undefined) return undefined
    partition.begin()
    this.#message = message
    this.#version = partition.fetch.version
    return message
  }

  finish(): void {
    const message = this.#message
    if (message === undefined) return
    this.#message = undefined
    const { fetch } = this.#partition
    if (fetch.version === this.#version) fetch.done(message.offset + 1, message.leaderEpoch)
    this.#partition.end()
  }

  abandon(): void {
    const isUndone = this.#message !== undefined
    const { fetch } = this.#partition
    if (this.#hasFailed || (isUndone && fetch.version === this.#version)) this.#partition.rewind()
    this.#hasFailed = false
    this.#message = undefined
    if (isUndone) this.#partition.end()
  }

  skip({ nextOffset }: RecordFailure): void {
    this.#hasFailed = false
    this.#partition.fetch.done(nextOffset, this.#partition.reader.leaderEpoch)
  }

  async wait(signal: AbortSignal): Promise<void> {
    if (this.#partition.isReady && !this.#delivery.isSuspended) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const onAbort = (): void => resolve()
    signal.addEventListener('abort', onAbort, { once: true })
    if (signal.aborted) resolve()
    this.#wake = resolve
    await promise
    this.#wake = undefined
    signal.removeEventListener('abort', onAbort)
  }
}

function canDeliver<K, V>(partition: OwnedPartition<K, V>, delivery: Delivery<K, V>): boolean {
  return partition.isDeliverable && !delivery.isSuspended
}

/** Returns a source of single messages. */
export function messageSource<K, V>(delivery: Delivery<K, V>): StreamSource<Message<K, V>> {
  return new SharedSource<K, V, Message<K, V>>(
    delivery,
    maxTurnMessages,
    partition => partition.reader.next(),
    (partition, message) => partition.fetch.done(message.offset + 1, message.leaderEpoch),
  )
}

/** Returns a source of batches, each from one partition. */
export function batchSource<K, V>(
  delivery: Delivery<K, V>,
  maxBytes: number,
  size: number | undefined,
): StreamSource<Batch<K, V>> {
  return new SharedSource<K, V, Batch<K, V>>(
    delivery,
    1,
    partition => {
      const { reader, fetch } = partition
      const messages = reader.nextBatch(size === undefined ? maxBytes : Infinity, false, size)
      if (messages === undefined) return undefined
      return new Batch(partition, messages, fetch.highWatermark, reader.readOffset)
    },
    partition => partition.reader.batchDone(),
  )
}

/** The messages of one partition, from its assignment until it is revoked or lost. */
export class PartitionStream<K, V> extends RecordStream<Message<K, V>> {
  readonly topic: string
  readonly partition: number

  constructor(delivery: Delivery<K, V>, owned: OwnedPartition<K, V>, options: StreamOptions) {
    super(new PartitionSource(delivery, owned), options)
    this.topic = owned.topic
    this.partition = owned.partition
  }
}
