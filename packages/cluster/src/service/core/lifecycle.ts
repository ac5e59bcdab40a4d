// The state machine of a service's process, from the start of its broker to the exit
// (docs/internals/design/service.md). This file has the shutdown, and `Ownership` the roles.

import { assert, present, unreachable } from '@klamm/base/assert'
import {
  type CloseLimits,
  type Effect,
  type Event,
  type Facts,
  Output,
  type Plan,
  type Step,
  type StopSignal,
  signalExitCodes,
} from './events.ts'
import { Ownership } from './ownership.ts'
import { Schedule } from './schedule.ts'

/** In their order. */
export const phases = [
  'running',
  'before',
  'finishing',
  'relays',
  'resources',
  'closing',
  'after',
  'exited',
] as const

export type Phase = (typeof phases)[number]

/** `EX_TEMPFAIL` of sysexits.h. Node.js uses the codes up to 14, and signals those from 129. */
export const dataExitCode = 75

export class Lifecycle {
  readonly ownership: Ownership
  phase: Phase = 'running'
  /** Apart from `phase`, because the application may call `close` before or during any phase. */
  broker: 'open' | 'closingClients' | 'stopping' | 'closed' = 'open'
  /** Whether the broker will not serve again in this process. */
  isLost = false
  readonly #facts: Facts
  readonly #out = new Output()
  readonly #running = new Set<Step>()
  #plan: Plan | undefined
  #schedule: Schedule | undefined
  /** Those of the first `close`. */
  #limits: CloseLimits | undefined
  #isDirectoryLost = false
  /** Whether this process has stopped, or is stopping, a broker whose data others may lack. */
  #owesData = false

  constructor(facts: Facts) {
    this.#facts = facts
    this.ownership = new Ownership(facts, this.#out)
  }

  get isExiting(): boolean {
    return this.phase !== 'running'
  }

  /** Whether only the servers keep the shutdown from going on. */
  get awaitsOnlyRequests(): boolean {
    return this.#running.size === 1 && this.#running.has('requests')
  }

  step(event: Event, nowMs: number): Effect[] {
    this.#out.nowMs = nowMs
    if (event.kind === 'exitLeftData') this.#onDataLeft()
    if (this.phase !== 'exited') {
      this.ownership.on(event)
      this.#on(event)
      this.#advance()
    }
    const isReleased = this.ownership.role === 'released'
    assert(this.broker !== 'closed' || isReleased, 'a closed broker has released its directory')
    return this.#out.effects.splice(0)
  }

  #on(event: Event): void {
    switch (event.kind) {
      case 'plan':
        if (!this.isExiting) this.#plan = event.plan
        return
      case 'close':
        return void this.#close(event.limits)
      case 'signal':
        if (!this.isExiting) this.#beginExit(event.signal)
        return
      case 'stepEnded':
        return void this.#endStep(event.step, event.failure)
      case 'connectionsCut':
        return void this.#onCut(event.requests, event.streams)
      case 'resultsUnconfirmed':
        if (this.isExiting) this.#onUnconfirmed()
        return
      case 'clientsClosed':
        if (this.broker === 'closingClients') this.#stop()
        return
      case 'drained':
        this.#owesData = true
        return
      case 'released':
        return void this.#onReleased(event)
      case 'directoryLost':
        return void this.#onDirectoryLost(event)
      case 'timer':
        return void this.#onTimer(event)
      case 'exit':
        return void this.#onExit()
      case 'linked':
      case 'status':
        this.isLost ||= event.status.phase === 'lost'
        return
      case 'exitLeftData':
      case 'start':
      case 'locked':
      case 'seekFailed':
      case 'unlinked':
      case 'launched':
      case 'left':
        // `step` and `Ownership` handle these.
        return
      default:
        unreachable(event)
    }
  }

