// Produces the broker's own records to any partition, local or remote, with acks=all. These are
// audit events, dead-letter records and scheduled jobs that are due.

import { Backoff, type Random } from '@klamm/base'
import { type Clock, Deadline, NetworkError, TimeoutError } from '@klamm/base/env'
import {
  BatchBuilder,
  type BatchOptions,
  type ErrorName,
  errorNameOf,
  isRetriable,
  KafkaError,
  type NewRecord,
  Produce,
} from '@klamm/protocol'
import { type MetadataImage, noLeader } from '../metadata/index.ts'
import type { SendToBroker } from '../network/peer-channels.ts'

export interface InternalProducerOptions {
  readonly clock: Clock
  readonly random: Random
  readonly image: () => MetadataImage
  readonly send: SendToBroker
}

/**
 * One batch to produce. If `producerId`, `producerEpoch` and `baseSequence` are set, the write is
 * idempotent; otherwise a retry may duplicate the batch.
 */
export interface InternalBatch
  extends Pick<BatchOptions, 'compression' | 'producerId' | 'producerEpoch' | 'baseSequence'> {
  readonly topic: string
  readonly partition: number
  /** Must contain at least one record. */
  readonly records: readonly NewRecord[]
  /**
   * Maximum attempts while errors are retriable. Default: 5, with about 150 ms of total backoff.
   */
  readonly attempts?: number
}

const produceVersion = 12
/** How long the leader waits for replication. */
const replicationTimeoutMs = 10_000
const responseTimeoutMs = 15_000
const retryBackoff = { initialMs: 10, maxMs: 1_000 }

export class InternalProducer {
  readonly #options: InternalProducerOptions

  constructor(options: InternalProducerOptions) {
    this.#options = options
  }

  /**
   * Resolves with NONE once the batch is committed, or with the last error, in which case an
   * earlier attempt may still have stored it. Rejects only when `signal` aborts.
   */
  async produce(batch: InternalBatch, signal: AbortSignal): Promise<ErrorName> {
    const { clock, random } = this.#options
    const { attempts = 5 } = batch
    const backoff = new Backoff(retryBackoff, random)
    for (;;) {
      const error = await this.#attempt(batch, signal)
      signal.throwIfAborted()
      if (error === 'NONE' || !isRetriable(error) || backoff.failures + 1 >= attempts) return error
      await clock.sleep(backoff.failed(), signal)
    }
  }

  async #attempt(batch: InternalBatch, signal: AbortSignal): Promise<ErrorName> {
    const { clock, image, send } = this.#options
    const topic = image().topics.byName(batch.topic)
    const leader = topic?.partitions[batch.partition]?.leader
    if (topic === undefined || leader === undefined) return 'UNKNOWN_TOPIC_OR_PARTITION'
    if (leader === noLeader) return 'LEADER_NOT_AVAILABLE'
    // Encode the batch again for each attempt. If this broker leads the partition, the bytes are
    // not copied: the append modifies this very buffer and keeps a reference to it.
    const partitionData = [{ index: batch.partition, records: [encode(batch)] }]
    const topicData = [{ name: topic.name, topicId: topic.id, partitionData }]
    const request = { transactionalId: null, acks: -1, timeoutMs: replicationTimeoutMs, topicData }
    using deadline = new Deadline(clock, responseTimeoutMs, `producing to ${topic.name}`, signal)
    try {
      const { responses } = await send(leader, Produce, produceVersion, request, deadline.signal)
      return errorNameOf(responses[0]?.partitionResponses[0]?.errorCode ?? -1)
    } catch (error) {
      if (error instanceof KafkaError) return error.errorName
      if (error instanceof NetworkError) return 'NETWORK_EXCEPTION'
      if (error instanceof TimeoutError) return 'REQUEST_TIMED_OUT'
      throw error
    }
  }
}

function encode(batch: InternalBatch): Uint8Array {
  const builder = new BatchBuilder()
  for (const record of batch.records) builder.append(record)
  return builder.build(batch)
}
