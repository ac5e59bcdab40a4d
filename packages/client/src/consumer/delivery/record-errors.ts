// Handles unreadable records: applies `onRecordError` and writes to the dead-letter topic.

import {
  BatchBuilder,
  errorCodes,
  errorNameOf,
  Produce,
  type RecordHeader,
  zeroUuid,
} from '@klamm/protocol'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import { retrying } from '../../network/retry.ts'
import type { ResolvedConsumerOptions } from '../consumer-options.ts'
import type { EventHub } from '../events.ts'
import { isRecordErrorAction, type RecordFailure } from './record-failure.ts'

/** The last Produce version that identifies topics by name. */
const lastVersionByName = 12

const produceTimeoutMs = 30_000

export class RecordErrors {
  readonly #core: ClientCore
  readonly #options: Pick<
    ResolvedConsumerOptions<unknown, unknown>,
    'onRecordError' | 'deadLetterTopic'
  >
  readonly #events: EventHub

  constructor(
    core: ClientCore,
    options: Pick<ResolvedConsumerOptions<unknown, unknown>, 'onRecordError' | 'deadLetterTopic'>,
    events: EventHub,
  ) {
    this.#core = core
    this.#options = options
    this.#events = events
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
      error,
    })
    if (action === 'deadLetter') await this.#writeDeadLetter(failure, signal)
  }

  /** Writes the dead letter with `acks=all`, so it is replicated before the record is skipped. */
  async #writeDeadLetter(failure: RecordFailure, signal: AbortSignal): Promise<void> {
    const { deadLetterTopic } = this.#options
    if (deadLetterTopic === undefined) {
      throw new KafkaError(
        'ERR_INVALID_ARGUMENT',
        'deadLetterTopic must be set to use the deadLetter action',
        { fatal: true },
      )
    }
    const { env, options, metadata, brokers } = this.#core
    const deadlineMs = env.clock.monotonicMs() + produceTimeoutMs
    await retrying(env, { retry: options.retry, deadlineMs, signal }, async () => {
      const topic = await metadata.topic(deadLetterTopic, { signal })
      // Each source partition maps to one dead-letter partition, which preserves order.
      const index = failure.partition % topic.partitions.length
      const leaderId = topic.partitions[index]?.leaderId ?? -1
      if (leaderId < 0) throw noLeaderError(deadLetterTopic)
      const records = [deadLetterOf(failure, env.clock.wallMs())]
      const partitionData = [{ index, records }]
      const body = {
        transactionalId: null,
        acks: -1,
        timeoutMs: options.requestTimeoutMs,
        topicData: [{ name: deadLetterTopic, topicId: zeroUuid, partitionData }],
      }
      const request = { signal, maxVersion: lastVersionByName }
      const response = await brokers.request(leaderId, Produce, body, request)
      const code = response.responses[0]?.partitionResponses[0]?.errorCode ?? -1
      if (code === errorCodes.NONE) return
      metadata.invalidate(deadLetterTopic)
      const name = errorNameOf(code)
      const message = `writing to the dead-letter topic failed: ${name}`
      throw new KafkaError(name, message, { topic: deadLetterTopic })
    })
  }
}

/**
 * Builds the record batch for the dead-letter topic. The batch's one record has the original key,
 * value and headers, plus headers that describe the error and where the original record came from.
 */
function deadLetterOf(failure: RecordFailure, wallMs: number): Uint8Array {
  const { topic, partition, offset, error, key, value, headers, timestamp } = failure
  const text = new TextEncoder()
  const added: RecordHeader[] = [
    { key: 'klamm.topic', value: text.encode(topic) },
    { key: 'klamm.partition', value: text.encode(`${partition}`) },
    { key: 'klamm.offset', value: text.encode(`${offset}`) },
    { key: 'klamm.error', value: text.encode(`${error.code}: ${error.message}`) },
  ]
  const builder = new BatchBuilder({ initialBytes: 1_024 + (value?.length ?? 0) })
  const at = timestamp >= 0 && Number.isSafeInteger(timestamp) ? timestamp : wallMs
  builder.append({ key, value, timestamp: at, headers: [...headers, ...added] })
  return builder.build({})
}

function noLeaderError(topic: string): KafkaError {
  const message = `the target partition of dead-letter topic ${topic} has no leader`
  return new KafkaError('LEADER_NOT_AVAILABLE', message, { topic })
}
