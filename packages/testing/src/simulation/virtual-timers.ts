// Node's timer objects and the functions of `node:timers/promises`, on a simulated process's clock.

import { AsyncResource } from 'node:async_hooks'
import type { Timer } from '@klamm/base/env'

/** Sets a timer on the clock that applies to the calling code. */
export type SetTimer = (delayMs: number, run: () => void) => Timer

/** Above 0, so that a loop around `setImmediate` lets time pass. */
export const immediateMs = 0.1

/** Far above the ids of Node's timers. */
const firstId = 2 ** 40
/** The pending timers whose id was asked for. */
const byId = new Map<number, VirtualTimer>()
let idCount = 0

/** As in Node, an invalid delay means 1 ms. */
export function timeoutMs(delay: unknown): number {
  const ms = Number(delay)
  return ms >= 1 && ms <= 2 ** 31 - 1 ? Math.trunc(ms) : 1
}

/** Stands in for both `Timeout` and `Immediate`. */
export class VirtualTimer {
  readonly #setTimer: SetTimer
  readonly #delayMs: number
  readonly #fire: () => void
  #timer: Timer | undefined
  #hasRef = true
  #id: number | undefined

  constructor(setTimer: SetTimer, delayMs: number, run: () => void, repeats = false) {
    this.#setTimer = setTimer
    this.#delayMs = delayMs
    // Like a real timer, it keeps the values of the caller's AsyncLocalStorage.
    this.#fire = AsyncResource.bind(() => {
      if (repeats) this.refresh()
      else byId.delete(this.#id ?? 0)
      run()
    })
    this.#timer = setTimer(delayMs, this.#fire)
  }

  /** Returns the timer that `handle` is, or is the id of. */
  static of(handle: unknown): VirtualTimer | undefined {
    if (handle instanceof VirtualTimer) return handle
    return typeof handle === 'object' ? undefined : byId.get(Number(handle))
  }

  static forgetIds(): void {
    byId.clear()
  }

  ref(): this {
    this.#hasRef = true
    return this
  }

  unref(): this {
    this.#hasRef = false
    return this
  }

  hasRef(): boolean {
    return this.#hasRef
  }

  refresh(): this {
    if (this.#timer === undefined) return this
    this.#timer.cancel()
    this.#timer = this.#setTimer(this.#delayMs, this.#fire)
    return this
  }

  close(): this {
    this.#timer?.cancel()
    this.#timer = undefined
    byId.delete(this.#id ?? 0)
    return this
  }

  [Symbol.dispose](): void {
    this.close()
  }

  [Symbol.toPrimitive](): number {
    this.#id ??= firstId + idCount++
    if (this.#timer !== undefined) byId.set(this.#id, this)
    return this.#id
  }
}

export interface SleepOptions {
  readonly signal?: AbortSignal | undefined
}

/** Like `setTimeout` of `node:timers/promises`. */
export function sleep<T>(
  setTimer: SetTimer,
  delayMs: number,
  value: T,
  { signal }: SleepOptions = {},
): Promise<T> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) throw abortError(signal)
    const onAbort = (): void => {
      timer.cancel()
      reject(abortError(signal))
    }
    const timer = setTimer(delayMs, () => {
      signal?.removeEventListener('abort', onAbort)
      resolve(value)
    })
    signal?.addEventListener('abort', onAbort, { once: true })
  })
}

/** Like `setInterval` of `node:timers/promises`: the ticks that the caller misses are kept. */
export async function* ticks<T>(
  setTimer: SetTimer,
  delayMs: number,
  value: T,
  { signal }: SleepOptions = {},
): AsyncGenerator<T> {
  let owed = 0
  let wake = (): void => {}
  const onTick = (): void => {
    owed += 1
    wake()
  }
  const onAbort = (): void => wake()
  const timer = new VirtualTimer(setTimer, delayMs, onTick, true)
  signal?.addEventListener('abort', onAbort)
  try {
    while (!signal?.aborted) {
      if (owed === 0) await new Promise<void>(resolve => (wake = resolve))
      for (; owed > 0; owed--) yield value
    }
    throw abortError(signal)
  } finally {
    timer.close()
    signal?.removeEventListener('abort', onAbort)
  }
}

function abortError(signal: AbortSignal | undefined): Error {
  const error = new Error('The operation was aborted', { cause: signal?.reason })
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' })
}
