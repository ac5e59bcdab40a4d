// The steps that a handler has not awaited. The job waits for them before it completes, and their
// failure fails the attempt (docs/internals/design/steps.md#steps-without-await). Job threads
// import this file.

import type { StepCall } from './step-call.ts'

export class UnawaitedSteps {
  /** The calls whose promises no code has looked at. */
  readonly unobserved: Set<StepCall> = new Set()
  /**
   * The functions without a handler for their errors that began after the last end. They cannot
   * have lost a race, so if the handler returns, it lacks an await, as with `forEach(async …)`.
   */
  readonly #fresh = new Set<StepCall>()
  #hasReturned = false

  called(call: StepCall): void {
    this.unobserved.add(call)
    if (call.kind === 'run') this.#fresh.add(call)
  }

  observed(call: StepCall, handlesError: boolean): void {
    this.unobserved.delete(call)
    if (handlesError) this.#fresh.delete(call)
  }

  /** The handler gets the end of a step. */
  ended(): void {
    if (!this.#hasReturned && this.#fresh.size > 0) this.#fresh.clear()
  }

  /** Call when the handler has returned. Undefined if there is nothing to wait for. */
  outcome(): Promise<void> | undefined {
    this.#hasReturned = true
    // A wait or a child that is left behind is no mistake, but an invalid call is one.
    const unobserved = [...this.unobserved].filter(
      ({ kind, failure }) => kind === 'run' || (kind !== 'invoke' && failure !== undefined),
    )
    for (const call of unobserved) this.unobserved.delete(call)
    // The handler may have caught the refusal of a call that it has awaited.
    const fresh = [...this.#fresh].filter(call => !call.isSettled)
    this.#fresh.clear()
    const calls = [...new Set([...unobserved, ...fresh])]
    return calls.length === 0
      ? undefined
      : Promise.all(calls.map(call => call.adopt())).then(ignore)
  }
}

function ignore(): void {}
