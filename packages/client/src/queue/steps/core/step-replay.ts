// Decides when a handler gets the end of which step: one at a time, in the order in which they were
// stored, and only once it has begun all the steps that it had begun before (invariant STEP-1). It
// has no clock and does no I/O. Job threads import this file, so it imports almost nothing.

import type { JobStep } from '@klamm/protocol/jobs'
import { RetryOrder } from './retry-order.ts'

export function hasEnded(step: JobStep | undefined): step is JobStep {
  return step !== undefined && (step.endedAt ?? step.failedAt) !== undefined
}

/** Ends without a number are older than all that have one. */
export function rankOf({ order, endedAt = 0, until = endedAt }: JobStep): number {
  return order ?? Math.min(endedAt, until) - 2 ** 48
}

/** The step that has ended last, apart from failures. */
export function lastEndOf(steps: Iterable<JobStep>): JobStep | undefined {
  const ended = [...steps].filter(({ endedAt }) => endedAt !== undefined)
  return ended.sort((a, b) => rankOf(b) - rankOf(a))[0]
}

/** The failures under a name come before its current step. */
function byLastCall(a: JobStep, b: JobStep): number {
  const placeOf = ({ failedAt, order = 0 }: JobStep) => (failedAt === undefined ? 2 ** 31 : order)
  return placeOf(b) - placeOf(a)
}

interface Race<Call> {
  readonly calls: Set<Call>
  /** The names of the retried steps whose failure has rejected it. */
  readonly retried: string[]
}

export class StepReplay<Call> {
  /** Set if a retry repeats a failure that other steps have followed. */
  readonly retries: RetryOrder | undefined
  readonly #steps: readonly JobStep[]
  #position = 0
  #passed = 0
  /** The stored steps that the handler has not begun, by name. The next one is last. */
  readonly #stored = new Map<string, JobStep[]>()
  /** Those of them whose beginning has a place in the sequence. The first one is last. */
  readonly #expected: JobStep[] = []
  /** The steps that have begun while another was last in `#expected`. */
  readonly #begun = new Set<JobStep>()
  /** The ends that the handler is waiting for. The next one is last. */
  readonly #ready: (readonly [JobStep, Call])[] = []
  #isSorted = true
  /** The winner of a race that has had the ordinary wait, after which ends may pass its rival. */
  #overdue: JobStep | undefined
  /** If `mayReorder`: the place of each end that the handler has got, and of the last one. */
  readonly #places: Map<Call, number> | undefined
  #lastPlace = Number.POSITIVE_INFINITY
  /** The races of `joined`, and those of them that have a retried step. */
  #races:
    | { readonly all: WeakMap<object, Race<Call>>; readonly failed: Set<Race<Call>> }
    | undefined
  /** The calls of `withholds`, with their places. */
  #withheld: Map<Call, number> | undefined
  /** The stored steps that the handler may or may not begin, and has not. */
  readonly #movable: Set<JobStep | undefined> | undefined

