// Bounds the wait for work that cannot be cancelled.

import { ObjectStoreError } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'

/** Rejects with `unavailable` after `timeoutMs`, and with `signal.reason` on an abort. */
export async function within<T>(
  work: Promise<T>,
  timeoutMs: number,
  what: string,
  signal?: AbortSignal,
): Promise<T> {
  const { promise: interrupted, reject } = Promise.withResolvers<never>()
  const timer = nodeClock.setTimer(timeoutMs, () => {
    reject(new ObjectStoreError('unavailable', `${what} did not respond in ${timeoutMs / 1000} s`))
  })
  const onAbort = (): void => reject(signal?.reason)
  if (signal?.aborted === true) onAbort()
  signal?.addEventListener('abort', onAbort)
  try {
    return await Promise.race([interrupted, work])
  } finally {
    timer.cancel()
    signal?.removeEventListener('abort', onAbort)
  }
}
