// A run of a handler that undoes its job. An undo is a closure, so the handler is replayed until it
// has passed all of them to `step.run`. No step starts (invariant STEP-20). Job threads import this
// file, so it imports almost nothing from the client.

import { undoLabel } from '@klamm/protocol/job-output'
import type { StepUndo } from '@klamm/protocol/jobs'
import { errorFields, errorText } from '../errors/thrown.ts'
import { matcherOf } from '../options/replay-options.ts'
import type { StepContext, StepOptions } from '../types/flow-types.ts'
import type { Run } from './run-parts.ts'
import { callStep, runningStep } from './step-function.ts'
import type { StepRequest } from './step-host.ts'

export class UndoRun {
  readonly #run: Run
  readonly #found = new Map<string, StepOptions | undefined>()
  readonly #replayed = Promise.withResolvers<void>()
  /** Set if the handler has thrown. */
  #thrown: { readonly cause: unknown } | undefined
  #controller: AbortController | undefined

  constructor(run: Run) {
    this.#run = run
  }

  /** The name under which the current code runs, if an undo has led to it. */
  get running(): string | undefined {
    return runningStep(this)?.name
  }

  /** Whether the handler has thrown an error that is not the stored failure of a step. */
  get #hasThrownOutsideSteps(): boolean {
    return this.#thrown !== undefined && !this.#run.failures.isFromStep(this.#thrown.cause)
  }

  /**
   * Whether a blocked replay ends, because waiting would not help. The undos that were found then
   * run, and the missing one fails its attempt.
   */
  get isHopeless(): boolean {
    const { history, machine } = this.#run
    const { missingUndo = '' } = machine
    if (this.#hasThrownOutsideSteps || matcherOf(history.removedSteps)?.(missingUndo)) return true
    // It has followed a failure that a later attempt may have got past.
    const mayMove = history.steps.some(({ name, mayMove }) => mayMove && name === missingUndo)
    return mayMove && !machine.replay.missing
  }

  found(request: StepRequest): void {
    if (request.kind === 'run') this.#found.set(request.name, request.options)
  }

  /** Runs the undos. One that has not been found fails. */
  endReplay(): void {
    if (this.#run.machine.phase !== 'running') return
    this.#run.machine.startUndoing()
    this.#replayed.resolve()
  }

  /** Rejects with the error of the first undo that fails. Never settles if the run is dropped. */
  async run(handler: () => unknown, signal: AbortSignal): Promise<void> {
    const { machine, history } = this.#run
    signal.addEventListener('abort', () => {
      this.endReplay()
      this.#controller?.abort(signal.reason)
    })
    if (!machine.isUndoing) {
      void new Promise(resolve => resolve(handler())).then(
        () => this.#finished(undefined),
        cause => this.#finished({ cause }),
      )
      await this.#replayed.promise
    }
    for (const undo of history.undo ?? []) await this.#undo(undo, signal)
  }

  /** A branch that the handler has left behind may still come to an undo. */
  #finished(thrown: { readonly cause: unknown } | undefined): void {
    const { machine, turns } = this.#run
    this.#thrown = thrown
    if (machine.phase === 'dropped') this.#run.onActivity()
    else if (machine.returned()) this.endReplay()
    else turns.next()
  }

  async #undo({ name, rank, attempt }: StepUndo, signal: AbortSignal): Promise<void> {
    const { host, clock, machine } = this.#run
    const options = this.#found.get(name)
    host.setUnreached(name)
    const result = options && Number.isInteger(rank) ? await host.read(name, undefined) : undefined
    signal.throwIfAborted()
    const undo = options?.undo
    if (typeof undo !== 'function') {
      const added = machine.addedStep ? `, but the new step ${machine.addedStep}` : ''
      const problem = `a replay of the handler did not call the step ${name} with an undo${added}`
      const remedy = 'restore its code, or skip it with the retry option force'
      const isCause = this.#hasThrownOutsideSteps && !options
      const cause = isCause ? `${errorText(errorFields(this.#thrown?.cause))}; ` : ''
      throw new Error(`${cause}${problem}; ${remedy}`, this.#thrown)
    }
    host.setUnreached(undefined)
    const work = (context: StepContext): unknown => undo(result, context)
    const settings = { owner: this, name: undoLabel(name), attempt, isRetry: false, options, clock }
    const controller = new AbortController()
    this.#controller = controller
    await host.trace(settings.name, () => callStep(work, settings, controller))
    this.#controller = undefined
    await host.endUndo(name)
  }
}
