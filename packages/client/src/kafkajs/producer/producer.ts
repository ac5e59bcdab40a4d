// Implements the KafkaJS producer API on top of Klamm's own producer.

import type { CompressionName } from '@klamm/protocol'
import type { ClientCore } from '../../core.ts'
import type { RecordMetadata as OurMetadata } from '../../producer/messages.ts'
import { Producer as OurProducer } from '../../producer/producer.ts'
import type { TransactionScope } from '../../producer/transaction/transaction.ts'
import { ClientHolder } from '../client-holder.ts'
import { KafkaJSError, KafkaJSNonRetriableError } from '../errors.ts'
import {
  type InstrumentationEvent,
  type ProducerPayloads,
  producerEvents,
} from '../event-payloads.ts'
import { Events, type RemoveInstrumentationEventListener } from '../events.ts'
import type { Logger } from '../logger.ts'
import type { Message } from '../messages.ts'
import { NetworkEvents } from '../network-events.ts'
import { brokersOf, openClient, type Shared } from '../options.ts'
import { type RetryOptions, retried, totalBackoffMs } from '../retries.ts'
import { translated } from '../translation.ts'
import { refusal } from '../unknown-options.ts'
import { applyCustomPartitioner, type ICustomPartitioner, ownPartitioner } from './partitioners.ts'
import type {
  ProducerBatch,
  ProducerRecord,
  RecordMetadata,
  Sender,
  TopicMessages,
} from './sender.ts'
import { kafkaJsTransaction, type Transaction, withKafkaJsErrors } from './transaction.ts'

/** Options of `Kafka.producer`. */
export interface ProducerConfig {
  /** Default: `Partitioners.DefaultPartitioner`. */
  createPartitioner?: ICustomPartitioner
  retry?: RetryOptions
  /** In ms. */
  metadataMaxAge?: number
  allowAutoTopicCreation?: boolean
  idempotent?: boolean
  transactionalId?: string
  /** In ms. Default: 60 s. */
  transactionTimeout?: number
  maxInFlightRequests?: number
}

