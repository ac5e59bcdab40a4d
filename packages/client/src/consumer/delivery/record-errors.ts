// Handles the records that cannot be processed: applies `onRecordError` to unreadable ones, and
// turns messages that have failed their last attempt into dead letters.

import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import type { ResolvedConsumerOptions } from '../consumer-options.ts'
import type { EventHub } from '../events.ts'
import { DeadLetters } from './dead-letters.ts'
import { isRecordErrorAction, type RecordFailure } from './record-failure.ts'

type Options = Pick<
  ResolvedConsumerOptions<unknown, unknown>,
  'onRecordError' | 'deadLetterTopic' | 'handling' | 'groupId'
>

export const deadLetterWarningIntervalMs = 10_000

export class RecordErrors {
  readonly deadLetters: DeadLetters | undefined
  readonly #core: ClientCore
  readonly #options: Options
  readonly #events: EventHub
  /** The dead letters since the last warning. Undefined if that is long enough ago. */
  #unlogged: number | undefined

  constructor(core: ClientCore, options: Options, events: EventHub) {
    this.#core = core
    this.#options = options
    this.#events = events
    const { deadLetterTopic, handling } = options
    if (deadLetterTopic === undefined) return
    if (handling.retry === undefined && ['fail', 'skip'].includes(options.onRecordError as string))
      core.env.log.warn(
        "deadLetterTopic is ignored without attempts or onRecordError: 'deadLetter'",
      )
    this.deadLetters = new DeadLetters(core, deadLetterTopic, handling.retry !== undefined)
  }

  /** Resolves when the record may be skipped. Rejects if the failure is fatal. */
  async handle(failure: RecordFailure, signal: AbortSignal): Promise<void> {
    const { onRecordError } = this.#options
    const decided =
      typeof onRecordError === 'function' ? await onRecordError(failure) : onRecordError
    // If `onRecordError` returned an invalid action, treat it as `fail`, so that a missing `return`
    // in that callback does not cause records to be skipped.
    const action = isRecordErrorAction(decided) ? decided : 'fail'
    this.#events.emit('recordError', { ...failure, action })
    if (action === 'fail') {
      const { error, topic, partition } = failure
      throw new KafkaError(error.code, error.message, {
        cause: error.cause ?? error,
        fatal: true,
        // Not retriable, because another attempt would read the same bytes.
        retriable: false,
        topic,
        partition,
      })
    }
    const { topic, partition, offset, error } = failure
    this.#core.env.log.warn('skipping unreadable record', {
      topic,
      partition,
      offset,
      action,
      ...(action === 'deadLetter' && { deadLetterTopic: this.#options.deadLetterTopic }),
      error,
    })
    if (action === 'deadLetter') await this.#requireDeadLetters().write(failure, {}, signal)
  }

  /** Resolves when the dead letter is stored. */
  async handleExhausted(
    failure: RecordFailure,
    failures: number,
    signal: AbortSignal,
  ): Promise<void> {
    const { groupId, deadLetterTopic } = this.#options
    const { topic, partition, offset, error } = failure
    const headers = { 'klamm.consumer.group': groupId, 'klamm.failures': failures }
    await this.#requireDeadLetters().write(failure, headers, signal)
    this.#events.emit('recordError', { ...failure, action: 'deadLetter' })
    if (this.#unlogged !== undefined) {
      this.#unlogged += 1
      return
    }
    const { env, scope } = this.#core
    const fields = { groupId, topic, partition, offset, deadLetterTopic, error: error.cause }
    env.log.warn('a message has failed and is now a dead letter', fields)
    this.#unlogged = 0
    scope.spawn('counting dead letters', async closed => {
      // Closing the consumer ends the wait early.
      const clock = env.clock.background ?? env.clock
      await clock.sleep(deadLetterWarningIntervalMs, closed).catch(() => {})
      const suppressed = this.#unlogged
      this.#unlogged = undefined
      const message = `${suppressed} more messages have failed and are now in the deadLetterTopic`
      if (suppressed) env.log.warn(message, { groupId, deadLetterTopic, suppressed })
    })
  }

  #requireDeadLetters(): DeadLetters {
    if (this.deadLetters !== undefined) return this.deadLetters
    const message = 'deadLetterTopic must be set to use the deadLetter action'
    throw new KafkaError('ERR_INVALID_ARGUMENT', message, { fatal: true })
  }
}
