// A view of a client whose calls give up early, so that one offline partition does not hold up an
// answer about many.

import type { ClientCore } from '@klamm/client/internal'

/** The call timeout in ms, long enough for a new leader to take over. */
const timeoutMs = 5_000

/** The result shares the connections of `core`: do not close it. */
export function withShortTimeout(core: ClientCore): ClientCore {
  const requestTimeoutMs = Math.min(core.options.requestTimeoutMs, timeoutMs)
  return { ...core, options: { ...core.options, requestTimeoutMs } }
}
