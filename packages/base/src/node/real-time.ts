// Node's timers and clocks, out of the reach of a test's fake timers. Brokers and clients talk to
// each other through timers, so they would stand still with faked ones. See
// docs/internals/design/testing.md#the-clock-of-a-test-cluster.

import { performance } from 'node:perf_hooks'
import timers from 'node:timers'
import promises from 'node:timers/promises'

// Fake timers replace the global `performance`, but not this one.
export { performance }

/** The monotonic clock, for a thread that is too small to load an `Env`. */
export const elapsedMs = (): number => performance.now()

export interface Timeout {
  unref(): this
  refresh(): this
}

interface Timers {
  setTimeout(run: () => void, delayMs: number): Timeout
  clearTimeout(timeout: Timeout | undefined): void
  setImmediate(run: () => void): object
  clearImmediate(immediate: object): void
}

/** Recognizes the functions of `@sinonjs/fake-timers` (vitest, Jest) and of `node:test`. */
function isFake(timerFunction: { readonly name: string }): boolean {
  return 'clock' in timerFunction || timerFunction.name.startsWith('bound ')
}

type Scheduler = {
  wait(delayMs: number, options: { signal: AbortSignal; ref: boolean }): Promise<void>
  yield(): Promise<void>
}

/** No library fakes the methods on the prototype of `scheduler`. */
const scheduler: Scheduler = Object.getPrototypeOf(promises.scheduler)

class SchedulerTimeout implements Timeout {
  readonly #run: () => void
  readonly #delayMs: number
  #isReferenced = true
  #waiting: AbortController | undefined

  constructor(run: () => void, delayMs: number) {
    this.#run = run
    this.#delayMs = delayMs
  }

  refresh(): this {
    this.clear()
    this.#waiting = new AbortController()
    const { signal } = this.#waiting
    scheduler.wait
      .call(promises.scheduler, this.#delayMs, { signal, ref: this.#isReferenced })
      .then(
        () => signal.aborted || this.#run(),
        () => {},
      )
    return this
  }

  /** Starts the delay again, so call it at once. */
  unref(): this {
    this.#isReferenced = false
    return this.refresh()
  }

  clear(): void {
    this.#waiting?.abort(null)
  }
}

const clearedImmediates = new WeakSet<object>()

/** Slower than Node's functions, which are lost if a test has faked them before this file loads. */
const schedulerTimers: Timers = {
  setTimeout: (run, delayMs) => new SchedulerTimeout(run, delayMs).refresh(),
  clearTimeout: timeout => (timeout as SchedulerTimeout | undefined)?.clear(),
  setImmediate(run) {
    const turn = scheduler.yield.call(promises.scheduler)
    void turn.then(() => clearedImmediates.has(turn) || run())
    return turn
  },
  clearImmediate: immediate => void clearedImmediates.add(immediate),
}

const functions = [
  timers.setTimeout,
  timers.clearTimeout,
  timers.setImmediate,
  timers.clearImmediate,
]

export const { setTimeout, clearTimeout, setImmediate, clearImmediate } = functions.some(isFake)
  ? schedulerTimers
  : (timers as Timers)

/** The date that the application sees, if a test fakes its timers. */
export function fakeWallMs(): number | undefined {
  const current: Timers['setTimeout'] = globalThis.setTimeout
  return current === setTimeout || !isFake(current) ? undefined : Date.now()
}

let pristineNow: (() => number) | undefined

/** `Date.now()`, but the real one under fake timers. A test may still replace `Date` alone. */
export function wallMs(): number {
  if (fakeWallMs() === undefined) return Date.now()
  pristineNow ??= process.getBuiltinModule('node:vm').runInNewContext('Date.now') as () => number
  return pristineNow()
}
