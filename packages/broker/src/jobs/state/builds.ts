// The builds whose definitions have this queue open. Only the leader's memory has them.

import { declarationLimits, type RunningBuilds } from '@klamm/protocol/declarations'
import type { Store } from './store.ts'

const { heartbeatMs, sessionMs } = declarationLimits

/** After a longer silence, the leader may have been unreachable for other builds too. */
const maxGapMs = 2 * heartbeatMs

/** Also records a heartbeat of `caller`. */
export function runningBuilds(store: Store, caller?: string): RunningBuilds {
  const { nowMs, monotonicMs } = store
  store.builds ??= new Map()
  const { builds } = store
  for (const [build, { lastMs }] of builds) {
    if (monotonicMs - lastMs >= sessionMs) builds.delete(build)
  }
  const own = caller === undefined ? undefined : builds.get(caller)
  const firstMs = own && monotonicMs - own.lastMs <= maxGapMs ? own.firstMs : monotonicMs
  if (caller !== undefined) {
    // Dropping only one build would make the others believe that it has ended.
    if (own === undefined && builds.size >= declarationLimits.builds) builds.clear()
    builds.set(caller, { firstMs, lastMs: monotonicMs })
  }
  return {
    now: nowMs,
    builds: [...builds].map(([build, { lastMs }]) => [
      build,
      nowMs - Math.ceil(monotonicMs - lastMs),
    ]),
    isComplete: monotonicMs - firstMs >= sessionMs,
  }
}