  /** Takes the transitions that wait for a condition. */
  #advance(): void {
    if (!this.isExiting && this.isLost && this.#plan && this.broker === 'open') {
      this.#out.log('error', 'exiting, because the broker cannot be restarted')
      this.#fail()
      this.#beginExit(undefined)
    }
    if (this.phase === 'before' && !this.#running.has('before')) this.#finish()
    if (this.phase === 'finishing' && this.#running.size === 0) this.#closeRelays()
    if (this.phase === 'relays' && !this.#running.has('relays')) this.#closeResources()
    if (this.phase === 'resources' && !this.#running.has('resources')) this.#closeBroker()
    if (this.phase === 'closing' && this.broker === 'closed' && !this.#running.has('resources')) {
      this.#enter('after')
      this.#run('after')
    }
    if (this.phase === 'after' && !this.#running.has('after')) this.#exit({ kind: 'exit' })
  }

  #beginExit(signal: StopSignal | undefined): void {
    const plan = present(this.#plan, 'a shutdown has a plan')
    this.#schedule = new Schedule(plan, this.#out.nowMs)
    this.#out.log('info', 'shutting down', { signal, timeoutMs: plan.timeoutMs })
    if (signal !== undefined && !plan.expectsSignal)
      this.#out.add({ kind: 'exitCode', code: signalExitCodes[signal], replaces: 'unset' })
    this.#out.add({ kind: 'announceExit' })
    this.ownership.announceClosing()
    this.#out.add({ kind: 'timer', name: 'exit', atMs: this.#times.exitUntilMs })
    this.#enter('before', this.#times.beforeUntilMs)
    this.#run('before')
  }

  #finish(): void {
    const { nowMs } = this.#out
    const { jobsMs, requestsUntilMs, untilMs } = this.#times.finishing(nowMs)
    this.#enter('finishing', untilMs)
    this.#out.add({ kind: 'timer', name: 'cut', atMs: requestsUntilMs })
    this.#run('jobs', jobsMs)
    if (!this.#plan?.drainDelayMs) return void this.#run('requests')
    this.#running.add('requests')
    // Requests keep at least half of their time.
    const delayMs = Math.min(this.#plan.drainDelayMs, (requestsUntilMs - nowMs) / 2)
    this.#out.add({ kind: 'timer', name: 'drainDelay', atMs: nowMs + delayMs })
  }

  /** A stream may have no end, and its client reconnects. The servers close once it is gone. */
  #onCut(requests: number, streams: number): void {
    if (streams > 0) this.#out.log('warn', 'closed the streams that were still open', { streams })
    if (requests > 0 || streams === 0) this.#abandonRequests(requests)
  }

  #abandonRequests(count = 0): void {
    const problem = count > 0 ? `${count} open request(s) were cut off` : 'it did not end in time'
    const error = `${problem}: raise timeoutMs of closeOnSignal, and the platform's grace period`
    for (const step of ['before', 'requests'] as const) this.#endStep(step, { error })
  }

  #onUnconfirmed(): void {
    const error = 'the results of some jobs may not be stored: stop workers before their brokers'
    this.#out.log('error', 'a step of the shutdown failed', { step: 'jobs', error })
    this.#out.add({ kind: 'exitCode', code: 1, replaces: 'success' })
  }

  #closeRelays(): void {
    this.#abandonRequests()
    this.#enter('relays', this.#times.resourcesUntilMs)
    this.#run('relays', this.#flushMs / 2)
  }

  #closeResources(): void {
    this.#enter('resources', this.#times.resourcesUntilMs)
    this.#run('resources')
  }

