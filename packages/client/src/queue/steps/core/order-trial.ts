// Finds out whether an end may overtake steps that a retry has not called again. Those of a `catch`
// never come, and a race's winner may only be late, but both leave the same rows. So a rehearsal
// gives the failed attempt that end first: only in a race does this change its path
// (docs/internals/design/steps.md#trying-the-other-order). Job threads import this file.

import type { JobStep, Overtaking } from '@klamm/protocol/jobs'

const never = Number.POSITIVE_INFINITY

/**
 * How long after the ends of the retried step and the rival a job is held for a trial's result. The
 * order may have mattered only in a `catch`, and then no retry calls the step.
 */
export const maxTrialHoldMs = 15 * 60_000

export interface TrialResult extends Pick<Overtaking, 'uncalled'> {
  /** A step that the handler has called too early in the other order, or not at all. */
  readonly disturbed?: string | undefined
}

export class OrderTrial<Call> {
  /** The stored steps that the rehearsal may call later than the attempt did, or never. */
  readonly unexpected: readonly JobStep[]
  /** The uncalled steps that the handler has yet to call in their place, the first one first. */
  #missing: JobStep[]
  /** The ends that wait for the overtaking one: those of the uncalled steps. */
  readonly #postponed: Set<JobStep>
  readonly #waiting: (readonly [JobStep, Call])[] = []
  readonly #end: string
  /** The attempt had called the overtaking step before the first end that it overtakes. */
  #isEndDue: boolean

  constructor(steps: readonly JobStep[], { end, uncalled }: Overtaking) {
    const isUncalled = ({ name, after }: JobStep) => uncalled.includes(name) && after !== undefined
    this.#missing = steps.filter(isUncalled).sort((a, b) => (a.after ?? 0) - (b.after ?? 0))
    const first = Math.min(...this.#missing.map(({ order = never }) => order))
    this.#postponed = new Set(this.#missing)
    // The retry has called the others, so no later end may overtake them.
    this.unexpected = steps.filter(
      step => step.mayMove || (isUncalled(step) && (step.after ?? 0) >= first),
    )
    this.#end = end
    this.#isEndDue = steps.some(({ name, after = never, namesakes }) =>
      name === end ? after < first : after === first && namesakes?.includes(end),
    )
  }

  /** Undefined once the handler has taken the path of the attempt, so the order does not matter. */
  get missing(): JobStep | undefined {
    return this.#missing[0]
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0
  }

  /**
   * The handler calls a step. It stays missing if it had answered a postponed end. After an
   * ordinary await, or from a limiter's queue, a step follows any end.
   */
  begun(name: string, stored: JobStep | undefined, mayBeQueued: boolean): void {
    if (name === this.#end) this.#isEndDue = false
    const answered = mayBeQueued || stored?.gapMs ? undefined : stored?.after
    const isEarly = [...this.#postponed].some(({ order = never }) => order === answered)
    if (!isEarly) this.#missing = this.#missing.filter(step => step !== stored)
  }

  /** Returns true if the handler gets this end only after `release`. */
  postpones(end: JobStep, call: Call): boolean {
    if (!this.#postponed.has(end) || this.missing === undefined) return false
    this.#waiting.push([end, call])
    return true
  }

  /** Call when the handler has been at rest for a while. Returns the ends that it gets now. */
  release(): (readonly [JobStep, Call])[] {
    if (this.missing !== undefined && (this.#isEndDue || !this.hasWaiting)) return []
    this.#postponed.clear()
    return this.#waiting.splice(0)
  }
}
