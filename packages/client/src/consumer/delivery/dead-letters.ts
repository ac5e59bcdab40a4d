// Writes to a consumer's `deadLetterTopic`, and creates that topic for its first record.

import { Buffer } from 'node:buffer'
import { LogThrottle } from '@klamm/base/env'
import { BatchBuilder, errorCodes, errorNameOf, Produce, zeroUuid } from '@klamm/protocol'
import { createTopics } from '../../admin/topics.ts'
import type { ClientCore } from '../../core.ts'
import { urgentLog } from '../../env.ts'
import { KafkaError } from '../../errors.ts'
import type { TopicInfo } from '../../metadata/metadata.ts'
import { retrying } from '../../network/retry.ts'
import type { RecordFailure } from './record-failure.ts'

/** The last Produce version that identifies topics by name. */
const lastVersionByName = 12

const produceTimeoutMs = 30_000
const maxErrorLength = 16_384

type AddedHeaders = Readonly<Record<string, string | number | undefined>>

export class DeadLetters {
  readonly #core: ClientCore
  readonly #topic: string
  /** With `attempts`, neither an outage nor the size of a record may end the consumer. */
  readonly #hasAttempts: boolean
  readonly #warnings: LogThrottle

  constructor(core: ClientCore, topic: string, hasAttempts: boolean) {
    this.#core = core
    this.#topic = topic
    this.#hasAttempts = hasAttempts
    this.#warnings = new LogThrottle(core.env.clock, produceTimeoutMs)
  }

  /**
   * Warns if the topic is missing and cannot be created. It is not created yet, because the
   * application may be about to do that with its own configs.
   */
  async check(signal: AbortSignal): Promise<void> {
    const [core, topic] = [this.#core, this.#topic]
    try {
      if ((await core.metadata.topics([topic], { signal })).length > 0) return
      const request = { topics: [{ topic }], validateOnly: true, ifNotExists: true }
      await createTopics(core, request, { signal })
    } catch (error) {
      if (signal.aborted || (KafkaError.is(error) && error.retriable)) return
      const problem = 'the deadLetterTopic is not accessible and cannot be created'
      urgentLog(core.env).warn(`${problem}: create it, and check its ACLs`, { topic, error })
    }
  }

  /** Writes with `acks=all`, so the dead letter is replicated before its record is skipped. */
  async write(failure: RecordFailure, added: AddedHeaders, signal: AbortSignal): Promise<void> {
    try {
      await this.#write(failure, added, signal)
    } catch (error) {
      const isTooLarge = KafkaError.is(error) && error.code.endsWith('_TOO_LARGE')
      if (!isTooLarge || !this.#hasAttempts) throw error
      const { topic, partition, offset } = failure
      const problem = `a record exceeds max.message.bytes of ${this.#topic}`
      const fields = { topic, partition, offset }
      urgentLog(this.#core.env).warn(`${problem}: its dead letter has only its offset`, fields)
      const bare = { ...failure, key: null, value: null, headers: [] }
      await this.#write(bare, { ...added, 'klamm.omitted': 'true' }, signal)
    }
  }

  async #write(failure: RecordFailure, added: AddedHeaders, signal: AbortSignal): Promise<void> {
    const { env, options, metadata, brokers } = this.#core
    const topic = this.#topic
    const overdueAtMs = env.clock.monotonicMs() + produceTimeoutMs
    const deadlineMs = this.#hasAttempts ? undefined : overdueAtMs
    const onRetry = (error: unknown): void => {
      metadata.invalidate(topic)
      if (env.clock.monotonicMs() < overdueAtMs) return
      this.#warnings.log(() =>
        urgentLog(env).warn('cannot write to the deadLetterTopic; retrying', { topic, error }),
      )
    }
    await retrying(env, { retry: options.retry, deadlineMs, signal, onRetry }, async () => {
      const { partitions } = await this.#findOrCreate(signal)
      // Each source partition maps to one dead-letter partition, which preserves order.
      const index = failure.partition % partitions.length
      const leaderId = partitions[index]?.leaderId ?? -1
      if (leaderId < 0) {
        const message = `the target partition of dead-letter topic ${topic} has no leader`
        throw new KafkaError('LEADER_NOT_AVAILABLE', message, { topic })
      }
      const partitionData = [{ index, records: [batchOf(failure, added, env.clock.wallMs())] }]
      const body = {
        transactionalId: null,
        acks: -1,
        timeoutMs: options.requestTimeoutMs,
        topicData: [{ name: topic, topicId: zeroUuid, partitionData }],
      }
      const request = { signal, maxVersion: lastVersionByName }
      const response = await brokers.request(leaderId, Produce, body, request)
      const code = response.responses[0]?.partitionResponses[0]?.errorCode ?? -1
      if (code === errorCodes.NONE) return
      const name = errorNameOf(code)
      throw new KafkaError(name, `writing to the dead-letter topic failed: ${name}`, { topic })
    })
  }

  async #findOrCreate(signal: AbortSignal): Promise<TopicInfo> {
    const [core, topic] = [this.#core, this.#topic]
    const { metadata } = core
    if (!metadata.cached(topic) && (await metadata.topics([topic], { signal })).length === 0) {
      try {
        await createTopics(core, { topics: [{ topic }], ifNotExists: true }, { signal })
      } catch (cause) {
        // This error is retriable: an operator can still create the topic.
        const message = `the dead-letter topic ${topic} does not exist and cannot be created`
        throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', message, { topic, cause })
      }
    }
    return await metadata.topic(topic, { signal })
  }
}

/** The original key, value and headers, plus headers with the error and the record's origin. */
function batchOf(failure: RecordFailure, added: AddedHeaders, wallMs: number): Uint8Array {
  const { topic, partition, offset, error, key, value, headers, timestamp } = failure
  const own = Object.entries({
    'klamm.topic': topic,
    'klamm.partition': partition,
    'klamm.offset': offset,
    'klamm.error': `${error.code}: ${error.message}`.slice(0, maxErrorLength),
    ...added,
  }).flatMap(([key, text]) => (text === undefined ? [] : { key, value: Buffer.from(`${text}`) }))
  const builder = new BatchBuilder({ initialBytes: 1_024 + (value?.length ?? 0) })
  const at = timestamp >= 0 && Number.isSafeInteger(timestamp) ? timestamp : wallMs
  builder.append({ key, value, timestamp: at, headers: [...headers, ...own] })
  return builder.build({})
}
