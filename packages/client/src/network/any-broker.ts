// Sends requests that any broker can serve. If a broker returned outdated information, the next
// request goes to a different broker. If a broker is slow to respond, the request is also sent to a
// second broker, in case the first has hung.

import { waitAtMost } from '@klamm/base/env'
import type { ClientEnv } from '../env.ts'
import { shareForOneBroker, silentMs } from '../limits.ts'
import type { BrokerAccess, Target } from './brokers.ts'

/**
 * How long to wait for a response before also asking a second broker, in ms. The delay is longer
 * than `silentMs`, so the first broker is already marked as unresponsive and is not chosen again.
 */
const hedgeDelayMs = silentMs + 400

/** The same for asking the broker of this process, which no broken link hides, in ms. */
const localHedgeDelayMs = 250

export interface AnyOptions {
  readonly env: ClientEnv
  readonly brokers: BrokerAccess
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
  const target: Target = avoided === undefined ? 'any' : brokers.another(avoided)
  const timeoutMs = requestTimeoutMs * shareForOneBroker
  const localId = env.localBrokerId?.() ?? -1
  const first = ask(target, timeoutMs)
  const answer = hedged(env.clock, first, hedgeDelayMs, timeoutMs, ms => ask('any', ms))
  if (localId < 0 || avoided?.has(localId) || !brokers.known.has(localId)) return answer
  return hedged(env.clock, answer, localHedgeDelayMs, timeoutMs, ms => ask(localId, ms))
}

/** Starts a second attempt in parallel if the first is slow. Both end within `timeoutMs`. */
async function hedged<T>(
  clock: ClientEnv['clock'],
  first: Promise<T>,
  delayMs: number,
  timeoutMs: number,
  ask: (timeoutMs: number) => Promise<T>,
): Promise<T> {
  if (timeoutMs <= delayMs) return first
  const early = await waitAtMost(
    first.then(answer => ({ answer })),
    clock,
    delayMs,
  )
  if (early !== undefined) return early.answer
  try {
    return await Promise.any([first, ask(timeoutMs - delayMs)])
  } catch {
    return first // Both have failed: the caller gets the first error.
  }
}
