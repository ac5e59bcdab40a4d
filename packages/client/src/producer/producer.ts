// The public producer. It turns messages into `SendCall`s and submits them to `Intake`, which adds
// their records to batches. `Sender` delivers the batches.

import { transient } from '@klamm/base'
import { Deadline, once } from '@klamm/base/env'
import { RepeatedCheck } from '@klamm/base/options'
import type { ClientCore } from '../core.ts'
import type { SendEvent } from '../diagnostics.ts'
import { abortedError, invalid, KafkaError } from '../errors.ts'
import { retrying } from '../network/retry.ts'
import { checkOptions, refusal } from '../option-checks.ts'
import { Accumulator } from './accumulator/accumulator.ts'
import { type BatchBytes, batchSinks } from './batch-bytes.ts'
import { Flushes } from './flushes.ts'
import { Intake } from './intake.ts'
import {
  isSerialized,
  type ProducerBatch,
  type ProducerMessage,
  type ProducerRecord,
  type RawData,
  type RecordMetadata,
  type SendOptions,
  type SendSettings,
  type SingleRecord,
} from './messages.ts'
import { PreparingSends } from './preparing-sends.ts'
import type { ProducerOptions } from './producer-options.ts'
import { type ResolvedProducerOptions, resolveProducerOptions } from './resolve-options.ts'
import type { SendCall } from './send-call.ts'
import { SendCallFactory } from './send-call-factory.ts'
import { Sender } from './sender.ts'
import type {
  Transaction,
  TransactionOptions,
  TransactionScope,
} from './transaction/transaction.ts'
import { TransactionDriver } from './transaction/transaction-driver.ts'
import { Transactions } from './transaction/transactions.ts'

/** Options of closing a client. */
export interface CloseOptions {
  /** How long to keep delivering pending records, in ms. Default: 30 s. */
  readonly timeoutMs?: number | undefined
}

/** Names the method with which a pipeline waits for a serializer outside a transaction. */
export const recoverSerializers = Symbol('recoverSerializers')

/** Batches of several partitions share a request up to this size. */
const maxRequestBytes = 1024 * 1024

const checks = {
  record: new RepeatedCheck('producer.send'),
  options: new RepeatedCheck('producer.send', 1),
}

/**
 * Sends records to topics. The records of each partition are stored in the order of the `send()`
 * calls. Every promise from `send()` eventually settles: on acknowledgement, on an error, at the
 * delivery timeout, or on `close()`.
 */
export class Producer<K = RawData, V = RawData> implements AsyncDisposable {
  readonly #core: ClientCore
  readonly #options: ResolvedProducerOptions
  readonly #calls: SendCallFactory<K, V>
  readonly #flushes = new Flushes()
  readonly #intake: Intake
  readonly #sender: Sender
  /** Undefined unless a serializer has an asynchronous step. */
  readonly #preparing: PreparingSends<K, V> | undefined
  /** This field and `#transactions` are undefined without a `transactionalId`. */
  readonly #driver: TransactionDriver | undefined
  readonly #transactions: Transactions<K, V> | undefined
  #isClosed = false
  #closeTimeoutMs = 30_000
  readonly #close = once(() => this.#shutDown())

