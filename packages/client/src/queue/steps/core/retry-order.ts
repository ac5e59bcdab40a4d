// Keeps the order of ends across a retry, so that a race after a repeated failure keeps its winner
// (docs/internals/design/steps.md#retried-failures). The retried step ends in the place of its
// failure, and later ends wait for the movable steps that had begun before them.

import type { JobStep, Overtaking } from '@klamm/protocol/jobs'
import { besideFailures, followersOf } from './renamed-steps.ts'

const never = Number.POSITIVE_INFINITY
/** How long an end waits for a step that may have beaten it, or may belong to a `catch`. */
const winnerMs = 30_000
/** As `jobLimits.uncalledSteps`, which job threads do not import. */
const maxUncalled = 32
/** See `StepStart.namesakes`. */
export const caughtUp = 'klamm.caughtUp'

const byFirstOrder = (a: JobStep, b: JobStep): number => (a.firstOrder ?? 0) - (b.firstOrder ?? 0)
const lastPlaceOf = (steps: readonly JobStep[]): number =>
  Math.max(0, ...steps.map(({ after = 0 }) => after))

export class RetryOrder {
  /** The steps with a fixed place that have begun during the search for renamed steps. */
  readonly begunInSearch: ReadonlySet<JobStep | undefined>
  readonly #steps: readonly JobStep[]
  /** The retried steps whose ends the handler has yet to get, the first place first. */
  #retried: JobStep[]
  /** Those of them that the handler has called, by name. */
  readonly #called = new Map<string, JobStep>()
  /** The retried steps that no end waits for until the handler calls them. */
  #overdue: JobStep[] = []
  /** The movable steps that the handler has yet to call, the first one first. */
  #movable: JobStep[]
  /** The movable steps that no end waits for any more, unless it has lost a race against them. */
  #skipped: JobStep[] = []
  /**
   * The steps that the handler has called after an ordinary await. Undefined once one has waited
   * in vain, or the handler has answered a retried step with a new one.
   */
  #late: Set<string> | undefined = new Set()
  #isAfterRetried = false
  readonly #hasPlaces: boolean
  #hasNewEnd = false
  /** The run has waited in vain for a step that may have won a race. */
  #hasWaited = false
  #minGapMs = 0
  /** No end has come before a step that it waits for. */
  #isInOrder = true
  /** The run before this one has had the wait for a winner, and an `OrderTrial` has followed. */
  readonly #isTried: boolean
  /** The open steps that only the retry has called, after a retried end or one of their kind. */
  readonly #ownPath = new Set<string>()
  #isOnOwnPath = false
  /** The winners of `dropPlace`. The handler had left them for a failure, not for a rival. */
  readonly #winners = new Set<string>()

