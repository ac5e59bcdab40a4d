// Deletes the finished jobs that are too old or too many. That is usually a few in each commit. If
// many are due at once, as after a limit was lowered, the rest is background work.

import { readJob } from '../state/job.ts'
import { kinds } from '../state/keys.ts'
import { hasTime, type Store } from '../state/store.ts'
import { dueAt } from '../state/timers.ts'
import { numberAt } from '../table/core/key-parts.ts'
import { deleteJob } from './endings.ts'

const rowsPerScan = 200
/** The jobs that one call deletes before it falls behind, and in a turn, which has two calls. */
const maxJobs = { atOnce: 2_000, inTurn: 100 }
/** The history's bytes spare a job with output for this long, so that its readers get the end. */
const outputReadMs = 60_000

interface Budget {
  jobs: number
}

/** `isDue`: whether the time that was last given to `dueAt` has come. */
export function trim(store: Store, isDue: boolean): void {
  const { trimmedTo, rules } = store
  const budget = { jobs: maxJobs.atOnce }
  if (trimmedTo !== undefined) {
    // Each job that ends deletes two, so trimming catches up under any load.
    const ended = Math.max(0, finishedCount(store) - trimmedTo)
    budget.jobs = 2 * ended + (store.hasTurn ? maxJobs.inTurn : 0)
  }
  const isExpired =
    (!isDue && trimmedTo === undefined) ||
    (expire(store, kinds.completed, rules.history.ms, budget) &&
      expire(store, kinds.cancelled, rules.history.ms, budget) &&
      expire(store, kinds.dead, rules.deadMs, budget))
  const isDone = isExpired && trimHistory(store, budget)
  store.trimmedTo = isDone ? undefined : finishedCount(store)
  store.wantsTurn ||= !isDone
}

function finishedCount({ meta: { counts } }: Store): number {
  return counts.completed + counts.cancelled + counts.dead
}

/** Deletes the jobs of a list that ended `afterMs` ago. True if that is done. */
function expire(store: Store, kind: string, afterMs: number, budget: Budget): boolean {
  for (let count = 0; ; count++) {
    const [key] = store.rows.first(kind) ?? []
    if (key === undefined) return true
    const dueMs = numberAt(key, 1) + afterMs
    if (dueMs > store.nowMs) {
      dueAt(store, dueMs)
      return true
    }
    if (budget.jobs <= 0 || (count > 0 && !hasTime(store))) return false
    budget.jobs -= 1
    const job = readJob(store, numberAt(key))
    if (job !== undefined) deleteJob(store, job)
  }
}

/** Deletes the oldest completed and cancelled jobs beyond the limits. True if that is done. */
function trimHistory(store: Store, budget: Budget): boolean {
  const { meta, rows, rules } = store
  const excessJobs = (): number =>
    meta.counts.completed + meta.counts.cancelled - rules.history.jobs
  const excess = (): number =>
    Math.max(excessJobs(), meta.historyLength > rules.history.bytes ? 1 : 0)
  while (excess() > 0) {
    if (budget.jobs <= 0) return false
    const limit = Math.min(Math.max(excess(), 16), rowsPerScan, budget.jobs)
    const oldest = rows.under(kinds.completed, limit)
    if (meta.counts.cancelled > 0) {
      oldest.push(...rows.under(kinds.cancelled, limit))
      oldest.sort(([a], [b]) => numberAt(a, 1) - numberAt(b, 1))
    }
    if (oldest.length === 0) return true
    for (const [key] of oldest.slice(0, limit)) {
      const job = excess() > 0 ? readJob(store, numberAt(key)) : undefined
      if (job === undefined) continue
      // Its end is in the future if a clock was ahead.
      const isRecent = Math.abs(store.nowMs - job.at) < outputReadMs
      if (job.extras?.output?.count && isRecent && excessJobs() <= 0) {
        dueAt(store, job.at + outputReadMs)
        return true
      }
      deleteJob(store, job)
      budget.jobs -= 1
    }
    if (!hasTime(store)) return false
  }
  return true
}
