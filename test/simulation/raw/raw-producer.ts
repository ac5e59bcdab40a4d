// A raw idempotent producer: it uses acks=all, has several batches in flight per partition, and
// retries until it knows the result. It records sent and acknowledged records in the `Ghost`.

import {
  addToSequence,
  BatchBuilder,
  errorCodes,
  errorNameOf,
  InitProducerId,
  Produce,
} from '@klamm/protocol'
import type { Ghost, SentRecord } from '../checkers/ghost.ts'
import { demand } from '../violation.ts'
import { maxIdleMs } from '../workload/idle-producers.ts'
import type { KnownProducer } from '../workload/old-partitions.ts'
import {
  RawClient,
  type RawClientOptions,
  requestTimeoutMs,
  type TopicMetadata,
} from './raw-client.ts'

export interface RawProducerOptions extends RawClientOptions {
  readonly name: string
  readonly ghost: Ghost
  readonly topic: string
  readonly meanPauseMs: number
  readonly maxRecordsPerBatch: number
  /** Like max.in.flight.requests.per.connection: ordering is guaranteed for up to 5. */
  readonly maxInFlight: number
  /** If true, every record needs a key. */
  readonly isCompacted: boolean
  /** Whether records are deleted. A broker may lose a producer's state with its last record. */
  readonly isDeleted: boolean
  /** The initial producer id and sequence, by partition. By default it requests a new id. */
  readonly known?: ReadonlyMap<number, KnownProducer> | undefined
}

/** One batch, which is retried unchanged until its result is known. */
interface Batch {
  readonly records: readonly SentRecord[]
  readonly sequence: number
  readonly bytes: Uint8Array
}

/** The probability of switching to a new producer id before a round of batches. */
const renewProbability = 0.1

/** The probability of sending the first batches of a producer id in reverse order. */
const reverseProbability = 0.2

const outOfOrder = 'OUT_OF_ORDER_SEQUENCE_NUMBER'

/** Errors that must never occur for a producer that is the only user of its id. */
const fatal: ReadonlySet<string> = new Set([
  outOfOrder,
  'UNKNOWN_PRODUCER_ID',
  'INVALID_PRODUCER_EPOCH',
  'PRODUCER_FENCED',
  'INVALID_RECORD',
])

export class RawProducer {
  readonly #options: RawProducerOptions
  readonly #client: RawClient
  #topic: TopicMetadata | undefined
  /** The current producer id, by partition. It is occasionally replaced with a new one. */
  readonly #producerIds = new Map<number, number>()
  readonly #nextSequence = new Map<number, number>()
  #counter = 0
  readonly #orders = new Map<number, number>()
  /** By partition: how many batches were dropped. One of them may still be stored late. */
  readonly #dropCounts = new Map<number, number>()
  /** Partitions that have expired this producer's state, and have acknowledged no batch since. */
  readonly #idle = new Set<number>()
  #isStopped = false
  readonly #loops: Promise<void>[] = []
  /** Errors that stopped this client. Each is a bug in the client or in a broker. */
  readonly failures: unknown[] = []

  constructor(options: RawProducerOptions) {
    this.#options = options
    this.#client = new RawClient(options)
    for (const [partitionIndex, { producerId, nextSequence }] of options.known ?? []) {
      this.#producerIds.set(partitionIndex, producerId)
      this.#nextSequence.set(partitionIndex, nextSequence)
    }
  }

