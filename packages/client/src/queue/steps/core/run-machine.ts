// One run of a handler, from its top, as a state machine. The inputs are the handler's calls, the
// ends of steps and the worker's orders; `turn` returns what the driver does next. Time has one
// input, `timedOut`, which holds the job or stops waiting for a step that may never be called
// (docs/internals/design/steps.md#the-engine).

import { assert } from '@klamm/base/assert'
import { holdErrorLength, type StepHold, trialHoldError } from '@klamm/protocol/job-holds'
import type { JobStep, Overtaking, StepUndo } from '@klamm/protocol/jobs'
import { OrderTrial, type TrialResult } from './order-trial.ts'
import { type Branch, Patches, type PatchRules } from './patches.ts'
import { besideFailures, followersOf } from './renamed-steps.ts'
import { caughtUp } from './retry-order.ts'
import { hasEnded, StepReplay } from './step-replay.ts'

export interface Call {
  readonly name: string
  readonly kind: JobStep['kind']
  /** The function of another step has made the call. */
  readonly isInner: boolean
}

export interface RunSettings {
  readonly steps: readonly JobStep[]
  /** See `StepHistory`. */
  readonly isUnmarked?: boolean | undefined
  readonly isRehearsal?: boolean | undefined
  readonly trial?: Overtaking | undefined
  readonly tried?: TrialResult | 'not yet' | undefined
  readonly isRemoved?: ((name: string) => boolean) | undefined
  /** See `ClaimedJob`. */
  readonly interrupted?: readonly string[] | undefined
  /** Set if this run undoes the job. */
  readonly undo?: readonly StepUndo[] | undefined
}

/**
 * - `draining`: the handler has thrown, and only the steps inside running ones get answers.
 * - `dropped`: the job is suspended or held. If the handler continues, the job must be woken.
 */
export type Phase = 'running' | 'draining' | 'dropped' | 'closed'

/** A stored step, or one with an undo, that the handler has yet to call. */
export type Missing = Pick<JobStep, 'name' | 'gapMs'>

export type Effect<C> =
  | { readonly type: 'deliver'; readonly step: JobStep; readonly call: C }
  /** The code from which `StepReplay.withholds` has kept this end gets it now. */
  | { readonly type: 'redeliver'; readonly call: C }
  /** Start these calls, and take another turn. */
  | { readonly type: 'start'; readonly calls: readonly C[] }
  | { readonly type: 'blocked'; readonly missing: Missing }
  /** A probe has stored the end of a retried step, which the next run gets in the right place. */
  | { readonly type: 'rerun'; readonly step: string }
  /**
   * - `idle`: only waits are open, so the job may be suspended.
   * - `abandon`: the run is aborted, and its handler awaits an answer that will not come.
   * - `release`: the worker is closing, and the remaining steps are left to the next one.
   * - `complete`: the handler has returned, and no step is missing any more.
   */
  | { readonly type: 'none' | 'busy' | 'idle' | 'abandon' | 'release' | 'complete' }

/**
 * What becomes of a call: it gets its stored end in a later turn, starts now, starts with a later
 * effect, or never gets an answer. With `insert`, an inserted step starts in a replay.
 */
export type Admission = 'replay' | 'start' | 'insert' | 'defer' | 'ignore'

/**
 * Releases up to 0.9.0 have run the steps of their option `addedSteps` in the middle of a replay,
 * and stored them without a place.
 */
function isInserted(stored: JobStep | undefined): boolean {
  if (stored === undefined || (stored.after ?? stored.outer) !== undefined) return false
  // A failure that a retry repeats has lost its place too.
  return stored.kind !== 'run' || (stored.order ?? stored.retryAt) !== undefined
}

/** The end of an inserted step in a job that is being undone, where nothing new may take effect. */
function skipped({ name, kind }: Call): JobStep {
  return { name, kind, startedAt: 0, order: Number.MAX_SAFE_INTEGER }
}

/** A row has room for 32 notes, and one may be `caughtUp`. */
const maxRivals = 31

