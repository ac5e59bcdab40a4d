// Tells where a handler is when it calls `job.write`, `job.log` or `job.updateProgress`. Job
// threads import this file, so it imports almost nothing from the client.

import type { Clock } from '@klamm/base/env'
import type { WritePlace } from '../../output/write-place.ts'
import { warnOfGuess } from './guess-warning.ts'
import { isAwaitedByHandler } from './handler-chain.ts'

interface Turn {
  readonly id: number
  /** The code is known to be the handler's own: it has got an end, or has begun a step. */
  isHandler: boolean
}

export class WritePlaces {
  /** The outer step of each step whose function is running. */
  readonly #running = new Map<string, string | undefined>()
  #turn: Turn | undefined
  #turns = 0
  #isPrompt = false
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** See `WritePlace.isPrompt`. */
  get isPrompt(): boolean {
    return this.#isPrompt
  }

  get hasRunning(): boolean {
    return this.#running.size > 0
  }

  entered(step: string, outer: string | undefined): void {
    this.#running.set(step, outer)
  }

  left(step: string): void {
    this.#running.delete(step)
  }

  /** Call right before the handler starts, or gets an end. */
  resumed(): void {
    this.#enter({ id: ++this.#turns, isHandler: true })
    this.#isPrompt = true
  }

  /** The handler begins a step. Returns the turn whose calls this shows to be its own. */
  begun(): number | undefined {
    const turn = this.#turn
    this.#current().isHandler = true
    return turn?.id
  }

  /** For a call outside steps. The code that awaits its promise is still in the same turn. */
  call(
    send: (place: Pick<WritePlace, 'isPrompt' | 'during' | 'turn'>) => Promise<void>,
  ): Promise<void> {
    const turn = this.#current()
    const step = turn.isHandler ? undefined : this.#innermost()
    // The handler would not write it again if the step were retried.
    const during = step && isAwaitedByHandler() ? null : step
    if (during)
      warnOfGuess(`the output, log line or progress of a callback is of the step ${during}`)
    const sent = send({ isPrompt: this.#isPrompt, during, turn: turn.id })
    const resume = (): void => this.#enter(turn)
    sent.then(resume, resume)
    return sent
  }

  #innermost(): string | null | undefined {
    if (this.#running.size < 2) return this.#running.keys().next().value
    const outers = new Set(this.#running.values())
    const names = [...this.#running.keys()].filter(name => !outers.has(name))
    return names.length === 1 ? names[0] : null
  }

  #current(): Turn {
    const turn = this.#turn ?? { id: ++this.#turns, isHandler: false }
    this.#enter(turn)
    return turn
  }

  #enter(turn: Turn): void {
    if (this.#turn === undefined) this.#clock.afterMicrotasks?.(this.leave)
    this.#turn = turn
  }

  /** Call once the event loop has turned, for a clock without `afterMicrotasks`. */
  readonly leave = (): void => {
    this.#turn = undefined
    this.#isPrompt = false
  }
}
