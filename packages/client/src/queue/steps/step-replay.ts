// Decides when a handler gets the end of which step: one at a time, in the order in which they were
// stored, and only once it has begun all the steps that it had begun before (invariant STEP-1). It
// has no clock and does no I/O. Job threads import this file, so it imports only types.

import type { JobStep } from '@klamm/protocol/jobs'

/** Steps that began within this time of each other have no ordinary await between them. */
const togetherMs = 2

export function hasEnded(step: JobStep | undefined): step is JobStep {
  return step !== undefined && (step.endedAt ?? step.failedAt) !== undefined
}

/** Ends without a number are older than all that have one. */
function rankOf({ order, endedAt = 0, until = endedAt }: JobStep): number {
  return order ?? Math.min(endedAt, until) - 2 ** 48
}

export class StepReplay<Call> {
  /** The `order` of the last end that the handler has got. */
  position = 0
  /** The handler has begun a step, in this attempt or before, after it got the ends up to this. */
  passed = 0
  /** The stored steps that the handler has not begun, by name. The next one is last. */
  readonly #stored = new Map<string, JobStep[]>()
  /** Those of them whose beginning has a place in the sequence. The first one is last. */
  #expected: JobStep[]
  readonly #begun = new Set<JobStep>()
  /** The ends that the handler is waiting for. The next one is last. */
  readonly #ready: (readonly [JobStep, Call])[] = []
  #isSorted = true
  /** The stored steps that the handler may or may not begin, and has not. */
  readonly #movable: Set<JobStep | undefined>

  constructor(steps: readonly JobStep[]) {
    // The failures under a name come before its current step.
    const placeOf = ({ failedAt, order = 0 }: JobStep) => (failedAt === undefined ? 2 ** 31 : order)
    for (const step of [...steps].sort((a, b) => placeOf(b) - placeOf(a))) this.putBack(step)
    this.#expected = steps.filter(({ after, mayMove }) => after !== undefined && !mayMove)
    this.#expected.sort((a, b) => (b.after ?? 0) - (a.after ?? 0))
    this.#movable = new Set(steps.filter(({ mayMove }) => mayMove))
    this.passed = Math.max(0, ...steps.map(({ after = 0 }) => after))
  }

  /** The first step that the handler has begun in an earlier run, but not in this one. */
  get missing(): JobStep | undefined {
    const expected = this.#expected
    while (this.#begun.delete(expected.at(-1) as JobStep)) expected.pop()
    return expected.at(-1)
  }

  /** Whether the handler has yet to begin a step that has followed a failure in an earlier run. */
  get mayBeBehind(): boolean {
    return this.#movable.size > 0
  }

  get hasReady(): boolean {
    return this.#ready.length > 0
  }

  /**
   * Whether an end is held back that could win a race which it has lost: its step was open when the
   * missing one began. A new step in the very place of the missing one has replaced it. If one that
   * began together with it has begun again, the handler is past any await before them.
   */
  get mayChangeRace(): boolean {
    const place = this.missing?.after ?? -1
    const open = this.#ready.flatMap(([step]) => ((step.after ?? place + 1) <= place ? step : []))
    // If the missing step ended first, it may have won a race of two branches with equal awaits.
    const isOver = (step: JobStep): boolean => rankOf(step) < rankOf(this.missing as JobStep)
    if (open.some(step => this.#isBeside(step) && isOver(step))) return false
    if (open.some(({ after }) => after !== place)) return true
    return open.length > 0 && open.every(({ name }) => this.#stored.has(name))
  }

  /** Whether a step of the missing one's kind began together with it, and has begun again. */
  get hasSibling(): boolean {
    return this.#ready.some(([step]) => step.kind === this.missing?.kind && this.#isBeside(step))
  }

  #isBeside({ after, gapMs = 0 }: JobStep): boolean {
    const { after: place = -1, gapMs: missingGapMs = 0 } = this.missing ?? {}
    return after === place && Math.abs(gapMs - missingGapMs) <= togetherMs
  }

  /** What is stored for the step that the handler begins. */
  begin(name: string, skipsFailures: boolean): JobStep | undefined {
    const steps = this.#stored.get(name)
    while (skipsFailures && steps?.at(-1)?.failedAt !== undefined) steps.pop()
    const step = steps?.pop()
    this.#movable.delete(step)
    if (step?.after !== undefined) this.#begun.add(step)
    this.passed = Math.max(this.passed, this.position)
    return step
  }

  /** Makes it the step that the next `begin` with its name finds. */
  putBack(step: JobStep): void {
    const steps = this.#stored.get(step.name)
    if (steps === undefined) this.#stored.set(step.name, [step])
    else steps.push(step)
  }

  /** For a wait that ends before the handler has begun it in this run. */
  endedEarly(step: JobStep): void {
    const open = this.#stored.get(step.name)?.[0]
    if (open === undefined) this.putBack(step)
    // The object is also in `#expected`.
    else Object.assign(open, step)
  }

  ended(step: JobStep, call: Call): void {
    this.#ready.push([step, call])
    this.#isSorted = false
  }

  /** The next end, unless the handler has yet to begin a step that comes before it. */
  take(): readonly [JobStep, Call] | undefined {
    if (!this.#isSorted && this.#ready.length > 1)
      this.#ready.reverse().sort(([a], [b]) => rankOf(b) - rankOf(a))
    this.#isSorted = true
    const { order = 0 } = this.#ready.at(-1)?.[0] ?? {}
    if (order > (this.missing?.after ?? order)) return undefined
    this.position = Math.max(this.position, order)
    return this.#ready.pop()
  }

  /** All ends that are ready, for a handler whose path no longer matters. */
  takeAll(): (readonly [JobStep, Call])[] {
    return this.#ready.splice(0)
  }

  /** Stops expecting the steps for which `take` has just held an end back. */
  skipMissing(): void {
    const { order = 0 } = this.#ready.at(-1)?.[0] ?? {}
    while (order > (this.missing?.after ?? order)) this.#expected.pop()
  }
}