export class RunMachine<C extends Call> {
  readonly replay: StepReplay<C>
  #phase: Phase = 'running'
  #abort: { readonly reason: unknown } | undefined
  #hasReturned = false
  /** A call that has failed is removed, because its name may be used again. */
  readonly #calls = new Map<string, C>()
  /** The calls without an end, and those of them that are started waits or in a back-off. */
  readonly #open = new Set<C>()
  readonly #waiting = new Set<C>()
  #deferred: C[] = []
  /** Set once the worker is closing: the calls whose functions are left to the next worker. */
  #parked: C[] | undefined
  /** The running functions, and the other work that a suspension would cut short. */
  #busy = 0
  #hasIgnored = false
  #isUnwinding = false
  /** In a run that undoes the job: the rank of each undo that the handler has yet to pass. */
  readonly #undos: Map<string, number> | undefined
  readonly #isRemoved: RunSettings['isRemoved']
  #hasInserted = false
  /** Inserted functions with no stored step beside them. They may end a race's winning branch. */
  #leading: Set<C> | undefined
  #isUndoing = false
  #addedStep: string | undefined
  /** A stored step that the handler has called as another kind of step. */
  #mismatched: string | undefined
  readonly #settings: RunSettings
  #patches: Patches | undefined
  /** The names that the handler has called, and that are not in `#calls`. */
  #otherNames: Set<string> | undefined
  /** Set if the job is held whatever the handler does. */
  #hold: StepHold | undefined
  /** The deferred calls that have no row, and the position of each. */
  #newCalls: Map<C, number> | undefined
  /**
   * The search for renamed steps may let a race's loser overtake a retried step. So this run starts
   * no other step, and the next one does without the search.
   */
  #isProbe = false
  /** After a failure: the calls without a row when the handler got the end at its position. */
  #rivals: string[] = []
  readonly #trial: OrderTrial<C> | undefined

