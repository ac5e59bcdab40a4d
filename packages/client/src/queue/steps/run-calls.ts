// The step calls of one run of a handler, and whether they still get an answer. Job threads import
// this file, so it imports almost nothing from the client.

import type { Timer } from '@klamm/base/env'
import type { JobStep } from '@klamm/protocol/jobs'
import type { StepContext } from '../types/flow-types.ts'
import {
  asJson,
  isHandOver,
  neverUnhandled,
  noteSettled,
  Refusals,
  RunContext,
  runEndedError,
} from './ended-runs.ts'
import type { Running } from './step-function.ts'
import type { StepRequest } from './step-host.ts'

export type Answer = PromiseWithResolvers<unknown>

export interface Call extends Answer {
  readonly request: StepRequest
  readonly work: ((context: StepContext) => unknown) | undefined
  /** The function that has made the call, unless that is the handler itself. */
  outer: Running | undefined
  /** The step has failed before, or one whose function has called it. */
  readonly isRetry: boolean
  end?: JobStep
  /** Its latest try, and what its function has returned. Both are dropped with its answer. */
  task?: Promise<void> | undefined
  result?: { readonly value: unknown } | undefined
  isAnswered?: boolean
  /** What it has thrown in this run. */
  failure?: { readonly thrown: unknown }
  /** Resolves once the host has checked its arguments or, after that, has stored its failure. */
  checked?: Promise<unknown>
}

export class RunCalls {
  /** `draining`: the handler has thrown, and only the steps inside running ones are served. */
  state: 'running' | 'draining' | 'suspended' | 'closed' = 'running'
  aborted: { readonly reason: unknown } | undefined
  /** The job was suspended or released, which the handler must not see: no promise settles. */
  isSilent = false
  /** A call that has failed is removed. */
  readonly byName = new Map<string, Call>()
  /** The waits and back-offs that have not ended, each with the timer of its back-off. */
  readonly waiting = new Map<Call, Timer | undefined>()
  /** The running functions, and the other work that a suspension would cut short. */
  readonly busy = new Set<Promise<unknown>>()
  readonly refusals = new Refusals()
  readonly context = new RunContext()
  readonly #hasSerializer: boolean
  readonly #onBusyChange: () => void

  constructor(hasSerializer: boolean, onBusyChange: () => void) {
    this.#hasSerializer = hasSerializer
    this.#onBusyChange = onBusyChange
  }

  get waitingNames(): string[] {
    return [...this.waiting.keys()].map(({ request }) => request.name)
  }

  serves({ outer }: Pick<Call, 'outer'>): boolean {
    return this.state === 'running' || (this.state === 'draining' && outer !== undefined)
  }

  /** The job is not suspended until `work` has settled. */
  track<T>(work: Promise<T>): Promise<T> {
    const done = (): void => {
      this.busy.delete(work)
      this.#onBusyChange()
    }
    this.busy.add(work)
    this.#onBusyChange()
    work.then(done, done)
    return work
  }

  /** Rejects a call for which nothing is stored. */
  refuse(call: Call, error: unknown): void {
    this.byName.delete(call.request.name)
    if (!this.serves(call)) return
    noteSettled()
    call.reject(error)
  }

  /** The answer to a new call after the run was aborted or has ended. */
  refusal(name: unknown = Symbol()): Promise<never> {
    if (isHandOver()) this.isSilent = false
    if (this.isSilent || !this.refusals.allows(name)) return new Promise(() => {})
    const refusal = Promise.reject(this.#endError())
    this.context.enter()
    refusal.catch(noteSettled)
    return refusal
  }

  /** After an abort. A function that awaits this wait would keep the job from being suspended. */
  endIfInner(call: Call): void {
    if (call.work !== undefined || call.outer?.owner === undefined) return
    this.waiting.delete(call)
    this.refuse(call, this.aborted?.reason)
  }

  /** A wait is left alone unless a function awaits it: it may well have lost a race. */
  settleUnserved(): void {
    for (const call of this.byName.values()) {
      if (call.isAnswered || this.serves(call) || !(call.work ?? call.outer?.owner)) continue
      call.isAnswered = true
      const settle = (): unknown => {
        noteSettled()
        if (call.result === undefined || this.aborted !== undefined) throw new Error('no result')
        return this.#hasSerializer ? call.result.value : asJson(call.result.value)
      }
      Promise.resolve(call.task)
        .then(settle)
        .then(call.resolve, () => call.reject(this.#endError()))
    }
  }

  /** Lets a run that is over leave its limiters: also by these calls, which may be waits. */
  unwind(open: Iterable<Answer>): void {
    this.isSilent = false
    this.settleUnserved()
    noteSettled()
    for (const { reject } of open) reject(this.#endError())
  }

  #endError(): unknown {
    this.context.rejected()
    return this.aborted === undefined ? runEndedError() : neverUnhandled(this.aborted.reason)
  }
}
