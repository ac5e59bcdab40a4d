// The replay of a job without `replay: 'exact'`, which guesses what its handler has not declared:
// from time, stack traces and source text. Released handlers rely on these guesses, so this folder
// is frozen (docs/internals/design/steps.md#the-legacy-mode). Job threads import this file.

import type { JobStep } from '@klamm/protocol/jobs'
import type { WritePlace } from '../../output/write-place.ts'
import type { Admission } from '../core/run-machine.ts'
import { hasEnded } from '../core/step-replay.ts'
import type { ReplayMode, Run, RunEnding, RunEvent } from '../run-parts.ts'
import type { StepCall } from '../step-call.ts'
import { runningStep } from '../step-function.ts'
import { type CallKind, DroppedRuns } from './dropped-runs.ts'
import { isHandOver, neverUnhandled, noteSettled } from './ended-runs.ts'
import { warnOfGuess } from './guess-warning.ts'
import { type HandlerCode, hashOfSource } from './handler-code.ts'
import { warnOfLostProperties } from './lost-properties.ts'
import { MissingSteps } from './missing-steps.ts'
import { Namesakes } from './namesakes.ts'
import { OpenCalls } from './open-calls.ts'
import { racesAt } from './races.ts'
import { type ErrorClasses, restoreThrown, storeThrown } from './step-errors.ts'
import { UndoWait } from './undo-wait.ts'
import { WritePlaces } from './write-places.ts'

export type { ErrorClasses, HandlerCode }

const classesOfThread: ErrorClasses = new Map()

export class LegacyMode implements ReplayMode {
  readonly #run: Run
  readonly #code: HandlerCode
  readonly #classes: ErrorClasses
  readonly #open: OpenCalls
  readonly #places: WritePlaces
  readonly #namesakes: Namesakes
  readonly #missing: MissingSteps
  readonly #dropped: DroppedRuns
  readonly #undoWait: UndoWait | undefined
  /** One of its steps has begun because a step of another run has settled. */
  #sharesLock = false
  /** The last step whose end the handler has got, and the last that was missing for too long. */
  #delivered: string | undefined
  #skipped = ''
  /** The missing step for which queued work has last been started without a slot. */
  #skippedQueueFor: JobStep | undefined
  /** A step whose failure was not restored exactly, while the replay may be on another path. */
  #doubted: string | undefined

