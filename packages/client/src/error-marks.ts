// The properties by which queues and consumers know the errors that control a retry. They survive
// threads, replays and minifiers, and an application's own class with the same name lacks them.

/** Of an `UnrecoverableError`. */
export const unrecoverableKey = Symbol.for('klamm.unrecoverable')

/** A `RetryAfterError` or a `DelayedError` has one of these two. */
export const retryDelayKey = 'klamm.retryAfterMs'
export const retryTimeKey = 'klamm.retryAt'

/** Of a `DelayedError`. */
export const keepsAttemptKey = 'klamm.keepsAttempt'
