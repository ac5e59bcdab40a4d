// The public consumer: a member of a consumer group, or a reader of manually assigned partitions.

import type { Buffer } from 'node:buffer'
import { messageOf, once } from '@klamm/base/env'
import type { ClientCore } from '../core.ts'
import { invalid, KafkaError } from '../errors.ts'
import { unlessAborted } from '../network/with-timeout.ts'
import { checkOptions } from '../option-checks.ts'
import { caughtUp } from './caught-up.ts'
import type { OffsetToCommit } from './commit/commit-request.ts'
import { type Committer, type ConsumerGroupMetadata, committerFor } from './commit/group-member.ts'
import {
  type ConsumerOptions,
  checkDeadLetterTopic,
  type ResolvedConsumerOptions,
  resolveConsumerOptions,
} from './consumer-options.ts'
import { type BatchLimits, batchLimitsOf, type ConsumerBatchOptions } from './delivery/batching.ts'
import { PartitionStreams } from './delivery/partition-streams.ts'
import { RecordErrors } from './delivery/record-errors.ts'
import { RunLoop, type RunOptions } from './delivery/run-loop.ts'
import {
  batchSource,
  messageSource,
  type PartitionStream,
  RecordStream,
  type StreamSource,
} from './delivery/streams.ts'
import { Engine, noGroupError, notAssignedError } from './engine.ts'
import { type ConsumerEventName, type ConsumerEvents, EventHub } from './events.ts'
import { checkTarget } from './fetch/start-offsets.ts'
import type { TopicPartition } from './group/assignors/partitions.ts'
import { checkIterable } from './handler-options.ts'
import { type ConsumerHealth, healthOf, type PartitionLag, partitionLag } from './health.ts'
import { type Batch, type Message, ownerOf } from './message.ts'
import type { OwnedPartition } from './owned-partition.ts'
import type { SeekTarget } from './partition-overrides.ts'
import { type PartitionOverrides, Pauses, type TopicPartitions } from './partition-overrides.ts'
import { CloseDeadlines, closeTimeoutMs, finishOtherHandlers } from './shutdown.ts'
import { consumerCommitter } from './transaction-committer.ts'

/** Options of a call that can be aborted. */
export interface SignalOptions {
  readonly signal?: AbortSignal | undefined
}

/** Options of `Consumer.groupMetadata`. */
export interface GroupMetadataOptions extends SignalOptions {
  /**
   * The message or batch whose offsets the transaction will commit. If the consumer has lost that
   * partition since the delivery, `groupMetadata` rejects with ILLEGAL_GENERATION. The coordinator
   * cannot make this check, because a member that has rejoined has a valid generation again.
   */
  readonly of?: Message<unknown, unknown> | Batch<unknown, unknown> | undefined
}

/**
 * The key of the package-internal `Consumer` method that closes the consumer without waiting for
 * the handler that called it.
 */
export const closeWithoutCaller = Symbol('closeWithoutCaller')

/** The key of the package-internal method that returns whether a partition waits for its turn. */
export const hasQueuedPartition = Symbol('hasQueuedPartition')

/**
 * Consumes messages with `run`, or by iterating over `messages`, `batches` or `partitions`. Only
 * one of these can be active at a time. The first call connects and joins the group. By default,
 * processed offsets are committed periodically, on revocation and on close, which gives
 * at-least-once delivery.
 *
 * A handler that never returns blocks its partition and one of the `concurrency` slots of `run`. A
 * rebalance that revokes the partition waits almost `rebalanceTimeoutMs` for the handler, then
 * continues. Later commits from that handler are rejected, and the partition's next owner receives
 * the message again. `handlerTimeoutMs` ends the wait for such a handler.
 */
