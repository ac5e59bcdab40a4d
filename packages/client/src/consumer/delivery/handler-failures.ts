// Responds to a handler of `Consumer.run` that has thrown: with a retry after a back-off, a dead
// letter or a fatal error.

import { inspect } from 'node:util'
import { backoffMs } from '@klamm/base'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import type { ResolvedConsumerOptions } from '../consumer-options.ts'
import type { EventHub } from '../events.ts'
import type { Message } from '../message.ts'
import type { OwnedPartition } from '../owned-partition.ts'
import { DeadLetterPostponed } from './dead-letters.ts'
import type { Delivery } from './delivery.ts'
import type { MessageAttempts } from './message-attempts.ts'
import type { RecordErrors } from './record-errors.ts'
import { isFatal, outageWaitMs, requestedWaitMs, retryWaitMs } from './retry-policy.ts'

/** The wait after a dead letter could not be written. */
const postponementMs = 15_000

export interface FailureDependencies<K, V> {
  readonly core: ClientCore
  readonly options: ResolvedConsumerOptions<K, V>
  readonly delivery: Delivery<K, V>
  readonly events: EventHub
  readonly recordErrors: RecordErrors
  /** Undefined without the option `attempts`. */
  readonly attempts: MessageAttempts | undefined
}

interface Restart {
  readonly restarts: number
  /** Undefined if the consumer gives up. */
  readonly waitMs: number | undefined
}

export class HandlerFailures<K, V> {
  readonly #deps: FailureDependencies<K, V>
  readonly #signal: AbortSignal
  /**
   * The monotonic times of the recent failures that count toward `restart`, in ms. They are kept by
   * `topic-partition`, because an outage fails every partition once in each round of retries.
   */
  readonly #crashes = new Map<string, number[]>()

  constructor(deps: FailureDependencies<K, V>, signal: AbortSignal) {
    this.#deps = deps
    this.#signal = signal
  }