  constructor(
    steps: readonly JobStep[],
    isRemoved: ((name: string) => boolean) | undefined,
    isTried: boolean,
  ) {
    this.#isTried = isTried
    const kept = steps.filter(({ name }) => !isRemoved?.(name))
    const retried = kept.filter(({ firstOrder }) => firstOrder !== undefined)
    const ends = new Set(retried.map(({ order }) => order))
    this.#steps = steps
    this.#retried = retried.sort(byFirstOrder)
    const beside = besideFailures(steps).filter(({ name }) => !isRemoved?.(name))
    // Every run's search for renamed steps passes these ends, after which the place still holds.
    const searched = this.hasLoserBefore(beside) ? 0 : lastPlaceOf(beside)
    const overtakersOf = ({ firstOrder = 0, order = never }: JobStep): JobStep[] =>
      steps.filter(({ after = 0, mayMove, firstOrder: own }) => {
        // `mayMove` is false for the steps that only a rehearsal expects.
        const isFixed = mayMove === undefined && own === undefined
        return isFixed && after > firstOrder && after < order && !ends.has(after)
      })
    // A run that has given up the place, or a worker that does not know it, has set the order.
    this.#retried = retried.filter(step => lastPlaceOf(overtakersOf(step)) <= searched)
    this.begunInSearch = new Set(this.#retried.flatMap(overtakersOf))
    this.#movable = kept.filter(({ mayMove }) => mayMove)
    this.#movable.sort((a, b) => (a.after ?? 0) - (b.after ?? 0))
    this.#hasPlaces = retried.length > 0
  }

  /** The first retried step that had no end when the run began. */
  get unfinished(): JobStep | undefined {
    return this.#retried.find(({ order }) => order === undefined)
  }

  /** Whether a retried step has ended in this run. */
  get hasNewEnd(): boolean {
    return this.#hasNewEnd
  }

  /** The least `gapMs` of a new step. It spares later replays a wait that has been in vain. */
  get minGapMs(): number {
    return this.#minGapMs
  }

  /** Whether the handler has called every movable step in its place, so none is in a `catch`. */
  get isCaughtUp(): boolean {
    return this.#hasPlaces && this.#isInOrder && this.#movable.length === 0
  }

  isRetried(name: string): boolean {
    return this.#called.has(name)
  }

  /**
   * Whether the way to these steps passes an end that may have lost a race against a failure: it
   * came later, and no step began in answer to it.
   */
  hasLoserBefore(steps: readonly JobStep[]): boolean {
    const place = this.#retried[0]?.firstOrder ?? never
    const last = lastPlaceOf(steps)
    const answered = new Set(this.#steps.map(({ after, gapMs }) => (gapMs ? undefined : after)))
    return this.#steps.some(
      ({ order = 0 }) => order > place && order <= last && !answered.has(order),
    )
  }

  /** The handler calls a step, which may be stored. */
  begun(step: JobStep | undefined): void {
    if (step === undefined) return
    if (this.#overdue.includes(step)) this.#retried = [...this.#retried, step].sort(byFirstOrder)
    this.#overdue = this.#overdue.filter(each => each !== step)
    if (this.#retried.includes(step)) this.#called.set(step.name, step)
    if (step.mayMove) this.#forget(step)
  }

  /**
   * Call after `begun`. `isPrompt`: in the turn of the last end. `mayBeQueued`: a limiter may have
   * put the call off in another run.
   */
  timed(name: string, stored: JobStep | undefined, isPrompt: boolean, mayBeQueued: boolean): void {
    const isKnown = (): boolean => this.#steps.some(({ namesakes }) => namesakes?.includes(name))
    if (this.#isOnOwnPath && !stored?.mayMove && !isKnown()) this.#ownPath.add(name)
    const isNew = !stored?.mayMove && stored?.errors === undefined
    if (!isPrompt) this.#late?.add(name)
    else if (this.#isAfterRetried && isNew) this.#late = undefined
    // A rival's ordinary await may have ended in the turn of the winner's end.
    if (stored?.mayMove && isPrompt && !mayBeQueued && !isKnown()) this.#forgetWayTo(stored)
  }

  /** The handler has left out the steps that had led to this one, so they are in a `catch`. */
  #forgetWayTo({ after, gapMs }: JobStep): void {
    // After an ordinary await, a step follows any end.
    if (gapMs !== undefined) return
    const answered = [...this.#skipped, ...this.#movable].find(({ order }) => order === after)
    if (answered === undefined) return
    this.#isInOrder = false
    this.#forget(answered)
    this.#forgetWayTo(answered)
  }

  #forget(step: JobStep): void {
    this.#movable = this.#movable.filter(each => each !== step)
    this.#skipped = this.#skipped.filter(each => each !== step)
  }

  ended({ name }: JobStep): void {
    const retried = this.#called.get(name)
    this.#hasNewEnd ||= retried !== undefined && retried.order === undefined
  }

  /** The `order` that the end of a retried step has in a replay. */
  placeOf({ name }: JobStep): number | undefined {
    return this.#called.get(name)?.firstOrder
  }

  /** Whether the handler has called a retried step with an earlier place, and awaits its end. */
  isRetryingBefore(place: number): boolean {
    return this.#called.values().some(({ firstOrder = never }) => firstOrder < place)
  }

  /** The step that must end, or be called, before the handler gets this end. */
  holderOf(end: JobStep): JobStep | undefined {
    const place = this.placeOf(end) ?? end.order ?? 0
    const [retried] = this.#retried
    // Without places, an end that is not movable may be the retried one, which the others follow.
    const movable = this.#hasPlaces || end.mayMove ? this.#movable[0] : undefined
    const [placed, begun] = [retried?.firstOrder ?? never, movable?.after ?? never]
    if (Math.min(placed, begun) < place) return placed <= begun ? retried : movable
    return this.#skipped.find(step => this.#mayHaveLostTo(step, end))
  }

  /**
   * The end that passes `first` while that waits for its race's winner, because the retry's path to
   * the winner may have further steps. The next one of `ready` is last.
   */
  passing<T extends readonly [JobStep, unknown]>(
    first: JobStep,
    ready: readonly T[],
  ): T | undefined {
    const holder = this.#retried.length === 0 ? this.holderOf(first) : undefined
    if (holder === undefined || !this.#mayHaveLostTo(holder, first)) return undefined
    const isLater = (end: JobStep) =>
      ((this.#rowOf(end) ?? end).after ?? 0) >= (first.order ?? never)
    for (const each of ready.toReversed()) {
      const [end] = each
      if (isLater(end) && !this.#hasGoneOn(holder, end)) return each
      // An end with a follower may itself have won a race, against the branch with the `catch`.
      if (this.#steps.some(({ after = -1 }) => after === end.order)) break
    }
    return undefined
  }

  /** Call when the handler gets the end. */
  delivered(end: JobStep): void {
    this.#isInOrder &&= this.holderOf(end) === undefined
    const retried = this.#called.get(end.name)
    if (retried !== undefined) this.#stopWaiting(retried)
    this.#isOnOwnPath = this.#ownPath.delete(end.name) || retried !== undefined
    this.#isAfterRetried = retried !== undefined
  }

  /** Whether both were open at once, and the handler went on from `winner` without the other. */
  #mayHaveLostTo(winner: JobStep, end: JobStep): boolean {
    if (this.#winners.has(end.name)) return false
    if (this.#hasWaited) return this.hasLostTo(winner, end)
    return this.#hasGoneOn(winner, end) || this.#mayBeLateRival(winner, end)
  }

  /** Whether the handler may have gone on from `winner` while the other was behind an await. */
  #mayBeLateRival({ order: won = never, mayMove }: JobStep, end: JobStep): boolean {
    if (!mayMove || !this.#late?.has(end.name)) return false
    const row = this.#rowOf(end)
    // A step that has answered the winner's end at once has followed it.
    if (row?.mayMove && row.after === won && row.gapMs === undefined) return false
    return (row?.after ?? never) >= won && this.#steps.some(each => each.after === won)
  }

  /** Whether the uncalled step has surely won that race, because a run has caught up. */
  hasLostTo(winner: JobStep, end: JobStep): boolean {
    const isProof = ({ namesakes, mayMove, after = 0 }: JobStep) =>
      namesakes?.includes(caughtUp) && !mayMove && after >= (winner.after ?? never)
    return this.#steps.some(isProof) && this.#hasGoneOn(winner, end)
  }

  #hasGoneOn({ order = never, firstOrder, mayMove }: JobStep, end: JobStep): boolean {
    if (!mayMove && firstOrder === undefined) return false
    const won = firstOrder ?? order
    if ((this.#rowOf(end)?.after ?? never) >= won)
      return this.#steps.some(
        ({ after, namesakes }) => after === won && namesakes?.includes(end.name),
      )
    return this.#steps.some(({ after = 0 }) => after >= won && after < (end.order ?? 0))
  }

  /** An end that has come in this run lacks the fields of its row. */
  #rowOf(end: JobStep): JobStep | undefined {
    const isOwn = ({ name, order = end.order }: JobStep) => name === end.name && order === end.order
    return this.#steps.find(isOwn)
  }

  /** Undefined unless the end may have lost a race, and the job is not held for that. */
  waitForWinnerMs(winner: JobStep, end: JobStep): number | undefined {
    if (!this.#mayHaveLostTo(winner, end) || this.hasLostTo(winner, end)) return undefined
    return this.#isTried || !this.#isUndecided(winner, end) ? 0 : winnerMs
  }

  /** Whether the end may have lost a race, and no earlier run has gone on without the winner. */
  #isUndecided(winner: JobStep, end: JobStep): boolean {
    const hasWaited = ({ after = 0, gapMs = 0 }: JobStep): boolean =>
      gapMs >= winnerMs && after >= (end.order ?? never)
    if (!this.#mayHaveLostTo(winner, end) || this.hasLostTo(winner, end)) return false
    return !this.#steps.some(hasWaited)
  }

  /** For an end that has waited in vain: set if an `OrderTrial` must tell whether it may pass. */
  doubtAbout(winner: JobStep, end: JobStep): Overtaking | undefined {
    // A trial has only the failure of a retried step, and a failure also ends a `Promise.all`.
    if (end.error !== undefined || this.isRetried(end.name)) return undefined
    if (!this.#isUndecided(winner, end)) return undefined
    // The retry waits on a path of its own, which a deadline must be able to end.
    if ([...this.#ownPath].some(name => name !== end.name)) return undefined
    const followers = followersOf(this.#steps, winner)
    const { firstOrder, order = never } = winner
    const [begun, won] = [firstOrder ?? winner.after ?? 0, firstOrder ?? order]
    const isOvertaken = (step: JobStep, { after = 0 } = step): boolean =>
      followers.has(step) || (after >= begun && after < (end.order ?? 0))
    const rest = [...this.#skipped, ...this.#movable].filter(step => step !== winner)
    const uncalled = [winner, ...rest.filter(step => isOvertaken(step))]
    const last = uncalled.findLast(({ after = 0 }) => after >= won)
    // Whatever has rested on the winner's end has been called without it.
    if (last === undefined) return undefined
    const named = new Set([...uncalled.slice(0, maxUncalled - 1), last])
    return { end: end.name, uncalled: [...named].map(({ name }) => name) }
  }

  timedOut(holder: JobStep, end: JobStep): void {
    if (this.#isUndecided(holder, end)) this.#minGapMs = winnerMs
    this.#hasWaited ||= this.#hasGoneOn(holder, end)
    if (this.#mayBeLateRival(holder, end)) this.#late = undefined
    this.#isInOrder = false
    if (this.#retried.includes(holder) && !this.isRetried(holder.name)) this.#overdue.push(holder)
    this.#stopWaiting(holder)
  }

  /** No end waits for this step any more, or for the movable ones that have followed it. */
  #stopWaiting(step: JobStep): void {
    if (this.#retried.includes(step)) {
      this.#retried = this.#retried.filter(each => each !== step)
      this.#called.delete(step.name)
      return
    }
    const followers = followersOf(this.#steps, step)
    this.#skipped.push(...this.#movable.filter(each => followers.has(each)))
    this.#movable = this.#movable.filter(each => !followers.has(each))
  }

  /** The end of this retried step comes in its own order, because `winner` has beaten it. */
  dropPlace(name: string, winner: JobStep): void {
    const retried = this.#called.get(name)
    const won = this.placeOf(winner) ?? winner.order ?? never
    // A race that was won before the failure has not been rejected.
    if (retried === undefined || won < (retried.firstOrder ?? 0)) return
    this.#isInOrder = false
    this.#winners.add(winner.name)
    this.#stopWaiting(retried)
  }

  /** A step's function needs an end that may be held back. */
  giveUp(): void {
    this.#isInOrder = false
    this.#retried = []
    this.#overdue = []
    this.#movable = []
    this.#skipped = []
    this.#called.clear()
  }
}
