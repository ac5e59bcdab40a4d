// The public share consumer: a member of a share group (KIP-932).

import type { Buffer } from 'node:buffer'
import { once } from '@klamm/base/env'
import type { SignalOptions } from '../consumer/consumer.ts'
import { RunSignal } from '../consumer/delivery/run-signal.ts'
import { EventHub } from '../consumer/events.ts'
import { checkIterable, type Handling, refusePipeline } from '../consumer/handler-options.ts'
import type { ClientCore } from '../core.ts'
import { abortedError, invalid, KafkaError } from '../errors.ts'
import { checkOptions, positiveInt32 } from '../option-checks.ts'
import { ShareEngine } from './share-engine.ts'
import type { ShareConsumerEvents } from './share-events.ts'
import type { ShareMessage } from './share-message.ts'
import {
  checkCloseTimeout,
  resolveRunOptions,
  resolveShareOptions,
  type ShareConsumerOptions,
  type ShareRunOptions,
} from './share-options.ts'

/** How long `close` waits for handlers by default, in ms. */
const closeTimeoutMs = 10_000

/**
 * Consumes topics as a queue: the members of a share group read the same partitions, and each
 * message is locked for one member until it is acknowledged. Delivery is at least once, in no
 * guaranteed order. Start a share consumer with `run` or `messages`. It runs until it is closed,
 * and cannot be restarted.
 */
export class ShareConsumer<K = Buffer, V = Buffer> implements AsyncDisposable {
  readonly groupId: string
  readonly #core: ClientCore
  readonly #events: EventHub<ShareConsumerEvents<K, V>>
  readonly #engine: ShareEngine<K, V>
  readonly #handling: Handling
  readonly #closed = Promise.withResolvers<void>()
  #failure: KafkaError | undefined
  #isStarted = false
  #isConsuming = false
  #isIterated = false
  #isClosing = false

  /** Takes ownership of `core`. Throws ERR_INVALID_ARGUMENT for invalid options. */
  constructor(core: ClientCore, options: ShareConsumerOptions<K, V>) {
    const resolved = resolveShareOptions(options)
    this.groupId = resolved.groupId
    this.#core = core
    this.#handling = resolved.handling
    this.#events = new EventHub(core.env.log)
    this.#engine = new ShareEngine(core, resolved, this.#events, error => {
      if (this.#isClosing) return
      this.#failure = error
      void this.close()
    })
    if (core.scope.signal.aborted) this.#onCoreClosed()
    else core.scope.signal.addEventListener('abort', this.#onCoreClosed, { once: true })
  }

