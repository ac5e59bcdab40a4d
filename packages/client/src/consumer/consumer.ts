// The public class: a member of a consumer group, or a reader of given partitions.

import type { Buffer } from 'node:buffer'
import { once } from '@klamm/base/env'
import type { TopicPartition } from '../assignors/partitions.ts'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { unlessAborted } from '../network/within.ts'
import { caughtUp } from './caught-up.ts'
import type { OffsetToCommit } from './commit-request.ts'
import {
  type ConsumerOptions,
  invalid,
  type ResolvedConsumerOptions,
  resolveConsumerOptions,
} from './consumer-options.ts'
import { Engine } from './engine.ts'
import { type ConsumerEventName, type ConsumerEvents, EventHub } from './events.ts'
import { type ConsumerHealth, healthOf, type PartitionLag, partitionLag } from './health.ts'
import type { Batch, Message } from './message.ts'
import type { OwnedPartition } from './owned-partition.ts'
import { PartitionStreams } from './partition-streams.ts'
import { Patience } from './patience.ts'
import { RecordErrors } from './record-errors.ts'
import { RunLoop, type RunOptions } from './run-loop.ts'
import { checkTarget, type SeekTarget } from './start-offsets.ts'
import {
  batchSource,
  messageSource,
  type PartitionStream,
  RecordStream,
  type Source,
} from './streams.ts'
import { Pauses, type TopicPartitions, type Wishes } from './wishes.ts'

export interface SignalOptions {
  readonly signal?: AbortSignal | undefined
}

/** How long `close` takes at most when it is not told, in ms. */
const closeTimeoutMs = 10_000

/** Names a method for this package only. */
export const closeWithoutCaller = Symbol('closeWithoutCaller')

/**
 * Consumes by `run`, or by iteration over `messages`, `batches` or `partitions`; one of them at a
 * time. It connects and joins its group when the first of them is called. What was done is
 * committed, in the background, on revoke and on close: every message is seen at least once.
 *
 * A handler that never returns holds up its partition, and one of the `concurrency` of `run`. A
 * rebalance that takes the partition away waits for it for nearly `rebalanceTimeoutMs`, then goes
 * on; what the handler commits later is refused, and whoever has the partition then sees the
 * message again.
 */
export class Consumer<K = Buffer, V = Buffer> implements AsyncDisposable {
  readonly #core: ClientCore
  readonly #options: ResolvedConsumerOptions<K, V>
  readonly #events: EventHub
  readonly #recordErrors: RecordErrors
  readonly #wishes: Wishes = { pauses: new Pauses(), seeks: new Map() }
  #topics: readonly (string | RegExp)[]
  #engine: Engine<K, V> | undefined
  /** Of a stop, of which there is one at a time. */
  #patience = new Patience()
  #stopped: Promise<void> | undefined
  #failure: KafkaError | undefined
  #isClosed = false
  #isConsuming = false

  /** The consumer owns the core from then on. Throws ERR_INVALID_ARGUMENT. */
  constructor(core: ClientCore, options: ConsumerOptions<K, V>) {
    this.#core = core
    this.#options = resolveConsumerOptions(options)
    this.#topics = this.#options.topics
    this.#events = new EventHub(core.env.log)
    const { onRecordError, deadLetterTopic } = this.#options
    this.#recordErrors = new RecordErrors(core, { onRecordError, deadLetterTopic }, this.#events)
    if (core.scope.signal.aborted) this.#isClosed = true
    else core.scope.signal.addEventListener('abort', this.#onCoreClosed, { once: true })
  }

  get groupId(): string | undefined {
    return this.#options.groupId
  }

  /** Connects to the cluster, which happens by itself otherwise. */
  async connect(options: SignalOptions = {}): Promise<void> {
    this.#demandOpen()
    await this.#core.metadata.refresh(options.signal)
  }

  /**
   * Replaces the topics. While the consumer runs this makes the group rebalance; resolves when the
   * new topics are known, not when they are assigned.
   */
  async subscribe(subscription: { readonly topics: readonly (string | RegExp)[] }): Promise<void> {
    this.#demandOpen()
    const { partitions = 'all' } = this.#options
    if (partitions !== 'all') throw invalid('a consumer of given partitions does not subscribe')
    this.#topics = subscription.topics
    await this.#engine?.subscribe(subscription.topics)
  }

  /**
   * Hands messages to the handler until it is stopped, then resolves; rejects only by an error
   * after which it cannot go on. Being joined is not waited for: see `joined`.
   */
  async run(options: RunOptions<K, V>): Promise<void> {
    if (this.#engine?.handlers.hasCalledStop === true && !this.#isClosed) {
      await this.#stopFor(closeTimeoutMs, { abandonsCaller: true })
    }
    const engine = this.#begin()
    const abort = new AbortController()
    const onAbort = (): void => abort.abort()
    const { signal } = options
    try {
      const { delivery } = engine
      const deps = {
        core: engine.core,
        options: this.#options,
        delivery,
        handlers: engine.handlers,
        events: this.#events,
        recordErrors: this.#recordErrors,
      }
      const loop = new RunLoop(deps, options, abort.signal)
      engine.stopping.signal.addEventListener('abort', onAbort)
      signal?.addEventListener('abort', onAbort)
      if (signal?.aborted === true) onAbort()
      // A handler that never returns does not hold it up for longer than `close`.
      await Promise.race([loop.go(), engine.over])
    } catch (error) {
      const fatal = KafkaError.is(error) ? error : handlerError(error)
      engine.failed(fatal)
      throw fatal
    } finally {
      engine.stopping.signal.removeEventListener('abort', onAbort)
      signal?.removeEventListener('abort', onAbort)
      abort.abort()
      this.#isConsuming = false
    }
    if (signal?.aborted === true) await this.stop()
    await this.#finishStopOfHandler(engine)
    if (engine.failure !== undefined) throw engine.failure
  }

  /**
   * The messages of all partitions, one after the other. Asking for the next one says that the one
   * before is done; leaving the loop does not: then it comes again, unless it was committed.
   */
  messages(options: SignalOptions = {}): AsyncIterableIterator<Message<K, V>, undefined> {
    return this.#stream(engine => messageSource(engine.delivery), options)
  }

  /** What was fetched of one partition at a time; done as `messages`. */
  batches(options: SignalOptions = {}): AsyncIterableIterator<Batch<K, V>, undefined> {
    const { maxBytesPerPartition } = this.#options
    return this.#stream(engine => batchSource(engine.delivery, maxBytesPerPartition), options)
  }

  /**
   * Each partition as it is assigned, as an iterable of its messages that ends when the partition
   * is taken away. One whose loop was left comes again.
   */
  partitions(options: SignalOptions = {}): AsyncIterableIterator<PartitionStream<K, V>, undefined> {
    return this.#stream(engine => {
      const { clock } = this.#core.env
      return new PartitionStreams(engine, this.#recordErrors, clock, options.signal)
    }, options)
  }

