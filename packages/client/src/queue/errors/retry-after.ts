// `RetryAfterError` and `DelayedError`, by which a handler or a step chooses when it runs again.

import { keepsAttemptKey, retryDelayKey, retryTimeKey } from '../../error-marks.ts'
import { checkOptions, mustBe } from '../../option-checks.ts'
import { msOf } from '../common/durations.ts'
import { yearMs } from '../common/limits.ts'
import type { Duration } from '../types/duration-types.ts'
import { type ErrorFields, isUnrecoverable } from './thrown.ts'

/** A number from here on is a time since the epoch, as BullMQ's `moveToDelayed` takes it. */
const minTimestamp = 1e12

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
    checkOptions('new RetryAfterError', options)
    const { when, mark } = parseDelay('the delay of a RetryAfterError', after)
    super(options.message ?? `retry after ${when}`, options)
    Object.assign(this, mark)
  }
}

/**
 * A handler or a step throws this error to run again after a delay or at a time. That is no
 * failure, and uses no attempt.
 */
export class DelayedError extends Error {
  override name = 'DelayedError'

  /** Throws ERR_INVALID_ARGUMENT unless `after` is a duration or a valid Date. */
  constructor(after: Duration | Date, options: { readonly cause?: unknown } = {}) {
    checkOptions('new DelayedError', options)
    const subject = 'the delay of a DelayedError'
    if (typeof after === 'number' && after >= minTimestamp && Number.isFinite(after))
      throw mustBe(subject, 'a duration; for a time, pass a Date', after)
    const { when, mark } = parseDelay(subject, after)
    super(`run again after ${when}`, options)
    Object.assign(this, mark, { [keepsAttemptKey]: true })
  }
}

function parseDelay(subject: string, after: Duration | Date): { when: string; mark: object } {
  const isTime = typeof after === 'object'
  const ms = isTime ? after?.getTime?.() : msOf(subject, after)
  if (!Number.isFinite(ms))
    throw mustBe(subject, "a number of ms, a duration such as '30s', or a Date", after)
  const when = isTime ? after.toISOString() : `${ms} ms`
  return { when, mark: { [isTime ? retryTimeKey : retryDelayKey]: ms } }
}

/** The properties of the first among the error and its causes that asks for a delay. */
function askingPart({ properties, cause }: ErrorFields): ErrorFields['properties'] | undefined {
  if (typeof (properties[retryTimeKey] ?? properties[retryDelayKey]) === 'number') return properties
  return typeof cause === 'object' ? askingPart(cause) : undefined
}

/** The delay that the error or one of its causes asks for. `untilMs` gives that until a time. */
export function retryAfterMs(
  error: ErrorFields,
  untilMs: (atMs: number) => number,
): number | undefined {
  const asking = askingPart(error)
  if (asking === undefined) return undefined
  const atMs = asking[retryTimeKey]
  const ms = typeof atMs === 'number' ? untilMs(atMs) : Number(asking[retryDelayKey])
  return Math.min(Math.max(0, Math.ceil(ms)), 100 * yearMs)
}

/** Whether that delay is a `DelayedError`'s, so that the error is no failure. */
export function isDelay(error: ErrorFields): boolean {
  return askingPart(error)?.[keepsAttemptKey] === true && !isUnrecoverable(error)
}