export class Consumer<K = Buffer, V = Buffer> implements AsyncDisposable {
  readonly #core: ClientCore
  readonly #options: ResolvedConsumerOptions<K, V>
  readonly #events: EventHub
  readonly #recordErrors: RecordErrors
  readonly #overrides: PartitionOverrides = { pauses: new Pauses(), seeks: new Map() }
  #topics: readonly (string | RegExp)[]
  #engine: Engine<K, V> | undefined
  /** The deadlines of the `stop` or `close` that is in progress. Only one runs at a time. */
  #deadlines = new CloseDeadlines()
  #stopped: Promise<void> | undefined
  #failure: KafkaError | undefined
  #isClosed = false
  #isConsuming = false

  /** Takes ownership of `core`. Throws ERR_INVALID_ARGUMENT for invalid options. */
  constructor(core: ClientCore, options: ConsumerOptions<K, V>) {
    this.#core = core
    this.#options = resolveConsumerOptions(options)
    this.#topics = this.#options.topics
    this.#events = new EventHub(core.env.log)
    this.#recordErrors = new RecordErrors(core, this.#options, this.#events)
    if (core.scope.signal.aborted) this.#isClosed = true
    else core.scope.signal.addEventListener('abort', this.#onCoreClosed, { once: true })
  }

  /** The `groupId` option of this consumer. */
  get groupId(): string | undefined {
    return this.#options.groupId
  }

  /** Connects to the cluster. Optional: the consumer connects automatically on first use. */
  async connect(options: SignalOptions = {}): Promise<void> {
    checkOptions('consumer.connect', options)
    this.#checkOpen()
    await this.#core.metadata.refresh(options.signal)
  }

  /**
   * Replaces the subscription. On a running consumer this triggers a rebalance. Resolves when the
   * new topics' metadata is loaded, without waiting for their assignment.
   */
  async subscribe(subscription: { readonly topics: readonly (string | RegExp)[] }): Promise<void> {
    checkOptions('consumer.subscribe', subscription)
    this.#checkOpen()
    const { partitions = 'all' } = this.#options
    if (partitions !== 'all') throw invalid('cannot subscribe: partitions are assigned manually')
    checkDeadLetterTopic(this.#options, subscription.topics)
    this.#topics = subscription.topics
    await this.#engine?.subscribe(subscription.topics)
  }

  /**
   * Passes messages to the handler until the consumer is stopped, then resolves. Rejects only on a
   * fatal error. To wait until the consumer has joined its group, use `joined`.
   */
  async run(options: RunOptions<K, V>): Promise<void> {
    checkOptions('consumer.run', options)
    const limits = this.#batchLimitsOf(options)
    if (this.#engine?.handlers.hasCalledStop === true && !this.#isClosed) {
      await this.#stopFor(closeTimeoutMs, { abandonsCaller: true })
    }
    const engine = this.#begin(limits)
    const abort = new AbortController()
    const onEnd = (): void => abort.abort()
    let loop: RunLoop<K, V> | undefined
    const onAbort = (): void => {
      loop?.interrupt()
      // A partial batch would count as interrupted, so leave it to the next owner.
      engine.setBatchLimits(undefined)
      // A `stop` or `close` that is in progress has its own timeout.
      if (this.#stopped === undefined) void this.#stopWithin(closeTimeoutMs)
    }
    const { signal } = options
    try {
      const { delivery } = engine
      const deps = {
        core: engine.core,
        options: this.#options,
        delivery,
        batchSize: limits?.size,
        attempts: engine.attempts,
        handlers: engine.handlers,
        events: this.#events,
        recordErrors: this.#recordErrors,
      }
      loop = new RunLoop(deps, options, abort.signal)
      engine.deliveryEnd.signal.addEventListener('abort', onEnd)
      signal?.addEventListener('abort', onAbort)
      if (signal?.aborted === true) onAbort()
      // Race against `engine.stopped`, so that `run` ends after `close` even if a handler hangs.
      await Promise.race([loop.run(), engine.stopped])
    } catch (error) {
      const fatal = KafkaError.is(error) ? error : handlerError(error)
      engine.failed(fatal)
      // A stop that is in progress must not wait for partial batches: no loop is left to take them.
      engine.setBatchLimits(undefined)
      if (this.#options.hooks !== undefined) await this.#stopped
      throw fatal
    } finally {
      engine.deliveryEnd.signal.removeEventListener('abort', onEnd)
      signal?.removeEventListener('abort', onAbort)
      abort.abort()
      engine.setBatchLimits(undefined)
      this.#isConsuming = false
    }
    if (signal?.aborted === true) await this.stop()
    await this.#finishStopOfHandler(engine)
    if (engine.failure !== undefined) throw engine.failure
  }

  /**
   * Iterates over the messages of all assigned partitions. Requesting the next message marks the
   * previous one as processed. Leaving the loop or aborting `signal` does not mark the current
   * message, which is therefore redelivered unless it was committed. With automatic commits,
   * `pipeline` of node:stream rejects this iterator, because a stream buffers messages.
   */
  messages(options: SignalOptions = {}): AsyncIterableIterator<Message<K, V>, undefined> {
    checkOptions('consumer.messages', options)
    return this.#stream(engine => messageSource(engine.delivery), options)
  }

  /** Like `messages`, but yields batches, each with fetched messages of one partition. */
  batches(
    options: SignalOptions & ConsumerBatchOptions = {},
  ): AsyncIterableIterator<Batch<K, V>, undefined> {
    checkOptions('consumer.batches', options)
    const { maxBytesPerPartition } = this.#options
    const limits = batchLimitsOf(options)
    const sourceOf = ({ delivery }: Engine<K, V>) =>
      batchSource(delivery, maxBytesPerPartition, limits?.size)
    return this.#stream(sourceOf, options, limits)
  }

  /**
   * Yields each partition as it is assigned, as an iterable of its messages that ends when the
   * partition is revoked. If you leave a partition's loop early, the partition is yielded again.
   */
  partitions(options: SignalOptions = {}): AsyncIterableIterator<PartitionStream<K, V>, undefined> {
    checkOptions('consumer.partitions', options)
    return this.#stream(engine => {
      const { clock } = this.#core.env
      return new PartitionStreams(engine, this.#recordErrors, clock, options.signal)
    }, options)
  }

  /**
   * Commits the given offsets (each the next offset to read), or all processed offsets by default.
   * Resolves when the coordinator has stored them. Retries for up to a minute.
   */
  async commit(offsets?: readonly OffsetToCommit[], options: SignalOptions = {}): Promise<void> {
    checkOptions('consumer.commit', options)
    const { signal } = options
    for (const { offset } of offsets ?? []) checkTarget({ offset })
    await unlessAborted(this.#requireEngine('commit').commit(offsets), signal)
  }

  /**
   * Returns the group metadata that a transactional producer needs to commit this consumer's
   * offsets (KIP-447). If the consumer is rejoining its group, this method waits for the join.
   *
   * A message handler can safely await this method during a rebalance. Revoking a partition waits
   * for running handlers, but this method does not wait for the revocation, so there is no
   * deadlock.
   */
  async groupMetadata(options: GroupMetadataOptions = {}): Promise<ConsumerGroupMetadata> {
    checkOptions('consumer.groupMetadata', options)
    const { of, signal } = options
    // This method must work while the consumer is closing, because handlers that are still running
    // need it to commit their transactions.
    const { committer, waiters } = this.#engine ?? this.#requireEngine('groupMetadata')
    const { groupId } = this.#options
    if (committer === undefined || groupId === undefined) throw noGroupError()
    const owner = of?.[ownerOf]()
    for (;;) {
      if (owner?.state === 'removed') throw notAssignedError(owner)
      const { identity, groupInstanceId } = committer
      if (identity !== undefined) return { groupId, ...identity, groupInstanceId }
      await waiters.until(() => committer.identity !== undefined, signal)
    }
  }

  /** @internal */
  [committerFor](partitions: readonly TopicPartition[]): Committer {
    return consumerCommitter(this.#engine ?? this.#requireEngine('sendOffsets'), partitions)
  }

  /** @private */
  [hasQueuedPartition](): boolean {
    return this.#engine?.delivery.hasQueued ?? false
  }

  /**
   * Moves a partition's position and discards its prefetched records. If the partition is not
   * assigned yet, the seek takes effect when it is. It is discarded once
   * the member has joined its group without that partition.
   */
  seek(target: TopicPartition & SeekTarget): void {
    this.#checkOpenOrFlushing()
    checkTarget(target)
    if (this.#engine !== undefined) this.#engine.seek(target)
    else this.#overrides.seeks.set(`${target.topic}-${target.partition}`, target)
  }

  /**
   * Pauses delivery from these partitions, including those that are assigned only later. Handlers
   * that are already running are not interrupted.
   */
  pause(topicPartitions: readonly TopicPartitions[]): void {
    for (const each of topicPartitions) checkOptions('consumer.pause', each)
    this.#setPaused(topicPartitions, true)
  }

  /** Resumes delivery, also of single partitions of a paused topic. Does nothing once closed. */
  resume(topicPartitions: readonly TopicPartitions[]): void {
    for (const each of topicPartitions) checkOptions('consumer.resume', each)
    if (!this.#isClosed) this.#setPaused(topicPartitions, false)
  }

  /** Returns the assigned partitions that are paused. */
  paused(): TopicPartition[] {
    return this.#list(({ fetch }) => fetch.isPaused)
  }

  /** The partitions that this consumer currently owns. */
  assignment(): TopicPartition[] {
    return this.#list(({ state }) => state === 'active')
  }

  /**
   * Joins the group if necessary. Resolves when the consumer has an assignment (possibly empty) and
   * knows each partition's start offset, so it will receive every message produced afterwards.
   * Rejects with the consumer's fatal error, or with ERR_ABORTED.
   */
  async joined(options: SignalOptions = {}): Promise<void> {
    checkOptions('consumer.joined', options)
    await this.#start().joined(options.signal)
  }

  /**
   * Resolves when the consumer has processed every message that its assigned partitions held at the
   * time of this call. This method does not start consuming, so also use `run` or an iterator.
   * Messages before its start do not count; see `fromBeginning`. Rejects with the consumer's fatal
   * error, with ERR_ABORTED, or with UNKNOWN_TOPIC_OR_PARTITION if none of a group's topics exists.
   */
  async caughtUp(options: SignalOptions = {}): Promise<void> {
    checkOptions('consumer.caughtUp', options)
    await caughtUp(this.#start(), options.signal)
  }

  /** Returns the consumer's current state for health checks. See `ConsumerHealth`. */
  health(): ConsumerHealth {
    const state = this.#isClosed ? 'closed' : this.#failure === undefined ? undefined : 'failed'
    return healthOf(this.#engine, state, this.#options.isReadCommitted)
  }

  /** Returns the consumer lag of each assigned partition, in messages, as of the last fetch. */
  lag(): PartitionLag[] {
    return partitionLag(this.#engine, this.#options.isReadCommitted)
  }

  /** Adds a listener for an event. */
  on<E extends ConsumerEventName>(name: E, listener: (event: ConsumerEvents[E]) => void): this {
    this.#events.on(name, listener)
    return this
  }

  /** Removes a listener that `on` added. */
  off<E extends ConsumerEventName>(name: E, listener: (event: ConsumerEvents[E]) => void): this {
    this.#events.off(name, listener)
    return this
  }

  /**
   * Stops the consumer gracefully. The consumer waits for running handlers, commits their offsets,
   * ends `run` and the iterators, and leaves the group. It can be run again afterwards.
   *
   * A handler may await `stop`. To avoid a deadlock, the promise then resolves early, as soon as
   * all other handlers have returned and their offsets are committed. The consumer finishes
   * stopping after the calling handler returns. The offset of that handler's message is committed
   * unless the handler throws.
   */
  async stop(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    checkOptions('consumer.stop', options)
    const { timeoutMs = closeTimeoutMs } = options
    const engine = this.#engine
    await this.#stopFor(timeoutMs, {})
    if (engine?.stopFailure !== undefined) throw engine.stopFailure
  }

  /**
   * Stops the consumer like `stop`, then closes its connections. Safe to call more than once. Waits
   * at most `timeoutMs` (default: 10 s) for handlers and brokers. Both reject with ERR_HANDLER if a
   * rebalance hook fails meanwhile.
   */
  async close(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    checkOptions('consumer.close', options)
    const { timeoutMs = closeTimeoutMs } = options
    this.#isClosed = true
    const engine = this.#engine
    await this.#stopFor(timeoutMs, { afterwards: this.#dispose })
    if (engine?.stopFailure !== undefined) throw engine.stopFailure
  }

  /**
   * Works like `close`, except when a message handler calls it. In that case `close` resolves
   * early, and the consumer finishes closing after the handler returns. This method instead closes
   * the consumer fully without waiting for the handler. The offset of the handler's message is not
   * committed.
   */
  async [closeWithoutCaller](timeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#stopFor(timeoutMs, { afterwards: this.#dispose, abandonsCaller: true })
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  readonly #dispose = once(async () => {
    this.#core.scope.signal.removeEventListener('abort', this.#onCoreClosed)
    await this.#core[Symbol.asyncDispose]()
    this.#events.clear()
  })

  readonly #onCoreClosed = (): void => {
    this.#isClosed = true
    void this.#stopFor(0, {})
  }

  /**
   * Stops the consumer, and normally resolves when it has stopped. Suppose that a message handler
   * awaits this method while the consumer is waiting for that handler to return. Neither could
   * finish, so in that case the promise resolves before the consumer has fully stopped.
   */
  async #stopFor(
    timeoutMs: number,
    how: { readonly afterwards?: () => Promise<void>; readonly abandonsCaller?: boolean },
  ): Promise<void> {
    const engine = this.#engine
    const callers = engine?.handlers.noteStopCallers() ?? []
    const stopped = this.#stopWithin(timeoutMs).then(how.afterwards)
    if (engine === undefined || callers.length === 0) return stopped
    const { abandonsCaller = false } = how
    const others = finishOtherHandlers(engine, callers, closeTimeoutMs, abandonsCaller)
    await Promise.race([stopped, others])
    let isAwaitedByCaller = false
    for (const { partition, willReturn } of callers) {
      if (abandonsCaller || !willReturn) engine.handlers.abandon(partition)
      else if (partition.isBusy) isAwaitedByCaller = true
    }
    if (!isAwaitedByCaller) await stopped
  }

  async #stopWithin(timeoutMs: number): Promise<void> {
    const engine = this.#engine
    if (engine === undefined) return
    // With several callers, the earliest deadline applies.
    using _limit = this.#deadlines.limit(this.#core.env.clock, timeoutMs)
    if (this.#stopped === undefined) {
      // Set `#stopped` first: abort listeners on the handlers' signals may call `stop` again.
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#stopped = promise
      resolve(this.#stop(engine))
    }
    await this.#stopped
  }

  /**
   * If a message handler has called `stop`, waits until the consumer has fully stopped. A `stop`
   * call from a handler resolves early, because the consumer cannot finish stopping until the
   * handler returns. So `run` and the iterators call this method to wait for the rest of the
   * shutdown. They also wait for rebalance hooks, whose resources the caller may close next.
   */
  async #finishStopOfHandler(engine: Engine<K, V>): Promise<void> {
    if (this.#engine === engine && engine.handlers.hasCalledStop) await this.stop()
    else if (this.#engine === engine && this.#options.hooks !== undefined) await this.#stopped
  }

  async #stop(engine: Engine<K, V>): Promise<void> {
    try {
      await engine.stop(this.#deadlines)
    } finally {
      this.#engine = undefined
      this.#failure = engine.failure
      this.#stopped = undefined
      this.#deadlines = new CloseDeadlines()
      this.#isConsuming = false
      this.#events.emit('stop', { error: engine.failure })
    }
  }

  #setPaused(topicPartitions: readonly TopicPartitions[], isPaused: boolean): void {
    this.#checkOpenOrFlushing()
    this.#overrides.pauses.set(topicPartitions, isPaused)
    this.#engine?.assignment.applyPauses()
  }

  #start(): Engine<K, V> {
    this.#checkOpen()
    if (this.#engine !== undefined) return this.#engine
    const { partitions = 'all' } = this.#options
    if (partitions === 'all' && this.#topics.length === 0) {
      throw invalid('no topics are subscribed: set the topics option or call subscribe()')
    }
    this.#failure = undefined
    const engine = new Engine(
      this.#core,
      this.#options,
      this.#topics,
      this.#events,
      this.#overrides,
    )
    this.#engine = engine
    // A failed consumer must release its partitions to the other members.
    engine.onFailed = () => {
      this.#failure = engine.failure
      void this.#stopFor(closeTimeoutMs, {})
    }
    engine.start()
    const { deadLetters } = this.#recordErrors
    if (deadLetters) engine.core.scope.spawn('dead-letter topic', each => deadLetters.check(each))
    return engine
  }

  #begin(limits: BatchLimits | undefined): Engine<K, V> {
    const engine = this.#start()
    if (this.#isConsuming) throw invalid('run() or an iterator is already active on this consumer')
    if (engine.stopping.signal.aborted)
      throw invalid('cannot consume while the consumer is stopping')
    this.#isConsuming = true
    engine.setBatchLimits(limits)
    return engine
  }

  #stream<T>(
    sourceOf: (engine: Engine<K, V>) => StreamSource<T>,
    { signal }: SignalOptions,
    limits?: BatchLimits,
  ): RecordStream<T> {
    checkIterable(this.#options.handling)
    const engine = this.#begin(limits)
    const source = sourceOf(engine)
    this.#core.env.probe?.watch(source, this.#options.groupId)
    return new RecordStream<T>(source, {
      clock: this.#core.env.clock,
      recordErrors: this.#recordErrors,
      handlers: engine.handlers,
      consumer: this.#options,
      beforeReturn: () => this.#finishStopOfHandler(engine),
      stopSignal: engine.deliveryEnd.signal,
      failure: () => engine.failure,
      signal,
      onFatal: error => engine.failed(KafkaError.is(error) ? error : handlerError(error)),
      onEnd: () => {
        engine.setBatchLimits(undefined)
        this.#isConsuming = false
      },
    })
  }

  #list(isWanted: (partition: OwnedPartition<K, V>) => boolean): TopicPartition[] {
    const owned = [...(this.#engine?.owned.values() ?? [])].filter(isWanted)
    return owned.map(({ topic, partition }) => ({ topic, partition }))
  }

  #requireEngine(what: string): Engine<K, V> {
    this.#checkOpenOrFlushing()
    if (this.#engine !== undefined) return this.#engine
    throw invalid(`${what} requires a running consumer`)
  }

  #batchLimitsOf(run: RunOptions<K, V>): BatchLimits | undefined {
    // An instance of a class with a method `eachBatch` may have a field `size` of its own.
    if (Object.getPrototypeOf(Object.getPrototypeOf(run) ?? run) !== null) return undefined
    if (run.eachBatch !== undefined) return batchLimitsOf(run)
    if ((run.size ?? run.maxWait) !== undefined) {
      this.#core.env.log.warn('size and maxWait are ignored with eachMessage; use eachBatch')
    }
    return undefined
  }

  #checkOpenOrFlushing(): void {
    if (this.#engine?.flushesOnStop !== true) this.#checkOpen()
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new KafkaError('ERR_CLOSED', 'the consumer was closed')
  }
}

function handlerError(cause: unknown): KafkaError {
  return new KafkaError('ERR_HANDLER', messageOf(cause), { cause, fatal: true })
}
