// The handlers that an application gives to a pipeline.

import type { Buffer } from 'node:buffer'
import type { Batch, Message } from '../consumer/message.ts'
import type { RawData } from '../producer/messages.ts'
import type { TransactionScope } from '../producer/transaction/transaction.ts'

/**
 * The transaction to which a handler writes its output. The pipeline itself adds the input offsets
 * and commits the transaction.
 */
export type PipelineOutput<K = RawData, V = RawData> = Omit<TransactionScope<K, V>, 'sendOffsets'>

/** The handler that turns a pipeline's input into its output. */
export interface PipelineHandlers<K = Buffer, V = Buffer, OutK = RawData, OutV = RawData> {
  /** Called for each message. Consecutive messages of a partition share a transaction. */
  readonly eachMessage?:
    | ((message: Message<K, V>, output: PipelineOutput<OutK, OutV>) => unknown)
    | undefined
  /**
   * Called for each batch of one partition's messages, in a transaction of its own. After a
   * transaction has timed out, the batches are smaller.
   */
  readonly eachBatch?:
    | ((batch: Batch<K, V>, output: PipelineOutput<OutK, OutV>) => unknown)
    | undefined
  /**
   * Aborting it closes the pipeline. A running handler may have given up because of it, so its
   * transaction is aborted, unless it is an `eachMessage` that has aborted the signal itself.
   */
  readonly signal?: AbortSignal | undefined
  /** @internal Has no effect. */
  readonly abortHandlers?: boolean | undefined
}
