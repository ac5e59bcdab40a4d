// Decides when a replay for the undos gives up on those that it has not reached. Job threads import
// this file.

import type { Timer } from '@klamm/base/env'
import type { Run } from '../run-parts.ts'
import { warnOfGuess } from './guess-warning.ts'
import { type MissingSteps, missingStepMs } from './missing-steps.ts'

/** How long a replay may be silent, beyond twice the longest time that it took between steps. */
const silenceMs = 10 * 60_000
/** The same, once it may be awaiting a step that never ends. */
const blockedMs = 10_000

export class UndoWait {
  readonly #run: Run
  readonly #missing: MissingSteps
  readonly #gapMs: number
  #isBlocked = false
  #timer: Timer | undefined

  constructor(run: Run, missing: MissingSteps) {
    const { patienceMs, steps } = run.history
    this.#run = run
    this.#missing = missing
    this.#gapMs = Math.max(patienceMs, ...steps.map(({ gapMs = 0 }) => 2 * gapMs))
    this.restart(false)
  }

  /** Call for each step that the handler begins. */
  restart(isIgnored: boolean): void {
    const { machine, history, clock, undo, turns } = this.#run
    const { missingUndo, addedStep } = machine
    this.#isBlocked ||= isIgnored
    this.#timer?.cancel()
    if (machine.isUndoing || missingUndo === undefined) return
    // Code that has lost the undo fails it. Code that cannot get past a new step holds the job.
    const isHeld =
      addedStep !== undefined && !undo?.mayBeUnreachable && this.#missing.isInCode(missingUndo)
    // It may also be waiting for a limiter, so each attempt waits longer.
    const failMs = this.#isBlocked ? (history.undo?.[0]?.attempt ?? 1) * blockedMs : silenceMs
    const holdMs = this.#gapMs + missingStepMs
    if (isHeld) turns.deadline.stop(clock.monotonicMs(), holdMs)
    this.#timer = clock.setTimer(isHeld ? holdMs : this.#gapMs + failMs, () => {
      if (machine.isUndoing || machine.phase !== 'running') return
      warnOfGuess(`a replay will not reach the undo of the step ${missingUndo}`)
      if (isHeld) this.#run.hold({ step: addedStep, reason: 'added' })
      else undo?.endReplay()
    })
  }

  close(): void {
    this.#timer?.cancel()
  }
}
