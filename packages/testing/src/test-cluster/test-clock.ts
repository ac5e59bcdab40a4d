// The clock of a test cluster. `advance` skips from one due job to the next, and lets the jobs run
// in between. Only the wall time jumps for the clients and between the brokers, so whoever is alive
// keeps its sessions and claims. See docs/internals/design/testing.md#the-clock-of-a-test-cluster.

import { type Clock, ConfigError, checkOptions } from '@klamm/base/env'
import type { Cluster } from '@klamm/cluster/internal/cluster'
import { checkedDurationMs } from '@klamm/cluster/internal/faults/movable-clock'
import { WorkWatch } from './work-watch.ts'

/** Options of `TestClock.advance`. */
export interface AdvanceOptions {
  /**
   * How long to wait for running jobs while none of them ends, in ms of real time. After that, the
   * clock moves on with a warning. With 0 it does not wait for them. Default: 2 s.
   */
  readonly waitMs?: number | undefined
}

/** The time of a test cluster's brokers, and of the clients of `cluster.client()`. */
export interface TestClock {
  /** The cluster's time, in ms since the epoch. */
  now(): number
  /**
   * Moves the time forward by a number of ms, or by a duration such as `45s` or `7d`. Stops at each
   * time at which a job is due, and lets it run. Rejects with ConfigError for an invalid argument.
   */
  advance(duration: number | string, options?: AdvanceOptions): Promise<void>
}

type InlineTime = NonNullable<ReturnType<Cluster['inlineTime']>>
type Prepare = Parameters<NonNullable<Clock['beforeSkip']>>[0]

/** Below the 5 s after which vitest and Jest end a test. */
const defaultWaitMs = 2_000

class SkippingClock implements TestClock {
  readonly #time: InlineTime
  readonly #watch: WorkWatch
  /** A client has closed once its signal has aborted. */
  readonly #clients = new Map<Prepare, AbortSignal>()
  #lastAdvance: Promise<unknown> = Promise.resolve()

  constructor(time: InlineTime) {
    this.#time = time
    this.#watch = new WorkWatch(time.clock, time.brokers)
  }

  /** The clock for the cluster's clients. */
  forClients(): Clock {
    const { clock } = this.#time
    return {
      monotonicMs: () => clock.monotonicMs(),
      wallMs: () => clock.wallMs(),
      skippedMs: () => clock.skippedMs(),
      setTimer: (delayMs, run) => clock.setTimer(delayMs, run),
      sleep: (delayMs, signal) => clock.sleep(delayMs, signal),
      beforeSkip: (prepare, signal) => {
        this.#forgetClosedClients()
        this.#clients.set(prepare, signal)
      },
    }
  }

  now(): number {
    return this.#time.clock.wallMs()
  }

  async advance(duration: number | string, options: AdvanceOptions = {}): Promise<void> {
    const ms = checkedDurationMs(duration)
    checkOptions('clock.advance', options)
    const { waitMs = defaultWaitMs } = options
    if (typeof waitMs !== 'number' || !(waitMs >= 0)) {
      throw new ConfigError(`waitMs must be a number of at least 0, got ${waitMs}`)
    }
    if (this.now() + ms > latestMs) {
      throw new ConfigError(`cannot advance the clock by ${duration}: that is after the year 9999`)
    }
    const advanced = this.#lastAdvance.then(() => this.#advance(Math.round(ms), waitMs))
    this.#lastAdvance = advanced.catch(() => {})
    await advanced
  }

  /** The wall time stands still between the jumps, so that no result depends on the machine. */
  async #advance(ms: number, waitMs: number): Promise<void> {
    const { clock } = this.#time
    const endMs = this.now() + ms
    clock.stopWallAt(endMs - ms)
    try {
      await this.#watch.started(this.#prepareClients(), waitMs)
      const stops = this.#watch.stops(waitMs)
      for (let dueMs = await stops.next(); this.now() < endMs; dueMs = await stops.next()) {
        await this.#skipTo(Math.min(dueMs, endMs))
      }
    } finally {
      clock.setWallOffset(clock.wallOffsetMs)
    }
  }

  async #skipTo(wallMs: number): Promise<void> {
    const { clock, expiryClock, brokers } = this.#time
    this.#requireNoReset()
    const ms = wallMs - this.now()
    const renewedSinceMs = clock.monotonicMs()
    await expiryClock.skip(ms, async () => {
      // A client ignores the first request if it has a heartbeat in flight, which may be too old.
      for (let round = 0; round < 2; round++) {
        void this.#prepareClients()
        await this.#watch.delivered()
      }
      this.#requireNoReset()
      clock.stopWallAt(wallMs)
      for (const broker of brokers) broker.timeSkipped(ms, renewedSinceMs)
    })
  }

  /** The `advance` of a test that has timed out must not move the next test's clock. */
  #requireNoReset(): void {
    if (this.#time.clock.isWallStopped) return
    throw new ConfigError('the cluster was reset during clock.advance')
  }

  #prepareClients(): Promise<unknown> {
    this.#forgetClosedClients()
    return Promise.allSettled([...this.#clients.keys()].map(prepare => prepare()))
  }

  #forgetClosedClients(): void {
    for (const [prepare, { aborted }] of this.#clients) if (aborted) this.#clients.delete(prepare)
  }
}

/** The end of the year 9999, after which cron patterns cannot be evaluated. */
const latestMs = 253_402_300_799_999

/** Makes the cluster's clients follow the result. Undefined outside inline mode. */
export function testClockOf(cluster: Cluster): TestClock | undefined {
  const time = cluster.inlineTime()
  if (time === undefined) return undefined
  const clock = new SkippingClock(time)
  cluster.shareClock(clock.forClients())
  return {
    now: () => clock.now(),
    advance: (duration, options) => clock.advance(duration, options),
  }
}
