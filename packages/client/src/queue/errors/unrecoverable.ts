// The error by which a handler prevents further retries. Job threads import this file.

import { markUnrecoverable } from './thrown.ts'

/**
 * A job handler throws this error to move the job to the dead letter topic without further
 * attempts.
 */
export class UnrecoverableError extends Error {
  override readonly name = 'UnrecoverableError'

  static {
    markUnrecoverable(UnrecoverableError.prototype)
  }
}
