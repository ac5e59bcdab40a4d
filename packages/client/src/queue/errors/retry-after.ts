// `RetryAfterError`, by which a handler or a step chooses the time of its retry.

import { retryDelayKey, retryTimeKey } from '../../error-marks.ts'
import { mustBe } from '../../option-checks.ts'
import { msOf } from '../common/durations.ts'
import { yearMs } from '../common/limits.ts'
import type { Duration } from '../types/duration-types.ts'
import type { ErrorFields } from './thrown.ts'

/**
 * A handler or a step throws this error to be retried after a delay or at a time, in place of its
 * back-off. The attempt counts like any other.
 */
export class RetryAfterError extends Error {
  override name = 'RetryAfterError'

  /** Throws ERR_INVALID_ARGUMENT unless `after` is a duration or a valid Date. */
  constructor(
    after: Duration | Date,
    options: { readonly message?: string | undefined; readonly cause?: unknown } = {},
  ) {
    const [subject, isTime] = ['the delay of a RetryAfterError', typeof after === 'object']
    const ms = typeof after === 'object' ? after?.getTime?.() : msOf(subject, after)
    if (!Number.isFinite(ms))
      throw mustBe(subject, "a number of ms, a duration such as '30s', or a Date", after)
    const when = typeof after === 'object' ? after.toISOString() : `${ms} ms`
    super(options.message ?? `retry after ${when}`, options)
    Object.assign(this, { [isTime ? retryTimeKey : retryDelayKey]: ms })
  }
}

/** The delay that the error or one of its causes asks for. `untilMs` gives that until a time. */
export function retryAfterMs(
  { properties, cause }: ErrorFields,
  untilMs: (atMs: number) => number,
): number | undefined {
  const atMs = properties[retryTimeKey]
  const ms = typeof atMs === 'number' ? untilMs(atMs) : properties[retryDelayKey]
  if (typeof ms === 'number') return Math.min(Math.max(0, Math.ceil(ms)), 100 * yearMs)
  return typeof cause === 'object' ? retryAfterMs(cause, untilMs) : undefined
}
