// Reads a topic from its start again and again: as the workload `consume`, or beside any workload.

import type { Clock, Timer } from '@klamm/base/env'
import { type Consumer, KafkaError } from '@klamm/client'
import type { Meter } from './meter.ts'
import type { LoadSettings } from './settings.ts'

interface Host {
  readonly clock: Clock
  readonly settings: LoadSettings
  readonly meter: Meter
  readonly signal: AbortSignal
  readonly fail: (error: unknown) => void
}

type OnRead = (records: number, bytes: number) => void

export class RepeatedRead {
  /** How often it has reached the end of all partitions. */
  passes = 0
  readonly #host: Host
  readonly #consumer: Consumer
  readonly #onRead: OnRead
  #isStopped = false

  constructor(host: Host, consumer: Consumer, onRead: OnRead) {
    this.#host = host
    this.#consumer = consumer
    this.#onRead = onRead
  }

  start(): void {
    const { signal, fail } = this.#host
    const running = this.#consumer.run({
      eachBatch: ({ messages }) => {
        const bytes = messages.reduce((sum, { value }) => sum + (value?.length ?? 0), 0)
        this.#onRead(messages.length, bytes)
      },
    })
    running.catch(fail)
    this.#repeat().catch(error => !this.#isStopped && !signal.aborted && fail(error))
  }

  stop(): void {
    this.#isStopped = true
  }

  async #repeat(): Promise<void> {
    const consumer = this.#consumer
    while (!this.#isStopped) {
      await consumer.caughtUp({ signal: this.#host.signal })
      this.passes += 1
      for (const each of consumer.assignment()) consumer.seek({ ...each, offset: 'beginning' })
    }
  }
}

/** Fetches nothing during the warm-up, which would bring the records into the brokers' caches. */
export class Replay {
  readonly #host: Host
  readonly #reader: RepeatedRead
  readonly #read = { records: 0, bytes: 0 }
  #timer: Timer | undefined
  #startMs: number | undefined

  constructor(host: Host, consumer: Consumer) {
    this.#host = host
    this.#reader = new RepeatedRead(host, consumer, (records, bytes) => {
      this.#read.records += records
      this.#read.bytes += bytes
    })
  }

  start(): void {
    const { clock, settings } = this.#host
    this.#timer = clock.setTimer(settings.warmUpMs, () => {
      this.#startMs = clock.monotonicMs()
      this.#reader.start()
    })
  }

  stop(): void {
    const { clock, settings, meter, signal } = this.#host
    this.#timer?.cancel()
    this.#reader.stop()
    const ms = this.#startMs === undefined ? 0 : clock.monotonicMs() - this.#startMs
    meter.replay({ ...this.#read, ms, passes: this.#reader.passes })
    if (this.#read.records > 0 || signal.aborted) return
    // A consumer retries without an error, and the load would seem to have withstood a replay.
    const advice = 'raise --duration, or check `klamm cluster health`'
    const message = `the replay of ${settings.name} read no records; ${advice}`
    meter.failed(new KafkaError('ERR_REQUEST_TIMEOUT', message), 1)
  }
}
