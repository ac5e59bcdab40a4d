// The methods of `job` in a handler with steps. Each call gets its place among the steps, by which
// a replay does not repeat it, and keeps the job from being suspended until it has settled. Job
// threads import this file.

import type { WritePlace } from '../output/write-place.ts'
import type { Run } from './run-parts.ts'
import { isAbandoned, runningStep } from './step-function.ts'
import type { JobMethods } from './step-host.ts'
import type { UndoRun } from './undo-run.ts'

type Send<T> = (value: T, place: WritePlace) => Promise<void>

export function methodsAmongSteps(run: Run, methods: JobMethods): JobMethods {
  const { machine, turns, undo } = run
  if (undo !== undefined) return methodsOfUndo(undo, methods)
  const { updateProgress, log, dependencies, write } = methods
  return {
    updateProgress: progress => turns.track(placed(run, updateProgress, progress)),
    log: text => turns.track(placed(run, log, text)),
    dependencies: () => (run.onActivity() ? turns.track(dependencies()) : run.refusal()),
    write(value) {
      // Its values would mix with those of the step's next attempt.
      if (isAbandoned(run)) return Promise.resolve()
      if (!run.onActivity()) return run.refusal()
      if (runningStep(run) !== undefined || machine.aborted === undefined) {
        return turns.track(placed(run, write, value))
      }
      // An aborted handler takes a path that no other run takes, but a running step may be stored.
      turns.next()
      return run.refusal()
    },
  }
}

function placed<T>(run: Run, send: Send<T>, value: T): Promise<void> {
  const { position, missing } = run.machine.replay
  const [step, isBehind] = [runningStep(run)?.name, missing !== undefined]
  if (step !== undefined) return send(value, { step, position, isBehind, isPrompt: false })
  const place = { position, isBehind, isPrompt: false }
  return run.places.report(place, completed => send(value, completed))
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
