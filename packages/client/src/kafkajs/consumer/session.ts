// One `run` of a KafkaJS consumer: a consumer of ours at work until it is stopped or crashes for
// good, begun again after crashes that pass.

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
import { foreverMs, type RetryOptions, waitBefore } from '../retries.ts'
import { kafkaJsErrorOf } from '../translation.ts'
import { tellEvents } from './consumer-events.ts'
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
  /** It has crashed and does not begin again. */
  readonly onOver: () => void
}

/** Within it handlers may throw `retries` times before the consumer crashes, in ms. */
const crashWindowMs = 600_000

export class Session {
  readonly consumer: OurConsumer
  readonly progress: Progress
  readonly #options: SessionOptions
  #isStopped = false
  #hasReportedStop = false
  /** Resolves when no handler is at work; what follows a crash may stop the consumer itself. */
  #idle: Promise<void> = Promise.resolve()

  /** The session owns the core from then on. Throws our KafkaError. */
  constructor(options: SessionOptions) {
    this.#options = options
    const { core, retry, events } = options
    const restart = { maxRestarts: retry.retries ?? 5, windowMs: crashWindowMs }
    this.consumer = new OurConsumer(core, { ...options.consumer, restart })
    const nowMs = (): number => core.env.clock.monotonicMs()
    this.progress = new Progress(nowMs())
    const { groupId, topics = [] } = options.consumer
    const named = topics.filter(topic => typeof topic === 'string')
    tellEvents(this.consumer, { groupId, topics: named, events, progress: this.progress, nowMs })
  }

  /** Resolves when the group was joined, or that failed; what failed is told by `CRASH`. */
  async start(): Promise<void> {
    const over = this.#consume()
    await Promise.race([this.consumer.joined().catch(() => {}), over])
  }

  /**
   * Waits for handlers at work, commits, leaves the group, and closes the connections. Resolves
   * earlier for a handler that calls it, as the `close` of our consumer does.
   */
  async stop(): Promise<void> {
    this.#isStopped = true
    const closed = this.consumer.close({ timeoutMs: foreverMs })
    // Handlers have all the time they take, as with KafkaJS; after them brokers have not. A failure
    // is reported by `closed`.
    this.#idle.then(() => this.consumer.close()).catch(() => {})
    await closed
    if (this.#hasReportedStop) return
    this.#hasReportedStop = true
    this.#options.events.emit('consumer.stop', null)
  }

  /** Stops within `timeoutMs`, without waiting for a handler that calls it. */
  async stopWithoutCaller(timeoutMs: number): Promise<void> {
    this.#isStopped = true
    await this.consumer[closeWithoutCaller](timeoutMs)
  }

  async #consume(): Promise<void> {
    const { core, events, run: config } = this.#options
    const { consumer, progress } = this
    const { clock } = core.env
    const run = runOptions({ consumer, progress, events, config, clock })
    for (;;) {
      events.emit('consumer.connect', null)
      const running = consumer.run(run)
      this.#idle = running.catch(() => {})
      try {
        await running
        return
      } catch (thrown) {
        if (this.#isStopped) return
        const waitMs = await this.#crashed(thrown)
        if (waitMs === undefined) return
        // Disposed of when it is stopped meanwhile.
        const isOver = await clock.sleep(waitMs, core.scope.signal).then(
          () => this.#isStopped,
          () => true,
        )
        if (isOver) return
      }
    }
  }

  /** How long to wait before it begins again, in ms; undefined when it does not. */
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
      // Whoever is told may begin anew at once.
      this.#isStopped = true
      onOver()
      await this.consumer.close()
    }
    events.emit('consumer.crash', { error, groupId, restart })
    if (!restart) return undefined
    const { retryTime } = error as { readonly retryTime?: number }
    return retryTime ?? waitBefore(retry, 0)
  }

  /** What a handler threw is the `cause`, as in KafkaJS. */
  #errorOf(thrown: unknown): KafkaJSError {
    if (!KafkaError.is(thrown) || thrown.code !== 'ERR_HANDLER') return kafkaJsErrorOf(thrown)
    const { cause } = thrown
    const given = typeof cause === 'object' && cause !== null ? (cause as Error) : String(cause)
    if (isUnrecoverable(cause)) return new KafkaJSNonRetriableError(given, { cause })
    const { retries: retryCount = 5 } = this.#options.retry
    const retryTime = waitBefore(this.#options.retry, retryCount)
    return new KafkaJSNumberOfRetriesExceeded(given, { retryCount, retryTime })
  }

  async #mayRestart(error: KafkaJSError): Promise<boolean> {
    if (!(error.retriable || error instanceof KafkaJSNumberOfRetriesExceeded)) return false
    const { restartOnFailure } = this.#options.retry
    try {
      return (await restartOnFailure?.(error)) ?? true
    } catch (failure) {
      this.#options.logger.error('restartOnFailure failed: going on', { error: String(failure) })
      return true
    }
  }
}
