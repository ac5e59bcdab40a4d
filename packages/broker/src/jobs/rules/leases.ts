// The two ways in which a worker's lease is shorter than the queue's lock: its instance has fallen
// silent (invariant JOB-93), or earlier leaders have already waited for it (invariant JOB-94). See
// docs/internals/design/job-store.md#lost-workers.

import { saveMeta } from '../state/meta.ts'
import type { Store } from '../state/store.ts'
import type { Worker } from '../state/workers.ts'

/** How long a worker has to come back on a new connection, or to find a new leader. */
export const reconnectMs = 5_000
/**
 * The lease of a worker whose instance is silent. It begins with the fencing, 3 s into the silence.
 * An instance that is only cut off aborts its handlers after about 8 s of silence.
 */
export const silentLeaseMs = 8_000
/** Most workers reach a new leader within this many ms, and then nothing is stored about them. */
const storeAfterMs = 1_000
/** For `Meta.unheard`. Further workers get an entry when one is free. */
const maxUnheard = 64

/** A broker on the handlers' event loop is also silent while one of them blocks that. */
export function isOnSilentInstance(store: Store, { instance, hasBrokerThread }: Worker): boolean {
  return hasBrokerThread && instance !== undefined && store.silent().includes(instance)
}

/**
 * Begins or ends the short lease. Returns true if it has begun. The worker's waiting request must
 * then be answered, so that it can show that it is alive, and gets no jobs if it is not.
 */
export function watchInstance(store: Store, worker: Worker): boolean {
  const wasSilent = worker.silentUntilMs !== undefined
  if (!isOnSilentInstance(store, worker)) worker.silentUntilMs = undefined
  else worker.silentUntilMs ??= store.monotonicMs + silentLeaseMs
  return !wasSilent && worker.silentUntilMs !== undefined
}

export function renewLease({ monotonicMs, rules }: Store, worker: Worker): void {
  worker.expiresMs = monotonicMs + rules.lockMs
  if (worker.silentUntilMs !== undefined) worker.silentUntilMs = monotonicMs + silentLeaseMs
}

/** On the monotonic clock. */
export function leaseEndMs({ expiresMs, silentUntilMs = expiresMs }: Worker): number {
  return Math.min(expiresMs, silentUntilMs)
}

/** For a worker that has claims of an earlier leader. */
export function inheritLease({ meta, rules, nowMs, monotonicMs }: Store, worker: Worker): void {
  const leftMs = (meta.unheard?.[worker.hash] ?? Number.POSITIVE_INFINITY) - nowMs
  worker.expiresMs = monotonicMs + Math.min(rules.lockMs, Math.max(reconnectMs, leftMs))
  worker.unheardSinceMs = monotonicMs
}

/**
 * Stores when the leases of the workers end that have claims but no connection, for the next
 * leader. Returns the monotonic time at which to call it again, if any.
 */
export function storeUnheard(store: Store): number | undefined {
  const { meta, workers, nowMs, monotonicMs } = store
  const entries: [number, number][] = []
  let nextMs: number | undefined
  for (const worker of workers.byId.values()) {
    const { hash, unheardSinceMs, hasCalled, isDisconnected } = worker
    if (unheardSinceMs === undefined || worker.claims.size === 0) continue
    if (hasCalled && !isDisconnected) continue
    const [stored, dueMs] = [meta.unheard?.[hash], unheardSinceMs + storeAfterMs]
    if (stored !== undefined) entries.unshift([hash, stored])
    else if (dueMs > monotonicMs) nextMs = Math.min(nextMs ?? dueMs, dueMs)
    else entries.push([hash, Math.ceil(nowMs + worker.expiresMs - monotonicMs)])
  }
  const unheard =
    entries.length === 0 ? undefined : Object.fromEntries(entries.slice(0, maxUnheard))
  if (unheard !== meta.unheard && JSON.stringify(unheard) !== JSON.stringify(meta.unheard)) {
    meta.unheard = unheard
    saveMeta(store)
  }
  return nextMs
}
