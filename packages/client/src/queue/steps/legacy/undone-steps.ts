// Continues the replay for the undos after they have run, so that the handler comes to a step that
// rejects, and leaves its `finally` blocks. Job threads import this file.

import type { JobStep } from '@klamm/protocol/jobs'
import { warnOnce } from '../../../warn-once.ts'
import { isMarker } from '../core/patches.ts'
import { rankOf } from '../core/step-replay.ts'
import { resultOf } from '../invocations.ts'
import type { Run } from '../run-parts.ts'
import type { StepRequest } from '../step-host.ts'
import { isHandOver, noteSettled } from './ended-runs.ts'

export type Answer = PromiseWithResolvers<unknown>

export class UndoneSteps {
  /** Whether the handler has got a result since the undos. */
  #hasContinued = false
  readonly #run: Run
  /** Whether no two stored steps have begun after the same end. */
  readonly #isSequential: boolean
  /** The steps that must not reject: those that have succeeded, and later the open waits. */
  readonly #names: Set<string>
  #kept: (readonly [request: StepRequest, answer: Answer])[] = []
  /** The results that the handler gets after the undos. The next one is last. */
  #results: (readonly [name: string, value: unknown])[] = []
  #isDue = false

  constructor(run: Run) {
    this.#run = run
    this.#names = new Set(run.history.steps.filter(hasSucceeded).map(({ name }) => name))
    const own = run.history.steps.filter(step => step.outer === undefined && !isMarker(step.name))
    this.#isSequential = new Set(own.map(({ after }) => after)).size === own.length
  }

  get hasKept(): boolean {
    return this.#kept.length > 0
  }

  /** Whether the results have led to the current call. A late one may be a parallel branch's. */
  get hasLedHere(): boolean {
    return this.#hasContinued && (this.#isSequential || isHandOver())
  }

  /** Call before the run ends, because a thread cannot read a value after that. */
  async readResults(): Promise<void> {
    const { history, machine, host } = this.#run
    if (history.continueAfterUndo === false) return
    // The code after a later end may be the job's last effect, which must not follow its undos.
    const passed = Math.max(history.passed ?? 0, ...history.steps.map(({ after = 0 }) => after))
    const due = history.steps
      .filter(step => hasSucceeded(step) && step.outer === undefined && !isMarker(step.name))
      .filter(({ order = 0 }) => order > machine.replay.position && order <= passed)
      .sort((a, b) => rankOf(b) - rankOf(a))
    const open = history.steps.filter(step => step.kind !== 'run' && step.order === undefined)
    const hasFailed = history.passed ?? history.steps.some(({ error }) => error !== undefined)
    // A suspension has run no `finally` either.
    if (open.length > 0 && !hasFailed) return
    for (const { name } of due.length > 0 ? open : []) this.#names.add(name)
    const read = async ({ name, kind, events, event }: JobStep): Promise<[string, unknown]> => {
      const value = kind === 'invoke' ? undefined : await host.read(name, undefined)
      return [name, events && value !== undefined ? { event, value } : value]
    }
    this.#results = await Promise.all(due.map(read))
  }

  /** Returns false if the call may reject. */
  keeps(request: StepRequest, answer: Answer): boolean {
    if (!this.#names.has(request.name)) return false
    this.#kept.push([request, answer])
    this.#deliverSoon()
    return true
  }

  takeKept(): Answer[] {
    return this.#kept.splice(0).map(([, answer]) => answer)
  }

  /** One result per turn and in their first order, so that races keep their winners. */
  #deliverSoon(): void {
    if (this.#isDue || this.#results.length === 0) return
    this.#isDue = true
    // If a result cannot be read, its call stays open.
    this.#run.clock.setTimer(0, () => void this.#deliver().catch(() => {}))
  }

  async #deliver(): Promise<void> {
    const [name, stored] = this.#results.at(-1) ?? []
    const kept = this.#kept.find(([request]) => request.name === name)
    const request = kept?.[0]
    // Only its call can decode the result of a child.
    const value =
      request?.kind === 'invoke'
        ? await resultOf(request, this.#run.host.read(request.name, request.queue))
        : stored
    this.#isDue = false
    if (kept === undefined) return
    this.#kept = this.#kept.filter(each => each !== kept)
    this.#results.pop()
    this.#hasContinued = true
    if (this.#run.history.continueAfterUndo === undefined) warnOfContinuing(kept[0].name)
    noteSettled()
    kept[1].resolve(value)
    this.#deliverSoon()
  }
}

/** Once for each step, apart from the ids and indexes in its name. */
function warnOfContinuing(step: string): void {
  warnOnce(
    'KLAMM_CODE_AFTER_UNDO',
    `the code after the step ${step} runs again after its job's undos, and may overwrite their ` +
      'effects. Move its writes into steps, or set the worker option continueAfterUndo: false and ' +
      'replace finally with step.onRunEnd. With continueAfterUndo: true, this warning is not given',
    step.replace(/\S*\d\S*/g, ''),
  )
}

function hasSucceeded({ endedAt, error }: JobStep): boolean {
  return endedAt !== undefined && !error
}