  constructor(settings: RunSettings) {
    const { steps, isRemoved, isRehearsal, undo, trial, tried } = settings
    this.#settings = settings
    const isTried = typeof tried === 'object'
    this.replay = new StepReplay(steps, isRemoved, !trial && { isTried, isRehearsal })
    this.#trial = trial && new OrderTrial(steps, trial)
    this.replay.stopExpecting(this.#trial?.unexpected ?? [])
    this.#isRemoved = isRemoved
    this.#undos = undo && new Map(undo.map(({ name, rank }) => [name, rank]))
    this.#isUndoing = undo !== undefined && this.missingUndo === undefined
    const { retries } = this.replay
    if (retries === undefined || isRehearsal) return
    const beside = besideFailures(steps).filter(({ name }) => !isRemoved?.(name))
    const hasLoser = retries.hasLoserBefore(beside)
    this.#isProbe = undo === undefined && hasLoser && retries.unfinished !== undefined
    if (undo === undefined && (this.#isProbe || !hasLoser)) this.replay.expect(beside)
  }

  get phase(): Phase {
    return this.#phase
  }

  get aborted(): { readonly reason: unknown } | undefined {
    return this.#abort
  }

  get isBusy(): boolean {
    return this.#busy > 0
  }

  /** For a closed run: no work is left, and the handler has asked for an answer in vain. */
  get isStuck(): boolean {
    return !this.isBusy && (this.#open.size > 0 || this.#isAnswerDue)
  }

  get isStopping(): boolean {
    return this.#parked !== undefined
  }

  /** The replay for the undos is over, and the handler gets no further end. */
  get isUndoing(): boolean {
    return this.#isUndoing
  }

  /** The handler's further calls get no answer. */
  get isHeld(): boolean {
    return this.#hold !== undefined
  }

  get hasOpenCalls(): boolean {
    return this.#open.size > 0 || this.replay.hasReady
  }

  get hasDeferred(): boolean {
    return this.#deferred.length > 0
  }

  get calls(): ReadonlyMap<string, C> {
    return this.#calls
  }

  get waiting(): ReadonlySet<C> {
    return this.#waiting
  }

  /** What a step that begins now stores as `namesakes`. */
  get notes(): readonly string[] | undefined {
    const notes = this.replay.retries?.isCaughtUp ? [...this.#rivals, caughtUp] : this.#rivals
    return notes.length > 0 ? notes : undefined
  }

  get missingUndo(): string | undefined {
    for (const name of this.#undos?.keys() ?? []) if (!this.#isRemoved?.(name)) return name
    // An unmarked job may need `removedSteps` for a step that its handler still calls.
    return this.#settings.isUnmarked ? this.#undos?.keys().next().value : undefined
  }

  /** The first call that cannot start, and of which the store knows nothing. */
  get addedStep(): string | undefined {
    return this.#addedStep
  }

  /** The first stored step that the run has yet to replay. */
  get unreached(): string | undefined {
    if (this.#trial !== undefined) return this.#trial.missing?.name
    return this.#mismatched ?? this.replay.missing?.name
  }

  /** The handler's call is refused, because this step has its name and another kind. */
  mismatched(stored: JobStep): void {
    this.replay.putBack(stored)
    if (!this.#isRemoved?.(stored.name)) this.#mismatched ??= stored.name
  }

  /** The handler must not get this stored step. It stays missing, which holds the job. */
  holdAt(stored: JobStep, problem: string): void {
    if (this.#settings.isRehearsal) return
    const error = problem.slice(0, holdErrorLength).toWellFormed()
    this.#hold ??= { step: stored.name, reason: 'missing', error }
    this.replay.expect([stored])
  }

  /** Whether the promise of such a call may settle now. */
  answers(isInner: boolean): boolean {
    if (this.#phase !== 'running') return this.#phase === 'draining' && isInner
    return isInner || this.#abort === undefined
  }

  /** Whether the promise of such a call may reject now. */
  rejects(isInner: boolean): boolean {
    return this.answers(isInner) || (isInner && this.#isUnwinding)
  }

  /** For an aborted run that keeps its slot: a function ends only if its inner steps fail. */
  unwind(): void {
    this.#isUnwinding = true
  }

  /** Whether this call has an undo that is due. The handler may have repeated a failed call. */
  hasDueUndo({ name, kind }: C, stored: JobStep | undefined): boolean {
    const rank = kind === 'run' ? this.#undos?.get(name) : undefined
    const { failedAt, order = 0, firstOrder } = stored ?? {}
    // The failure of `withLastFailure` stands for the step's last call.
    return rank !== undefined && !(failedAt !== undefined && order < rank && order !== firstOrder)
  }

  /** The handler calls a step, for which `replay.begin` has returned `stored`. */
  begin(call: C, stored: JobStep | undefined, hasLimiter = false): Admission {
    assert(this.answers(call.isInner), 'no step begins in a run that is over')
    assert(this.#abort === undefined, 'no step begins after an abort')
    assert(!this.#calls.has(call.name), 'a name has one call at a time')
    const { isUnmarked, isRehearsal } = this.#settings
    const isAdded = !isUnmarked && isInserted(stored) && (!isRehearsal || hasEnded(stored))
    if (this.#undos !== undefined && !this.#replaysForUndo(call, stored, isAdded)) return 'ignore'
    this.#calls.set(call.name, call)
    if (isAdded && call.kind === 'run' && !call.isInner && this.replay.isBetweenSteps)
      this.#leading = (this.#leading ?? new Set()).add(call)
    this.#begunInTrial(call.name, stored, hasLimiter)
    if (hasEnded(stored) && this.#trial?.postpones(stored, call)) return 'replay'
    if (hasEnded(stored) || (isAdded && this.#undos !== undefined)) {
      this.replay.ended(hasEnded(stored) ? stored : skipped(call), call)
      return 'replay'
    }
    assert(this.#undos === undefined, 'no step starts in a job that is being undone')
    this.#open.add(call)
    const mustWait = this.replay.missing !== undefined || this.hasDeferred || this.#isProbe
    if (call.isInner || !(mustWait || isRehearsal)) return 'start'
    if (isAdded && this.replay.missing !== undefined) {
      this.#hasInserted = true
      return 'insert'
    }
    // A rehearsal has only one of the failures under a name.
    if (stored === undefined && !(isRehearsal && this.#otherNames?.has(call.name))) {
      this.#addedStep ??= call.name
      this.#newCalls = (this.#newCalls ?? new Map()).set(call, this.replay.position)
    }
    this.#deferred.push(call)
    return 'defer'
  }

  /** The handler calls `step.patched`. A marker is a stored step whose end is never delivered. */
  patched(marker: string, options: PatchRules): Branch {
    const { steps, interrupted = [] } = this.#settings
    this.#patches ??= new Patches(steps, interrupted)
    // A name may be stored more than once, if its step has failed.
    const mayBegin = this.#undos === undefined && this.replay.missing === undefined
    const branch = this.#patches.choose(
      marker,
      mayBegin ? options : { ...options, enabled: false },
      name => !!(this.#calls.has(name) || this.#otherNames?.has(name) || this.#isRemoved?.(name)),
    )
    if (branch !== 'old' && !this.#otherNames?.has(marker))
      this.#begunInTrial(marker, this.replay.begin(marker, false), false)
    this.#otherNames = (this.#otherNames ?? new Set()).add(marker)
    const mayStore = this.#phase === 'running' && this.#abort === undefined
    return branch === 'store' && !mayStore ? 'new' : branch
  }

  /** The store has a new end. Returns the call that will get it, if the handler has made that. */
  ended(step: JobStep): C | undefined {
    const call = this.#calls.get(step.name)
    if (call === undefined) this.replay.endedEarly(step)
    if (call === undefined || !this.#open.delete(call)) return undefined
    this.#waiting.delete(call)
    this.replay.ended(step, call)
    return call
  }

  /** The call has failed. Returns whether its promise rejects. */
  failed(call: C): boolean {
    this.#calls.delete(call.name)
    this.#otherNames = (this.#otherNames ?? new Set()).add(call.name)
    this.#leading?.delete(call)
    if (this.#addedStep === call.name) this.#addedStep = undefined
    if (this.#open.delete(call)) this.#deferred = this.#deferred.filter(each => each !== call)
    this.#waiting.delete(call)
    if (!this.rejects(call.isInner)) this.ignored()
    return this.rejects(call.isInner)
  }

  /** A step's function awaits another step, whose end therefore cannot wait for that function. */
  awaitedInside(): void {
    this.#leading = undefined
    this.#isProbe = false
    this.replay.retries?.giveUp()
  }

  /** The handler has a promise that will never settle. */
  ignored(): void {
    this.#hasIgnored = true
  }

  waitStarted(call: C): void {
    if (this.#open.has(call)) this.#waiting.add(call)
  }

  backOffEnded(call: C): void {
    this.#waiting.delete(call)
  }

  workStarted(): void {
    this.#busy += 1
  }

  workEnded(): void {
    assert(this.#busy > 0, 'work ends once')
    this.#busy -= 1
  }

  /** The function of the call is due. Returns true if it is left to the next worker. */
  parks(call: C): boolean {
    if (this.#parked === undefined || call.isInner || this.#phase !== 'running') return false
    this.#parked.push(call)
    return true
  }

  /** The worker is closing. */
  stop(): void {
    this.#parked ??= []
  }

  /** Returns the parked calls, which fail. */
  abort(reason: unknown): readonly C[] {
    this.#abort ??= { reason }
    return this.#parked?.splice(0) ?? []
  }

  /** Ends the replay for the undos, even if some are missing. */
  startUndoing(): void {
    assert(this.#undos !== undefined, 'only a run that undoes its job has undos')
    this.#isUndoing = true
  }

  /** The handler has returned. If this returns false, wait for the effect `complete`. */
  returned(): boolean {
    this.#hasReturned = true
    return this.#abort !== undefined || this.#missing === undefined
  }

  /** The job completes. Returns the calls to start all the same, as no other worker would. */
  complete(): readonly C[] {
    assert(this.#hasReturned, 'a job completes after its handler has returned')
    const calls = [...this.#takeDeferred(), ...(this.#parked ?? [])]
    this.#parked = undefined
    return calls
  }

  drain(): void {
    assert(this.#phase === 'running', 'a run drains once, before it is over')
    this.#phase = 'draining'
  }

  drop(): void {
    assert(this.#phase === 'running', 'a run is dropped once, before it is over')
    assert(this.#busy === 0, 'a run is not dropped while a function runs')
    this.#phase = 'dropped'
  }

  close(): void {
    if (this.#phase !== 'dropped') this.#phase = 'closed'
  }

  /** The handler has done something. Returns true, once, if its job must be woken for that. */
  continued(): boolean {
    if (this.#phase !== 'dropped') return false
    this.#phase = 'closed'
    return this.#abort === undefined
  }

  /** Call when the handler has done all that it can do at once with the ends that it has got. */
  turn(): Effect<C> {
    if (this.#phase !== 'running' || this.#isUndoing) return { type: 'none' }
    const missing = this.#missing
    if (this.#hasReturned && missing === undefined) return { type: 'complete' }
    const calls = this.hasDeferred ? this.#takeDeferred() : undefined
    if (calls?.length) return { type: 'start', calls }
    for (let call = this.replay.retake(); call !== undefined; call = this.replay.retake()) {
      if (this.answers(false)) return { type: 'redeliver', call }
      this.ignored()
    }
    for (let next = this.#take(); next !== undefined; next = this.#take()) {
      if (this.answers(next[1].isInner)) return { type: 'deliver', step: next[0], call: next[1] }
      this.ignored()
    }
    const isAnswerDue = this.#isAnswerDue
    if (this.#abort !== undefined) {
      return { type: (isAnswerDue || this.#hasIgnored) && !this.isBusy ? 'abandon' : 'none' }
    }
    const isInserting = this.#hasInserted && (this.isBusy || this.#waiting.size > 0)
    const holder = this.replay.heldBack?.holder
    const awaited = holder ?? missing
    const isRetrying = awaited !== undefined && this.#isRetrying(awaited)
    const isBlocked = awaited !== undefined && isAnswerDue && !isInserting && !isRetrying
    if (this.#parked?.length || (isBlocked && this.isStopping)) {
      return { type: this.isBusy ? 'none' : 'release' }
    }
    if (this.#hasProbed && missing !== undefined)
      return this.isBusy ? { type: 'busy' } : { type: 'rerun', step: missing.name }
    if (isBlocked) return { type: 'blocked', missing: awaited }
    if (this.isBusy) return { type: 'busy' }
    const isHeldBack = isInserting || isRetrying
    assert(isHeldBack || !this.replay.hasReady, 'only a missing step holds an end back')
    return { type: isAnswerDue ? 'idle' : 'none' }
  }

  /**
   * The run has been `blocked` for too long. Returns why to hold the job, if that is due, or
   * `skipped` if the run no longer waits for a step that may never be called, or what an
   * `OrderTrial` must find out before the next run.
   */
  timedOut(): StepHold | 'skipped' | Overtaking | undefined {
    const { heldBack, retries } = this.replay
    if (this.#trial?.missing !== undefined) {
      if (this.#releasePostponed()) return 'skipped'
      return this.isBusy ? undefined : { step: this.#trial.missing.name, reason: 'missing' }
    }
    if (heldBack !== undefined && retries !== undefined && this.#hold === undefined) {
      if (this.replay.allowPassing()) return 'skipped'
      const { holder, end } = heldBack
      const { tried } = this.#settings
      const doubt = this.#undos ? undefined : retries.doubtAbout(holder, end)
      const { uncalled = [], disturbed } = typeof tried === 'object' ? tried : {}
      const isUntried = tried && doubt?.uncalled.some(name => !uncalled.includes(name))
      if (isUntried) return this.isBusy ? undefined : doubt
      const error = doubt?.uncalled.some(name => name === disturbed) && { error: trialHoldError }
      if (error || retries.hasLostTo(holder, end))
        return this.isBusy ? undefined : { step: holder.name, reason: 'missing', ...error }
      retries.timedOut(holder, end)
      this.#isProbe &&= retries.unfinished !== undefined
      return 'skipped'
    }
    const missing = this.#missing
    assert(missing !== undefined, 'only a blocked run times out')
    const mayWait = this.isHeld || retries !== undefined || this.#settings.isUnmarked === true
    assert(this.#waiting.size === 0 || mayWait, 'a run that is held has started no wait')
    if (this.isBusy) return undefined
    if (this.#hold !== undefined) return this.#hold
    const newStep = this.#addedStep
    const stored = this.replay.missing
    if (stored === undefined && this.#isProbe) {
      this.#isProbe = false
      return 'skipped'
    }
    // Whether a `catch` calls a step may depend on the world outside. One before the failure comes.
    if (stored?.mayMove !== undefined && this.#settings.isRehearsal && !this.#hasStandIn(stored)) {
      this.replay.stopExpecting([stored])
      return 'skipped'
    }
    // It may follow the step that is being retried, and no new step stands in its place.
    if (stored?.mayMove && !this.#hasStandIn(stored)) {
      this.replay.stopExpecting(followersOf(this.#settings.steps, stored))
      return 'skipped'
    }
    // If a stored step is missing too, the call need not be new: an abort can leave it unstored.
    if (newStep && this.replay.missing === undefined) return { step: newStep, reason: 'added' }
    return { step: missing.name, reason: 'missing', ...(newStep && { newStep }) }
  }

  #begunInTrial(name: string, stored: JobStep | undefined, mayBeQueued: boolean): void {
    this.#trial?.begun(name, stored, mayBeQueued)
    if (this.#trial?.missing === undefined) this.#releasePostponed()
  }

  /** Returns true if that gives the handler an end. */
  #releasePostponed(): boolean {
    const ends = this.#trial?.release()
    for (const [step, call] of ends ?? []) this.replay.ended(step, call)
    return !!ends?.length
  }

  /** Whether this is a retried step whose function is running, or in a back-off. */
  #isRetrying({ name }: Missing): boolean {
    const call = this.replay.retries?.isRetried(name) ? this.#calls.get(name) : undefined
    if (call === undefined || !this.#open.has(call) || this.#deferred.includes(call)) return false
    return this.isBusy || this.#waiting.has(call)
  }

  get #hasProbed(): boolean {
    return this.#isProbe && this.replay.retries?.hasNewEnd === true
  }

  /** Whether a new call waits where the missing step has begun. An ordinary await can move it. */
  #hasStandIn({ kind, gapMs }: JobStep): boolean {
    const isThere = (position: number): boolean => !!gapMs || position === this.replay.position
    const calls = [...(this.#newCalls ?? [])]
    return calls.some(([call, at]) => call.kind === kind && this.#open.has(call) && isThere(at))
  }

  /** An inserted end follows the stored ones beside it, so that races keep their winners. */
  #take(): readonly [JobStep, C] | undefined {
    const { replay } = this
    const isHeld = (this.#leading?.size && replay.missing) || this.#hasProbed
    const placed = isHeld ? undefined : replay.take()
    if (this.#otherNames !== undefined && placed?.[0].order === replay.position) {
      this.#rivals = []
      for (const call of this.#open) {
        if (!call.isInner && !this.#waiting.has(call)) this.#rivals.push(call.name)
        if (this.#rivals.length === maxRivals) break
      }
    }
    const next = placed ?? replay.takeInserted()
    if (next !== undefined) this.#leading?.delete(next[1])
    return next
  }

  get #missing(): Missing | undefined {
    const stored = this.replay.missing ?? this.#trial?.missing
    if (stored === undefined && this.#isProbe) return this.replay.retries?.unfinished
    if (stored !== undefined || this.#undos === undefined) return stored
    const name = this.missingUndo
    return name === undefined ? undefined : { name }
  }

  get #isAnswerDue(): boolean {
    if (this.#waiting.size > 0 || this.replay.hasReady || this.hasDeferred) return true
    return this.#hasReturned || this.#hasIgnored || this.#trial?.hasWaiting === true
  }

  #takeDeferred(): readonly C[] {
    if ((this.#abort ?? this.replay.missing) !== undefined || this.#settings.isRehearsal) return []
    const calls = this.#deferred
    const waits = ({ name }: C): boolean => this.#isProbe && !this.replay.retries?.isRetried(name)
    this.#deferred = calls.filter(waits)
    return calls.filter(call => this.#open.has(call) && !waits(call))
  }

  /** The replay stops at the last undo, because the code after it may be what has crashed. */
  #replaysForUndo(call: C, stored: JobStep | undefined, isAdded: boolean): boolean {
    if (this.hasDueUndo(call, stored)) {
      this.#undos?.delete(call.name)
      this.#isUndoing ||= this.missingUndo === undefined
    } else if (stored === undefined) this.#addedStep ??= call.name
    if (!this.#isUndoing && (isAdded || hasEnded(stored))) return true
    this.ignored()
    return false
  }
}
