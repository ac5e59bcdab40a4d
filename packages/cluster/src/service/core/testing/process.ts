// One process of a simulated host: the real state machine, and drivers that take a random time.

import { assert, unreachable } from '@klamm/base'
import type { Effect, Event, OwnerStatus, Plan, Step } from '../events.ts'
import type { Lifecycle } from '../lifecycle.ts'
import { Checker } from './checker.ts'
import type { Host } from './host.ts'

export const faults = ['signal', 'exit', 'directoryLost', 'kill', 'close', 'brokerLost'] as const

type Drivers = { [Kind in Effect['kind']]?: (effect: Effect & { kind: Kind }) => unknown }

export class SimulatedProcess {
  readonly checker: Checker
  isAlive = true
  link: SimulatedProcess | undefined
  status: OwnerStatus = { phase: 'opening' }
  readonly #host: Host
  readonly #pid: number
  readonly #machine: Lifecycle
  readonly #plan: Plan
  readonly #timers = new Map<string, object>()
  readonly #pending: Effect[] = []
  #hasStarted = false
  #isCancelled = false

  constructor(host: Host, pid: number) {
    const { random, isDevelopment, nowMs: processStartMs } = host
    const steps: Step[] = ['before', 'requests', 'resources', 'after']
    this.#host = host
    this.#pid = pid
    this.#machine = host.create({ isDevelopment, processStartMs })
    this.#plan = {
      timeoutMs: random.pick([1_600, 25_000, 120_000]),
      drainDelayMs: random.pick([0, 0, 5_000]),
      leave: random.chance(0.3),
      steps: steps.filter(() => random.chance(0.6)),
      expectsSignal: true,
    }
    this.checker = new Checker(this.#plan, host)
    this.send({ kind: 'start' })
  }

  get needsBroker(): boolean {
    return !this.checker.has('close') && !this.checker.has('directoryLost')
  }

  send(event: Event): void {
    if (!this.isAlive) return
    const { random, nowMs, hasFaults } = this.#host
    const isPerforming = this.#pending.length > 0
    this.checker.onEvent(event)
    this.#pending.push(...this.#machine.step(event, nowMs))
    if (isPerforming) return
    const drivers: Partial<Record<string, (effect: never) => unknown>> = this.#drivers
    for (const effect of this.#pending) {
      this.checker.onEffect(effect)
      drivers[effect.kind]?.(effect as never)
    }
    this.#pending.length = 0
    // Few processes get as far as leaving.
    if (hasFaults && random.chance(event.kind === 'drained' ? 0.5 : 0.06))
      this.#host.after(0, () => this.strike(random.pick(faults)))
  }

