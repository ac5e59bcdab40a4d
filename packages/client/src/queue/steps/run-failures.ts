// The errors that the steps of one run have given its handler. When the handler ends, they decide
// which failures a retry repeats, and whether a retry can help. Job threads import this file.

import type { JobStep } from '@klamm/protocol/jobs'
import { onObserved } from './observed.ts'
import type { Call } from './run-calls.ts'
import { type ErrorClasses, partsOf, restoreThrown } from './step-errors.ts'
import type { Verdict } from './step-host.ts'

/** A loop that catches a misuse for ever would never let the event loop turn. */
const maxMisuses = 1_000

type Cause = JobStep | 'misuse'
export type Invocation = Pick<Call, 'end' | 'failure' | 'checked'>

export class RunFailures {
  readonly classes: ErrorClasses
  /** The calls of `step.invoke` whose promises no code has looked at. */
  readonly unobserved = new Set<Invocation>()
  /** The stored failures of this run, and what the handler has got for them. */
  readonly #steps = new Set<JobStep>()
  readonly #names = new Set<string>()
  readonly #causes = new Map<unknown, Cause>()
  readonly #onTooManyMisuses: (error: unknown) => void
  #misuses = 0

  constructor(classes: ErrorClasses, onTooManyMisuses: (error: unknown) => void) {
    this.classes = classes
    this.#onTooManyMisuses = onTooManyMisuses
  }

  /** Call for each end of a step that the handler has begun. */
  ended(step: JobStep): void {
    if (step.error !== undefined) this.#steps.add(step)
    if (step.failedAt !== undefined) this.#names.add(step.name)
  }

  hasFailed(name: string): boolean {
    return this.#names.has(name)
  }

  /** The handler gets `error` for this end. */
  thrown(error: unknown, step: JobStep): void {
    if (step.child !== undefined && step.thrown !== undefined) {
      const value = restoreThrown(step.thrown, this.classes).thrown
      Object.defineProperty(error, 'cause', { value, writable: true, configurable: true })
    }
    if (step.error !== undefined) this.#causes.set(error, step)
  }

  /** Marks an error that every attempt would get, and returns it. */
  misuse(error: unknown): unknown {
    this.#causes.set(error, 'misuse')
    if (++this.#misuses === maxMisuses) this.#onTooManyMisuses(error)
    return error
  }

  isMisuse(error: unknown): boolean {
    return this.#causes.get(error) === 'misuse'
  }

  invoked(call: Invocation, promise: Promise<unknown>): void {
    this.unobserved.add(call)
    onObserved(promise, () => this.unobserved.delete(call))
  }

  /** For a handler that has returned: the first of these invocations that was refused, if any. */
  ignoredRefusal(calls: readonly Invocation[]): { thrown: unknown; verdict: Verdict } | undefined {
    const refused = calls.filter(({ failure, end }) => failure || end?.failedAt !== undefined)
    if (refused[0] === undefined) return undefined
    const { failure, end } = refused[0]
    const { thrown } = failure ?? restoreThrown(end?.thrown ?? '{}', this.classes)
    const repeats = refused.flatMap(({ end }) => end?.order ?? [])
    return { thrown, verdict: { repeats, isFinal: this.isMisuse(thrown) } }
  }

  /** For a handler that has thrown. It has begun a step after the ends up to `passed`. */
  verdictOn(error: unknown, passed: number): Verdict {
    const causes = [...partsOf(error)].flatMap(part => this.#causes.get(part) ?? [])
    const isLasting = (cause: Cause): boolean =>
      cause === 'misuse' || !!cause.isFinal || !!cause.child
    const isRepeated = (step: JobStep): boolean =>
      (step.order ?? 0) > passed || causes.includes(step)
    return {
      repeats: [...this.#steps].filter(isRepeated).flatMap(({ order }) => order ?? []),
      isFinal: causes.length > 0 && causes.every(isLasting),
    }
  }
}
