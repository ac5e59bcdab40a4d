// Processes a pipeline's fetched batches: cuts each one into transactions that fit their timeout,
// and commits the input offsets with the output.

import { type Consumer, hasQueuedPartition } from '../consumer/consumer.ts'
import { withCauses } from '../consumer/delivery/retry-policy.ts'
import type { BatchContext } from '../consumer/delivery/run-loop.ts'
import { Batch, type Message, ownerOf } from '../consumer/message.ts'
import type { ClientEnv } from '../env.ts'
import { KafkaError } from '../errors.ts'
import { type Producer, recoverSerializers } from '../producer/producer.ts'
import { changedTimeoutMs } from '../producer/transaction/transaction-options.ts'
import type { BeginOptions } from '../producer/transaction/transactions.ts'
import { Pace } from './core/pace.ts'
import type { PipelineHandlers, PipelineOutput } from './pipeline-handlers.ts'

/**
 * How long the pipeline keeps adding messages to one transaction before it commits, in ms. Kafka
 * Streams uses the same interval.
 */
const commitIntervalMs = 100

/** After this long, a batch yields to other partitions. Its remainder is then fetched again. */
const maxTurnMs = 1_000

/** What brokers answer after the coordinator has aborted a transaction at its timeout. */
const errorsAfterTimeout: ReadonlySet<string> = new Set([
  'INVALID_PRODUCER_EPOCH',
  'INVALID_TXN_STATE',
  'PRODUCER_FENCED',
  'TRANSACTION_ABORTABLE',
])

/** A handler's output was refused, which aborts the transaction but is the message's failure. */
const errorsOfOutput: ReadonlySet<string> = new Set([
  'ERR_INVALID_ARGUMENT',
  'ERR_SERIALIZATION',
  'INVALID_RECORD',
  'INVALID_TIMESTAMP',
  'INVALID_TOPIC_EXCEPTION',
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
])

export interface BatchProcessorOptions<K, V, OutK, OutV> {
  readonly env: ClientEnv
  readonly consumer: Consumer<K, V>
  readonly producer: Producer<OutK, OutV>
  readonly handlers: PipelineHandlers<K, V, OutK, OutV>
  readonly timeoutMs: number
  readonly closing: AbortSignal
}

/** One transaction, as far as it got. */
interface Attempt {
  /** The number of messages that were passed to the handler. */
  count: number
  startMs: number
  handlerMs: number
  signal: AbortSignal | undefined
  /** Whether the handler threw while the transaction could still commit. */
  hasThrown?: boolean
}

export class BatchProcessor<K, V, OutK, OutV> {
  /** Whether the cluster caused the last error of `process`, so that it costs no attempt. */
  isTransactionFailure = false
  readonly #options: BatchProcessorOptions<K, V, OutK, OutV>
  readonly #pace: Pace

  constructor(options: BatchProcessorOptions<K, V, OutK, OutV>) {
    this.#options = options
    this.#pace = new Pace(options.timeoutMs)
  }