  /**
   * Joins the group and passes messages to the handler. Resolves when the consumer has closed, and
   * rejects only on a fatal error, which also closes it.
   */
  async run(options: ShareRunOptions<K, V>): Promise<void> {
    checkOptions('shareConsumer.run', options)
    const handling = resolveRunOptions(options)
    this.#start()
    if (this.#isConsuming) throw invalid('run() or messages() is already active on this consumer')
    this.#isConsuming = true
    const [{ signal }, runSignal] = [options, new RunSignal()]
    const eachMessage = async (message: ShareMessage<K, V>): Promise<void> => {
      if (!(await runSignal.interrupts(() => handling.eachMessage(message)))) return
      // This rejects if the handler has acknowledged the message.
      message.release({ attempted: false }).catch(() => {})
    }
    const isWatched = signal !== undefined && handling.autoAccept && !this.#isIterated
    this.#engine.slots.open(isWatched ? { ...handling, eachMessage } : handling)
    this.#engine.wake()
    const onAbort = (): void => {
      runSignal.onAbort()
      void this.close()
    }
    signal?.addEventListener('abort', onAbort)
    if (signal?.aborted === true) onAbort()
    await this.#closed.promise
    signal?.removeEventListener('abort', onAbort)
    if (this.#failure !== undefined) throw this.#failure
  }

  /**
   * Iterates over messages, one at a time. If the loop body does not acknowledge a message itself,
   * the message is accepted when the loop requests the next one, or released when the loop exits.
   * Exiting the loop also closes the consumer. Once `signal` has aborted, such a message is always
   * released, and the delivery does not count as an attempt. `pipeline` of node:stream rejects this
   * iterator, because a stream buffers messages.
   */
  messages(options: SignalOptions = {}): AsyncGenerator<ShareMessage<K, V>, void> {
    return refusePipeline(this.#messages(options))
  }

  async *#messages(options: SignalOptions): AsyncGenerator<ShareMessage<K, V>, void> {
    checkOptions('shareConsumer.messages', options)
    const { signal } = options
    checkIterable(this.#handling)
    let next = Promise.withResolvers<[ShareMessage<K, V>, () => void] | undefined>()
    const eachMessage = (message: ShareMessage<K, V>): Promise<void> =>
      new Promise(resolve => next.resolve([message, resolve]))
    this.#isIterated ||= !this.#isConsuming
    const running = this.run({ eachMessage, signal })
    let hasEnded = false
    const end = (): void => {
      hasEnded = true
      next.resolve(undefined)
    }
    running.then(end, end)
    for (let item = await next.promise; item !== undefined; item = await next.promise) {
      const [message, done] = item
      next = Promise.withResolvers()
      let isLeaving = true
      try {
        yield message
        isLeaving = false
      } finally {
        // `release` rejects if the body of the application's `for await` loop has already
        // acknowledged the message in another way.
        const isAborted = signal?.aborted === true
        if (isLeaving || isAborted) message.release({ attempted: !isAborted }).catch(() => {})
        const closed = isLeaving ? this.close() : undefined
        done()
        await closed
      }
      if (hasEnded) break
    }
    await running
  }

  /**
   * Joins the group if necessary, and resolves when the consumer has been assigned partitions.
   * Rejects with the consumer's fatal error, ERR_CLOSED or ERR_ABORTED.
   */
  async joined(options: SignalOptions = {}): Promise<void> {
    checkOptions('shareConsumer.joined', options)
    const { signal } = options
    for (this.#start(); !this.#engine.hasPartitions; this.#checkOpen()) {
      await this.#engine.changed.wait(undefined, signal).catch((error: unknown) => {
        throw signal?.aborted === true ? abortedError(signal) : error
      })
    }
  }

  /** Stops fetching and starts no more handlers. Running handlers keep their locks. */
  pause(): void {
    this.#setPaused(true)
  }

  /** Delivers messages again after `pause`. */
  resume(): void {
    this.#setPaused(false)
  }

  /** Changes the `concurrency` of `run`. Lowering it does not interrupt running handlers. */
  setConcurrency(concurrency: number): void {
    this.#checkOpen()
    if (!this.#isConsuming || this.#isIterated) {
      throw invalid('setConcurrency() must be called after run(); it does not apply to messages()')
    }
    this.#engine.slots.setConcurrency(positiveInt32('concurrency', concurrency))
    this.#engine.wake()
  }

  /** Adds a listener for an event. */
  on<E extends keyof ShareConsumerEvents>(
    name: E,
    listener: (event: ShareConsumerEvents<K, V>[E]) => void,
  ): this {
    this.#events.on(name, listener)
    return this
  }

  /** Removes a listener that `on` added. */
  off<E extends keyof ShareConsumerEvents>(
    name: E,
    listener: (event: ShareConsumerEvents<K, V>[E]) => void,
  ): this {
    this.#events.off(name, listener)
    return this
  }

  /**
   * Stops fetching, waits for running handlers, sends the last acknowledgements and leaves the
   * group. It is safe to call `close` more than once.
   *
   * If messages are still being processed after `timeoutMs`, their signals are aborted and the
   * messages will be redelivered; Klamm does not count the interrupted delivery. `close` then waits
   * at most one more second for the brokers. The default timeout is 10 s.
   *
   * If a handler awaits `close`, the two wait for each other until the timeout expires.
   */
  async close(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    checkOptions('shareConsumer.close', options)
    const { timeoutMs = closeTimeoutMs } = options
    checkCloseTimeout(timeoutMs)
    this.#isClosing = true
    this.#engine.limitStop(timeoutMs)
    await this.#close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  readonly #close = once(async () => {
    // An event listener or a message handler may call `close()` while `ShareEngine` is in the
    // middle of an operation. Let that operation return before stopping the engine.
    await Promise.resolve()
    try {
      await this.#engine.stop()
      this.#core.scope.signal.removeEventListener('abort', this.#onCoreClosed)
      await this.#core[Symbol.asyncDispose]()
    } finally {
      this.#events.clear()
      this.#closed.resolve()
    }
  })

  readonly #onCoreClosed = (): void => void this.close({ timeoutMs: 0 })

  #setPaused(isPaused: boolean): void {
    this.#checkOpen()
    this.#engine.slots.isPaused = isPaused
    this.#engine.wake()
  }

  #start(): void {
    this.#checkOpen()
    if (!this.#isStarted) this.#engine.start()
    this.#isStarted = true
  }

  #checkOpen(): void {
    if (!this.#isClosing) return
    throw this.#failure ?? new KafkaError('ERR_CLOSED', 'the share consumer was closed')
  }
}
