// An idempotent producer in a simulation: acks=all, several batches in flight per partition,
// retries until it knows the outcome. What it has sent and what was acknowledged goes to the ghost.

import {
  addToSequence,
  BatchBuilder,
  errorCodes,
  errorNameOf,
  InitProducerId,
  Produce,
} from '@klamm/protocol'
import type { Ghost, SentRecord } from '../ghost.ts'
import { maxIdleMs } from '../idle-producers.ts'
import type { KnownProducer } from '../old-partitions.ts'
import { demand } from '../violation.ts'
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
  /** As max.in.flight.requests.per.connection; up to 5 keep their order. */
  readonly maxInFlight: number
  /** Every record needs a key. */
  readonly isCompacted: boolean
  /** With its last record a producer may be forgotten. */
  readonly isDeleted: boolean
  /** Who it is at first, by partition; left out: a new one. */
  readonly known?: ReadonlyMap<number, KnownProducer> | undefined
}

/** One batch, as it is sent again and again until its fate is known. */
interface Batch {
  readonly records: readonly SentRecord[]
  readonly sequence: number
  readonly bytes: Uint8Array
}

/** Of becoming another producer before a few batches. */
const renewProbability = 0.1

/** Of sending the first batches of a producer id in reverse order. */
const reverseProbability = 0.2

const outOfOrder = 'OUT_OF_ORDER_SEQUENCE_NUMBER'

/** Errors that a producer alone with its id never meets. */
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
  /** By partition: now and then it begins anew there, as another producer. */
  readonly #producerIds = new Map<number, number>()
  readonly #nextSequence = new Map<number, number>()
  #counter = 0
  readonly #orders = new Map<number, number>()
  /** By partition: how many batches were dropped. One of them may still be stored late. */
  readonly #dropCounts = new Map<number, number>()
  /** Partitions that have expired its state, and have not acknowledged a batch since. */
  readonly #idle = new Set<number>()
  #isStopped = false
  readonly #loops: Promise<void>[] = []
  /** Failures of this client itself: a bug, of it or of what it talked to. */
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

  /** Sends no more; resolves when the last batches are settled. */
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

  /** A few batches at once; those that failed are sent again, in order, when all are answered. */
  async #sendBatches(partitionIndex: number): Promise<void> {
    const { random, maxInFlight, isDeleted } = this.#options
    const wasIdle = this.#idle.delete(partitionIndex)
    const isNew =
      !wasIdle && (!this.#producerIds.has(partitionIndex) || random.chance(renewProbability))
    if (isNew) {
      this.#producerIds.set(partitionIndex, await this.#newProducerId())
      this.#nextSequence.set(partitionIndex, 0)
    }
    // After idling one batch alone, which nothing can overtake: it must be stored.
    const count = wasIdle ? 1 : 1 + random.below(maxInFlight)
    // A log that does not know the producer takes any of its batches as the first (decision 8).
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

  /** Apart in time, so that the first may be rejected and the second accepted. */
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

  /** Before the first one nothing is open, so it has no gap; nothing else is refused for good. */
  #checkRefusals(sent: readonly Batch[], answers: readonly Answer[]): void {
    for (const [i, { error }] of answers.entries()) {
      demand('IDEM-3', !fatal.has(error) || (i > 0 && error === outOfOrder), () => {
        const { name } = this.#options
        return `${name}, sequence ${sent[i]?.sequence}: ${error} with all before it acknowledged`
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
