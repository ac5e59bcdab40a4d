// A logger that collects why a store rebuilt its index. A rebuild hides any bug in the checkpoints,
// so tests must check that it happens only for a good reason.

import { type Logger, silentLogger } from '@klamm/base/env'

/**
 * The rebuild reasons that are expected after a crash: the index was still being built, or a
 * segment was removed before a checkpoint had passed it.
 */
const afterCrash =
  /has no checkpoint|which no longer exists|does not start at the expected LMDB key/

export class RebuildLog implements Logger {
  readonly reasons: string[] = []
  readonly debug = silentLogger.debug
  readonly info = silentLogger.info
  readonly error = silentLogger.error

  get unexpectedAfterCrash(): string[] {
    return this.reasons.filter(reason => !afterCrash.test(reason))
  }

  warn(...[message, fields]: Parameters<Logger['warn']>): void {
    if (message.startsWith('rebuilding')) this.reasons.push(String(fields?.reason))
  }

  child(): Logger {
    return this
  }
}
