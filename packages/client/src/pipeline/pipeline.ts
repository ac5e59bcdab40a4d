// Exactly-once consume-transform-produce. The output records and the offsets of the input messages
// are committed in one transaction, and the consumer's position advances only after that commit.

import { Buffer } from 'node:buffer'
import type { Consumer } from '../consumer/consumer.ts'
import type { ConsumerOptions } from '../consumer/consumer-options.ts'
import { withHandlerTimeout } from '../consumer/delivery/handler-timeout.ts'
import {
  type InternalRunOptions,
  isTransactionFailure,
  reportsGaps,
} from '../consumer/delivery/run-loop.ts'
import { RunSignal } from '../consumer/delivery/run-signal.ts'
import type { ClientCore } from '../core.ts'
import { invalid, KafkaError } from '../errors.ts'
import { retrying } from '../network/retry.ts'
import { checkOptions } from '../option-checks.ts'
import type { RawData } from '../producer/messages.ts'
import type { CloseOptions, Producer } from '../producer/producer.ts'
import type { ProducerOptions } from '../producer/producer-options.ts'
import { BatchProcessor } from './pipeline-batches.ts'
import type { PipelineHandlers } from './pipeline-handlers.ts'

/** Consumer options that exactly-once processing depends on, each with its only allowed value. */
const fixedConsumerOptions = {
  autoCommit: false,
  isolationLevel: 'read_committed',
  partitions: undefined,
} as const

/** Options of `Kafka.pipeline`. */
export interface PipelineOptions<K = Buffer, V = Buffer, OutK = RawData, OutV = RawData> {
  /** Options of the consumer that reads the input. `fromBeginning` defaults to true. */
  readonly consumer: Omit<ConsumerOptions<K, V>, keyof typeof fixedConsumerOptions> & {
    readonly groupId: string
  }
  /**
   * Options of the producer that writes the output. `transactionalId` defaults to the group id plus
   * the `groupInstanceId` or a random suffix, and `transactionTimeoutMs` to 10 s.
   */
  readonly producer?: ProducerOptions<OutK, OutV> | undefined
}

/** The consumer's methods that cannot break exactly-once processing. */
export type PipelineInput<K, V> = Pick<
  Consumer<K, V>,
  'assignment' | 'caughtUp' | 'health' | 'joined' | 'lag' | 'pause' | 'paused' | 'resume'
> & { readonly [M in 'on' | 'off']: (...args: Parameters<Consumer<K, V>[M]>) => void }

/**
 * The default transaction timeout. The uncommitted output of a crashed instance blocks
 * `read_committed` consumers until this timeout expires.
 */
const defaultTimeoutMs = 10_000

/** Throws ERR_INVALID_ARGUMENT. */
export function pipelineOptionsOf<K, V, OutK, OutV>(
  options: PipelineOptions<K, V, OutK, OutV>,
  { env }: ClientCore,
): {
  readonly consumer: ConsumerOptions<K, V>
  readonly producer: ProducerOptions<OutK, OutV> & { readonly transactionTimeoutMs: number }
} {
  const consumer: ConsumerOptions<K, V> = options?.consumer ?? {}
  const { groupId, groupInstanceId, fromBeginning = true } = consumer
  if (groupId === undefined) throw invalid('consumer.groupId must be set for a pipeline')
  for (const name of Object.keys(fixedConsumerOptions) as (keyof typeof fixedConsumerOptions)[]) {
    if (consumer[name] === undefined || consumer[name] === fixedConsumerOptions[name]) continue
    throw invalid(`consumer.${name} must not be set for a pipeline, got ${String(consumer[name])}`)
  }
  const instance = groupInstanceId ?? Buffer.from(env.random.bytes(12)).toString('hex')
  const { producer = {} } = options
  const { transactionalId = `${groupId}-${instance}`, transactionTimeoutMs = defaultTimeoutMs } =
    producer
  return {
    consumer: { ...consumer, ...fixedConsumerOptions, fromBeginning },
    producer: { ...producer, transactionalId, transactionTimeoutMs },
  }
}

/**
 * Consumes topics as a member of a group and produces to other topics, with exactly-once semantics.
 * `read_committed` consumers see the output of each input message once, despite crashes, rebalances
 * and handler errors. A handler may run several times for one message, so side effects outside
 * Kafka, such as a database write, can be repeated.
 */
