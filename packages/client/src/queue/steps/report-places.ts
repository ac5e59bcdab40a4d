// Tells whether a replay can match the output, log lines and progress that a handler reports
// outside steps (docs/internals/design/steps.md#output). Job threads import this file.

import type { WritePlace } from '../output/write-place.ts'
import type { Run } from './run-parts.ts'

export class ReportPlaces {
  /** No ordinary await lies between the current code and the start, a call or an end. */
  isAtStep = true
  runningFunctions = 0
  readonly #run: Run

  constructor(run: Run) {
    this.#run = run
  }

  /** Completes the place of a call outside steps, and sends it. */
  report(place: WritePlace, send: (place: WritePlace) => Promise<void>): Promise<void> {
    const { machine, turns, unobserved, history } = this.#run
    const isConcurrent = machine.hasOpenCalls
    // A step that the handler has yet to await might as well be open.
    const mayBeOpen = isConcurrent || unobserved.size > 0
    const isLoose = mayBeOpen && !this.isAtStep && !place.isBehind
    const sent = send({
      ...place,
      isPrompt: turns.isReacting && this.isAtStep,
      isConcurrent,
      // Such a write was allowed when an unmarked job began, so it must not fail that job.
      isAmbiguous: isLoose && !history.isUnmarked,
      isBeside: isLoose && this.runningFunctions > 0,
      // An ordinary await can move a stored call past further ends, and may end in the turn of one.
      mayBeBehind: true,
    })
    const resume = (): void => {
      this.isAtStep = true
    }
    if (!isLoose) sent.then(resume, resume)
    return sent
  }
}
