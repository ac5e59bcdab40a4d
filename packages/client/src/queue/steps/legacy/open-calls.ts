// Decides which promises of a run settle after its end, so that they free the locks and limiters
// around them. Job threads import this file.

import type { Run } from '../run-parts.ts'
import type { StepCall } from '../step-call.ts'
import { stepError } from '../step-function.ts'
import {
  asJson,
  isHandOver,
  neverUnhandled,
  noteSettled,
  Refusals,
  RunContext,
  runEndedError,
} from './ended-runs.ts'
import { type Answer, UndoneSteps } from './undone-steps.ts'

export class OpenCalls {
  readonly context = new RunContext()
  readonly #run: Run
  readonly #refusals = new Refusals()
  /** The job was suspended or released, which the handler must not see: no promise settles. */
  #isSilent = false
  readonly #settled = new Set<StepCall>()
  /** The calls of `step.run` that a replay for the undos has not answered. */
  readonly #ignored: StepCall[] = []
  /** In such a replay: the calls of steps that have succeeded. Only `unwind` rejects them. */
  #undone: UndoneSteps | undefined

  constructor(run: Run) {
    this.#run = run
    if (run.undo && !run.history.rejectAfterUndo) this.#undone = new UndoneSteps(run)
  }

  get isSilent(): boolean {
    return this.#isSilent
  }

  /** Whether the call of a step that has succeeded is left open. */
  get hasKept(): boolean {
    return this.#undone?.hasKept === true
  }

  readResults(): Promise<void> | undefined {
    return this.#undone?.readResults()
  }

  silence(): void {
    this.#isSilent = true
  }

  ignore(call: StepCall): void {
    if (call.kind === 'run') this.#ignored.push(call)
  }

  /** The answer to a new call after the run was aborted or has ended. */
  refusal(call: StepCall | undefined): Promise<never> {
    if (isHandOver()) this.#isSilent = false
    const answer: Answer = Promise.withResolvers()
    const refusal = answer.promise as Promise<never>
    if (this.#isSilent) return refusal
    refusal.catch(noteSettled)
    if (!this.#refusals.allows(call?.name ?? Symbol())) this.#run.machine.ignored()
    else if (!call || !this.#undone?.keeps(call.request, answer))
      answer.reject(this.#undone?.hasLedHere ? this.#undoError() : this.#endError())
    this.context.enter()
    return refusal
  }

  /** A wait is left alone unless a function awaits it: it may well have lost a race. */
  settle(): void {
    const { machine, history } = this.#run
    for (const { request, answer } of this.#ignored.splice(0)) {
      if (!this.#undone?.keeps(request, answer)) answer.reject(this.#undoError())
    }
    for (const call of machine.calls.values()) {
      if (call.isSettled || this.#settled.has(call) || machine.answers(call.isInner)) continue
      if (call.kind !== 'run' && call.outer?.owner === undefined) continue
      this.#settled.add(call)
      if (this.#undone?.keeps(call.request, call.answer)) continue
      const value = call.afterTry(result => {
        noteSettled()
        if (result === undefined || machine.aborted !== undefined) throw new Error('no result')
        return history.hasSerializer ? result.value : asJson(result.value)
      })
      value.then(call.answer.resolve, () => call.answer.reject(this.#endError()))
    }
  }

  /** Lets a run that is over leave its limiters: also by these waits. */
  unwind(waits: readonly Answer[]): void {
    this.#isSilent = false
    const kept = this.#undone?.takeKept() ?? []
    this.#undone = undefined
    this.settle()
    noteSettled()
    for (const { reject } of [...waits, ...kept]) reject(this.#endError())
  }

  #undoError(): unknown {
    const error = stepError('the job is being undone, so no step starts', 'ERR_JOB_CANCELLED')
    this.context.rejected()
    return neverUnhandled(error)
  }

  #endError(): unknown {
    const { aborted } = this.#run.machine
    this.context.rejected()
    return aborted === undefined ? runEndedError() : neverUnhandled(aborted.reason)
  }
}