  /**
   * Resolves with true if the only one of `messages` has become a dead letter. Otherwise they will
   * be redelivered. `messages` is empty if the error has another cause. Rejects if it is fatal.
   */
  async handle(
    partition: OwnedPartition<K, V>,
    messages: readonly Message<K, V>[],
    error: unknown,
  ): Promise<boolean> {
    const { core, options, attempts } = this.#deps
    const { clock, random } = core.env
    const { retry } = options.handling
    const [message] = messages
    if (!attempts || !retry || !message || isFatal(error) || this.#hasStopped(partition)) {
      partition.rewind()
      // A handler that throws after its signal aborted does not count as failed.
      if (!this.#hasStopped(partition)) this.#restart(partition, error)
      return false
    }
    const { key, fetch } = partition
    // The handler may have committed the message before it threw.
    const isAlone = messages.length === 1 && fetch.position <= message.offset
    const failures = attempts.failed(key, isAlone ? message.offset : undefined)
    const waitMs = isAlone
      ? retryWaitMs(retry, failures, error, clock.wallMs(), random)
      : (requestedWaitMs(error, clock.wallMs()) ?? 0)
    if (waitMs === undefined) return await this.#giveUp(partition, message, error, failures)
    partition.rewind()
    attempts.backOff(key, fetch.position, clock.monotonicMs() + waitMs)
    this.#report(partition, error, failures, false)
    this.#logRetry(partition, { offset: message.offset, failures, waitMs, error })
    return false
  }

  /** Blocks the partition and returns true if the back-off of its next message has not ended. */
  backsOff(partition: OwnedPartition<K, V>): boolean {
    const { attempts, core, delivery } = this.#deps
    const atMs = attempts?.retryAtMs(partition.key, partition.fetch.position)
    const waitMs = atMs === undefined ? 0 : Math.ceil(atMs - core.env.clock.monotonicMs())
    if (waitMs > 0) delivery.block(partition, waitMs)
    return waitMs > 0
  }

  /** Whether the error of a dead letter's write only blocks the partition, which was rewound. */
  postpones({ key, fetch }: OwnedPartition<K, V>, error: unknown): boolean {
    if (!(error instanceof DeadLetterPostponed)) return false
    const { attempts, core } = this.#deps
    attempts?.backOff(key, fetch.position, core.env.clock.monotonicMs() + postponementMs)
    return true
  }

  async #giveUp(
    partition: OwnedPartition<K, V>,
    message: Message<K, V>,
    cause: unknown,
    failures: number,
  ): Promise<boolean> {
    const { options, recordErrors } = this.#deps
    const details = { topic: message.topic, partition: message.partition, cause }
    const text = textOf(cause)
    const error = new KafkaError('ERR_HANDLER', text, details)
    const failure = partition.reader.failureOf(message, error)
    this.#report(partition, cause, failures, options.deadLetterTopic === undefined)
    try {
      if (options.deadLetterTopic === undefined) {
        const at = `${partition.key} at offset ${message.offset}`
        const problem = `the handler failed its last attempt (${failures}) in ${at}: ${text}`
        const advice = 'set deadLetterTopic to continue after such a message'
        throw new KafkaError('ERR_HANDLER', `${problem}; ${advice}`, { ...details, fatal: true })
      }
      // Undefined after a seek, which decides where to continue.
      if (failure === undefined) return false
      const signal = AbortSignal.any([this.#signal, partition.abort.signal])
      await recordErrors.handleExhausted(failure, failures, signal)
      return true
    } catch (fatal) {
      partition.rewind()
      if (this.#hasStopped(partition) || this.postpones(partition, fatal)) return false
      throw fatal
    }
  }

  /** Throws if the limit of `retryFor` or `restart` is exceeded. */
  #restart(partition: OwnedPartition<K, V>, error: unknown): void {
    const { options, delivery, attempts } = this.#deps
    const { retryForMs, restart } = options
    const { restarts, waitMs } = restart
      ? this.#countRestart(partition, restart)
      : this.#timeFailure(partition, error, retryForMs)
    this.#report(partition, error, restarts, waitMs === undefined || isFatal(error))
    if (isFatal(error)) throw error
    if (waitMs === undefined) {
      const at = `${partition.key} at offset ${partition.fetch.position}`
      const advice =
        '. To continue after a message that keeps failing, set the consumer options attempts and ' +
        'deadLetterTopic, or subscribe with defineTopic'
      const problem = restart
        ? `the handler threw ${restarts} times, exceeding restart.maxRestarts; the last failure was in ${at}`
        : `the handler failed for good in ${at}, in attempt ${restarts} with a retryFor of ${retryForMs} ms: ${textOf(error)}`
      const message = attempts ? problem : problem + advice
      const where = { topic: partition.topic, partition: partition.partition }
      throw new KafkaError('ERR_HANDLER', message, { ...where, cause: error, fatal: true })
    }
    this.#logRetry(partition, { restarts, waitMs, error })
    delivery.block(partition, waitMs)
  }

  #countRestart(
    { key }: OwnedPartition<K, V>,
    { maxRestarts, windowMs }: Record<'maxRestarts' | 'windowMs', number>,
  ): Restart {
    const { core } = this.#deps
    const nowMs = core.env.clock.monotonicMs()
    const recent = this.#crashes.get(key)?.filter(atMs => nowMs - atMs < windowMs)
    const restarts = (recent?.length ?? 0) + 1
    this.#crashes.set(key, [...(recent ?? []), nowMs])
    if (restarts > maxRestarts) return { restarts, waitMs: undefined }
    return { restarts, waitMs: backoffMs(core.options.retry, restarts, core.env.random) }
  }

  #timeFailure(partition: OwnedPartition<K, V>, error: unknown, retryForMs: number): Restart {
    const { env, options } = this.#deps.core
    const nowMs = env.clock.monotonicMs()
    const { position, isPaused } = partition.fetch
    const earlier = partition.failures?.position === position ? partition.failures : undefined
    const [count, firstMs] = [(earlier?.count ?? 0) + 1, earlier?.firstMs ?? nowMs]
    partition.failures = isPaused ? undefined : { position, count, firstMs }
    const policy = { retryForMs, backoff: options.retry }
    const series = { count, elapsedMs: nowMs - firstMs }
    const waitMs = outageWaitMs(policy, series, error, env.clock.wallMs(), env.random)
    return { restarts: count, waitMs }
  }

  #hasStopped(partition: OwnedPartition<K, V>): boolean {
    return partition.abort.signal.aborted || this.#signal.aborted
  }

  #logRetry({ topic, partition }: OwnedPartition<K, V>, fields: Record<string, unknown>): void {
    const { log } = this.#deps.core.env
    log.warn('a handler threw; retrying after a backoff', { topic, partition, ...fields })
  }

  #report(owned: OwnedPartition<K, V>, error: unknown, restarts: number, isFatal: boolean): void {
    const { core, options, events } = this.#deps
    const { topic, partition } = owned
    events.emit('crash', { error, topic, partition, restarts, isFatal })
    const { clientId, diagnostics } = core
    diagnostics.crash.publish({ clientId, groupId: options.groupId, error, restarts })
  }
}

function textOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : inspect(thrown, { depth: 1 })
}
