// Counts one thread's records, errors and latencies, interval by interval.

import { KafkaError } from '@klamm/client'
import { encodeIntoCompressedBase64 } from 'hdr-histogram-js'
import { newHistogram, recordLatency } from './latencies.ts'
import type { ErrorCount, Interval } from './settings.ts'

export class Meter {
  readonly #latencies = newHistogram()
  readonly #errors = new Map<string, ErrorCount>()
  #records = 0
  #bytes = 0
  #unsent = 0

  completed(records: number, bytes: number): void {
    this.#records += records
    this.#bytes += bytes
  }

  latency(ms: number, records: number): void {
    recordLatency(this.#latencies, ms, records)
  }

  unsent(records: number): void {
    this.#unsent += records
  }

  failed(error: unknown, count: number): void {
    const code = KafkaError.is(error) ? error.code : 'ERR_UNKNOWN'
    const message = error instanceof Error ? error.message : String(error)
    addErrors(this.#errors, { code, count, message })
  }

  /** Returns the counts since the previous call. */
  take(time: Pick<Interval, 'phase' | 'endMs' | 'lengthMs'>): Interval {
    const interval = {
      ...time,
      records: this.#records,
      bytes: this.#bytes,
      unsent: this.#unsent,
      errors: [...this.#errors.values()],
      latencies: encodeIntoCompressedBase64(this.#latencies),
    }
    this.#records = 0
    this.#bytes = 0
    this.#unsent = 0
    this.#errors.clear()
    this.#latencies.reset()
    return interval
  }
}

export function addErrors(byCode: Map<string, ErrorCount>, more: ErrorCount): void {
  const before = byCode.get(more.code)
  byCode.set(
    more.code,
    before === undefined ? more : { ...before, count: before.count + more.count },
  )
}
