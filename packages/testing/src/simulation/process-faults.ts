// Injects the aimed faults into one process of a program: kills, pauses, delays and failed calls.

import type { Clock } from '@klamm/base/env'
import type { SimNode } from '@klamm/sim'
import type { AimedKind, Ranks } from './aim.ts'
import type { Owner } from './node-globals.ts'
import { type RunFaults, tickMs, type Work } from './run-faults.ts'

/** What can be done to the process. */
export interface Victim {
  readonly node: SimNode
  readonly owner: Owner
  kill(downtimeMs: number): void
  /** Ends a membership as its session timeout would, but sooner, which saves real time. */
  expire(groupId: string, memberId: string): void
}

interface Passing {
  /** Whether a kill waits for `stallMs`. */
  readonly stalls?: boolean
  /** Whether the handler has made no call yet, or has returned, so that it holds no lock. */
  readonly isEdge?: boolean
  readonly place?: () => string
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
  /** The errors with which its real calls were failed. */
  readonly errors = new Set<unknown>()
  readonly run: RunFaults
  readonly name: string
  readonly #clock: Clock
  readonly #victim: Victim

  constructor(run: RunFaults, clock: Clock, victim: Victim) {
    this.run = run
    this.name = victim.node.name
    this.#clock = clock
    this.#victim = victim
  }

  /** Also true once its run has ended. */
  get isDead(): boolean {
    return !this.#victim.owner.isAlive()
  }

  /** A wait in the middle of work that may hold a lock. Without `delayMs`, it is for a kill. */
  sleep(delayMs?: number): Promise<void> {
    return new Promise(resolve => {
      const resume = this.run.plan.locks.hold(this.#victim.owner, resolve)
      if (delayMs !== undefined) this.#clock.setTimer(delayMs, resume)
    })
  }

  /** Passes a point. After a fault, the code that follows waits for `resumed`. */
  pass(where: string, work: Work | undefined, ranks: Ranks, passing: Passing = {}) {
    const { run, name } = this
    const { stalls, isEdge, place } = passing
    const { locks } = run.plan
    const handler = work?.handler ?? name
    const point = { handler, name: `${handler}: ${where}` }
    const isWorn = this.#running.some(
      ({ job }) => job && (job.isLastChance || job.attemptsMade >= maxAttemptsMade),
    )
    const mayStrike = this.state === 'running' && !this.isDead && !isWorn
    // An error does not touch the other handlers of the process.
    const fits = (each: AimedKind): boolean =>
      mayStrike && ((isEdge && each === 'fail') || !this.#mayHoldLock(isEdge))
    const { kind, share } = run.at(point, work, ranks, fits)
    if (kind === undefined) return { kind, share, resumed: undefined }
    const subject = `${where}${work ? `, for ${work.text}` : ''}${place?.() ?? ''}`
    const tell = (what: string): void => {
      const text = `${name} was ${what} ${subject}`
      if (this.#victim.owner.hasMadeRealCall) locks.lastFault = text
      run.tell(text, work, true)
    }
    if (kind === 'fail') {
      tell('given an error')
      return { kind, share, resumed: this.#fail(work) }
    }
    if (kind === 'kill') {
      const waitMs = stalls && !locks.areExpected ? stallMs[work?.job ? 'job' : 'message'] : 0
      this.state = 'doomed'
      run.busy(waitMs + maxMs.downtime)
      run.scheduler.after(waitMs, () => {
        if (this.state === 'dead') return
        tell('killed')
        this.#victim.kill(tickMs + share * maxMs.downtime)
      })
      return { kind, share, resumed: isEdge ? new Promise<void>(() => {}) : this.sleep() }
    }
    const delayMs = kind === 'delay' ? Math.round(tickMs + share * maxMs.delay) : 0
    tell(kind === 'delay' ? `delayed by ${delayMs} ms` : 'paused')
    run.busy(delayMs)
    if (kind === 'pause') this.#pause(work && run.running.has(work) ? work : undefined, isEdge)
    const resumed = (isEdge ? this.#clock : this).sleep(delayMs).then(() => {
      if (!this.isDead) run.tell(`${name} resumed`, work, true)
    })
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

  #mayHoldLock(isEdge = false): boolean {
    return this.run.plan.locks.areExpected && !(isEdge && this.#running.length <= 1)
  }

  async #fail(work: Work | undefined): Promise<void> {
    const { run } = this
    const error = run.plan.realError?.()
    this.errors.add(error)
    run.plan.aim.counts.failures += 1
    run.busy()
    if (work && run.running.has(work)) run.interrupted(work)
    await this.sleep(0)
    throw error
  }

  #pause(work: Work | undefined, isEdge = false): void {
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
      if (run.scheduler.nowMs < endMs && !this.#mayHoldLock(isEdge))
        return void run.scheduler.after(tickMs, poll)
      this.state = 'running'
      this.#victim.node.wake()
    }
    poll()
  }

  #expire(): void {
    for (const [memberId, groupId] of this.memberships) this.#victim.expire(groupId, memberId)
  }
}
