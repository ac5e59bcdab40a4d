// Injects the aimed faults into one process of a program: kills, pauses and delays at its points.

import type { Clock } from '@klamm/base/env'
import type { SimNode } from '@klamm/sim'
import type { Ranks } from './aim.ts'
import { type RunFaults, tickMs, type Work } from './run-faults.ts'

/** What can be done to the process. */
export interface Victim {
  readonly node: SimNode
  kill(downtimeMs: number): void
  /** Ends a membership as its session timeout would, but sooner, which saves real time. */
  expire(groupId: string, memberId: string): void
}

/** A call that is under way takes this long before the kill, so that a commit can overtake it. */
const stallMs = { job: 1_000, message: 6_000 }
const maxMs = { delay: 1_000, downtime: 2_000 }
/** A pause outside handlers, which no other instance can end. It is below the request timeout. */
const plainPauseMs = 15_000
/** How long a pause goes on after the takeover, so that the new owner gets further ahead. */
const headStartMs = 2_000
/** A job that has used this many attempts is not interrupted on purpose. */
const maxAttemptsMade = 2

export class ProcessFaults {
  /** The group of each member id. */
  readonly memberships = new Map<string, string>()
  state: 'running' | 'paused' | 'doomed' | 'dead' = 'running'
  hasBeenPaused = false
  readonly run: RunFaults
  readonly name: string
  readonly clock: Clock
  readonly #victim: Victim

  constructor(run: RunFaults, clock: Clock, victim: Victim) {
    this.run = run
    this.name = victim.node.name
    this.clock = clock
    this.#victim = victim
  }

  /** Passes a point. After a fault, the code that follows waits for `resumed`. */
  pass(where: string, work: Work | undefined, ranks: Ranks, stalls = false) {
    const { run, name } = this
    const point = `${work?.handler ?? name}: ${where}`
    const isWorn = this.#running.some(({ job }) => job && job.attemptsMade >= maxAttemptsMade)
    const { kind, share } = run.at(point, work, ranks, this.state === 'running' && !isWorn)
    if (kind === undefined) return { kind, share, resumed: undefined }
    const tell = (what: string): void =>
      run.tell(`${name} was ${what} ${where}${work ? `, for ${work.text}` : ''}`, work, true)
    if (kind === 'kill') {
      const waitMs = stalls ? stallMs[work?.job ? 'job' : 'message'] : 0
      this.state = 'doomed'
      run.busy(waitMs + maxMs.downtime)
      run.scheduler.after(waitMs, () => {
        if (this.state === 'dead') return
        tell('killed')
        this.#victim.kill(tickMs + share * maxMs.downtime)
      })
      return { kind, share, resumed: new Promise<void>(() => {}) }
    }
    const delayMs = kind === 'delay' ? Math.round(tickMs + share * maxMs.delay) : 0
    tell(kind === 'delay' ? `delayed by ${delayMs} ms` : 'paused')
    run.busy(delayMs)
    if (kind === 'pause') this.#pause(work && run.running.has(work) ? work : undefined)
    const resumed = this.clock.sleep(delayMs).then(() => run.tell(`${name} resumed`, work, true))
    return { kind, share, resumed }
  }

  /** Called for every kill, aimed or not. */
  died(): void {
    if (this.#running.length > 0) this.run.plan.aim.counts.kills += 1
    for (const work of this.#running) {
      this.run.interrupted(work)
      this.run.running.delete(work)
      if (this.state !== 'doomed') this.run.tell(`${this.name} was at ${work.text}`, work, true)
    }
    this.state = 'dead'
    this.#expire()
  }

  get #running(): Work[] {
    return [...this.run.running].flatMap(([work, name]) => (name === this.name ? [work] : []))
  }

  #pause(work: Work | undefined): void {
    const { run } = this
    this.state = 'paused'
    this.hasBeenPaused = true
    this.#victim.node.freeze(2 ** 31)
    if (work !== undefined) {
      run.plan.aim.counts.pauses += 1
      run.interrupted(work)
      this.#expire()
    }
    let endMs = run.scheduler.nowMs + (work ? headStartMs : plainPauseMs)
    const poll = (): void => {
      if (this.state === 'dead') return
      run.busy(2 * tickMs)
      if (work && run.hasInterruptedWork) endMs = run.scheduler.nowMs + headStartMs
      if (run.scheduler.nowMs < endMs) return void run.scheduler.after(tickMs, poll)
      this.state = 'running'
      this.#victim.node.wake()
    }
    poll()
  }

  #expire(): void {
    for (const [memberId, groupId] of this.memberships) this.#victim.expire(groupId, memberId)
  }
}
