// Waits, with a timeout, for an inline broker to shut down. The timeout is needed because a write
// to a hung disk never completes, and an inline broker, unlike a thread or a process, cannot be
// terminated.

import { type Logger, waitAtMost } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'

/** Waits for `ending`. If it has not settled after `limitMs`, logs an error and resolves. */
export async function waitForEnd<T>(
  ending: Promise<T>,
  limitMs: number,
  log: Logger,
): Promise<T | undefined> {
  return await waitAtMost(ending, nodeClock, limitMs, () => {
    const message =
      'the broker has not stopped in time and may still hold its files and ports; check its disk'
    log.error(message, { limitMs })
    return undefined
  })
}
