// Tells whether a replay can match the output, log lines and progress that a handler reports
// outside steps (docs/internals/design/steps.md#output). Job threads import this file.

import type { WritePlace } from '../output/write-place.ts'
import type { Run } from './run-parts.ts'

export class ReportPlaces {
  runningFunctions = 0
  readonly #run: Run
  /** No ordinary await lies between the current code and a step's call or end. */
  #isAtStep = false
  /** The `WritePlace.turn` of the current code, once it has reported something. */
  #turn: number | undefined
  #turns = 0

  constructor(run: Run) {
    this.#run = run
  }

  /** The handler calls a step, gets an end, or continues after a report that it has made there. */
  readonly atStep = (): void => {
    // I/O can call back before the next turn, and its values must not pass for the handler's.
    if (!this.#isAtStep) this.#run.clock.afterMicrotasks?.(this.leave)
    this.#isAtStep = true
  }

  /** The handler calls a step. Returns the turn whose reports have thus proved to be its own. */
  begun(): number | undefined {
    const turn = this.#turn
    this.#turn = undefined
    this.atStep()
    return turn
  }

  /** Call in each turn too, because a virtual clock lacks `afterMicrotasks`. */
  readonly leave = (): void => {
    this.#isAtStep = false
    this.#turn = undefined
  }

  /** Completes the place of a call outside steps, and sends it. */
  report(place: WritePlace, send: (place: WritePlace) => Promise<void>): Promise<void> {
    const { machine, turns, unawaited } = this.#run
    const isConcurrent = machine.hasOpenCalls
    // A step that the handler has yet to await might as well be open.
    const mayBeOpen = isConcurrent || unawaited.unobserved.size > 0
    const isLoose = mayBeOpen && !this.#isAtStep && !place.isBehind
    const isBeside = isLoose && this.runningFunctions > 0
    const turn = this.#turn ?? ++this.#turns
    const sent = send({
      ...place,
      isPrompt: turns.isReacting && this.#isAtStep,
      isConcurrent,
      isLoose,
      isBeside,
      turn,
      // An ordinary await can move a stored call past further ends, and may end in the turn of one.
      mayBeBehind: true,
    })
    const goOn = (): void => {
      if (!isLoose) this.atStep()
      this.#enter(turn)
    }
    this.#enter(turn)
    sent.then(goOn, goOn)
    return sent
  }

  #enter(turn: number): void {
    if (this.#turn === undefined) this.#run.clock.afterMicrotasks?.(this.leave)
    this.#turn = turn
  }
}