export class Pipeline<K = Buffer, V = Buffer, OutK = RawData, OutV = RawData>
  implements AsyncDisposable
{
  readonly #core: ClientCore
  readonly #consumer: Consumer<K, V>
  readonly #producer: Producer<OutK, OutV>
  readonly #timeoutMs: number
  readonly #handlerTimeoutMs: number | undefined
  readonly #closing = new AbortController()
  #hasRun = false

  /** Takes ownership of the consumer and the producer. `core` belongs to the producer. */
  constructor(
    core: ClientCore,
    consumer: Consumer<K, V>,
    producer: Producer<OutK, OutV>,
    transactionTimeoutMs = defaultTimeoutMs,
    handlerTimeoutMs?: number,
  ) {
    this.#handlerTimeoutMs = handlerTimeoutMs
    this.#timeoutMs = transactionTimeoutMs
    this.#core = core
    this.#consumer = consumer
    this.#producer = producer
  }

  /** The pipeline's consumer, for checking health and lag, listening to events, and pausing. */
  get consumer(): PipelineInput<K, V> {
    return this.#consumer
  }

  /**
   * Processes messages until the pipeline is closed. If a transaction fails, its messages are
   * redelivered, as far as the consumer's `retryFor` or `attempts` allows. Rejects on a fatal
   * error, which closes the pipeline; a new pipeline resumes exactly at the committed offsets.
   */
  async run(handlers: PipelineHandlers<K, V, OutK, OutV>): Promise<void> {
    checkOptions('pipeline.run', handlers)
    const { eachMessage, eachBatch, signal } = handlers
    if (typeof (eachMessage ?? eachBatch) !== 'function' || (eachMessage && eachBatch)) {
      throw invalid('exactly one of eachMessage and eachBatch must be set to a function')
    }
    if (this.#hasRun) throw invalid('run can be called only once; create a new pipeline')
    if (this.#closing.signal.aborted) throw new KafkaError('ERR_CLOSED', 'the pipeline was closed')
    this.#hasRun = true
    const runSignal = new RunSignal()
    const onAbort = (): void => {
      runSignal.onAbort()
      this.#closing.abort()
    }
    signal?.addEventListener('abort', onAbort)
    if (signal?.aborted === true) onAbort()
    try {
      if (!(await this.#connect())) return
      const processor = new BatchProcessor({
        env: this.#core.env,
        consumer: this.#consumer,
        producer: this.#producer,
        handlers: this.#withTimeouts(interruptible(handlers, runSignal)),
        timeoutMs: this.#timeoutMs,
        closing: this.#closing.signal,
      })
      const options: InternalRunOptions<K, V> = {
        eachBatch: (batch, context) => processor.process(batch, context),
        eachBatchAutoResolve: false,
        signal: this.#closing.signal,
        [reportsGaps]: true,
        [isTransactionFailure]: () => processor.isTransactionFailure,
      }
      await this.#consumer.run(options)
    } finally {
      signal?.removeEventListener('abort', onAbort)
      await this.close()
    }
  }

  /**
   * Commits the transaction in progress and leaves the group. Waits at most `timeoutMs` (default:
   * 10 s).
   */
  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions('pipeline.close', options)
    const { timeoutMs = 10_000 } = options
    const { clock } = this.#core.env
    const deadlineMs = clock.monotonicMs() + timeoutMs
    const closed = this.#consumer.close({ timeoutMs })
    this.#closing.abort()
    try {
      await closed
    } finally {
      await this.#producer.close({ timeoutMs: Math.max(0, deadlineMs - clock.monotonicMs()) })
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** The timeout's error aborts the transaction, and with it `output.signal`. */
  #withTimeouts(handlers: PipelineHandlers<K, V, OutK, OutV>): PipelineHandlers<K, V, OutK, OutV> {
    const timeoutMs = this.#handlerTimeoutMs
    if (timeoutMs === undefined) return handlers
    const limit = { clock: this.#core.env.clock, timeoutMs, closed: this.#core.scope.signal }
    const limited = <Args extends unknown[]>(handler: ((...args: Args) => unknown) | undefined) =>
      handler && ((...args: Args) => withHandlerTimeout(limit, () => handler(...args)))
    return { eachMessage: limited(handlers.eachMessage), eachBatch: limited(handlers.eachBatch) }
  }

  /**
   * Connects the producer. Resolves with false if the pipeline was closed in the meantime.
   *
   * An earlier pipeline with the same transactional id may have left a transaction open. The
   * consumer cannot fetch the group's offsets while that transaction has an offset commit pending.
   * Connecting aborts the transaction.
   */
  async #connect(): Promise<boolean> {
    const { env, options, scope } = this.#core
    const { signal } = this.#closing
    try {
      const retry = { retry: options.retry, signal, closed: scope.signal }
      await retrying(env, retry, () => this.#producer.connect({ signal }))
    } catch (error) {
      if (!signal.aborted && !scope.signal.aborted) throw error
    }
    return !signal.aborted && !scope.signal.aborted
  }
}

/** Handlers that throw, and so abort their transaction, if they may have given up at the signal. */
function interruptible<K, V, OutK, OutV>(
  { eachMessage, eachBatch, signal }: PipelineHandlers<K, V, OutK, OutV>,
  runSignal: RunSignal,
): PipelineHandlers<K, V, OutK, OutV> {
  if (signal === undefined) return { eachMessage, eachBatch }
  const checked = <Args extends unknown[]>(handler: ((...args: Args) => unknown) | undefined) =>
    handler &&
    (async (...args: Args): Promise<void> => {
      const isInterrupted = await runSignal.interrupts(() => handler(...args))
      // The loop over a batch may also end at an abort of its own.
      if (isInterrupted || eachBatch !== undefined) signal.throwIfAborted()
    })
  return { eachMessage: checked(eachMessage), eachBatch: checked(eachBatch) }
}
