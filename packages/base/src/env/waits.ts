// Stops waiting for a promise whose work cannot be cancelled. The work continues, and its later
// result or error is ignored. No timer or listener outlives the wait.

import type { Clock } from './clock.ts'

/**
 * Settles like `work`, or rejects as soon as the signal aborts: with the result of `errorOf`, or
 * else with the signal's reason.
 */
export function untilAborted<T>(
  work: Promise<T>,
  signal: AbortSignal | undefined,
  errorOf?: (signal: AbortSignal) => unknown,
): Promise<T> {
  if (signal === undefined) return work
  return new Promise((resolve, reject) => {
    const onAbort = (): void => reject(errorOf === undefined ? signal.reason : errorOf(signal))
    if (signal.aborted) onAbort()
    else signal.addEventListener('abort', onAbort, { once: true })
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort))
  })
}

/**
 * Settles like `work`, or resolves with undefined after `limitMs`. If there is an `onLate`, the
 * wait then returns its result or throws its error instead.
 */
export async function waitAtMost<T, Late = undefined>(
  work: Promise<T>,
  clock: Pick<Clock, 'setTimer'>,
  limitMs: number,
  onLate?: () => Late,
): Promise<T | Late> {
  const late = Promise.withResolvers<typeof isLate>()
  const timer = clock.setTimer(limitMs, () => late.resolve(isLate))
  try {
    const result = await Promise.race([work, late.promise])
    return result === isLate ? (onLate?.() as Late) : result
  } finally {
    timer.cancel()
  }
}

const isLate = Symbol('late')
