// The steps that a handler has not awaited. The job waits for them before it completes, and their
// failure fails the attempt (docs/internals/design/steps.md#steps-without-await). Job threads
// import this file.

import type { StepCall } from './step-call.ts'

export class UnawaitedSteps {
  /** The calls whose promises no code has looked at. */
  readonly unobserved: Set<StepCall> = new Set()
  /** The same for the ends of chains of `then` and `finally` on a `step.run`. */
  readonly chains: Set<Promise<unknown>> = new Set()

  /** Call when the handler has returned. Undefined if there is nothing to wait for. */
  outcome(): Promise<void> | undefined {
    // A wait or a child that is left behind is no mistake, but an invalid call is one.
    const unobserved = [...this.unobserved].filter(
      ({ kind, failure }) => kind === 'run' || (kind !== 'invoke' && failure !== undefined),
    )
    for (const call of unobserved) this.unobserved.delete(call)
    const left = [...unobserved.map(call => call.adopt()), ...this.chains]
    return left.length === 0 ? undefined : Promise.all(left).then(ignore)
  }
}

function ignore(): void {}