  strike(kind: (typeof faults)[number]): void {
    if (!this.isAlive) return
    const { random, struck, owner } = this.#host
    struck.add(`${kind} ${this.#machine.ownership.role}`).add(`${kind} ${this.#machine.phase}`)
    // Until its start has ended, a process has no listener, and nothing to call.
    if (!this.#hasStarted && kind !== 'directoryLost') return void this.#die()
    switch (kind) {
      case 'directoryLost':
        return void this.send({ kind, directory: 'd', isWorking: random.chance(0.5) })
      case 'kill':
        return void this.#die()
      case 'exit':
        this.send({ kind })
        this.#die()
        return
      case 'close':
        return void this.send({ kind, limits: { leave: random.chance(0.5), timeoutMs: undefined } })
      case 'brokerLost':
        if (owner === this && this.status.phase === 'ready') this.#update({ phase: 'lost' })
        return
      case 'signal':
        return void this.send({ kind, signal: 'SIGTERM' })
      default:
        unreachable(kind)
    }
  }

  readonly #drivers: Drivers = {
    timer: effect => {
      const { name, atMs } = effect
      this.#timers.set(name, effect)
      const fire = () => this.#timers.get(name) === effect && this.send({ kind: 'timer', name })
      if (atMs !== undefined) this.#host.after(atMs - this.#host.nowMs, fire)
    },
    run: ({ step, timeoutMs = this.#plan.timeoutMs * 2 }) => {
      const fails = this.#plan.steps.includes(step) && this.#host.random.chance(0.1)
      const failure = fails && { failure: { error: 'a bug' } }
      this.#within(timeoutMs, () => this.send({ kind: 'stepEnded', step, ...failure }))
    },
    cutConnections: () => {
      this.send({ kind: 'connectionsCut', requests: this.#host.random.below(2), streams: 1 })
      this.#within(5, () => this.send({ kind: 'stepEnded', step: 'requests' }))
    },
    closeClients: ({ timeoutMs = 30_000 }) =>
      this.#within(timeoutMs, () => {
        if (this.#host.random.chance(0.1)) this.send({ kind: 'resultsUnconfirmed' })
        this.send({ kind: 'clientsClosed' })
      }),
    release: () => {
      this.link = undefined
      this.#within(30_000, () => {
        const hasLeft = this.#host.owner === this && this.#host.random.chance(0.3)
        this.#unlock()
        this.send({ kind: 'released', left: hasLeft ? { hasSurvivors: true } : undefined })
      })
    },
    closed: () => assert(this.#host.owner !== this, 'SVC-1: a closed broker has the lock'),
    exit: () => this.#die(),
    exitNow: () => this.#die(),
    seek: () => this.#within(100, () => this.#seek()),
    cancelSeek: () => {
      this.#isCancelled = true
    },
    launch: () => {
      this.status = { phase: 'opening' }
      this.#update({})
      this.#within(1_000, () => {
        const fails = !this.#hasStarted && this.#host.random.chance(0.1)
        if (!fails) this.#update({ phase: 'ready' })
        this.send({ kind: 'launched', ...(fails && { error: new Error('the port is in use') }) })
      })
    },
    started: ({ error }) => {
      this.#hasStarted = true
      if (error) this.#die()
      else this.send({ kind: 'plan', plan: this.#plan })
    },
    drain: ({ timeoutMs }) =>
      this.#within(timeoutMs, () => {
        this.#update({ phase: 'stopping' })
        this.send({ kind: 'drained', isNeeded: this.#followers.some(each => each.needsBroker) })
      }),
    leave: ({ timeoutMs }) => this.#within(timeoutMs, () => this.send({ kind: 'left' })),
  }

  get #followers(): SimulatedProcess[] {
    return this.#host.processes.filter(({ link }) => link === this)
  }

  #seek(): void {
    const { owner, random, hasFaults } = this.#host
    assert(owner !== this && !this.link, 'SVC-1: a process seeks a second role')
    if (this.#isCancelled || (hasFaults && random.chance(0.05)))
      this.send({ kind: 'seekFailed', error: new Error('no response') })
    else if (owner === undefined) {
      this.#host.owner = this
      this.send({ kind: 'locked' })
    } else {
      this.link = owner
      this.send({ kind: 'linked', pid: owner.#pid, status: owner.status })
    }
  }

  #update(change: Partial<OwnerStatus>): void {
    assert(this.#host.owner === this, 'SVC-1: a process runs the broker without the lock')
    const status = { ...this.status, ...change }
    this.status = status
    this.send({ kind: 'status', status })
    for (const each of this.#followers)
      this.#host.after(1, () => each.link === this && each.send({ kind: 'status', status }))
  }

  #unlock(): void {
    if (this.#host.owner === this) this.#host.owner = undefined
    for (const each of this.#followers) {
      this.#host.after(1, () => {
        if (each.link !== this) return
        each.link = undefined
        each.send({ kind: 'unlinked' })
      })
    }
  }

  #die(): void {
    this.isAlive = false
    this.link = undefined
    this.#unlock()
  }

  /** Usually soon, and sometimes at the limit. */
  #within(ms: number, run: () => void): void {
    const { random } = this.#host
    const share = random.pick([0.001, 0.01, 0.05, random.float(), 1])
    this.#host.after(ms * share, () => this.isAlive && run())
  }
}
