// Writes committed, aborted and open transactions with KafkaJS, for consumer tests to read.

import { Kafka, logLevel, type Producer, type Transaction } from 'kafkajs'
import { eventually } from '../eventually.ts'
import type { Site } from './site.ts'

export class TransactionWriter implements AsyncDisposable {
  readonly #producer: Producer
  readonly #topic: string

  private constructor(producer: Producer, topic: string) {
    this.#producer = producer
    this.#topic = topic
  }

  static async open(site: Site, topic: string): Promise<TransactionWriter> {
    const kafka = new Kafka({ brokers: [...site.brokers], logLevel: logLevel.NOTHING })
    const producer = kafka.producer({
      transactionalId: topic,
      idempotent: true,
      maxInFlightRequests: 1,
    })
    await producer.connect()
    return new TransactionWriter(producer, topic)
  }

  async commits(values: readonly string[]): Promise<void> {
    await (await this.begins(values)).commit()
  }

  async aborts(values: readonly string[]): Promise<void> {
    await (await this.begins(values)).abort()
  }

  async begins(values: readonly string[]): Promise<Transaction> {
    // KafkaJS fails instead of retrying while the coordinator is loading on its first use.
    const isLoading = (error: Error): boolean => `${error.cause ?? error}`.includes('is loading')
    const transaction = await eventually(
      () =>
        this.#producer.transaction().catch(error => {
          if (!isLoading(error)) throw error
          return undefined
        }),
      'a transaction',
    )
    const messages = values.map(value => ({ value }))
    await transaction.send({ topic: this.#topic, messages })
    return transaction
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#producer.disconnect()
  }
}
