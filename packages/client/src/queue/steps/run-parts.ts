// What the classes that drive one run of a handler know of each other.

import type { Clock } from '@klamm/base/env'
import type { StepHold } from '@klamm/protocol/job-holds'
import type { JobStep } from '@klamm/protocol/jobs'
import type { WritePlace } from '../output/write-place.ts'
import type { Admission, Missing, RunMachine } from './core/run-machine.ts'
import type { LimiterSlots } from './limiter-slots.ts'
import type { RunFailures } from './run-failures.ts'
import type { StepCall } from './step-call.ts'
import type { StepHistory, StepHost } from './step-host.ts'
import type { StepTurns } from './step-turns.ts'
import type { UndoRun } from './undo-run.ts'

/** It also stands for the run in `runningStep`. */
export interface Run {
  readonly key: symbol
  readonly host: StepHost
  readonly clock: Clock
  readonly history: StepHistory
  readonly machine: RunMachine<StepCall>
  readonly mode: ReplayMode
  readonly turns: StepTurns
  readonly failures: RunFailures
  /** The calls whose promises no code has looked at. A legacy run has only its invocations. */
  readonly unobserved: ReadonlySet<StepCall>
  /** Undefined until the handler calls `step.withLimit`. */
  readonly slots: LimiterSlots | undefined
  /** Set if this run undoes the job. */
  readonly undo: UndoRun | undefined
  /** Call whenever the handler does something. Returns whether the current code gets an answer. */
  onActivity(): boolean
  abort(reason: unknown): void
  suspend(): void
  release(): void
  hold(hold: StepHold): void
  /** The machine no longer waits for the step that was missing. */
  skipped(): void
  /** Ends the run, and has the job replayed at once. `step` is any stored step. */
  rerun(how: RunEnding, step: string, patienceMs: number): void
}

/** The job of a run that is `suspended` or `released` continues in another run. */
export type RunEnding = 'ended' | 'suspended' | 'released'

/** All that the driver does differently with `replay: 'exact'` and without it. */
export interface ReplayMode {
  /** The replay has been unable to continue without this step since `sinceMs`. */
  blocked(missing: Missing, sinceMs: number): void
  /** The answer to a call after the run was aborted or has ended. */
  refusal(call?: StepCall): Promise<never>
  storeError(thrown: unknown): string
  restoreError(text: string): unknown
  /** What the handler gets for the stored failure of a call. */
  errorOf(call: StepCall, failure: JobStep): unknown
  /** Completes the place of output, a log line or progress outside steps, and sends it. */
  report(place: WritePlace, send: (place: WritePlace) => Promise<void>): Promise<void>
  observe(event: RunEvent): void
  /** The undos have run, or one has failed. The run ends when this has resolved. */
  afterUndos?(): Promise<void> | undefined
  /** What the handler does now does not show that it was dropped too early. */
  readonly isUnwinding?: boolean
}

export type RunEvent =
  /** `called` precedes all checks. `entered` and `left` are for the function of a step. */
  | { readonly type: 'called' | 'entered' | 'left' | 'resolving'; readonly call: StepCall }
  | { readonly type: 'admitted'; readonly call: StepCall; readonly admission: Admission }
  | { readonly type: 'rejecting'; readonly call: StepCall; readonly error: unknown }
  /** `reported` is for a log line or progress, and `finished` for the handler's return or error. */
  | { readonly type: 'turn' | 'activity' | 'reported' | 'finished' | 'draining' }
  /** An abort is about to reject the calls that a closing worker has not started. */
  | { readonly type: 'unparked' }
  | { readonly type: 'closed'; readonly how: RunEnding }
