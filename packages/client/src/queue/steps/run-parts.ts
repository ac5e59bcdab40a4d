// What the classes that make up one run of a handler have in common.

import type { Clock } from '@klamm/base/env'
import type { WritePlaces } from '../output/write-places.ts'
import type { Namesakes } from './namesakes.ts'
import type { Call, RunCalls } from './run-calls.ts'
import type { RunFailures } from './run-failures.ts'
import type { StepHistory, StepHost } from './step-host.ts'
import type { StepReplay } from './step-replay.ts'
import type { UndoRun } from './undo-run.ts'

export interface RunParts {
  /** Stands for the run, in `runningStep`. */
  readonly owner: object
  readonly host: StepHost
  readonly clock: Clock
  readonly history: StepHistory
  readonly replay: StepReplay<Call>
  readonly calls: RunCalls
  readonly failures: RunFailures
  readonly namesakes: Namesakes
  readonly places: WritePlaces
  /** Set if this run undoes the job. */
  readonly undo: UndoRun | undefined
}
