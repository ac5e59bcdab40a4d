// The events that a share consumer emits. An error thrown by a listener is logged and ignored.

import type { Buffer } from 'node:buffer'
import type { TopicPartition } from '../consumer/group/assignors/partitions.ts'
import type { KafkaError } from '../errors.ts'
import type { ShareMessage } from './share-message.ts'

/** The payload of each event of a share consumer, by the event's name. */
export interface ShareConsumerEvents<K = Buffer, V = Buffer> {
  /** The partitions that the consumer fetches from have changed. Other members may share them. */
  assignment: { readonly partitions: readonly TopicPartition[] }
  /**
   * The lock on a message was lost while its handler was running. The message's `signal` has been
   * aborted.
   */
  lockLost: { readonly message: ShareMessage<K, V>; readonly error: KafkaError }
  /** The broker did not confirm the acknowledgement of a message. */
  acknowledgeError: { readonly message: ShareMessage<K, V>; readonly error: KafkaError }
  /**
   * A handler threw an error. The message that it was handling is retried after a back-off, unless
   * it was already acknowledged.
   */
  handlerError: { readonly message: ShareMessage<K, V>; readonly error: unknown }
  /** A deserializer could not be prepared, as in an outage of a schema registry. It is retried. */
  prepareError: TopicPartition & { readonly offset: number; readonly error: KafkaError }
  /** A record, or the records of a corrupt batch, could not be read. `lastOffset` is inclusive. */
  recordError: TopicPartition & {
    readonly offset: number
    readonly lastOffset: number
    readonly error: KafkaError
    readonly action: 'release' | 'reject'
  }
}
