// A program that runs the real producer. It sends single records and batches, with or without a key
// or an explicit partition, and does not wait for one call before making the next. It records the
// sent records and their results in the `Ghost`.

import { KafkaError, type Producer } from '@klamm/client'
import type { Ghost, SentRecord } from '../checkers/ghost.ts'
import { idHeader } from '../checkers/log-reading.ts'
import { demand } from '../violation.ts'
import { stalledDeliveryTimeoutMs } from '../workload/stalled-links.ts'
import type { ClientProcess, Program } from './machine.ts'

export interface ProducingOptions {
  readonly ghost: Ghost
  readonly topic: string
  readonly topicId: string
  readonly partitionCount: number
  readonly meanPauseMs: number
  readonly maxRecordsPerCall: number
  /** If true, every record has a key, and some records are tombstones. */
  readonly isCompacted: boolean
  readonly hasStalledLinks: boolean
}

/** The errors that are expected while brokers fail and restart. Any other error is a bug. */
const expectedErrors: ReadonlySet<string> = new Set([
  'ERR_ABORTED',
  'ERR_BUFFER_FULL',
  'ERR_CLOSED',
  'ERR_DELIVERY_TIMEOUT',
])

/** The maximum number of pending send() calls. At this limit the program waits. */
const maxOpenCalls = 50
const maxHealMs = 10_000
const retryMs = 100
const chances = { abort: 0.02, flush: 0.01, partition: 0.3, key: 0.4, tombstone: 0.1 }

export class Producing implements Program {
  readonly #process: ClientProcess
  readonly #options: ProducingOptions
  readonly #producer: Producer
  readonly #open = new Set<Promise<void>>()
  #count = 0
  #isClosed = false
  #isCalm = false

  constructor(process: ClientProcess, options: ProducingOptions) {
    const { kafka, random } = process
    this.#process = process
    this.#options = options
    this.#producer = kafka.producer({
      maxInFlight: 1 + random.below(5),
      lingerMs: random.chance(0.5) ? undefined : random.below(30),
      batchBytes: random.pick([200, 1_000, 100_000]),
      compression: random.pick(['none', 'none', 'none', 'lz4', 'zstd']),
      deliveryTimeoutMs: random.pick([2_000, 10_000, 120_000]),
      maxBufferedBytes: random.pick([2_000, 1_000_000]),
      onFull: random.pick(['wait', 'throw']),
      ...(options.hasStalledLinks
        ? { maxInFlight: 5, deliveryTimeoutMs: stalledDeliveryTimeoutMs }
        : {}),
    })
  }

  async run(): Promise<void> {
    const { clock, random } = this.#process
    const { maxRecordsPerCall, meanPauseMs } = this.#options
    while (!this.#isClosed) {
      if (this.#open.size < maxOpenCalls) this.#begin(1 + random.below(maxRecordsPerCall))
      await clock.sleep(-Math.log(1 - random.float()) * meanPauseMs)
      if (random.chance(chances.flush)) await this.#producer.flush()
    }
  }

  calm(): void {
    this.#isCalm = true
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true
    await this.#producer.close({ timeoutMs })
    await Promise.all(this.#open)
  }

  /** LIV-P1: once all brokers are up, each partition accepts a record within 10 seconds. */
  async finish(): Promise<void> {
    this.#isClosed = true
    const { clock, name } = this.#process
    const startMs = clock.monotonicMs()
    await this.#producer.flush()
    for (let partition = 0; partition < this.#options.partitionCount; partition++) {
      for (;;) {
        const error = await this.#send([this.#newRecord(partition)], undefined)
        if (error === undefined) break
        const isInTime = clock.monotonicMs() - startMs < maxHealMs
        demand('LIV-P1', isInTime, () => `${name}: ${error.message}`)
        // Without a pause, immediate rejections would loop forever and virtual time would not pass.
        await clock.sleep(retryMs)
      }
    }
  }

  #begin(count: number): void {
    const { random, spawn } = this.#process
    const records = Array.from({ length: count }, () => {
      const { partitionCount } = this.#options
      return this.#newRecord(
        random.chance(chances.partition) ? random.below(partitionCount) : undefined,
      )
    })
    const call = this.#send(records, this.#abortSignal()).then(() => {
      this.#open.delete(call)
    })
    this.#open.add(call)
    spawn(() => call)
  }

  /**
   * Sometimes returns a signal that aborts after a random delay, as if the caller had cancelled.
   */
  #abortSignal(): AbortSignal | undefined {
    const { random, clock, spawn } = this.#process
    if (this.#isCalm || !random.chance(chances.abort)) return undefined
    const abort = new AbortController()
    spawn(async () => {
      await clock.sleep(random.float() * 200)
      abort.abort()
    })
    return abort.signal
  }

  /** If `partitionIndex` is undefined, the producer chooses the partition. */
  #newRecord(partitionIndex: number | undefined): SentRecord {
    const { name } = this.#process
    const { topicId, ghost } = this.#options
    this.#count += 1
    const order = this.#count
    const record = { value: `${name}/${order}`, topicId, partitionIndex, producer: name, order }
    ghost.sent(record)
    return record
  }

  /** Resolves with the error if it is one of `expectedErrors`. */
  async #send(records: readonly SentRecord[], signal: AbortSignal | undefined) {
    const { topic, ghost, isCompacted } = this.#options
    const { random } = this.#process
    const messages = records.map(({ value, partitionIndex: partition }) => {
      const hasKey = random.chance(chances.key) || isCompacted
      const key = hasKey ? `${random.below(20)}` : null
      const isTombstone = isCompacted && random.chance(chances.tombstone)
      if (!isTombstone) return { value, partition, key }
      return { value: null, headers: { [idHeader]: value }, partition, key }
    })
    try {
      const stored = await this.#producer.send({ topic, messages }, { signal })
      for (const [i, record] of records.entries()) {
        const { partition, offset } = stored[i] ?? { partition: -1, offset: -1 }
        ghost.acked(record, partition, offset)
      }
      return undefined
    } catch (error) {
      if (!KafkaError.is(error) || !expectedErrors.has(error.code)) throw error
      if (saysNotStored(error, records.length)) for (const record of records) ghost.refused(record)
      return error
    }
  }
}

/**
 * Whether the error guarantees that nothing was stored. A failed call with several records may have
 * stored some of them, and the result of an aborted call is unknown.
 */
function saysNotStored({ code, message }: KafkaError, count: number): boolean {
  if (code === 'ERR_BUFFER_FULL') return true
  return count === 1 && code !== 'ERR_ABORTED' && !message.includes('it is unknown whether')
}
