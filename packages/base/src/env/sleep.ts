// Implements sleeping with timers, for any clock.

import type { Clock } from './clock.ts'

/** An implementation of `Clock.sleep`, shared by all clocks. */
export function sleepOn(
  clock: Pick<Clock, 'setTimer'>,
  delayMs: number,
  signal?: AbortSignal,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  if (signal?.aborted === true) {
    reject(signal.reason)
    return promise
  }
  const onAbort = (): void => {
    timer.cancel()
    reject(signal?.reason)
  }
  const timer = clock.setTimer(delayMs, () => {
    signal?.removeEventListener('abort', onAbort)
    resolve()
  })
  signal?.addEventListener('abort', onAbort, { once: true })
  return promise
}
