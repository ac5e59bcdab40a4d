// The driver's part of `replay: 'exact'`: holds a job whose replay lacks a step, and gives the
// first run the same errors as a replay. Job threads import this file.

import type { JobStep } from '@klamm/protocol/jobs'
import { warnOnce } from '../../warn-once.ts'
import type { WritePlace } from '../output/write-place.ts'
import type { Missing } from './core/run-machine.ts'
import type { ReplayMode, Run, RunEvent } from './run-parts.ts'
import type { StepCall } from './step-call.ts'
import { runningStep } from './step-function.ts'
import { restoreError, storeError } from './stored-errors.ts'

/** How long a blocked replay keeps its slot, beyond the time that earlier runs have needed. */
const holdAfterMs = 1_000
/** Bounds what the first run's `gapMs` adds to that. A slower handler wakes its job. */
const maxGapMs = 60_000
/** A function that keeps catching the abort gets no further answer, which ends its loop. */
const maxRefusals = 1_000

export function warnOfProgrammingError(jobName: string, errorName: string): void {
  warnOnce(
    'KLAMM_JOB_NOT_HELD',
    `a job named ${jobName} has failed with ${errorName} in a replay, and outside any ` +
      "step; a definition with defaults: '0.7' holds such a job until a deploy corrects its code",
  )
}

export class ExactMode implements ReplayMode {
  readonly #run: Run
  /** No ordinary await lies between the current code and the start, a call or an end. */
  #isAtStep = true
  #runningFunctions = 0
  #refusals = 0

  constructor(run: Run) {
    this.#run = run
  }

  blocked({ name, gapMs = 0 }: Missing, sinceMs: number): void {
    const { machine, turns, history, undo } = this.#run
    const waitMs = holdAfterMs + Math.min(2 * gapMs, maxGapMs) + history.patienceMs
    if (turns.waitsUntil(sinceMs + waitMs, true) || turns.waitsForSlot(name)) return
    const hold = machine.timedOut()
    if (hold === undefined && !machine.isBusy) this.#run.skipped()
    if (hold === undefined) return
    // Waiting would not help. The undos that were found run, and the missing one fails its attempt.
    if (undo?.hasThrownOutsideSteps || (undo?.mayBeUnreachable && !machine.replay.missing))
      undo.endReplay()
    else this.#run.hold(hold)
  }

  refusal(): Promise<never> {
    const { machine, turns } = this.#run
    const isInFunction = runningStep(this.#run) !== undefined && machine.answers(true)
    if (isInFunction && ++this.#refusals <= maxRefusals) {
      const refusal = Promise.reject(machine.aborted?.reason)
      // The reason of the abort is reported as the end of the attempt.
      refusal.catch(() => {})
      return refusal
    }
    machine.ignored()
    turns.next()
    return new Promise(() => {})
  }

  storeError(thrown: unknown): string {
    return storeError(thrown, this.#run.host.errors)
  }

  restoreError(text: string): unknown {
    return restoreError(text, this.#run.host.errors)
  }

  errorOf(_call: StepCall, { thrown = '{}' }: JobStep): unknown {
    return this.restoreError(thrown)
  }

  report(place: WritePlace, send: (place: WritePlace) => Promise<void>): Promise<void> {
    const { machine, turns } = this.#run
    const isConcurrent = machine.hasOpenCalls
    // A step that the handler has yet to await might as well be open.
    const mayBeOpen = isConcurrent || this.#run.unobserved.size > 0
    const isAmbiguous = mayBeOpen && !this.#isAtStep && !place.isBehind
    // An ordinary await can move a stored call past further ends, and may end in the turn of one.
    const mayBeBehind = true
    const during = isAmbiguous && this.#runningFunctions > 0 ? null : undefined
    const isPrompt = turns.isReacting && this.#isAtStep
    const sent = send({ ...place, isPrompt, isConcurrent, isAmbiguous, mayBeBehind, during })
    const resume = (): void => {
      this.#isAtStep = true
    }
    if (!isAmbiguous) sent.then(resume, resume)
    return sent
  }

  observe(event: RunEvent): void {
    if (event.type === 'turn') this.#isAtStep = false
    else if (event.type === 'entered') this.#runningFunctions += 1
    else if (event.type === 'left') this.#runningFunctions -= 1
    else if ('call' in event && !event.call.isInner) this.#isAtStep = true
    if (event.type === 'admitted') this.#warnIfRenamed(event.call)
  }

  #warnIfRenamed(call: StepCall): void {
    const { history, machine } = this.#run
    if (history.holdsRenamedSteps || call.stored !== undefined) return
    const replaced = machine.replacedBy(call)
    if (replaced === undefined) return
    warnOnce(
      'KLAMM_STEP_RENAMED',
      `the step ${call.name} in addedSteps runs in place of the finished step ${replaced.name}, and ` +
        "repeats its effect if it was renamed; use step.patched, or defaults: '0.7' to hold such jobs",
    )
  }
}