const compressions: readonly CompressionName[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd']

/**
 * Maximum in-flight requests per broker: with more, the broker could not detect duplicate batches.
 */
const maxInFlight = 5

interface Connected {
  readonly core: ClientCore
  readonly producer: OurProducer
  isInTransaction: () => boolean
}

/** KafkaJS's producer, as `Kafka.producer` returns it. */
export class Producer implements Sender {
  readonly events = producerEvents
  readonly #shared: Shared
  readonly #config: ProducerConfig
  readonly #retry: RetryOptions
  readonly #logger: Logger
  readonly #events: Events<ProducerPayloads>
  readonly #network: NetworkEvents<'producer'>
  /** The custom partitioner; undefined if a built-in one is used. */
  readonly #partition: ReturnType<ICustomPartitioner> | undefined
  readonly #nonTransactional = new ClientHolder(() => this.#open(undefined))
  /**
   * Transactions use a second underlying Klamm producer, because a transactional KafkaJS producer
   * can also send outside transactions.
   */
  readonly #transactional = new ClientHolder(() => this.#open(this.#config.transactionalId))

  constructor(shared: Shared, config: ProducerConfig) {
    const { createPartitioner } = config
    this.#shared = shared
    this.#config = config
    this.#retry = { ...shared.config.retry, ...config.retry }
    this.#logger = shared.logger.namespace('Producer')
    this.#events = new Events(producerEvents, shared.clock, this.#logger)
    this.#network = new NetworkEvents('producer', this.#events, shared.clock)
    if (ownPartitioner(createPartitioner) === undefined) this.#partition = createPartitioner?.()
  }

  async connect(): Promise<void> {
    await this.#nonTransactional.connect()
    this.#events.emit('producer.connect', null)
  }

  async disconnect(): Promise<void> {
    const connected = [this.#nonTransactional.disconnect(), this.#transactional.disconnect()]
    await translated(() => Promise.all(connected.map(each => each?.producer.close())))
    this.#events.emit('producer.disconnect', null)
  }

  isIdempotent(): boolean {
    return this.#config.idempotent ?? false
  }

  send(record: ProducerRecord): Promise<RecordMetadata[]> {
    const { topic, messages, ...settings } = record
    return (
      refusal('send()', record) ??
      this.#send({ ...settings, topicMessages: [{ topic, messages }] }, undefined)
    )
  }

  sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]> {
    return refusal('sendBatch()', batch) ?? this.#send(batch, undefined)
  }

  /** Begins a transaction. The first call fences earlier producers with the same id. */
  async transaction(): Promise<Transaction> {
    if (!this.#config.transactionalId)
      throw invalid('transactionalId must be set to use transactions')
    if (this.#nonTransactional.client !== undefined) await this.#transactional.connect()
    const connected = this.#transactional.client
    if (connected === undefined) throw new KafkaJSError('the producer is not connected')
    // KafkaJS does not queue transactions, and programs rely on the error.
    if (connected.isInTransaction()) {
      throw invalid('the producer already has a transaction in progress; commit or abort it first')
    }
    connected.isInTransaction = () => true
    try {
      const ours = await withKafkaJsErrors(() => connected.producer.beginTransaction())
      const transaction = kafkaJsTransaction(ours, batch => this.#send(batch, ours))
      connected.isInTransaction = () => transaction.isActive() && !ours.signal.aborted
      return transaction
    } catch (error) {
      connected.isInTransaction = () => false
      throw error
    }
  }

  /** Adds an event listener and returns a function that removes it. */
  on<E extends keyof ProducerPayloads>(
    name: E,
    listener: (event: InstrumentationEvent<ProducerPayloads[E]>) => void,
  ): RemoveInstrumentationEventListener<E> {
    return this.#events.on(name, listener)
  }

  logger(): Logger {
    return this.#logger
  }

  async #send(
    batch: ProducerBatch,
    transaction: TransactionScope | undefined,
  ): Promise<RecordMetadata[]> {
    const { topicMessages = [], acks = -1, compression = 0 } = batch
    for (const { topic, messages } of topicMessages) requireMessages(topic, messages)
    if (acks !== -1 && acks !== 0 && acks !== 1)
      throw invalid(`acks must be -1, 0 or 1, got ${acks}`)
    if ((this.isIdempotent() || transaction !== undefined) && acks !== -1) {
      throw invalid(`an idempotent or transactional producer must use acks -1, got ${acks}`)
    }
    const compressionName = compressions[compression]
    if (compressionName === undefined)
      throw invalid(`compression must be one of CompressionTypes, got ${compression}`)
    const connected = this.#nonTransactional.client
    if (connected === undefined) throw new KafkaJSError('the producer is not connected')
    const stored = await withKafkaJsErrors(async () => {
      const partition = this.#partition
      const inPlace =
        partition === undefined
          ? topicMessages
          : await Promise.all(topicMessages.map(each => this.#place(connected, partition, each)))
      return (transaction ?? connected.producer).sendBatch({
        acks,
        compression: compressionName,
        topicMessages: inPlace.map(({ topic, messages }) => {
          return { topic, messages: messages.map(ourMessage) }
        }),
      })
    })
    return acks === 0 ? [] : byPartition(stored)
  }

  async #open(transactionalId: string | undefined): Promise<Connected> {
    const { metadataMaxAge, createPartitioner, maxInFlightRequests, idempotent } = this.#config
    const { requestTimeout = 30_000 } = this.#shared.config
    const core = openClient(this.#shared, await brokersOf(this.#shared.config), {
      retry: this.#retry,
      metadataMaxAge,
      logger: this.#logger,
      observer: this.#network,
      closing: { close: timeoutMs => producer.close({ timeoutMs }) },
    })
    const producer: OurProducer = new OurProducer(core, {
      idempotent: transactionalId !== undefined || idempotent,
      transactionalId,
      transactionTimeoutMs: this.#config.transactionTimeout,
      partitioner: ownPartitioner(createPartitioner),
      maxInFlight: Math.min(maxInFlightRequests || maxInFlight, maxInFlight),
      allowAutoTopicCreation: this.#mayCreate,
      deliveryTimeoutMs: totalBackoffMs(this.#retry) + requestTimeout,
    })
    try {
      await retried(core, this.#retry, () => producer.connect())
    } catch (error) {
      await producer.close({ timeoutMs: 0 })
      throw error
    }
    return { core, producer, isInTransaction: () => false }
  }

  async #place(
    { core }: Connected,
    partition: ReturnType<ICustomPartitioner>,
    given: TopicMessages,
  ): Promise<TopicMessages> {
    const messages = await applyCustomPartitioner(core, partition, given, this.#mayCreate)
    return { topic: given.topic, messages }
  }

  get #mayCreate(): boolean {
    return this.#config.allowAutoTopicCreation ?? true
  }
}

function ourMessage({ timestamp, ...message }: Message) {
  return timestamp === undefined ? message : { ...message, timestamp: Number(timestamp) }
}

function requireMessages(topic: string, messages: Message[]): void {
  if (typeof topic !== 'string' || topic === '') throw invalid('topic must be a non-empty string')
  if (!Array.isArray(messages)) throw invalid(`messages for ${topic} must be an array`)
  if (messages.some(({ value }) => value === undefined)) {
    throw invalid(`a message for ${topic} must have a value; use null for a tombstone`)
  }
}

/** Returns one entry per partition, with the lowest offset among that partition's records. */
function byPartition(stored: readonly OurMetadata[]): RecordMetadata[] {
  const first = new Map<string, OurMetadata>()
  for (const each of stored) {
    const key = `${each.topic}-${each.partition}`
    const known = first.get(key)
    if (known === undefined || each.offset < known.offset) first.set(key, each)
  }
  return [...first.values()].map(({ topic: topicName, partition, offset }) => {
    return { topicName, partition, errorCode: 0, baseOffset: `${offset}` }
  })
}

function invalid(message: string): KafkaJSNonRetriableError {
  return new KafkaJSNonRetriableError(message)
}