  constructor(run: Run, code: HandlerCode, classes = classesOfThread) {
    const { clock, history, machine, turns } = run
    this.#run = run
    this.#code = code
    this.#classes = classes
    this.#open = new OpenCalls(run)
    this.#places = new WritePlaces(clock)
    this.#namesakes = new Namesakes(history.steps)
    this.#missing = new MissingSteps(history.patienceMs, () => turns.deadline.endMs, code)
    this.#dropped = new DroppedRuns(clock, code, {
      idleMs: () => (machine.isBusy || machine.isUndoing ? 0 : turns.gapMs),
      place: () => this.#delivered,
      isStopping: () => machine.isStopping,
      unwind: waits => this.#open.unwind(waits),
    })
    this.#undoWait = run.undo && new UndoWait(run, this.#missing)
    this.#places.resumed()
  }

  get isUnwinding(): boolean {
    // A job that is held has no other reason to run again.
    return this.#dropped.isFreed && this.#run.undo === undefined
  }

  /** The handler may be busy with an ordinary await, or its code may have changed. */
  blocked(missing: JobStep, sinceMs: number): void {
    const { machine, turns, slots } = this.#run
    const { gapMs = 0 } = missing
    const dueMs =
      this.#doubted === undefined
        ? this.#missing.skipAtMs(missing, sinceMs, racesAt(missing, machine.replay))
        : this.#missing.dueAtMs(sinceMs, gapMs, !machine.hasDeferred)
    const stopsTimeout = dueMs > this.#missing.dueAtMs(sinceMs, gapMs, true)
    if (!turns.waitsUntil(dueMs, stopsTimeout)) this.#giveUp(missing, sinceMs)
    // An earlier run had a slot for that step, and two replays that each waited for the slot of the
    // other would be stuck.
    const isStuck = machine.replay.hasReady && !machine.isBusy && slots?.hasQueued && slots.hasSlot
    if (!isStuck || this.#skippedQueueFor === missing) return
    this.#skippedQueueFor = missing
    slots.skipQueue()
  }

  refusal(call?: StepCall): Promise<never> {
    const refusal = this.#open.refusal(call)
    if (this.#open.hasKept) this.#dropped.keepUndone()
    return refusal
  }

  afterUndos(): Promise<void> | undefined {
    return this.#open.readResults()
  }

  storeError(thrown: unknown): string {
    return storeThrown(thrown, this.#classes)
  }

  restoreError(text: string): unknown {
    return restoreThrown(text, this.#classes).thrown
  }

  errorOf({ failure }: StepCall, { name, thrown = '{}' }: JobStep): unknown {
    if (failure !== undefined) return failure.thrown
    const restored = restoreThrown(thrown, this.#classes)
    if (restored.lost !== undefined) warnOfLostProperties(name, restored.lost)
    if (!restored.isExact) this.#doubt(name)
    return restored.thrown
  }

  report(place: WritePlace, send: (place: WritePlace) => Promise<void>): Promise<void> {
    // A step is also open while its result is on the way to the store.
    const isConcurrent = this.#run.machine.hasOpenCalls || this.#places.hasRunning
    return this.#places.call(turn => send({ ...place, isConcurrent, ...turn }))
  }

  observe(event: RunEvent): void {
    const { machine, turns } = this.#run
    const { type } = event
    if (type === 'called') this.#called(event.call)
    else if (type === 'admitted') this.#admitted(event.call, event.admission)
    else if (type === 'entered') this.#places.entered(event.call.name, event.call.outer?.name)
    else if (type === 'left') this.#places.left(event.call.name)
    else if (type === 'resolving') this.#settling(event.call, undefined)
    else if (type === 'rejecting') this.#settling(event.call, event.error)
    else if (type === 'activity') this.#heard()
    else if (type === 'reported' && turns.isReacting) this.#missing.heard(0, 0)
    else if (type === 'unparked') neverUnhandled(machine.aborted?.reason)
    else if (type === 'draining') this.#open.settle()
    else if (type === 'closed') this.#closed(event.how)
    else if (type === 'turn') {
      const { missing, position } = machine.replay
      this.#places.leave()
      if (this.#doubted !== undefined && missing?.after !== position) this.#doubt(undefined)
    } else if (type === 'finished' && this.#doubted !== undefined) {
      if (machine.replay.missing === undefined) this.#doubt(undefined)
      else this.#halt()
    }
  }

  #doubt(name: string | undefined): void {
    this.#doubted = name
    this.#run.machine.pauseStarts(name !== undefined)
  }

  #giveUp({ name, code }: JobStep, sinceMs: number): void {
    const { clock, machine, turns, slots } = this.#run
    if (this.#doubted === undefined && !machine.replay.hasReady) {
      if (!machine.isBusy) turns.suspendSoon()
      return
    }
    // Work in the queue of a limiter may begin the step. Its start causes a turn.
    if (slots?.hasQueued && !slots.hasSlot) return
    // After a deploy, the work may well be queued behind the very end that is held back.
    if (code === hashOfSource(this.#code.handler) && turns.waitsForSlot(name)) return
    if (this.#doubted !== undefined) this.#halt()
    else {
      warnOfGuess(`the step ${name} of a job named ${this.#code.jobName} is no longer in the code`)
      this.#skipped = name
      this.#missing.skipped(name, sinceMs, clock.monotonicMs())
      machine.skipMissing()
    }
    turns.unblocked()
  }

  /** The new steps stay paused. */
  #halt(): void {
    const [failed, missing] = [this.#doubted, this.#run.machine.replay.missing?.name]
    this.#doubted = undefined
    warnOfGuess(`a replay has taken another path after the error of the step ${failed}`)
    this.#run.host.halt(
      `after the stored error of the step ${failed}, the handler did not begin the step ${missing} ` +
        'as it did at first; test the name, code or message of such an error, because its class ' +
        'and its properties that are objects are not stored',
    )
  }

  /** If the handler has got an end too early, nothing that it does from now on counts. */
  #heard(): void {
    const { clock, turns } = this.#run
    if (runningStep(this.#run) !== undefined) return
    const patienceMs = this.#missing.heard(clock.monotonicMs(), turns.isReacting ? 0 : turns.gapMs)
    if (patienceMs !== undefined) this.#run.rerun('ended', this.#skipped, patienceMs)
  }

  #called(call: StepCall): void {
    this.#open.context.enter()
    this.#missing.begun(call.name)
  }

  #admitted(call: StepCall, admission: Admission): void {
    const { machine, slots } = this.#run
    if (machine.phase === 'running') this.#noteBeginning(call)
    // `step.withLimit` returns its slots by itself.
    if (!call.isInner && slots === undefined)
      this.#dropped.called(call.name, call.answer, this.#mayStayOpen(call, admission))
    this.#undoWait?.restart(admission === 'ignore')
    if (admission === 'ignore') return void this.#open.ignore(call)
    const turn = call.isInner ? undefined : this.#places.begun()
    if (admission === 'replay') return
    const code = call.isInner ? undefined : hashOfSource(this.#code.handler)
    Object.assign(call.request, { namesakes: this.#namesakes.unstored, code, turn })
  }

  #noteBeginning({ isInner }: StepCall): void {
    const { machine, turns, slots } = this.#run
    const isPrompt = turns.isReacting || this.#places.isPrompt
    const isHandedOver = !isPrompt && slots === undefined && isHandOver()
    if (isHandedOver) {
      this.#sharesLock = true
      this.#dropped.handedOver()
    }
    if (isInner) return
    this.#dropped.begun(isPrompt || isHandedOver ? 0 : Math.max(1, turns.gapMs), machine.isBusy)
  }

  #mayStayOpen({ request, stored }: StepCall, admission: Admission): CallKind | undefined {
    if (request.kind !== 'run') return hasEnded(stored) ? undefined : 'wait'
    if (admission === 'replay') return undefined
    const mayWait = request.options?.attempts !== undefined || this.#run.machine.isStopping
    return mayWait || admission === 'ignore' ? 'run' : undefined
  }

  #settling(call: StepCall, error: unknown): void {
    const { stored } = call
    noteSettled()
    if (!hasEnded(stored)) return
    this.#delivered = call.name
    this.#places.resumed()
    if (stored.error === undefined && call.kind === 'run')
      this.#namesakes.stored(call.request.namesakes)
    if (stored.failedAt === undefined || stored.order === undefined) return
    const isReplayed = (): boolean => runningStep(this.#run)?.name === call.outer?.name
    this.#namesakes.watch(error, stored.order, isReplayed)
  }

  #closed(how: RunEnding): void {
    const open = this.#open
    if (how === 'suspended' && this.#run.machine.aborted === undefined) open.silence()
    if (how === 'released' && !this.#sharesLock) open.silence()
    this.#undoWait?.close()
    open.context.close()
    if (!open.isSilent) open.settle()
    const leavesCalls = this.#run.undo !== undefined && (open.isSilent || open.hasKept)
    this.#dropped.close(leavesCalls ? 'undone' : open.isSilent ? how : 'ended')
  }
}