  #closeBroker(): void {
    const { waitUntilMs, handOverUntilMs } = this.#times
    const leave = this.#plan?.leave === true && !this.isLost
    this.#enter('closing')
    this.#close({ leave, timeoutMs: this.#flushMs, waitUntilMs, handOverUntilMs })
  }

  #close(limits: CloseLimits): void {
    // Also for a later call, which may have a shorter timeout, or come from a handler.
    this.#out.add({ kind: 'closeClients', timeoutMs: limits.timeoutMs })
    if (this.broker !== 'open') return
    this.broker = 'closingClients'
    this.#limits = limits
    this.ownership.announceClosing()
  }

  #stop(): void {
    this.broker = 'stopping'
    this.ownership.stop(present(this.#limits, 'a stop follows a close'))
  }

  #onReleased({ left, error }: Event & { kind: 'released' }): void {
    this.broker = 'closed'
    if (error !== undefined && this.isExiting) {
      this.#out.log('error', 'a step of the shutdown failed', { step: 'close', error })
      this.#fail()
    }
    // Not a rejection, which would skip the rest of the caller's shutdown. A program that goes on
    // after closing the last broker of its cluster, such as a test, has not failed.
    const hasLeftData = left !== undefined && (left.hasSurvivors || this.isExiting)
    this.#owesData &&= hasLeftData || (error !== undefined && this.isExiting)
    if (this.#owesData) this.#onDataLeft()
    this.#out.add({ kind: 'closed', error })
  }

  #onDataLeft(): void {
    const code = this.#codeForData
    this.#out.add({ kind: 'exitCode', code, replaces: code === 1 ? 'success' : 'any' })
  }

  #onTimer({ name }: Event & { kind: 'timer' }): void {
    switch (name) {
      case 'exit':
        return void this.#onTimeout()
      case 'drainDelay':
        if (this.phase === 'finishing') this.#out.add({ kind: 'run', step: 'requests' })
        return
      case 'cut':
        if (this.#running.has('before') || this.#running.has('requests'))
          this.#out.add({ kind: 'cutConnections' })
        return
      case 'phase':
        return void this.#onPhaseTimeout()
      case 'seek':
      case 'owner':
        return
      default:
        unreachable(name)
    }
  }

  #onPhaseTimeout(): void {
    switch (this.phase) {
      case 'before':
        return void this.#finish()
      case 'finishing':
        return void this.#closeRelays()
      case 'relays':
        return void this.#closeResources()
      case 'resources':
        return void this.#closeBroker()
      case 'running':
      case 'closing':
      case 'after':
      case 'exited':
        return
      default:
        unreachable(this.phase)
    }
  }

  #onTimeout(): void {
    const mayOweData = this.#owesData || this.ownership.hasLock
    const advice = mayOweData ? ': keep the data directory' : ''
    const fields = { timeoutMs: this.#plan?.timeoutMs, cutOff: this.#unfinished }
    const message = `exiting, because the shutdown takes longer than timeoutMs${advice}`
    this.#out.log('error', message, fields)
    const code = mayOweData ? this.#codeForData : 1
    this.#exit({ kind: 'exitNow', code })
  }

  #onExit(): void {
    const cutOff = this.#unfinished
    if (this.isExiting && cutOff.length > 0)
      this.#out.log('warn', 'the application exits before its shutdown has finished', { cutOff })
    this.#exit(undefined)
  }

  #onDirectoryLost({ directory, isWorking }: Event & { kind: 'directoryLost' }): void {
    const { isDevelopment } = this.#facts
    if (this.#isDirectoryLost || this.ownership.isStarting) return
    this.ownership.forbidTakeOver()
    this.#isDirectoryLost = true
    const problem = `the ${isDevelopment ? 'development' : 'data'} directory ${directory} was deleted`
    if (!isDevelopment) {
      this.isLost = true
      const advice = 'mount its volume again or restore a backup, and restart this process'
      this.#out.log('error', `${problem} or unmounted: ${advice}`)
      return
    }
    if (this.broker !== 'open' || this.isExiting) return
    if (isWorking) {
      // Workers cannot move to a new cluster, and only the program's start adds its schedulers.
      this.#out.log('error', `exiting, because ${problem}: start this process again`)
      this.#exit({ kind: 'exitNow', code: 1 })
    } else {
      this.#out.log('warn', `${problem}: the next call of a queue creates it again`)
      this.#close({ leave: false, timeoutMs: 0 })
    }
  }

  #run(step: Step, timeoutMs?: number): void {
    if (step !== 'jobs' && step !== 'relays' && !this.#plan?.steps.includes(step)) return
    this.#running.add(step)
    this.#out.add({ kind: 'run', step, ...(timeoutMs !== undefined && { timeoutMs }) })
  }

  #endStep(step: Step, failure: { error: unknown } | undefined): void {
    if (!this.#running.delete(step) || failure === undefined) return
    this.#out.log('error', 'a step of the shutdown failed', { step, ...failure })
    this.#fail()
  }

  #fail(): void {
    const code = this.#owesData && this.broker === 'closed' ? this.#codeForData : 1
    this.#out.add({ kind: 'exitCode', code, replaces: 'any' })
  }

  #exit(effect: Effect | undefined): void {
    this.#enter('exited')
    for (const name of ['cut', 'exit'] as const) this.#out.add({ kind: 'timer', name })
    if (effect !== undefined) this.#out.add(effect)
  }

  #enter(phase: Phase, atMs?: number): void {
    assert(phases.indexOf(phase) > phases.indexOf(this.phase), 'a shutdown only moves forward')
    this.phase = phase
    this.#out.add({ kind: 'timer', name: 'phase', ...(atMs !== undefined && { atMs }) })
  }

  /** Workers still run during `before`. */
  get #unfinished(): Step[] {
    return this.phase === 'before' ? ['before', 'jobs'] : [...this.#running]
  }

  /** A directory that is gone cannot be kept. */
  get #codeForData(): number {
    return this.#isDirectoryLost ? 1 : dataExitCode
  }

  get #flushMs(): number {
    return Math.max(this.#times.flushMs, this.#times.waitUntilMs - this.#out.nowMs)
  }

  get #times(): Schedule {
    return present(this.#schedule, 'the shutdown has begun')
  }
}
