// Measures how consumers catch up with a backlog while a producer goes on writing.

import type { Clock, Timer } from '@klamm/base/env'
import type { Consumer } from '@klamm/client'
import type { BacklogRead } from './settings.ts'

/** A consumer that is at most this far behind the producer has drained the backlog. */
const maxLagMs = 1_000

interface Host {
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly fail: (error: unknown) => void
}

export class Backlog {
  readonly #host: Host
  readonly #consumers: readonly Consumer[]
  readonly #read = { records: 0, bytes: 0 }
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
      Promise.all(this.#consumers.map(consumer => this.#drain(consumer))).then(
        () => this.#end(true),
        (error: unknown) => {
          if (this.#result === undefined && !signal.aborted) fail(error)
        },
      )
    })
  }

  /** Returns undefined if reading has not started. */
  stop(): BacklogRead | undefined {
    this.#timer?.cancel()
    this.#end(false)
    return this.#result
  }

  #end(isDrained: boolean): void {
    if (this.#startMs === undefined) return
    const ms = this.#host.clock.monotonicMs() - this.#startMs
    this.#result ??= { ...this.#read, ms, isDrained }
  }

  async #drain(consumer: Consumer): Promise<void> {
    const { clock, signal, fail } = this.#host
    const running = consumer.run({
      eachBatch: ({ messages }) => {
        this.#read.records += messages.length
        for (const { value } of messages) this.#read.bytes += value?.length ?? 0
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
