// The methods of `job` in a handler with steps. Each call gets its place among the steps, by which
// a replay does not repeat it, and keeps the job from being suspended until it has settled. Job
// threads import this file.

import type { WritePlace } from '../output/write-places.ts'
import type { RunParts } from './run-parts.ts'
import { isAbandoned, runningStep } from './step-function.ts'
import type { JobMethods } from './step-host.ts'
import type { StepTurns } from './step-turns.ts'
import type { UndoRun } from './undo-run.ts'

type Send<T> = (value: T, place: WritePlace) => Promise<void>

/** `isHeard` returns whether the current code still gets an answer. */
export function methodsAmongSteps(
  run: RunParts,
  turns: StepTurns,
  isHeard: () => boolean,
  methods: JobMethods,
): JobMethods {
  const { owner, calls, undo } = run
  if (undo !== undefined) return methodsOfUndo(undo, methods)
  const track = (work: Promise<void>): Promise<void> => {
    turns.reported()
    return calls.track(work)
  }
  const { updateProgress, log, dependencies, write } = methods
  return {
    updateProgress: progress => track(placed(run, updateProgress, progress)),
    log: text => track(placed(run, log, text)),
    dependencies: () => (isHeard() ? calls.track(dependencies()) : calls.refusal()),
    write(value) {
      // Its values would mix with those of the step's next attempt.
      if (isAbandoned(owner)) return Promise.resolve()
      if (!isHeard()) return calls.refusal()
      if (runningStep(owner) !== undefined || calls.aborted === undefined) {
        return calls.track(placed(run, write, value))
      }
      // An aborted handler takes a path that no other run takes, but a running step may be stored.
      turns.next()
      return calls.refusal()
    },
  }
}

function placed<T>(run: RunParts, send: Send<T>, value: T): Promise<void> {
  const { owner, replay, calls, places } = run
  const { position, missing, mayBeBehind } = replay
  const [step, isBehind] = [runningStep(owner)?.name, missing !== undefined]
  if (step !== undefined) return send(value, { step, position, isBehind, isPrompt: false })
  const isConcurrent = calls.waiting.size + places.running.size > 0 || replay.hasReady
  return places.call(turn =>
    send(value, { position, isBehind, mayBeBehind, isConcurrent, ...turn }),
  )
}

/** Only the calls of an undo count. An earlier run has made those of the handler. */
function methodsOfUndo(undo: UndoRun, methods: JobMethods): JobMethods {
  const inUndo =
    <T>(send: Send<T>) =>
    (value: T): Promise<void> =>
      undo.running === undefined
        ? Promise.resolve()
        : send(value, { step: undo.running, position: 0, isBehind: false, isPrompt: false })
  return {
    updateProgress: inUndo(methods.updateProgress),
    log: inUndo(methods.log),
    write: inUndo(methods.write),
    dependencies: methods.dependencies,
  }
}
