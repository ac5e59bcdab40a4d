// The steps that a handler has not awaited. The job waits for them before it completes, and their
// failure fails the attempt (docs/internals/design/steps.md#steps-without-await). Job threads
// import this file.

import type { Run } from './run-parts.ts'
import type { StepCall } from './step-call.ts'

export class UnawaitedSteps {
  /** The calls whose promises no code has looked at. */
  readonly unobserved: Set<StepCall> = new Set()
  /** The same for the ends of chains of `then` and `finally` on a `step.run`. */
  readonly chains: Set<Promise<unknown>> = new Set()
  /** The functions of this turn, which have lost no race. True if one may have entered a race. */
  readonly #fresh = new Map<StepCall, boolean>()
  /** Those of earlier turns since the last end, which some async function awaits. */
  readonly #older = new Set<StepCall>()
  /** Set once the handler has returned with fresh ones, whose callers may go on to more steps. */
  #adopted: Promise<unknown>[] | undefined
  /** Rejects with the first error among those, while the job may be waiting for another step. */
  #failure: PromiseWithResolvers<never> | undefined
  #hasReturned = false
  /** A wait has ended beside another step, so it may win later races at once. */
  #hasDeadline = false
  /** The loser of a race may begin only now, from the queue of a limiter, known or not. */
  #hasQueued = false

  /** The steps that can only have lost a race against something else than a step. */
  get doubtful(): StepCall[] {
    return [...this.#older].filter(call => !call.isSettled && call.stored?.endedAt === undefined)
  }

  /** Call for each `step.run` outside other steps. */
  begun(call: StepCall): void {
    if (this.#adopted || !(this.#hasDeadline || this.#hasQueued)) this.#fresh.set(call, false)
  }

  handled(call: StepCall, isCatch: boolean): void {
    this.#older.delete(call)
    if (isCatch) this.#fresh.delete(call)
    // A step that has ended wins a race at once.
    else if (call.isSettled) this.#fresh.clear()
    else if (this.#fresh.has(call)) this.#fresh.set(call, true)
  }

  /** The handler gets the end of this call, which may win a race against all open ones. */
  ended({ kind }: StepCall, { machine, slots }: Run): void {
    if (this.#hasReturned) return
    this.#hasDeadline ||= (kind === 'sleep' || kind === 'event') && machine.hasOpenCalls
    this.#hasQueued = slots?.hasQueued || machine.hasOpenCalls
    this.#fresh.clear()
    this.#older.clear()
  }

  /** Call when the handler has done all that it can do at once. */
  turnEnded(): void {
    for (const [call, mayRace] of this.#fresh) {
      if (this.#adopted !== undefined && !call.isSettled) this.#adopt(call)
      else if (!mayRace) this.#older.add(call)
    }
    this.#fresh.clear()
  }

  /** Call when the handler has returned. Undefined if there is nothing to wait for. */
  outcome(): Promise<void> | undefined {
    // A chain passes errors on by itself, and its functions may catch those of further steps.
    const mayBeLost = !this.#hasReturned && this.chains.size === 0
    if (mayBeLost && [...this.#fresh.keys()].some(call => !this.unobserved.has(call))) {
      this.#adopted = []
      for (const call of this.doubtful) this.#adopt(call)
    }
    this.#hasReturned = true
    this.turnEnded()
    // A wait or a child that is left behind is no mistake, but an invalid call is one.
    const unobserved = [...this.unobserved].filter(
      ({ kind, failure }) => kind === 'run' || (kind !== 'invoke' && failure !== undefined),
    )
    for (const call of unobserved) this.unobserved.delete(call)
    const left = [...unobserved.map(call => call.adopt()), ...this.chains]
    left.push(...(this.#adopted?.splice(0) ?? []))
    if (left.length === 0) return undefined
    this.#failure = Promise.withResolvers()
    return Promise.race([Promise.all(left).then(ignore), this.#failure.promise])
  }

  #adopt(call: StepCall): void {
    const end = call.adopt()
    end.catch((error: unknown) => this.#failure?.reject(error))
    this.#adopted?.push(end)
  }
}

function ignore(): void {}
