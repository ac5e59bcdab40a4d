// Retries with exponential backoff and jitter while the error is retriable and time remains.

import { Backoff, type BackoffOptions } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import type { ClientEnv } from '../env.ts'
import { abortedError, KafkaError } from '../errors.ts'
import type { LastingProblem } from '../lasting-problem.ts'

/** See `ClusterProblem`. */
export interface ProblemWatch {
  suspect(): void
  of(activity: string): LastingProblem
  explain(error: unknown): unknown
}

export interface RetryOptions {
  /** Backoff between attempts. Default: 100 ms, growing to 1 s. */
  readonly retry?: BackoffOptions | undefined
  /**
   * Monotonic time after which no new attempt starts. Default: no deadline. An attempt in progress
   * is not interrupted, so give it the remaining time as its timeout.
   */
  readonly deadlineMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** A signal that aborts when the client is closed. It interrupts the backoff between attempts. */
  readonly closed?: AbortSignal | undefined
  /** Selects the errors to retry. Default: KafkaErrors that are `retriable`. */
  readonly isRetriable?: ((error: unknown) => boolean) | undefined
  /** Hears of each retriable failure, and may add the cause to the last one. */
  readonly problem?: ProblemWatch | undefined
  /** Called for each failure that will be retried. */
  readonly onRetry?: ((error: unknown, waitMs: number) => void) | undefined
}

export const defaultRetry: BackoffOptions = { initialMs: 100, maxMs: 1_000 }

/**
 * Runs `attempt` until it succeeds. Rejects with its last error if that is not retriable or the
 * deadline has passed, with ERR_ABORTED when the signal aborts, and with ERR_CLOSED when the client
 * is closed.
 */
export async function retrying<T>(
  { clock, random }: Pick<ClientEnv, 'clock' | 'random'>,
  options: RetryOptions,
  attempt: () => Promise<T>,
): Promise<T> {
  const { signal, deadlineMs = Number.POSITIVE_INFINITY } = options
  const isRetriable = options.isRetriable ?? isRetriableError
  const backoff = new Backoff(options.retry ?? defaultRetry, random)
  for (;;) {
    if (signal?.aborted === true) throw abortedError(signal)
    try {
      return await attempt()
    } catch (error) {
      if (!isRetriable(error)) throw error
      const waitMs = backoff.failed()
      if (clock.monotonicMs() + waitMs > deadlineMs) throw options.problem?.explain(error) ?? error
      options.problem?.suspect()
      options.onRetry?.(error, waitMs)
      await pause(clock, waitMs, options)
    }
  }
}

/** Waits before the next attempt. Rejects with ERR_ABORTED or ERR_CLOSED as `retrying` does. */
export async function pause(
  clock: Clock,
  waitMs: number,
  { signal, closed }: Pick<RetryOptions, 'signal' | 'closed'>,
): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const timer = clock.setTimer(waitMs, resolve)
  const ends = [signal, closed]
  const onAbort = (): void => resolve()
  for (const end of ends) end?.addEventListener('abort', onAbort)
  if (ends.some(end => end?.aborted === true)) resolve()
  await promise
  timer.cancel()
  for (const end of ends) end?.removeEventListener('abort', onAbort)
  if (signal?.aborted === true) throw abortedError(signal)
  if (closed?.aborted === true) throw new KafkaError('ERR_CLOSED', 'the client was closed')
}

function isRetriableError(error: unknown): boolean {
  return KafkaError.is(error) && error.retriable
}
