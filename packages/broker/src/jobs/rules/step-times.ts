// When a step's sleep, timeout or back-off ends, if it begins while a jump of the clock is pending.
// It counts from after the jump, which would otherwise end it. A stored timer takes that back if
// the clock is outvoted, also under another leader
// (docs/internals/design/controller.md#wrong-clocks).

import { type Job, readJob } from '../state/job.ts'
import { detailKey } from '../state/keys.ts'
import { lengthChanged } from '../state/states.ts'
import { addDeadline, isOpen, putStep, readStep } from '../state/step-rows.ts'
import type { Store } from '../state/store.ts'
import { setTimer } from '../state/timers.ts'
import { numberAt, quoted } from '../table/core/key-parts.ts'

/** How often a store looks whether a jump of its clock has been outvoted. */
export const jumpCheckMs = 1_000

/** The value of the timer. `dueMs` includes the jump, and `beganMs` does not. */
type Check = [name: string, beganMs: number, jumpMs: number, dueMs: number]

/** The end of a wait of `ms` that the step begins now. */
export function stepDueMs(store: Store, job: Job, name: string, ms: number): number {
  const { nowMs, pendingJumpMs } = store
  if (pendingJumpMs === 0 || ms === 0) return nowMs + ms
  const dueMs = nowMs + pendingJumpMs + ms
  const check: Check = [name, nowMs, pendingJumpMs, dueMs]
  const key = detailKey(job.number, 'step', quoted(name))
  setTimer(store, nowMs + jumpCheckMs, key, JSON.stringify(check))
  return dueMs
}

/** Handles the timer. Returns the job if its step has changed; the caller saves it. */
export function checkJump(store: Store, key: string, value: string): Job | undefined {
  const [name, beganMs, jumpMs, dueMs] = JSON.parse(value) as Check
  const job = readJob(store, numberAt(key, 1))
  const step = job && readStep(store, job, name)
  if (!job || !step || !isOpen(step) || (step.until ?? step.retryAt) !== dueMs) return undefined
  if (store.pendingJumpMs > 0) {
    setTimer(store, store.nowMs + jumpCheckMs, key, value)
    return undefined
  }
  // The clock of another leader may have followed the jump and still differ a little.
  if (store.nowMs >= beganMs + jumpMs / 2) return undefined
  const [atMs, lengthBefore] = [dueMs - jumpMs, job.length]
  if (step.until === undefined) putStep(store, job, { ...step, retryAt: atMs }, step)
  else {
    putStep(store, job, { ...step, until: atMs }, step)
    addDeadline(job, name, atMs)
  }
  lengthChanged(store, job, lengthBefore)
  return job
}