  /** With `retries` false, the ends of retried steps keep their stored order. */
  constructor(
    steps: readonly JobStep[],
    isRemoved?: (name: string) => boolean,
    retries:
      | { readonly isTried?: boolean; readonly isRehearsal?: boolean | undefined }
      | false = {},
  ) {
    this.#steps = steps
    for (const step of steps) {
      this.putBack(step)
      this.#passed = Math.max(this.#passed, step.after ?? 0)
      if (isRemoved?.(step.name)) continue
      if (step.mayMove) this.#movable = (this.#movable ?? new Set()).add(step)
      else if (step.after !== undefined) this.#expected.push(step)
    }
    // A movable step that ends in the retry gets a fixed place, and may have been the only one.
    if (retries && (this.#movable || steps.some(({ firstOrder }) => firstOrder !== undefined)))
      this.retries = new RetryOrder(steps, isRemoved, retries.isTried ?? false)
    if (retries && (this.retries || retries.isRehearsal)) this.#places = new Map()
    if (this.#stored.size < steps.length)
      for (const calls of this.#stored.values()) calls.sort(byLastCall)
    this.#expected.sort((a, b) => (b.after ?? 0) - (a.after ?? 0))
  }

  /** The `order` of the last end that the handler has got. */
  get position(): number {
    return this.#position
  }

  /** The handler has begun a step, in this attempt or before, after it got the ends up to this. */
  get passed(): number {
    return this.#passed
  }

  /** The first step that the handler has begun in an earlier run, but not in this one. */
  get missing(): JobStep | undefined {
    const expected = this.#expected
    while (this.#begun.size > 0 && this.#begun.delete(expected.at(-1) as JobStep)) expected.pop()
    return expected.at(-1)
  }

  /** Whether the run may stop waiting for a stored step, which the handler may still call. */
  get mayReorder(): boolean {
    return this.#places !== undefined
  }

  /** Whether the handler has yet to begin a step that has followed a failure in an earlier run. */
  get mayBeBehind(): boolean {
    return !!this.#movable?.size
  }

  /** Whether the replay is behind, and no stored step has begun at its position. */
  get isBetweenSteps(): boolean {
    return this.missing !== undefined && !this.#steps.some(({ after }) => after === this.#position)
  }

  get hasReady(): boolean {
    return this.#ready.length > 0
  }

  /** What `begin` would return. */
  peek(name: string): JobStep | undefined {
    return this.#stored.get(name)?.at(-1)
  }

  /** What is stored for the step that the handler begins. */
  begin(name: string, skipsFailures: boolean): JobStep | undefined {
    const steps = this.#stored.get(name)
    while (skipsFailures && steps?.at(-1)?.failedAt !== undefined) steps.pop()
    const step = steps?.pop()
    this.#movable?.delete(step)
    this.retries?.begun(step)
    if (step === this.#expected.at(-1)) this.#expected.pop()
    else if (step !== undefined) this.#begun.add(step)
    this.#passed = Math.max(this.#passed, this.#position)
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
    this.retries?.ended(step)
    this.#isSorted = false
    for (const race of this.#races?.failed ?? []) this.#decide(race)
  }

  /**
   * A call enters the race that `settle` stands for. `name` is set if its error would reject that.
   * Returns true if the race has a retried step of that kind. It then had no winner to keep.
   */
  joined(settle: object, call: Call, name: string | undefined): boolean {
    this.#races ??= { all: new WeakMap(), failed: new Set() }
    const race = this.#races.all.getOrInsertComputed(settle, () => ({
      calls: new Set(),
      retried: [],
    }))
    race.calls.add(call)
    if (name !== undefined && this.retries?.isRetried(name)) race.retried.push(name)
    if (race.retried.length === 0 || race.calls.size < 2) return false
    this.#races.failed.add(race)
    this.#decide(race)
    return true
  }

  /** The retried steps of the race lose their places if another of its steps has ended first. */
  #decide({ calls, retried }: Race<Call>): void {
    const first = this.#sorted().findLast(([, call]) => calls.has(call))?.[0]
    if (first === undefined) return
    for (const name of retried) if (name !== first.name) this.retries?.dropPlace(name, first)
  }

  /** The next end, unless the handler has yet to begin a step that comes before it. */
  take(): readonly [JobStep, Call] | undefined {
    const next = this.#next
    if (next === undefined) return undefined
    const isPassing = next !== this.#ready.at(-1) && this.retries?.placeOf(next[0]) === undefined
    if (!isPassing && this.#retriesNow?.holderOf(next[0])) return undefined
    this.#position = Math.max(this.#position, next[0].order ?? 0)
    this.#ready.splice(this.#ready.lastIndexOf(next), 1)
    this.#lastPlace = this.#placeOf(next[0])
    this.#places?.set(next[1], this.#lastPlace)
    this.retries?.delivered(next[0])
    return next
  }

  /**
   * Code asks for the outcome of a call. Returns true if it must wait for `retake`: the end has
   * overtaken a step that was called late, and would now win a race against it.
   */
  withholds(call: Call): boolean {
    const place = this.#places?.get(call) ?? 0
    if (place <= this.#lastPlace && !this.#isAwaitingBefore(place)) return false
    this.#withheld = (this.#withheld ?? new Map()).set(call, place)
    return true
  }

  /** The first withheld call, once the handler awaits no earlier end. */
  retake(): Call | undefined {
    if (!this.#withheld?.size) return undefined
    const [call, place] = this.#withheld.entries().reduce((a, b) => (b[1] < a[1] ? b : a))
    if (this.#isAwaitingBefore(place)) return undefined
    this.#withheld.delete(call)
    this.#lastPlace = Math.max(this.#lastPlace, place)
    return call
  }

  #isAwaitingBefore(place: number): boolean {
    if (this.retries?.isRetryingBefore(place)) return true
    return this.#ready.some(([end]) => end.after !== undefined && this.#placeOf(end) < place)
  }

  #placeOf(end: JobStep): number {
    return this.retries?.placeOf(end) ?? end.order ?? 0
  }

  /** The next end and the step that it waits for, if only a retry holds it back. */
  get heldBack(): { readonly end: JobStep; readonly holder: JobStep } | undefined {
    const end = this.#retriesNow && this.#next?.[0]
    const holder = end && this.retries?.holderOf(end)
    return end && holder && { end, holder }
  }

  /** Set if the next end may have lost a race: how much longer it waits for the winner. */
  get waitForWinnerMs(): number | undefined {
    const { heldBack } = this
    if (heldBack === undefined || this.#wouldPass) return undefined
    return this.retries?.waitForWinnerMs(heldBack.holder, heldBack.end)
  }

  /** Call after the ordinary wait. Returns true if that lets an end pass the one that is held. */
  allowPassing(): boolean {
    if (!this.#wouldPass) return false
    this.#overdue = this.heldBack?.holder
    return true
  }

  /** An end that could pass may be another rival of the winner, so it gets the ordinary wait. */
  get #wouldPass(): boolean {
    const { heldBack } = this
    if (heldBack === undefined || heldBack.holder === this.#overdue) return false
    return this.retries?.passing(heldBack.end, this.#ready) !== undefined
  }

  /** The search for renamed steps comes first, and keeps to the stored order. */
  get #retriesNow(): RetryOrder | undefined {
    const { retries, missing } = this
    return missing?.mayMove || retries?.begunInSearch.has(missing) ? undefined : retries
  }

  get #next(): readonly [JobStep, Call] | undefined {
    const retries = this.#retriesNow
    let next = this.#sorted().at(-1)
    let place = next?.[0].order ?? 0
    for (const each of retries ? this.#ready : []) {
      const own = retries?.placeOf(each[0])
      if (own !== undefined && own < place) [next, place] = [each, own]
    }
    const limit = this.missing?.after ?? Number.POSITIVE_INFINITY
    if (place > limit) return undefined
    if (!next || !this.#overdue || retries?.holderOf(next[0]) !== this.#overdue) return next
    const passing = retries.passing(next[0], this.#ready)
    return passing !== undefined && (passing[0].order ?? 0) <= limit ? passing : next
  }

  /** The first end of an inserted or inner step. It has no place, so the position stays. */
  takeInserted(): readonly [JobStep, Call] | undefined {
    const index = this.#sorted().findLastIndex(([step]) => step.after === undefined)
    return index < 0 ? undefined : this.#ready.splice(index, 1)[0]
  }

  #sorted(): (readonly [JobStep, Call])[] {
    if (!this.#isSorted && this.#ready.length > 1)
      this.#ready.reverse().sort(([a], [b]) => rankOf(b) - rankOf(a))
    this.#isSorted = true
    return this.#ready
  }

  /** All ends that are ready, for a handler whose path no longer matters. */
  takeAll(): (readonly [JobStep, Call])[] {
    return this.#ready.splice(0)
  }

  /** Makes the replay wait for these stored steps too, after the others of their place. */
  expect(steps: readonly JobStep[]): void {
    this.#expected.unshift(...steps.filter(step => !this.#expected.includes(step)))
    this.#expected.sort((a, b) => (b.after ?? 0) - (a.after ?? 0))
  }

  stopExpecting(steps: Iterable<JobStep>): void {
    for (const step of steps) this.#begun.add(step)
  }
}
