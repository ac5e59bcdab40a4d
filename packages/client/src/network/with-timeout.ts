// Waits for a promise with a timeout or an abort signal, without cancelling the underlying work.

import { type Clock, Deadline } from '@klamm/base/env'
import { abortedError, KafkaError } from '../errors.ts'

export interface TimeoutOptions {
  readonly signal?: AbortSignal | undefined
}

/**
 * Settles as the promise does, or rejects with ERR_REQUEST_TIMEOUT after `timeoutMs` or with
 * ERR_ABORTED. `what` names the operation in the error. A later result is ignored.
 */
export async function within<T>(
  promise: Promise<T>,
  clock: Clock,
  timeoutMs: number,
  what: string,
  { signal }: TimeoutOptions = {},
): Promise<T> {
  const { promise: stopped, reject } = Promise.withResolvers<never>()
  using deadline = new Deadline(clock, timeoutMs, what, signal)
  const stop = (): void => {
    const isCaller = signal?.aborted === true && deadline.signal.reason === signal.reason
    if (isCaller) reject(abortedError(signal, `${what}: aborted by the caller`))
    else
      reject(
        new KafkaError('ERR_REQUEST_TIMEOUT', `${what} took more than ${Math.round(timeoutMs)} ms`),
      )
  }
  if (deadline.signal.aborted) stop()
  deadline.signal.addEventListener('abort', stop)
  // Avoid an unhandled rejection if the promise loses the race.
  promise.catch(() => {})
  try {
    return await Promise.race([promise, stopped])
  } finally {
    deadline.signal.removeEventListener('abort', stop)
  }
}

/** Settles as the promise does, or rejects with ERR_ABORTED when the signal aborts. */
export async function unlessAborted<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  if (signal === undefined) return promise
  promise.catch(() => {}) // After an abort, the caller gets ERR_ABORTED instead.
  const { promise: aborted, reject } = Promise.withResolvers<never>()
  const onAbort = (): void => reject(abortedError(signal))
  signal.addEventListener('abort', onAbort)
  if (signal.aborted) onAbort()
  try {
    return await Promise.race([promise, aborted])
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}

/** Resolves with true when `work` does, or with false when the signal aborts first. */
export async function finishesBefore(
  work: Promise<unknown>,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await unlessAborted(work, signal)
    return true
  } catch (error) {
    if (signal.aborted) return false
    throw error
  }
}