  /**
   * Takes ownership of `core`, and does not connect yet. Throws ERR_INVALID_ARGUMENT if an option
   * is invalid.
   */
  constructor(core: ClientCore, given: ProducerOptions<K, V> = {}) {
    const { env, options: coreOptions } = core
    const options = resolveProducerOptions(given, env.random.fork('producer'))
    const onReady = (): void => this.#sender.wake()
    const driver =
      options.transactions &&
      new TransactionDriver({
        core,
        settings: options.transactions,
        onIdentity: identity => accumulator.setProducerId(identity),
        onAdmitted: onReady,
      })
    const accumulator: Accumulator<BatchBytes, SendCall> = new Accumulator({
      ...options,
      sinks: batchSinks<SendCall>(),
      random: env.random.fork('retries'),
      maxRequestBytes: Math.max(maxRequestBytes, options.batchBytes),
      retry: coreOptions.retry,
      admits: driver?.admits,
      forgotten: driver?.forgotten,
    })
    this.#core = core
    this.#options = options
    this.#calls = new SendCallFactory(given, options)
    if ((given.key?.prepareSerialize ?? given.value?.prepareSerialize) !== undefined) {
      this.#preparing = new PreparingSends(core, given, options, this.#flushes)
    }
    this.#intake = new Intake({ core, accumulator, options, onReady })
    this.#sender = new Sender({
      core,
      accumulator,
      flushes: this.#flushes,
      intake: this.#intake,
      transactions: driver,
    })
    this.#driver = driver
    this.#transactions = driver && this.#openTransactions(driver)
    const { signal } = core.scope
    if (signal.aborted) this.#abandon()
    else signal.addEventListener('abort', () => this.#abandon())
  }

  /**
   * Connects now, and rejects with ERR_CONNECTION if no broker is reachable. Calling this method is
   * optional: the first `send()` also connects, and waits for brokers to become available. A
   * transactional producer fences earlier producers with the same transactional id now, instead of
   * at its first transaction.
   */
  async connect(given: SendOptions = {}): Promise<void> {
    checkOptions('producer.connect', given)
    const { signal } = given
    this.#throwIfClosed()
    const { env, metadata, options, scope, problem } = this.#core
    await metadata.refresh(signal)
    if (this.#driver !== undefined)
      return await this.#driver.ready(options.requestTimeoutMs, signal)
    if (!this.#options.isIdempotent) return
    const deadlineMs = env.clock.monotonicMs() + options.requestTimeoutMs
    const closed = scope.signal
    await retrying(env, { retry: options.retry, deadlineMs, signal, closed, problem }, () => {
      return this.#sender.requestProducerId(signal ?? scope.signal)
    })
  }

  /**
   * Sends messages to one topic. Resolves with each message's partition and offset, in message
   * order, once all are acknowledged. If any message fails, rejects with the first failure after
   * all messages have settled; the other messages may have been stored. If the error is
   * ERR_SERIALIZATION, ERR_INVALID_ARGUMENT or ERR_BUFFER_FULL, nothing was sent.
   */
  send(record: ProducerRecord<K, V>, options: SendOptions = {}): Promise<RecordMetadata[]> {
    return this.#driver === undefined ? this.#send(record, options) : outsideTransaction()
  }

  /**
   * Like `send()`, but for several topics. The results are in the order in which the topics and
   * their messages were given.
   */
  sendBatch(batch: ProducerBatch<K, V>, options: SendOptions = {}): Promise<RecordMetadata[]> {
    return this.#driver === undefined ? this.#sendBatch(batch, options) : outsideTransaction()
  }

  /**
   * Sends one message and resolves with that message's result. Always handle the returned promise.
   * This is easy to forget when sending many messages, and an unhandled rejection terminates the
   * process.
   */
  enqueue(record: SingleRecord<K, V>, options: SendOptions = {}): Promise<RecordMetadata> {
    return this.send(
      { ...settingsIn(record), topic: record.topic, messages: [record] },
      options,
    ).then(([metadata]) => metadata as RecordMetadata)
  }

  /**
   * Runs `work` in a transaction, commits when `work` returns, and resolves with its result. If
   * `work` throws or any of its writes fails, aborts the transaction and rejects with that error.
   * ERR_COMMIT_UNKNOWN is the only error after which the transaction may have committed.
   *
   * Concurrent calls take turns, in order. A call waits at most `deliveryTimeoutMs` for its turn.
   * If `work` awaits another transaction of this producer, that call rejects with
   * ERR_INVALID_ARGUMENT.
   */
  async transaction<T>(
    work: (transaction: TransactionScope<K, V>) => T | PromiseLike<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    checkOptions('producer.transaction', options)
    return await this.#requireTransactions().run(work, options)
  }

  /** Like `transaction`, but the caller commits or aborts. */
  async beginTransaction(options: TransactionOptions = {}): Promise<Transaction<K, V>> {
    checkOptions('producer.beginTransaction', options)
    return await this.#requireTransactions().begin(options)
  }

  /**
   * Sends all buffered records without lingering, and resolves once every earlier send has settled.
   * Failures are reported only by the promises of those sends.
   */
  flush(options: SendOptions = {}): Promise<void> {
    const refused = refusal('producer.flush', options)
    if (refused !== undefined) return refused
    const { signal } = options
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    if (signal?.aborted === true) return Promise.reject(abortedError(signal))
    const onAbort = (): void => reject(abortedError(signal as AbortSignal))
    signal?.addEventListener('abort', onAbort, { once: true })
    this.#flushes.flush(() => {
      signal?.removeEventListener('abort', onAbort)
      resolve()
    })
    this.#sender.wake()
    return promise
  }

  /**
   * Stops accepting records, delivers pending records until the timeout, and closes the
   * connections. Sends that are still pending at the timeout reject with ERR_CLOSED. Calling
   * `close()` again waits for the same shutdown. An open transaction is aborted, unless its commit
   * was requested.
   */
  close(options: CloseOptions = {}): Promise<void> {
    const refused = refusal('producer.close', options)
    if (refused !== undefined) return refused
    const { timeoutMs } = options
    if (timeoutMs !== undefined && !this.#isClosed) this.#closeTimeoutMs = timeoutMs
    return this.#close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** @private */
  async [recoverSerializers](signal: AbortSignal): Promise<boolean> {
    return (await this.#preparing?.waiting.recover(signal)) ?? false
  }

  #openTransactions(driver: TransactionDriver): Transactions<K, V> {
    return new Transactions({
      driver,
      timeoutMs: this.#options.deliveryTimeoutMs,
      send: record => this.#send(record, {}),
      sendBatch: batch => this.#sendBatch(batch, {}),
      flush: () => void this.flush(),
      abandon: cause => {
        this.#preparing?.waiting.abandon(cause)
        this.#sender.abandon({ code: cause.code, message: cause.message, cause })
      },
    })
  }

  #requireTransactions(): Transactions<K, V> {
    this.#throwIfClosed()
    if (this.#transactions !== undefined) return this.#transactions
    throw invalid('the producer option transactionalId must be set to use transactions')
  }

  #send(record: ProducerRecord<K, V>, options: SendOptions): Promise<RecordMetadata[]> {
    try {
      this.#throwIfClosed()
      const problem =
        checks.record.unknownOptionOf(record) ?? checks.options.unknownOptionOf(options)
      if (problem !== undefined) throw invalid(problem)
      if (this.#preparing !== undefined && !(isSerialized in record)) {
        const topicMessages = [{ topic: record.topic, messages: record.messages }]
        return this.#sendBatch({ ...settingsIn(record), topicMessages }, options)
      }
      const call = this.#prepare(record.topic, record.messages, record, true)
      return this.#start([call], call, options.signal)
    } catch (error) {
      return Promise.reject(error)
    }
  }

  async #sendBatch(batch: ProducerBatch<K, V>, options: SendOptions): Promise<RecordMetadata[]> {
    checkOptions('producer.sendBatch', batch, options)
    if (batch.topicMessages.length > 0) this.#throwIfClosed()
    const { signal } = options
    if (this.#preparing === undefined) return await this.#sendNow(batch, signal, undefined)
    const calledAtMs = this.#core.env.clock.monotonicMs()
    return await this.#preparing.run(batch.topicMessages, signal, topicMessages =>
      this.#sendNow({ ...batch, topicMessages }, signal, calledAtMs),
    )
  }

  async #sendNow(
    batch: ProducerBatch<K, V>,
    signal: AbortSignal | undefined,
    calledAtMs: number | undefined,
  ): Promise<RecordMetadata[]> {
    const calls = batch.topicMessages.map(({ topic, messages }) => {
      return this.#prepare(topic, messages, batch, batch.topicMessages.length === 1, calledAtMs)
    })
    const results = await Promise.allSettled(calls.map(call => this.#start(calls, call, signal)))
    const stored: RecordMetadata[] = []
    for (const result of results) {
      if (result.status === 'rejected') throw result.reason
      for (const metadata of result.value) stored.push(metadata)
    }
    return stored
  }

  #prepare(
    topic: string,
    messages: readonly ProducerMessage<K, V>[],
    settings: SendSettings,
    isOnlyCall: boolean,
    calledAtMs?: number,
  ): SendCall {
    const { clock } = this.#core.env
    return this.#calls.make(topic, messages, settings, {
      nowMs: calledAtMs ?? clock.monotonicMs(),
      wallMs: clock.wallMs(),
      isOnlyCall,
      onOver: this.#onOver,
      explain: this.#core.problem.explain,
    })
  }

  /**
   * `together` lists all `SendCall`s of the same `send()` or `sendBatch()`, one per topic entry.
   */
  #start(
    together: readonly SendCall[],
    call: SendCall,
    signal: AbortSignal | undefined,
  ): Promise<RecordMetadata[]> {
    const { producerSend } = this.#core.diagnostics
    if (call.count === 0) return Promise.resolve([])
    if (!producerSend.hasSubscribers) return this.#submit(together, call, signal)
    const { clientId } = this.#core
    const event: SendEvent = { clientId, topic: call.topic, messages: call.count, headers: {} }
    return producerSend.tracePromise(() => {
      call.addHeaders(event.headers)
      return this.#submit(together, call, signal)
    }, event)
  }

  #submit(
    together: readonly SendCall[],
    call: SendCall,
    signal: AbortSignal | undefined,
  ): Promise<RecordMetadata[]> {
    // `sendBatch()` creates one `SendCall` per topic entry. If the buffer was full when the first
    // entry was submitted, the promises of all entries have already been rejected.
    if (call.isOver) return call.promise
    call.generation = this.#flushes.begun()
    if (signal !== undefined) this.#listen(call, signal)
    if (call.isOver) return call.promise
    const bytes = call === together[0] ? together.reduce((sum, one) => sum + one.bytes, 0) : 0
    if (bytes > 0 && this.#intake.refuses(bytes)) {
      const { maxBufferedBytes } = this.#options
      for (const one of together) {
        const message = `the producer buffer is full (maxBufferedBytes: ${maxBufferedBytes})`
        one.end(new KafkaError('ERR_BUFFER_FULL', message, { topic: one.topic, retriable: true }))
      }
    } else if (!call.isOver) this.#intake.submit(call)
    call.keepBytes()
    return call.promise
  }

  #listen(call: SendCall, signal: AbortSignal): void {
    const onAbort = (): void => {
      const options = { cause: signal.reason, mayBeStored: call.next > 0 }
      call.end(new KafkaError('ERR_ABORTED', `sending to ${call.topic} was aborted`, options))
      this.#sender.aborted()
    }
    if (signal.aborted) {
      onAbort()
      return
    }
    signal.addEventListener('abort', onAbort)
    call.stopListening = transient(() => signal.removeEventListener('abort', onAbort))
  }

  readonly #onOver = (call: SendCall): void => {
    call.stopListening?.()
    if (call.generation !== undefined) this.#flushes.ended(call.generation)
  }

  #throwIfClosed(): void {
    if (this.#isClosed) throw closedError()
  }

  async #shutDown(): Promise<void> {
    this.#isClosed = true
    const { clock } = this.#core.env
    using deadline = new Deadline(clock, this.#closeTimeoutMs, 'closing the producer')
    try {
      if (this.#transactions !== undefined)
        await this.#transactions.close(closedError(), deadline.signal)
      await this.flush({ signal: deadline.signal })
      await this.#sender.confirmReceipt(deadline.signal)
    } catch (error) {
      if (!KafkaError.is(error)) throw error // `#abandon` rejects each unsent call.
    }
    this.#abandon()
    await this.#core[Symbol.asyncDispose]()
  }

  /** Fails all pending sends; records in flight may or may not be stored. */
  #abandon(): void {
    this.#isClosed = true
    this.#preparing?.waiting.abandon(closedError())
    this.#driver?.fail(closedError())
    this.#sender.abandon({ code: 'ERR_CLOSED', message: 'the producer was closed' })
    this.#sender[Symbol.dispose]()
    this.#intake[Symbol.dispose]()
  }
}

function closedError(): KafkaError {
  return new KafkaError('ERR_CLOSED', 'the producer was closed', { fatal: true })
}

function outsideTransaction(): Promise<never> {
  const problem = 'a producer with a transactionalId can send only inside a transaction'
  return Promise.reject(invalid(`${problem}: use producer.transaction(tx => tx.send(...))`))
}

function settingsIn({ acks, compression }: SendSettings): SendSettings {
  return { acks, compression }
}
