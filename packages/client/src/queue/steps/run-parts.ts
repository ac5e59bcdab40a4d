// What the classes that drive one run of a handler know of each other.

import type { Clock } from '@klamm/base/env'
import type { StepHold } from '@klamm/protocol/job-holds'
import type { Overtaking } from '@klamm/protocol/jobs'
import type { RunMachine } from './core/run-machine.ts'
import type { LimiterSlots } from './limiter-slots.ts'
import type { ReportPlaces } from './report-places.ts'
import type { RunFailures } from './run-failures.ts'
import type { StepCall } from './step-call.ts'
import type { StepHistory, StepHost } from './step-host.ts'
import type { StepTurns } from './step-turns.ts'
import type { UnawaitedSteps } from './unawaited-steps.ts'
import type { UndoRun } from './undo-run.ts'

/** It also stands for the run in `runningStep`. */
export interface Run {
  readonly key: symbol
  readonly host: StepHost
  readonly clock: Clock
  readonly history: StepHistory
  readonly machine: RunMachine<StepCall>
  readonly places: ReportPlaces
  readonly turns: StepTurns
  readonly failures: RunFailures
  readonly unawaited: UnawaitedSteps
  /** Undefined until the handler calls `step.withLimit`. */
  readonly slots: LimiterSlots | undefined
  /** Set if this run undoes the job. */
  readonly undo: UndoRun | undefined
  /** Call whenever the handler does something. Returns whether the current code gets an answer. */
  onActivity(): boolean
  /** The answer to a call after the run was aborted or has ended. */
  refusal(): Promise<never>
  abort(reason: unknown): void
  suspend(): void
  release(): void
  hold(hold: StepHold): void
  /** The machine no longer waits for the step that was missing. */
  skipped(): void
  /** Ends the run, and has the job replayed at once. `step` is any stored step. */
  rerun(step: string, patienceMs: number, overtaking?: Overtaking): void
}
