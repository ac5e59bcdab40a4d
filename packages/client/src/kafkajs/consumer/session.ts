// `Session` holds the state of one `run` call of a KafkaJS consumer. It runs Klamm's own consumer
// until the session is stopped or the consumer crashes permanently, and restarts the consumer after
// retriable crashes.

import { closeWithoutCaller, Consumer as OurConsumer } from '../../consumer/consumer.ts'
import type { ConsumerOptions } from '../../consumer/consumer-options.ts'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import {
  type KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSNumberOfRetriesExceeded,
} from '../errors.ts'
import type { ConsumerPayloads } from '../event-payloads.ts'
import type { Events } from '../events.ts'
import type { Logger } from '../logger.ts'
import { backoffAfter, foreverMs, type RetryOptions } from '../retries.ts'
import { kafkaJsErrorOf } from '../translation.ts'
import { forwardEvents } from './consumer-events.ts'
import { isUnrecoverable, runOptions } from './handlers.ts'
import { Progress } from './progress.ts'
import type { ConsumerRunConfig } from './run-config.ts'

interface SessionOptions {
  readonly core: ClientCore
  readonly consumer: ConsumerOptions & { readonly groupId: string }
  readonly retry: RetryOptions
  readonly run: ConsumerRunConfig
  readonly events: Events<ConsumerPayloads>
  readonly logger: Logger
  /** Called after a crash from which the session does not restart. */
  readonly onOver: () => void
}

/**
 * The time window for counting handler errors, in ms. The consumer crashes if its handlers throw
 * more than `retries` times within it.
 */
const crashWindowMs = 600_000

export class Session {
  readonly consumer: OurConsumer
  readonly progress: Progress
  readonly #options: SessionOptions
  #isStopped = false
  #hasReportedStop = false
  /**
   * Resolves when no handler is running. It does not wait for crash handling, which may itself call
   * `stop`.
   */
  #idle: Promise<void> = Promise.resolve()

  /**
   * The session owns `options.core` and closes it when it ends. Errors are thrown as KafkaError,
   * not as KafkaJS error classes.
   */
  constructor(options: SessionOptions) {
    this.#options = options
    const { core, retry, events } = options
    const restart = { maxRestarts: retry.retries ?? 5, windowMs: crashWindowMs }
    // A KafkaJS program has no option to turn these warnings off. It gets `StuckHandlers`.
    const quiet = { slowHandlerMs: Infinity, allowQueueTopics: true }
    this.consumer = new OurConsumer(core, { ...options.consumer, restart, ...quiet })
    const nowMs = (): number => core.env.clock.monotonicMs()
    this.progress = new Progress(nowMs())
    const { groupId, topics = [] } = options.consumer
    const named = topics.filter(topic => typeof topic === 'string')
    forwardEvents(this.consumer, { groupId, topics: named, events, progress: this.progress, nowMs })
  }

  /**
   * Resolves once joining the group has succeeded or failed; the `CRASH` event reports failures.
   */
  async start(): Promise<void> {
    const over = this.#consume()
    await Promise.race([this.consumer.joined().catch(() => {}), over])
  }

  /**
   * Waits for running handlers, commits offsets, leaves the group, and closes the connections. A
   * handler may await this method. The promise then resolves without waiting for that handler.
   */
  async stop(): Promise<void> {
    this.#isStopped = true
    const closed = this.consumer.close({ timeoutMs: foreverMs })
    // The `close` call above has no timeout, because KafkaJS lets handlers take as long as they
    // need. The rest of the shutdown should have a timeout. So when the handlers have finished,
    // call `close` again with its default timeout. The earlier of the two deadlines applies. Ignore
    // an error from the second call, because the first call rejects too.
    this.#idle.then(() => this.consumer.close()).catch(() => {})
    await closed
    if (this.#hasReportedStop) return
    this.#hasReportedStop = true
    this.#options.events.emit('consumer.stop', null)
  }

  /** Stops within `timeoutMs`. If a handler calls this method, that handler is not waited for. */
  async stopWithoutCaller(timeoutMs: number): Promise<void> {
    this.#isStopped = true
    await this.consumer[closeWithoutCaller](timeoutMs)
  }

  async #consume(): Promise<void> {
    const { core, events, run: config } = this.#options
    const { consumer, progress } = this
    const { clock } = core.env
    const { groupId } = this.#options.consumer
    const run = runOptions({ core, groupId, consumer, progress, events, config, clock })
    for (;;) {
      events.emit('consumer.connect', null)
      const running = consumer.run(run)
      // The error is handled below.
      this.#idle = running.catch(() => {})
      try {
        await running
        return
      } catch (thrown) {
        if (this.#isStopped) return
        const waitMs = await this.#crashed(thrown)
        if (waitMs === undefined) return
        // Stopping the session disposes of the `ClientCore`, which aborts this sleep.
        const isOver = await clock.sleep(waitMs, core.scope.signal).then(
          () => this.#isStopped,
          () => true,
        )
        if (isOver) return
      }
    }
  }

  /** Handles a crash. Returns the delay before restarting in ms, or undefined for no restart. */
  async #crashed(thrown: unknown): Promise<number | undefined> {
    const { consumer, events, logger, retry, onOver } = this.#options
    const { groupId } = consumer
    const error = this.#errorOf(thrown)
    logger.error(`Crash: ${error.name}: ${error.message}`, { groupId, stack: error.stack })
    await this.consumer.stop()
    if (this.#isStopped) return undefined
    events.emit('consumer.stop', null)
    events.emit('consumer.disconnect', null)
    const restart = await this.#mayRestart(error)
    if (!restart) {
      // Clean up first: a `CRASH` listener may call `run` again immediately.
      this.#isStopped = true
      onOver()
      await this.consumer.close()
    }
    events.emit('consumer.crash', { error, groupId, restart })
    if (!restart) return undefined
    const { retryTime } = error as { readonly retryTime?: number }
    return retryTime ?? backoffAfter(retry, 0)
  }

  /**
   * Converts the error that crashed the consumer to a KafkaJS error. An error thrown by a handler
   * becomes the `cause`, as in KafkaJS.
   */
  #errorOf(thrown: unknown): KafkaJSError {
    if (!KafkaError.is(thrown) || thrown.code !== 'ERR_HANDLER') return kafkaJsErrorOf(thrown)
    const { cause } = thrown
    const given = typeof cause === 'object' && cause !== null ? (cause as Error) : String(cause)
    if (isUnrecoverable(cause)) return new KafkaJSNonRetriableError(given, { cause })
    const { retries: retryCount = 5 } = this.#options.retry
    const retryTime = backoffAfter(this.#options.retry, retryCount)
    return new KafkaJSNumberOfRetriesExceeded(given, { retryCount, retryTime })
  }

  async #mayRestart(error: KafkaJSError): Promise<boolean> {
    if (!(error.retriable || error instanceof KafkaJSNumberOfRetriesExceeded)) return false
    const { restartOnFailure } = this.#options.retry
    try {
      return (await restartOnFailure?.(error)) ?? true
    } catch (failure) {
      this.#options.logger.error('restartOnFailure threw; restarting the consumer', {
        error: String(failure),
      })
      return true
    }
  }
}
