// Writes to a consumer's `deadLetterTopic`, and creates that topic for its first record.

import { Buffer } from 'node:buffer'
import { LogThrottle } from '@klamm/base/env'
import { BatchBuilder, errorCodes, errorNameOf, Metadata, Produce, zeroUuid } from '@klamm/protocol'
import { createTopics } from '../../admin/topics.ts'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import type { TopicInfo } from '../../metadata/metadata.ts'
import { retrying } from '../../network/retry.ts'
import type { RecordFailure } from './record-failure.ts'

/** The last Produce version that identifies topics by name. */
const lastVersionByName = 12

const produceTimeoutMs = 30_000
/** How long a write that can be postponed is retried while it occupies a handler's slot. */
const tryMs = 2_000
const maxErrorLength = 16_384
/** The bit of Write in a topic's authorized operations. */
const writeBit = 1 << 4

/** A dead letter is not compressed, and its record may be old. */
const configs = { 'max.message.bytes': 64 * 2 ** 20, 'message.timestamp.type': 'LogAppendTime' }

/** The dead letter may not be stored. Its record must be read again later. */
export class DeadLetterPostponed extends Error {
  override readonly name = 'DeadLetterPostponed'
}

type AddedHeaders = Readonly<Record<string, string | number | undefined>>

export class DeadLetters {
  readonly #core: ClientCore
  readonly #topic: string
  /** With `attempts`, a failed write must not end the consumer. */
  readonly #hasAttempts: boolean
  readonly #warnings: LogThrottle

  constructor(core: ClientCore, topic: string, hasAttempts: boolean) {
    this.#core = core
    this.#topic = topic
    this.#hasAttempts = hasAttempts
    this.#warnings = new LogThrottle(core.env.clock, produceTimeoutMs)
  }

  /**
   * Warns if the topic cannot be written or created. It is not created yet, because the
   * application may be about to do that with its own configs.
   */
  async check(signal: AbortSignal): Promise<void> {
    const [core, topic] = [this.#core, this.#topic]
    try {
      if ((await core.metadata.topics([topic], { signal })).length > 0)
        return await this.#checkWritable(signal)
      const request = { topics: [{ topic, configs }], validateOnly: true, ifNotExists: true }
      await createTopics(core, request, { signal })
    } catch (error) {
      if (signal.aborted || (KafkaError.is(error) && error.retriable)) return
      const problem = 'the deadLetterTopic is not writable or cannot be created'
      core.env.log.warn(`${problem}: create it, and check its ACLs`, { topic, error })
    }
  }

  /** Writes with `acks=all`, so the dead letter is replicated before its record is skipped. */
  async write(failure: RecordFailure, added: AddedHeaders, signal: AbortSignal): Promise<void> {
    try {
      await this.#write(failure, added, signal)
    } catch (error) {
      if (signal.aborted || !this.#hasAttempts) throw error
      const { topic, partition, offset } = failure
      const text = `cannot write to the deadLetterTopic ${this.#topic}: the partition waits for it`
      this.#warnings.log(() => this.#core.env.log.warn(text, { topic, partition, offset, error }))
      throw new DeadLetterPostponed(text, { cause: error })
    }
  }

  async #checkWritable(signal: AbortSignal): Promise<void> {
    const body = {
      topics: [{ name: this.#topic, topicId: zeroUuid }],
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: true,
    }
    const { topics } = await this.#core.brokers.request('any', Metadata, body, { signal })
    // Negative if the broker does not report them.
    const operations = topics[0]?.topicAuthorizedOperations ?? -1
    if (operations < 0 || (operations & writeBit) !== 0) return
    throw new KafkaError('TOPIC_AUTHORIZATION_FAILED', `not authorized to write to ${this.#topic}`)
  }

  async #write(failure: RecordFailure, added: AddedHeaders, signal: AbortSignal): Promise<void> {
    const { env, options, metadata, brokers } = this.#core
    const topic = this.#topic
    const deadlineMs = env.clock.monotonicMs() + (this.#hasAttempts ? tryMs : produceTimeoutMs)
    const onRetry = (): void => metadata.invalidate(topic)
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
        await createTopics(core, { topics: [{ topic, configs }], ifNotExists: true }, { signal })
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
    'klamm.timestamp': timestamp,
  }).flatMap(([key, text]) => (text === undefined ? [] : { key, value: Buffer.from(`${text}`) }))
  const builder = new BatchBuilder({ initialBytes: 1_024 + (value?.length ?? 0) })
  // With its original timestamp, retention could delete an old record's dead letter at once.
  builder.append({ key, value, timestamp: wallMs, headers: [...headers, ...own] })
  return builder.build({})
}
