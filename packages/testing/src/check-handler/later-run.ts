// A run of a handler after an interruption: some ends are stored, and the others come as they did
// in the first run. Their functions are called again, but have the outcomes that they had then,
// because a step may be as random as it likes.

import type { Timer } from '@klamm/base/env'
import { nodeClock } from '@klamm/base/node'
import type { JobHandler, Steps } from '@klamm/client'
import type { FailedTry } from '@klamm/client/internal'
import type { CheckHandlerOptions } from './check-handler.ts'
import type { FirstRun } from './first-run.ts'
import { type End, type HandlerEnd, HandlerRun, noting } from './handler-run.ts'

/** How much longer than twice the first run a handler may be silent. */
const stuckMs = 3_000

type Outside = <T>(work: () => T) => T

export class LaterRun extends HandlerRun {
  readonly #first: FirstRun
  readonly #stored: readonly End[]
  /** The ends that are still to come, and the steps that are still to begin. */
  readonly #coming: End[]
  readonly #unbegun: FirstRun['calls']
  /** The steps that are ready for their end. */
  readonly #arrived = new Set<string>()
  readonly #outside: Outside
  #unexpected: string | undefined
  #timer: Timer | undefined
  #isClosed = false

  constructor(
    handler: JobHandler,
    options: CheckHandlerOptions,
    first: FirstRun,
    storedCount: number,
    outside: Outside,
  ) {
    super(handler, options)
    this.#first = first
    this.#stored = first.ends.slice(0, storedCount)
    this.#coming = first.ends.slice(storedCount)
    this.#unbegun = [...first.calls]
    this.#outside = outside
    for (const end of this.#stored) this.ended.set(end.name, end)
    this.#advance()
  }

  /** How the steps of this run, which has ended, differ from those of the first. */
  differenceAt(end: HandlerEnd): string | undefined {
    const missing = this.#unbegun.find(({ after }) => after !== undefined)?.text
    if (this.#unexpected !== undefined) {
      return `it calls ${this.#unexpected}, ${missing ? `in place of ${missing}` : 'which is new'}`
    }
    if (end.is === 'stopped' && end.why !== '') return end.why
    if (missing === undefined) return end.is === 'stopped' ? 'it does not end' : undefined
    return `it does not call ${missing}${end.is === 'threw' ? `, but throws ${end.error}` : ''}`
  }

  async prepare(name: string): Promise<void> {
    this.#arrive(name)
  }

  async save(name: string): Promise<void> {
    this.#arrive(name)
  }

  async fail(name: string, { isRetried }: FailedTry): Promise<number> {
    if (!isRetried) this.#arrive(name)
    return 0
  }

  protected history(): readonly End[] {
    return this.#stored
  }

  protected wrap(steps: Steps): Steps {
    const run = (name: string, work: (...args: unknown[]) => unknown, ...rest: unknown[]) => {
      const repeat = async (...args: unknown[]): Promise<void> => {
        await this.#outside(async () => work(...args)).catch(() => {})
        const { order = 0 } = this.#coming.find(end => end.name === name) ?? {}
        if (this.#first.thrown.has(order)) throw this.#first.thrown.get(order)
      }
      return Reflect.apply(steps.run, steps, [name, typeof work === 'function' && repeat, ...rest])
    }
    return noting({ ...steps, run } as Steps, text => this.#note(text))
  }

  protected close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #note(text: string): void {
    if (this.#isClosed) return
    const index = this.#unbegun.findIndex(call => call.text === text)
    if (index !== -1) this.#unbegun.splice(index, 1)
    // A failed child may be asked for again, which is no new step.
    else if (
      !this.#first.calls.some(call => call.text === text && text.startsWith('step.invoke'))
    ) {
      this.#unexpected ??= text
      this.halt('')
    }
    this.#advance()
  }

  #arrive(name: string): void {
    this.#arrived.add(name)
    this.#advance()
  }

  #advance(): void {
    if (this.#isClosed) return
    this.#timer?.cancel()
    this.#timer = nodeClock.setTimer(stuckMs + 2 * this.#first.tookMs, () => this.halt(''))
    for (let [end] = this.#coming; end !== undefined; [end] = this.#coming) {
      const { name, order = 0 } = end
      const isEarly = this.#unbegun.some(({ after = order }) => after < order)
      if (isEarly || !this.#arrived.delete(name)) return
      this.#coming.shift()
      this.ended.set(name, end)
      this.onEnd(end)
    }
  }
}
