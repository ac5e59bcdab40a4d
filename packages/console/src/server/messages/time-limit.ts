// Bounds work that cannot be split, because the console may share its event loop with brokers.

import { runInNewContext } from 'node:vm'
import type { Clock } from '@klamm/base/env'
import { ApiError } from '@klamm/cluster/http/json-api'

/** Far below a broker's session timeout. */
const maxRunMs = 250

/** A run is followed by a pause this many times as long, so runs get a fifth of the thread. */
const pauseFactor = 4

const maxWaitMs = 10_000

/** A run that a busy machine has kept waiting is tried this often. */
const maxAttempts = 3

/** Shared by all users. */
const pausedUntilMs = new WeakMap<Clock, number>()

/** Undefined if `run` takes too long. It may be called again after it was interrupted. */
export async function withTimeLimit<T>(
  clock: Clock,
  run: () => T,
  signal?: AbortSignal,
): Promise<T | undefined> {
  const deadlineMs = clock.monotonicMs() + maxWaitMs
  for (let attempts = 0; attempts < maxAttempts;) {
    const startMs = clock.monotonicMs()
    const untilMs = pausedUntilMs.get(clock) ?? startMs
    if (untilMs > startMs) {
      if (untilMs > deadlineMs) {
        throw new ApiError('TOO_MANY_REQUESTS', 'The console is checking other records; try again')
      }
      await clock.sleep(Math.ceil(untilMs - startMs), signal)
      continue
    }
    attempts += 1
    const cpuBefore = process.cpuUsage()
    try {
      // Only `node:vm` can interrupt a regular expression on this thread.
      return runInNewContext('run()', { run }, { timeout: maxRunMs })
    } catch (error) {
      // That error belongs to the new context, so it is no instance of this one's Error.
      if ((error as { code?: unknown }).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error
      if (process.cpuUsage(cpuBefore).user / 1_000 > 0.8 * maxRunMs) break
    } finally {
      const endMs = clock.monotonicMs()
      pausedUntilMs.set(clock, endMs + pauseFactor * Math.min(endMs - startMs, maxRunMs))
    }
  }
  return undefined
}