  /** Writes to each partition. After `start` it continues with the same producer ids. */
  async sendThenIdle(): Promise<void> {
    await this.#refresh()
    for (let index = 0; index < (this.#topic?.partitionCount ?? 0); index++) {
      do await this.#sendBatches(index)
      while (!this.#producerIds.has(index))
      this.#idle.add(index)
    }
  }

  start(): void {
    this.#loops.push(
      this.#run().catch((error: unknown) => {
        this.failures.push(error)
      }),
    )
  }

  /** Stops sending. Resolves when the results of the last batches are known. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
    this.#client.close()
  }

  async #run(): Promise<void> {
    const { env, random, meanPauseMs } = this.#options
    await this.#refresh()
    await Promise.all(
      Array.from({ length: this.#topic?.partitionCount ?? 0 }, async (_, partitionIndex) => {
        if (this.#idle.has(partitionIndex)) await env.clock.sleep(random.below(maxIdleMs))
        while (!this.#isStopped || this.#idle.has(partitionIndex)) {
          await this.#sendBatches(partitionIndex)
          await env.clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
        }
      }),
    )
  }

  /** Sends a few batches concurrently. After all responses, retries the failed ones in order. */
  async #sendBatches(partitionIndex: number): Promise<void> {
    const { random, maxInFlight, isDeleted } = this.#options
    const wasIdle = this.#idle.delete(partitionIndex)
    const isNew =
      !wasIdle && (!this.#producerIds.has(partitionIndex) || random.chance(renewProbability))
    if (isNew) {
      this.#producerIds.set(partitionIndex, await this.#newProducerId())
      this.#nextSequence.set(partitionIndex, 0)
    }
    // After idling, send a single batch. No other batch can overtake it, so it must be stored.
    const count = wasIdle ? 1 : 1 + random.below(maxInFlight)
    // A log without state for the producer accepts any of its batches as the first
    // (docs/internals/design/replication.md#unknown-producers).
    const mayBeOvertaken = !wasIdle && (isDeleted || (isNew && count > 1))
    let waiting = Array.from({ length: count }, () => this.#newBatch(partitionIndex))
    let isReversed = isNew && random.chance(reverseProbability)
    let hasDropped = false
    for (;;) {
      const answers = await this.#produceAll(partitionIndex, waiting, isReversed)
      const failed = waiting.filter((batch, i) => {
        return !this.#settled(partitionIndex, batch, answers[i])
      })
      if (mayBeOvertaken && answers[0]?.error === outOfOrder) {
        failed.shift()
        hasDropped = true
      } else this.#checkRefusals(waiting, answers)
      if (failed.length === 0) break
      waiting = failed
      isReversed = false
      await this.#client.pause()
      await this.#refresh()
    }
    if (!hasDropped) return
    this.#producerIds.delete(partitionIndex)
    this.#dropCounts.set(partitionIndex, (this.#dropCounts.get(partitionIndex) ?? 0) + 1)
  }

  /** Sends the batches, often with delays, so that one may be rejected and the next accepted. */
  #produceAll(
    partitionIndex: number,
    batches: readonly Batch[],
    isReversed: boolean,
  ): Promise<Answer[]> {
    const { env, random } = this.#options
    const gapMs = !isReversed && random.chance(0.5) ? 0 : random.float() * 50
    return Promise.all(
      batches.map(async ({ bytes }, i) => {
        const delayMs = (isReversed ? batches.length - 1 - i : i) * gapMs
        if (delayMs > 0) await env.clock.sleep(delayMs)
        return this.#produce(partitionIndex, bytes)
      }),
    )
  }

  #newBatch(partitionIndex: number): Batch {
    const { random, maxRecordsPerBatch, ghost } = this.#options
    const count = 1 + random.below(maxRecordsPerBatch)
    const records = Array.from({ length: count }, () => this.#newRecord(partitionIndex))
    for (const record of records) ghost.sent(record)
    const sequence = this.#nextSequence.get(partitionIndex) ?? 0
    this.#nextSequence.set(partitionIndex, addToSequence(sequence, count))
    return { records, sequence, bytes: this.#encoded(records, sequence, partitionIndex) }
  }

  #newRecord(partitionIndex: number): SentRecord {
    const { name } = this.#options
    this.#counter += 1
    const order = (this.#orders.get(partitionIndex) ?? 0) + 1
    this.#orders.set(partitionIndex, order)
    return {
      value: `${name}/${this.#counter}`,
      topicId: this.#topic?.topicId ?? '',
      partitionIndex,
      producer: `${name}.${this.#dropCounts.get(partitionIndex) ?? 0}`,
      order,
    }
  }

  #encoded(
    records: readonly SentRecord[],
    baseSequence: number,
    partitionIndex: number,
  ): Uint8Array {
    const { env, random, isCompacted } = this.#options
    const builder = new BatchBuilder()
    const encoder = new TextEncoder()
    const timestamp = Math.floor(env.clock.wallMs())
    for (const { value } of records) {
      const key = isCompacted ? encoder.encode(`${random.below(20)}`) : null
      builder.append({ key, value: encoder.encode(value), timestamp })
    }
    const producerId = this.#producerIds.get(partitionIndex) ?? -1
    return builder.build({ producerId, producerEpoch: 0, baseSequence })
  }

  #settled(partitionIndex: number, { records }: Batch, answer: Answer | undefined): boolean {
    if (answer?.error !== 'NONE') return false
    records.forEach((record, i) => {
      this.#options.ghost.acked(record, partitionIndex, answer.baseOffset + i)
    })
    return true
  }

  /**
   * Checks that no error is fatal. The only exception is a sequence gap after the first batch: all
   * batches before the first are settled, so that one cannot have a gap.
   */
  #checkRefusals(sent: readonly Batch[], answers: readonly Answer[]): void {
    for (const [i, { error }] of answers.entries()) {
      demand('IDEM-3', !fatal.has(error) || (i > 0 && error === outOfOrder), () => {
        const { name } = this.#options
        return `${name}, sequence ${sent[i]?.sequence}: ${error}, but all earlier ones are acked`
      })
    }
  }

  async #produce(partitionIndex: number, batch: Uint8Array): Promise<Answer> {
    const leader = this.#topic?.leaders.get(partitionIndex)
    if (leader === undefined) return { error: 'LEADER_NOT_AVAILABLE', baseOffset: -1 }
    const topicId = this.#topic?.topicId ?? ''
    const response = await this.#client.ask(leader, connection =>
      connection.request(Produce, 13, {
        transactionalId: null,
        acks: -1,
        timeoutMs: requestTimeoutMs,
        topicData: [
          { name: '', topicId, partitionData: [{ index: partitionIndex, records: [batch] }] },
        ],
      }),
    )
    const answer = response?.responses[0]?.partitionResponses[0]
    if (answer === undefined) return { error: 'NETWORK', baseOffset: -1 }
    return { error: errorNameOf(answer.errorCode), baseOffset: answer.baseOffset }
  }

  async #newProducerId(): Promise<number> {
    for (;;) {
      const request = {
        transactionalId: null,
        transactionTimeoutMs: 60_000,
        producerId: -1,
        producerEpoch: -1,
      }
      const response = await this.#client.ask(this.#client.anyBroker(), connection =>
        connection.request(InitProducerId, 4, request),
      )
      if (response?.errorCode === errorCodes.NONE) {
        this.#options.ghost.producerIdGiven(response.producerId)
        return response.producerId
      }
      await this.#client.pause()
    }
  }

  async #refresh(): Promise<void> {
    for (;;) {
      const found = await this.#client.topic(this.#options.topic)
      if (found?.error === 'NONE') {
        this.#topic = found
        return
      }
      await this.#client.pause()
      if (this.#isStopped && this.#topic === undefined) return
    }
  }
}

interface Answer {
  readonly error: string
  readonly baseOffset: number
}
