// Implements KafkaJS's transaction object on top of a transaction of Klamm's own producer.

import { errorCodes } from '@klamm/protocol'
import { KafkaError } from '../../errors.ts'
import type { Transaction as OurTransaction } from '../../producer/transaction/transaction.ts'
import type { Offsets } from '../consumer/run-config.ts'
import { KafkaJSNonRetriableError, KafkaJSProtocolError } from '../errors.ts'
import { translatedAfterRetries } from '../translation.ts'
import { refusal } from '../unknown-options.ts'
import type { ProducerBatch, RecordMetadata, Sender } from './sender.ts'

/** An open transaction, as `Producer.transaction` returns it. */
export interface Transaction extends Sender {
  sendOffsets(offsets: Offsets & { consumerGroupId: string }): Promise<void>
  commit(): Promise<void>
  abort(): Promise<void>
  isActive(): boolean
}

/**
 * Wraps a Klamm transaction in the KafkaJS API. The methods of the returned object do not use
 * `this`, because KafkaJS applications may destructure them.
 */
export function kafkaJsTransaction(
  ours: OurTransaction,
  send: (batch: ProducerBatch) => Promise<RecordMetadata[]>,
): Transaction {
  let state: 'active' | 'ended' | 'commitFailed' = 'active'
  /**
   * The pending sends, which `commit` must wait for. A send may still be fetching metadata for a
   * custom partitioner, in which case it has not yet reached the underlying Klamm transaction.
   */
  const sending = new Set<Promise<unknown>>()
  const whileActive = async <T>(use: () => Promise<T>): Promise<T> => {
    if (state === 'active') return await withKafkaJsErrors(use)
    throw new KafkaJSNonRetriableError('the transaction has ended; begin a new one')
  }
  const sendBatch = (batch: ProducerBatch): Promise<RecordMetadata[]> =>
    whileActive(() => {
      const sent = send(batch).finally(() => sending.delete(sent))
      sending.add(sent)
      return sent
    })
  return {
    sendBatch: batch => refusal('sendBatch()', batch) ?? sendBatch(batch),
    send: ({ topic, messages, ...settings }) =>
      refusal('send()', settings) ??
      sendBatch({ ...settings, topicMessages: [{ topic, messages }] }),
    sendOffsets: ({ consumerGroupId, topics }) =>
      whileActive(() => {
        const offsets = topics.flatMap(({ topic, partitions }) =>
          // KafkaJS's `uncommittedOffsets()` returns partition numbers as strings, so convert them.
          partitions.map(each => ({
            ...each,
            topic,
            partition: Number(each.partition),
            offset: Number(each.offset),
          })),
        )
        return ours.sendOffsets(consumerGroupId, offsets)
      }),
    commit: () =>
      whileActive(async () => {
        state = 'ended'
        try {
          await Promise.all(sending)
          await ours.commit()
        } catch (error) {
          state = 'commitFailed'
          await ours[Symbol.asyncDispose]()
          throw error
        }
      }),
    async abort() {
      // Applications usually call `abort` after a failed commit; throwing here would hide the
      // commit's error.
      if (state === 'commitFailed') return
      await whileActive(() => {
        state = 'ended'
        return ours.abort()
      })
    },
    isActive: () => state === 'active',
  }
}

/**
 * Runs `use` and converts its error to a KafkaJS error. PRODUCER_FENCED is reported as
 * INVALID_PRODUCER_EPOCH, which applications expect because KafkaJS predates the newer code.
 */
export function withKafkaJsErrors<T>(use: () => Promise<T>): Promise<T> {
  return translatedAfterRetries(async () => {
    try {
      return await use()
    } catch (cause) {
      if (!KafkaError.is(cause) || cause.code !== 'PRODUCER_FENCED') throw cause
      const type = 'INVALID_PRODUCER_EPOCH'
      const details = { message: cause.message, type, code: errorCodes[type], retriable: false }
      throw new KafkaJSProtocolError(details, { retriable: false, cause })
    }
  })
}
