// A producer workload for tests in which brokers crash and restart. Afterwards, each acknowledged
// record must be stored exactly once, in order, and at the offset reported to the producer.

import assert from 'node:assert/strict'
import type { Producer, RecordMetadata } from '@klamm/client'

export interface StoredRecord {
  readonly partition: number
  readonly offset: number
  readonly value: string | null | undefined
}

/** Sends ascending numbers with many concurrent calls, until it is stopped. */
export class Ledger {
  readonly #producer: Producer
  readonly #topic: string
  readonly #acked = new Map<string, RecordMetadata>()
  readonly #failures: unknown[] = []
  #sentCount = 0
  #isStopped = false
  #goal: { readonly count: number; readonly reached: () => void } | undefined

  constructor(producer: Producer, topic: string) {
    this.#producer = producer
    this.#topic = topic
  }

  /**
   * Resolves with the number of records sent, after `stop` was called and all of them are
   * acknowledged.
   */
  async run(pauseMs = 2): Promise<number> {
    const sends: Promise<void>[] = []
    while (!this.#isStopped) {
      sends.push(this.#send(20))
      await new Promise(resolve => setTimeout(resolve, pauseMs))
    }
    await Promise.all(sends)
    assert.deepEqual(this.#failures, [])
    return this.#sentCount
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Resolves when `count` more records have been acknowledged. */
  grows(count: number): Promise<void> {
    return new Promise(resolve => {
      this.#goal = { count: this.#acked.size + count, reached: resolve }
    })
  }

  /** Checks the stored records. `stored` is the whole topic, with each partition in log order. */
  check(stored: readonly StoredRecord[]): void {
    const last = new Map<number, number>()
    for (const { partition, offset, value } of stored) {
      const place = this.#acked.get(`${value}`)
      // The producer does not always learn the offset of a retried batch, and then reports -1.
      const isThere = place?.partition === partition && [offset, -1].includes(place.offset)
      assert(isThere, `${value} is at ${partition}:${offset}, not at ${JSON.stringify(place)}`)
      const before = last.get(partition) ?? -1
      assert(Number(value) > before, `partition ${partition}: ${value} comes after ${before}`)
      last.set(partition, Number(value))
    }
    assert.equal(stored.length, this.#acked.size)
  }

  async #send(count: number): Promise<void> {
    const messages = Array.from({ length: count }, () => ({ value: `${this.#sentCount++}` }))
    try {
      const results = await this.#producer.send({ topic: this.#topic, messages })
      for (const [i, { value }] of messages.entries()) {
        const result = results[i]
        if (result !== undefined) this.#acked.set(value, result)
      }
    } catch (error) {
      this.#failures.push(error)
    }
    const goal = this.#goal
    if (goal === undefined || this.#acked.size < goal.count) return
    this.#goal = undefined
    goal.reached()
  }
}
