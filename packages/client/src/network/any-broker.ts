// Sends requests that any broker can serve. After a stale response, the next request goes to a
// different broker. A slow request is also sent to a second broker, so that one hung broker does
// not block it.

import type { ClientEnv } from '../env.ts'
import { shareForOneBroker, silentMs } from '../limits.ts'
import type { Brokers, Target } from './brokers.ts'

/**
 * Delay before a slow request is also sent to a second broker. By then the first connection is
 * marked as not responding, so the second request avoids it.
 */
const hedgeDelayMs = silentMs + 200

export interface AnyOptions {
  readonly env: ClientEnv
  readonly brokers: Brokers
  readonly requestTimeoutMs: number
  /**
   * The brokers to avoid because their metadata is probably stale. Undefined unless the previous
   * response was stale.
   */
  readonly avoided: ReadonlySet<number> | undefined
}

/**
 * Sends a request to any broker, and to a second broker if the first is slow. Settles with the
 * first attempt's outcome, unless the second attempt succeeds earlier. `ask` sends one attempt; it
 * receives the target broker and the timeout in ms.
 */
export function requestAnyBroker<T>(
  { env, brokers, requestTimeoutMs, avoided }: AnyOptions,
  ask: (target: Target, timeoutMs: number) => Promise<T>,
): Promise<T> {
  let next: Target = avoided === undefined ? 'any' : brokers.another(avoided)
  return hedged(env.clock, requestTimeoutMs * shareForOneBroker, timeoutMs => {
    const target = next
    next = 'any'
    return ask(target, timeoutMs)
  })
}

/** Starts a second attempt in parallel if the first is slow. Both end within `timeoutMs`. */
async function hedged<T>(
  clock: ClientEnv['clock'],
  timeoutMs: number,
  ask: (timeoutMs: number) => Promise<T>,
): Promise<T> {
  const first = ask(timeoutMs)
  if (timeoutMs <= hedgeDelayMs) return first
  const { promise: late, resolve } = Promise.withResolvers<'late'>()
  const timer = clock.setTimer(hedgeDelayMs, () => resolve('late'))
  try {
    const outcome = await Promise.race([first.then(answer => ({ answer })), late])
    if (outcome !== 'late') return outcome.answer
  } finally {
    timer.cancel()
  }
  try {
    return await Promise.any([first, ask(timeoutMs - hedgeDelayMs)])
  } catch {
    return first
  }
}
