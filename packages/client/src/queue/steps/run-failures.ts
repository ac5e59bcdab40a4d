// The errors that the steps of one run have given its handler. When the handler ends, they decide
// which failures a retry repeats, and whether a retry can help. Job threads import this file.

import type { JobStep } from '@klamm/protocol/jobs'
import { errorFields, partsOf } from '../errors/thrown.ts'
import type { Run } from './run-parts.ts'
import type { StepCall } from './step-call.ts'
import type { Verdict } from './step-host.ts'
import { restoreError } from './stored-errors.ts'

/** A loop that catches a misuse for ever would never let the event loop turn. */
const maxMisuses = 1_000

type Cause = JobStep | 'misuse'

export class RunFailures {
  readonly #run: Run
  /** The stored failures of this run, and what the handler has got for them. */
  #steps: Set<JobStep> | undefined
  #names: Set<string> | undefined
  #causes: Map<unknown, Cause> | undefined
  #misuses = 0

  constructor(run: Run) {
    this.#run = run
  }

  /** Call for each end of a step that the handler has begun. */
  ended(step: JobStep): void {
    if (step.error !== undefined) this.#steps = (this.#steps ?? new Set()).add(step)
    if (step.failedAt !== undefined) this.#names = (this.#names ?? new Set()).add(step.name)
  }

  hasFailed(name: string): boolean {
    return this.#names?.has(name) === true
  }

  errorOf(step: JobStep | undefined): unknown {
    const { host, history } = this.#run
    return restoreError(step?.thrown ?? '{}', host.errors, history.isUnmarked)
  }

  /** The handler gets `error` for this end. */
  thrown(error: unknown, step: JobStep): void {
    if (step.child !== undefined && step.thrown !== undefined) {
      const value = this.errorOf(step)
      Object.defineProperty(error, 'cause', { value, writable: true, configurable: true })
    }
    if (step.error !== undefined) this.#causes = (this.#causes ?? new Map()).set(error, step)
  }

  /** Marks an error that every attempt would get, and returns it. */
  misuse(error: unknown): unknown {
    this.#causes = (this.#causes ?? new Map()).set(error, 'misuse')
    if (++this.#misuses !== maxMisuses) return error
    this.#run.host.halt(`the handler keeps catching this error: ${errorFields(error).message}`)
    this.#run.abort(error)
    return error
  }

  isMisuse(error: unknown): boolean {
    return this.#causes?.get(error) === 'misuse'
  }

  isFromStep(error: unknown): boolean {
    return this.#causesOf(error).length > 0
  }

  /** For a handler that has returned: the first of these calls that has failed, if any. */
  ignoredFailure(calls: readonly StepCall[]): { thrown: unknown; verdict: Verdict } | undefined {
    const refused = calls.filter(({ failure, stored }) => failure || stored?.failedAt !== undefined)
    if (refused[0] === undefined) return undefined
    const { kind, failure, stored } = refused[0]
    const thrown = failure ? failure.thrown : this.errorOf(stored)
    const repeats = refused.flatMap(({ stored }) => stored?.order ?? [])
    const isFinal = this.isMisuse(thrown) || (kind === 'run' && stored?.isFinal === true)
    return { thrown, verdict: { repeats, isFinal, isFromStep: true } }
  }

  /** For a handler that has thrown. It has begun a step after the ends up to `passed`. */
  verdictOn(error: unknown, passed: number): Verdict {
    const causes = this.#causesOf(error)
    const isLasting = (cause: Cause): boolean =>
      cause === 'misuse' || !!cause.isFinal || !!cause.child
    const isRepeated = (step: JobStep): boolean =>
      (step.order ?? 0) > passed || causes.includes(step)
    return {
      repeats: [...(this.#steps ?? [])].filter(isRepeated).flatMap(({ order }) => order ?? []),
      isFinal: causes.length > 0 && causes.every(isLasting),
      isFromStep: causes.length > 0,
    }
  }

  /** A failure from an earlier run that the retry will get again, although it need not be final. */
  keptBy({ repeats, isFromStep }: Verdict): JobStep | undefined {
    const isKept = (step: JobStep): boolean =>
      step.kind === 'run' &&
      !step.isFinal &&
      !repeats.includes(step.order ?? 0) &&
      // The handler may have tried it again by itself.
      !this.#run.machine.calls.has(step.name)
    if (isFromStep || this.#steps === undefined) return undefined
    return this.#run.history.steps.findLast(step => this.#steps?.has(step) && isKept(step))
  }

  /** Whether the error is the failure of an inserted step, which runs in a replay. */
  isFromInserted(error: unknown): boolean {
    return this.#causesOf(error).some(cause => cause !== 'misuse' && cause.after === undefined)
  }

  #causesOf(error: unknown): Cause[] {
    return [...partsOf(error)].flatMap(part => this.#causes?.get(part) ?? [])
  }
}