  /**
   * Commits offsets, each the next one to read; everything that was done when left out. Resolves
   * when the coordinator has them; tries for a minute.
   */
  async commit(offsets?: readonly OffsetToCommit[], { signal }: SignalOptions = {}): Promise<void> {
    for (const { offset } of offsets ?? []) checkTarget({ offset })
    await unlessAborted(this.#demandEngine('commit').commit(offsets), signal)
  }

  /**
   * Goes on somewhere else; what was read ahead is dropped. For a partition that is not assigned
   * yet: begins there when it is.
   */
  seek(target: TopicPartition & SeekTarget): void {
    this.#demandOpen()
    checkTarget(target)
    if (this.#engine !== undefined) this.#engine.seek(target)
    else this.#wishes.seeks.set(`${target.topic}-${target.partition}`, target)
  }

  /** Hands out nothing more of these, also when they are assigned later; what is at work ends. */
  pause(topicPartitions: readonly TopicPartitions[]): void {
    this.#setPaused(topicPartitions, true)
  }

  /** Of a topic that is paused, some partitions can be resumed alone. */
  resume(topicPartitions: readonly TopicPartitions[]): void {
    this.#setPaused(topicPartitions, false)
  }

  /** Partitions that are assigned and paused. */
  paused(): TopicPartition[] {
    return this.#list(({ fetch }) => fetch.isPaused)
  }

  assignment(): TopicPartition[] {
    return this.#list(({ state }) => state === 'active')
  }

  /**
   * Joins, if it has not yet; resolves when there is an assignment, perhaps an empty one, and it is
   * known where each partition begins: what is produced from then on will be seen. Rejects with
   * what the consumer failed with, or ERR_ABORTED.
   */
  async joined({ signal }: SignalOptions = {}): Promise<void> {
    await this.#start().joined(signal)
  }

  /**
   * Resolves when everything is done that its partitions had when it was called: by `run` or an
   * iteration, which it does not begin. Rejects as `joined` does.
   */
  async caughtUp({ signal }: SignalOptions = {}): Promise<void> {
    await caughtUp(this.#start(), signal)
  }

  /** How it is, for a health check: see `ConsumerHealth`. */
  health(): ConsumerHealth {
    const state = this.#isClosed ? 'closed' : this.#failure === undefined ? undefined : 'failed'
    return healthOf(this.#engine, state, this.#options.isReadCommitted)
  }

  /** Messages between where it is and the end of each partition, as of the last fetch. */
  lag(): PartitionLag[] {
    return partitionLag(this.#engine, this.#options.isReadCommitted)
  }

  on<E extends ConsumerEventName>(name: E, listener: (event: ConsumerEvents[E]) => void): this {
    this.#events.on(name, listener)
    return this
  }

  off<E extends ConsumerEventName>(name: E, listener: (event: ConsumerEvents[E]) => void): this {
    this.#events.off(name, listener)
    return this
  }

  /**
   * Ends `run` and iterations once handlers at work have ended, commits what they did, and leaves
   * the group. It may be run again afterwards.
   *
   * Awaited by a handler, it resolves once the other handlers have ended and their work is
   * committed. The rest follows when that handler ends: its message is committed unless it throws.
   */
  async stop({ timeoutMs = closeTimeoutMs }: { readonly timeoutMs?: number } = {}): Promise<void> {
    await this.#stopFor(timeoutMs, {})
  }

  /**
   * As `stop`, and closes its connections. May be called again and again; after `timeoutMs` it does
   * not wait any more, neither for handlers nor for brokers.
   */
  async close({ timeoutMs = closeTimeoutMs }: { readonly timeoutMs?: number } = {}): Promise<void> {
    this.#isClosed = true
    await this.#stopFor(timeoutMs, { afterwards: this.#dispose })
  }

  /**
   * As `close`, but complete when it resolves even if a handler calls it. That handler's message is
   * not committed.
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
    void this.stop({ timeoutMs: 0 })
  }

  /** Resolves when the consumer has stopped, or earlier for a handler that it has to wait for. */
  async #stopFor(
    timeoutMs: number,
    how: { readonly afterwards?: () => Promise<void>; readonly abandonsCaller?: boolean },
  ): Promise<void> {
    const engine = this.#engine
    const callers = engine?.handlers.noteStopCallers() ?? []
    const stopped = this.#stopWithin(timeoutMs).then(how.afterwards)
    if (engine === undefined || callers.length === 0) return stopped
    const { abandonsCaller = false } = how
    await Promise.race([stopped, engine.stopOthers(callers, closeTimeoutMs, abandonsCaller)])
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
    // Of several callers, the one with the least time decides.
    using _limit = this.#patience.limit(this.#core.env.clock, timeoutMs)
    if (this.#stopped === undefined) {
      // Set first: stopping aborts the handlers' signals, whose listeners may call `stop` again.
      const { promise, resolve } = Promise.withResolvers<void>()
      this.#stopped = promise
      resolve(this.#stop(engine))
    }
    await this.#stopped
  }

  /** A handler could not await the whole stop, so `run` or its loop does. */
  async #finishStopOfHandler(engine: Engine<K, V>): Promise<void> {
    if (this.#engine === engine && engine.handlers.hasCalledStop) await this.stop()
  }

  async #stop(engine: Engine<K, V>): Promise<void> {
    try {
      await engine.stop(this.#patience)
    } finally {
      this.#engine = undefined
      this.#stopped = undefined
      this.#patience = new Patience()
      this.#isConsuming = false
      this.#events.emit('stop', { error: engine.failure })
    }
  }

  #setPaused(topicPartitions: readonly TopicPartitions[], isPaused: boolean): void {
    this.#demandOpen()
    this.#wishes.pauses.set(topicPartitions, isPaused)
    this.#engine?.assignment.applyPauses()
  }

  #start(): Engine<K, V> {
    this.#demandOpen()
    if (this.#engine !== undefined) return this.#engine
    const { partitions = 'all' } = this.#options
    if (partitions === 'all' && this.#topics.length === 0) {
      throw invalid('nothing is subscribed to: give topics, or call subscribe')
    }
    this.#failure = undefined
    const engine = new Engine(this.#core, this.#options, this.#topics, this.#events, this.#wishes)
    this.#engine = engine
    // Whoever cannot go on must not keep partitions from others.
    engine.onFailed = () => {
      this.#failure = engine.failure
      void this.stop()
    }
    engine.start()
    return engine
  }

  #begin(): Engine<K, V> {
    const engine = this.#start()
    if (this.#isConsuming) throw invalid('it is consumed already: by run or an iteration')
    if (engine.stopping.signal.aborted) throw invalid('the consumer is being stopped')
    this.#isConsuming = true
    return engine
  }

  #stream<T>(
    sourceOf: (engine: Engine<K, V>) => Source<T>,
    { signal }: SignalOptions,
  ): RecordStream<T> {
    const engine = this.#begin()
    return new RecordStream<T>(sourceOf(engine), {
      clock: this.#core.env.clock,
      recordErrors: this.#recordErrors,
      handlers: engine.handlers,
      beforeReturn: () => this.#finishStopOfHandler(engine),
      stopSignal: engine.stopping.signal,
      failure: () => engine.failure,
      signal,
      onFatal: error => engine.failed(KafkaError.is(error) ? error : handlerError(error)),
      onEnd: () => {
        this.#isConsuming = false
      },
    })
  }

  #list(isWanted: (partition: OwnedPartition<K, V>) => boolean): TopicPartition[] {
    const owned = [...(this.#engine?.owned.values() ?? [])].filter(isWanted)
    return owned.map(({ topic, partition }) => ({ topic, partition }))
  }

  #demandEngine(what: string): Engine<K, V> {
    this.#demandOpen()
    if (this.#engine !== undefined) return this.#engine
    throw invalid(`${what} needs a consumer that runs`)
  }

  #demandOpen(): void {
    if (this.#isClosed) throw new KafkaError('ERR_CLOSED', 'the consumer was closed')
  }
}

function handlerError(cause: unknown): KafkaError {
  const why = cause instanceof Error ? cause.message : String(cause)
  return new KafkaError('ERR_HANDLER', why, { cause, fatal: true })
}