  /** An empty batch only moves the committed offset. */
  async process(batch: Batch<K, V>, context: BatchContext): Promise<void> {
    const { env, closing, consumer } = this.#options
    const turnEndMs = env.clock.monotonicMs() + maxTurnMs
    const mustStop = (): boolean => context.signal.aborted || closing.aborted
    let next = 0
    while (!mustStop()) {
      const attempt: Attempt = { count: 0, startMs: 0, handlerMs: 0, signal: undefined }
      try {
        await this.#transact(batch, next, attempt, mustStop)
      } catch (error) {
        if (await this.#outlastsOutage(error, attempt, context)) continue
        if (this.#adaptsTo(error, attempt, batch)) continue
        const causes = [...withCauses(error), ...withCauses(attempt.signal?.reason)]
        const isRefused = causes.some(each => KafkaError.is(each) && errorsOfOutput.has(each.code))
        this.isTransactionFailure = !attempt.hasThrown && !isRefused
        throw error
      }
      if (attempt.count > 0) {
        this.#pace.committed(attempt.count, env.clock.monotonicMs() - attempt.startMs)
      }
      next += attempt.count
      context.resolveOffset(batch.messages[next - 1]?.offset ?? batch.lastOffset)
      if (next === batch.length) return
      if (env.clock.monotonicMs() >= turnEndMs && consumer[hasQueuedPartition]()) return
    }
  }

  /** Runs one transaction, which starts with the message at index `from`. */
  #transact(
    batch: Batch<K, V>,
    from: number,
    attempt: Attempt,
    mustStop: () => boolean,
  ): Promise<void> {
    const { env, consumer, producer } = this.#options
    const { topic, partition } = batch
    const options: BeginOptions = { [changedTimeoutMs]: this.#pace.timeoutMs }
    return producer.transaction(async transaction => {
      attempt.startMs = env.clock.monotonicMs()
      attempt.signal = transaction.signal
      try {
        if (batch.length > 0) await this.#handle(batch, from, attempt, transaction, mustStop)
      } catch (error) {
        attempt.hasThrown = !transaction.signal.aborted
        throw error
      } finally {
        attempt.handlerMs = env.clock.monotonicMs() - attempt.startMs
      }
      const end = from + attempt.count
      const leaderEpoch = batch.messages[end - 1]?.leaderEpoch ?? -1
      const offset = offsetAfter(batch, end)
      await transaction.sendOffsets(consumer, [{ topic, partition, offset, leaderEpoch }])
    }, options)
  }

  async #handle(
    batch: Batch<K, V>,
    from: number,
    attempt: Attempt,
    output: PipelineOutput<OutK, OutV>,
    mustStop: () => boolean,
  ): Promise<void> {
    const { env, handlers } = this.#options
    const { eachMessage, eachBatch } = handlers
    const most = Math.min(batch.length - from, this.#pace.maxMessages)
    if (eachMessage === undefined) {
      attempt.count = most
      await eachBatch?.(partOf(batch, from, from + most), output)
      return
    }
    const endMs = attempt.startMs + Math.min(commitIntervalMs, this.#pace.timeoutMs / 2)
    do {
      attempt.count += 1
      await eachMessage(batch.messages[from + attempt.count - 1] as Message<K, V>, output)
    } while (
      attempt.count < most &&
      !mustStop() &&
      !output.signal.aborted &&
      env.clock.monotonicMs() < endMs
    )
  }

  /**
   * If the transaction ran out of time while a serializer was being prepared, waits for that
   * serializer. The failure then counts neither as a restart nor against the pace.
   */
  async #outlastsOutage(error: unknown, attempt: Attempt, context: BatchContext): Promise<boolean> {
    const { producer, closing } = this.#options
    const cause: unknown = attempt.signal?.reason
    if (!KafkaError.is(cause) || (KafkaError.is(error) && error.fatal)) return false
    if (!['ERR_TRANSACTION_TIMEOUT', 'ERR_DELIVERY_TIMEOUT'].includes(cause.code)) return false
    return await producer[recoverSerializers](AbortSignal.any([context.signal, closing]))
  }

  /** Whether the transaction failed for lack of time, and the next attempt has a better chance. */
  #adaptsTo(error: unknown, attempt: Attempt, { topic, partition }: Batch<K, V>): boolean {
    const { clock, log } = this.#options.env
    const pace = this.#pace
    if (KafkaError.is(error) && error.fatal) return false
    // The handler may have thrown an error of its own because the transaction was aborted.
    const cause: unknown = attempt.signal === undefined ? error : attempt.signal.reason
    if (!KafkaError.is(cause)) return false
    if (cause.code === 'INVALID_TRANSACTION_TIMEOUT') return pace.refused()
    const isOverdue = clock.monotonicMs() - attempt.startMs >= pace.timeoutMs
    const hasTimedOut =
      cause.code === 'ERR_TRANSACTION_TIMEOUT' || (isOverdue && errorsAfterTimeout.has(cause.code))
    if (!hasTimedOut || !pace.timedOut(attempt.count, attempt.handlerMs)) return false
    const where = { topic, partition, handlerMs: Math.round(attempt.handlerMs) }
    if (attempt.count > 1) {
      const fields = { ...where, messages: attempt.count, maxMessages: pace.maxMessages }
      log.warn('a transaction timed out; retrying with fewer messages', fields)
    } else {
      const fields = { ...where, transactionTimeoutMs: pace.timeoutMs }
      log.warn('a transaction timed out; retrying with a longer timeout', fields)
    }
    return true
  }
}

/** The offset at which to continue after the first `count` messages of the batch. */
function offsetAfter<K, V>({ messages, nextOffset }: Batch<K, V>, count: number): number {
  return messages[count]?.offset ?? nextOffset
}

function partOf<K, V>(batch: Batch<K, V>, from: number, end: number): Batch<K, V> {
  const owner = batch[ownerOf]()
  if (owner === undefined || end - from === batch.length) return batch
  const messages = batch.messages.slice(from, end)
  return new Batch(owner, messages, batch.highWatermark, offsetAfter(batch, end))
}
