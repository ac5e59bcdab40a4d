// Measures how consumers catch up with a backlog while a producer goes on writing.

import type { Clock, Timer } from '@klamm/base/env'
import type { Consumer } from '@klamm/client'
import { Gaps, type LogStart } from './gaps.ts'
import type { BacklogRead } from './settings.ts'

/** A consumer that is at most this far behind the producer has drained the backlog. */
const maxLagMs = 1_000

interface Host {
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly fail: (error: unknown) => void
  /** Where the consumers' partitions begin now. */
  readonly logStarts: () => Promise<readonly LogStart[]>
}

type Progress = Pick<BacklogRead, 'ms' | 'records' | 'bytes'>

export class Backlog {
  readonly #host: Host
  readonly #consumers: readonly Consumer[]
  readonly #read = { records: 0, bytes: 0 }
  readonly #gaps: Gaps[] = []
  #timer: Timer | undefined
  #startMs: number | undefined
  #result: BacklogRead | undefined

  constructor(host: Host, consumers: readonly Consumer[]) {
    this.#host = host
    this.#consumers = consumers
  }

  startAfter(delayMs: number): void {
    const { clock, signal, fail } = this.#host
    this.#timer = clock.setTimer(delayMs, () => {
      this.#startMs = clock.monotonicMs()
      this.#drainAll().catch((error: unknown) => {
        if (this.#result === undefined && !signal.aborted) fail(error)
      })
    })
  }

  /** Returns undefined if reading has not started. */
  stop(): BacklogRead | undefined {
    this.#timer?.cancel()
    this.#result ??= this.#resultOf(this.#progress(), undefined)
    return this.#result
  }

  #progress(): Progress | undefined {
    if (this.#startMs === undefined) return undefined
    return { ...this.#read, ms: this.#host.clock.monotonicMs() - this.#startMs }
  }

  /** `starts` is undefined unless the consumers have caught up. */
  #resultOf(
    progress: Progress | undefined,
    starts: readonly LogStart[] | undefined,
  ): BacklogRead | undefined {
    const deleted = Math.max(0, ...this.#gaps.map(gaps => gaps.count(starts ?? [])))
    return progress && { ...progress, deleted, isDrained: starts !== undefined && deleted === 0 }
  }

  async #drainAll(): Promise<void> {
    await Promise.all(this.#consumers.map(consumer => this.#drain(consumer)))
    const progress = this.#progress()
    const starts = await this.#host.logStarts()
    this.#result ??= this.#resultOf(progress, starts)
  }

  async #drain(consumer: Consumer): Promise<void> {
    const { clock, signal, fail } = this.#host
    const gaps = new Gaps()
    this.#gaps.push(gaps)
    const running = consumer.run({
      eachBatch: ({ partition, messages }) => {
        this.#read.records += messages.length
        for (const { offset, value } of messages) {
          gaps.read(partition, offset)
          this.#read.bytes += value?.length ?? 0
        }
      },
    })
    running.catch(fail)
    // What is written during one pass is left for the next.
    for (;;) {
      const fromMs = clock.monotonicMs()
      await consumer.caughtUp({ signal })
      if (clock.monotonicMs() - fromMs <= maxLagMs) return
    }
  }
}
