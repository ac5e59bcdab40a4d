// Checks the shutdown of one process by its events and effects alone. It knows the manual's
// promises, and nothing of the machine's state.

import { assert } from '@klamm/base'
import type { Effect, Event, Plan, Step } from '../events.ts'

interface World {
  readonly nowMs: number
}

export class Checker {
  readonly #plan: Plan
  readonly #world: World
  /** The kinds of the events since the start has ended, and the steps that have begun. */
  readonly #seen = new Set<string>()
  readonly #open = new Set<Step>()
  #sinceMs: number | undefined
  #jobsUntilMs = Number.POSITIVE_INFINITY
  #exitCode = 0
  #hasFailed = false
  #hasLeftData = false

  constructor(plan: Plan, world: World) {
    this.#plan = plan
    this.#world = world
  }

  has(kind: Event['kind'] | Step): boolean {
    return this.#seen.has(kind)
  }

  onEvent(event: Event): void {
    if (event.kind === 'plan' || this.has('plan')) this.#seen.add(event.kind)
    if (event.kind === 'stepEnded' && this.#open.delete(event.step) && event.failure)
      this.#hasFailed = true
    if (event.kind === 'connectionsCut' && event.requests > 0) this.#hasFailed = true
    if (event.kind === 'resultsUnconfirmed' && this.#sinceMs !== undefined) this.#hasFailed = true
    if (event.kind === 'released' && event.left) this.#hasLeftData = true
    if ('status' in event && event.status.phase === 'lost') this.#seen.add('lost')
  }

  onEffect(effect: Effect): void {
    const { nowMs } = this.#world
    if (effect.kind === 'announceExit') this.#sinceMs ??= nowMs
    if (effect.kind === 'run') this.#onRun(effect.step, effect.timeoutMs)
    if (effect.kind === 'cutConnections')
      assert(nowMs + 1 >= this.#jobsUntilMs, 'SVC-3: requests get less time than jobs')
    if (effect.kind === 'closeClients' && this.#isOrderly) {
      this.#checkFinished()
      const areClosed = !this.#plan.steps.includes('resources') || this.#hasEnded('resources')
      assert(areClosed || this.#share > 0.79, 'SVC-3: the clients close before the resources')
      assert(this.#share < 0.81, 'SVC-4: the application has used the time of the hand-over')
    }
    if (effect.kind === 'launch')
      assert(!this.has('directoryLost'), 'SVC-6: a take-over creates a lost directory again')
    if (effect.kind === 'exitCode' && (effect.replaces === 'any' || this.#exitCode === 0))
      this.#exitCode = effect.code
    if (effect.kind === 'exit' || effect.kind === 'exitNow') this.#onExit(effect)
  }

  /** For a process that is still alive long after the last fault. */
  checkSettled(): void {
    assert(this.has('plan'), 'SVC-2: a start does not end')
    assert(!this.has('signal'), 'SVC-4: a process outlives a signal')
    assert(!this.has('close') || this.has('released'), 'SVC-4: close does not end')
    assert(!this.#mustExit || this.has('released'), 'SVC-6: a process idles without its broker')
  }

  #onRun(step: Step, timeoutMs = 0): void {
    assert(this.#sinceMs !== undefined, 'SVC-3: a step runs while the process is ready')
    assert(!this.has(step), 'SVC-3: a step runs twice')
    if (step === 'jobs') this.#jobsUntilMs = this.#world.nowMs + timeoutMs
    if (step === 'relays' || step === 'resources') this.#checkFinished()
    if (step === 'after') assert(this.has('released'), 'SVC-3: `after` runs beside the broker')
    this.#seen.add(step)
    this.#open.add(step)
  }

  #checkFinished(): void {
    const serving = this.#plan.steps.filter(step => step === 'before' || step === 'requests')
    const areDone = serving.every(step => this.#hasEnded(step))
    assert(areDone || this.has('connectionsCut'), 'SVC-3: a request loses what it needs')
    assert(this.#hasEnded('jobs'), 'SVC-3: a job loses what it needs')
    this.#hasFailed ||= !areDone
  }

  #onExit(effect: Effect & { kind: 'exit' | 'exitNow' }): void {
    assert(this.#share < 1.001, 'SVC-4: the exit is later than timeoutMs')
    const code = effect.kind === 'exit' ? this.#exitCode : effect.code
    const handsOver = this.has('released')
    const isGone = this.has('directoryLost')
    assert(handsOver || this.#share > 0.999 || isGone, 'SVC-4: an exit skips the hand-over')
    const isClean = !this.#hasFailed && !this.#hasLeftData && effect.kind === 'exit'
    assert(code !== 0 || (isClean && this.#open.size === 0), 'SVC-5: a failure exits with 0')
    assert(code === 0 || !isClean || this.#mustExit, 'SVC-5: a clean shutdown fails')
    if (this.has('released') && !isGone)
      assert((code === 75) === this.#hasLeftData, 'SVC-5: 75 does not mean data left behind')
  }

  #hasEnded(step: Step): boolean {
    return this.has(step) && !this.#open.has(step)
  }

  get #mustExit(): boolean {
    return this.has('directoryLost') || this.#seen.has('lost')
  }

  /** False if the application, or the loss of `.klamm-dev`, has set the order aside. */
  get #isOrderly(): boolean {
    return this.#sinceMs !== undefined && !this.has('close')
  }

  /** How much of `timeoutMs` has passed. */
  get #share(): number {
    const { nowMs } = this.#world
    return (nowMs - (this.#sinceMs ?? nowMs)) / this.#plan.timeoutMs
  }
}
