// The steps that a handler has not awaited. The job waits for them before it completes, and their
// failure fails the attempt (docs/internals/design/steps.md#steps-without-await). Job threads
// import this file.

import type { StepCall } from './step-call.ts'

export class UnawaitedSteps {
  /** The calls whose promises no code has looked at. */
  readonly unobserved: Set<StepCall> = new Set()

  /** Call when the handler has returned. Undefined if there is nothing to wait for. */
  outcome(): Promise<void> | undefined {
    // A wait or a child that is left behind is no mistake, but an invalid call is one.
    const unobserved = [...this.unobserved].filter(
      ({ kind, failure }) => kind === 'run' || (kind !== 'invoke' && failure !== undefined),
    )
    for (const call of unobserved) this.unobserved.delete(call)
    if (unobserved.length === 0) return undefined
    return Promise.all(unobserved.map(call => call.adopt())).then(ignore)
  }
}

function ignore(): void {}
