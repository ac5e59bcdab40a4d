// Counts one thread's records, errors and latencies, interval by interval.

import { messageOf } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
import { encodeIntoCompressedBase64, type Histogram } from 'hdr-histogram-js'
import { histogramOf, newHistogram, recordLatency } from './latencies.ts'
import type { BacklogRead, ErrorCount, Interval, JobStage, ReplayRead } from './settings.ts'

export class Meter {
  readonly #latencies = newHistogram()
  readonly #stages = new Map<JobStage, Histogram>()
  readonly #errors = new Map<string, ErrorCount>()
  #records = 0
  #bytes = 0
  #unsent = 0
  #backlog: BacklogRead | undefined
  #replay: ReplayRead | undefined

  completed(records: number, bytes: number): void {
    this.#records += records
    this.#bytes += bytes
  }

  latency(ms: number, records: number, stage?: JobStage): void {
    recordLatency(
      stage === undefined ? this.#latencies : histogramOf(this.#stages, stage),
      ms,
      records,
    )
  }

  unsent(records: number): void {
    this.#unsent += records
  }

  backlog(read: BacklogRead | undefined): void {
    this.#backlog = read
  }

  replay(read: ReplayRead): void {
    this.#replay = read
  }

  failed(error: unknown, count: number): void {
    const code = KafkaError.is(error) ? error.code : 'ERR_UNKNOWN'
    addErrors(this.#errors, { code, count, message: messageOf(error) })
  }

  /** Returns the counts since the previous call. */
  take(time: Pick<Interval, 'phase' | 'endMs' | 'lengthMs'>): Interval {
    const interval = {
      ...time,
      records: this.#records,
      bytes: this.#bytes,
      unsent: this.#unsent,
      backlog: this.#backlog,
      replay: this.#replay,
      errors: [...this.#errors.values()],
      latencies: encodeIntoCompressedBase64(this.#latencies),
      stages: Object.fromEntries(
        [...this.#stages].map(([stage, each]) => [stage, encodeIntoCompressedBase64(each)]),
      ),
    }
    this.#records = 0
    this.#bytes = 0
    this.#unsent = 0
    this.#backlog = undefined
    this.#replay = undefined
    this.#errors.clear()
    this.#latencies.reset()
    for (const histogram of this.#stages.values()) histogram.reset()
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
