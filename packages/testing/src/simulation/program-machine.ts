// A simulated machine that runs a user's program. The program is killed at random moments and at
// aimed points, and restarted, until `heal` is called.

import type { Random } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { Kafka, KafkaError, type KafkaOptions } from '@klamm/client'
import type { CrashKind, SimNode, SimWorld } from '@klamm/sim'
import type { ClientMachine } from './client-nemesis.ts'
import { ProcessFaults, type Victim } from './process-faults.ts'
import { ProcessPoints } from './process-points.ts'
import type { ReplayGuard } from './replay-guard.ts'
import type { RunFaults } from './run-faults.ts'

/** One process of a program, from its start until it is killed. */
export interface ProgramProcess {
  /** How many times the program has been started, including this start. */
  readonly incarnation: number
  /** The virtual clock, which Node's timers and `Date` also follow in this process. */
  readonly clock: Clock
  /** Creates a client that runs on this machine. */
  client(options?: ClientOptions): Kafka
  /**
   * Awaits real I/O, such as a database call. It takes a few ms of virtual time, and faults strike
   * before and after it. Prefer a function, which runs with Node's real timers and clocks.
   */
  real<T>(work: Promise<T> | (() => Promise<T>)): Promise<T>
}

export type ClientOptions = Omit<KafkaOptions, 'brokers' | 'env'>

/** Starts the program. If the returned promise rejects, the simulation fails. */
export type StartProgram = (process: ProgramProcess) => Promise<void>

export interface ProgramMachineOptions {
  readonly world: SimWorld
  readonly guard: ReplayGuard
  readonly name: string
  readonly brokers: readonly string[]
  readonly start: StartProgram
  /**
   * The mean time until the program's process is killed, in ms; undefined if it is never killed.
   */
  readonly meanLifeMs: number | undefined
  /** Undefined if no faults are aimed. */
  readonly run: RunFaults | undefined
  readonly expire: Victim['expire']
  readonly onFailure: (error: unknown) => void
}

/** The maximum downtime of the machine, in ms. */
const maxDowntimeMs = 5_000

export class ProgramMachine implements ClientMachine {
  readonly name: string
  readonly #options: ProgramMachineOptions
  readonly #node: SimNode
  readonly #random: Random
  #isKillingDisabled: boolean
  #faults: ProcessFaults | undefined

  constructor(options: ProgramMachineOptions) {
    const { world, name, meanLifeMs } = options
    this.#options = options
    this.name = name
    this.#node = world.node(name)
    this.#random = world.random(`program/${name}`)
    this.#isKillingDisabled = meanLifeMs === undefined
    this.#begin()
    this.#scheduleKill(`crash.${options.run?.programCount}`, 0)
  }

  /**
   * Disables the random kills of the user's program, and restarts or resumes the program if it is
   * down or paused.
   */
  heal(): void {
    this.#isKillingDisabled = true
    this.wake()
    if (!this.#node.isUp) this.#begin()
  }

  freeze(durationMs: number): void {
    this.#node.freeze(durationMs)
  }

  wake(): void {
    if (this.#faults?.state !== 'paused') this.#node.wake()
  }

  #begin(): void {
    const { world, guard, brokers, start, run, expire, onFailure } = this.#options
    const [node, { name }] = [this.#node, this]
    const process = guard.start(node, `program ${name}`)
    const [{ incarnation }, { clock, network }] = [node, process.env]
    const kill = (downtimeMs: number): void => {
      // A commit that has just been written must not arrive.
      for (const other of world.nodes) world.network.cut(name, other.name)
      this.#crash('process')
      world.scheduler.after(downtimeMs, () => node.isUp || this.#begin())
    }
    this.#faults =
      run && new ProcessFaults(run, clock, { node, owner: process.owner, kill, expire })
    const probe = this.#faults && new ProcessPoints(this.#faults)
    const env = { ...process.env, probe, network: probe?.networkOver(network) ?? network }
    const client = (options: ClientOptions = {}): Kafka =>
      new Kafka({ clientId: name, ...options, brokers, env })
    const real: ProgramProcess['real'] = work =>
      probe?.real(work, process.real) ?? process.real(work)
    Object.assign(process.owner, { client: client(), real: probe && real })
    const started = process.enter(() => start({ incarnation, clock, client, real }))
    started.catch(error => {
      // Ignore errors from a process that was already killed.
      if (!node.isUp || node.incarnation !== incarnation) return
      // No call outlasts an aimed pause. The process exits, and its supervisor starts it again.
      const isOfClient = KafkaError.is(error) && KafkaError.is(error.cause ?? error)
      const isInjected = [error, error?.cause, error?.cause?.cause].some(
        each => each !== undefined && this.#faults?.errors.has(each),
      )
      if (isInjected || (this.#faults?.hasBeenPaused && isOfClient)) kill(0)
      else onFailure(error)
    })
  }

  #crash(kind: CrashKind): void {
    if (this.#node.isUp) this.#faults?.died()
    this.#node.crash(kind)
  }

  #scheduleKill(prefix: string, count: number): void {
    const { world, run, meanLifeMs = 0 } = this.#options
    if (this.#isKillingDisabled) return
    const random = this.#random
    world.scheduler.after(-Math.log(1 - random.float()) * meanLifeMs, () => {
      if (this.#isKillingDisabled) return
      const kind = random.chance(0.5) ? 'process' : 'power'
      if (run?.admits(`${prefix}.${count}`, `${this.name} was killed`) !== false) this.#crash(kind)
      world.scheduler.after(random.float() * maxDowntimeMs, () => {
        if (!this.#node.isUp) this.#begin()
        this.#scheduleKill(prefix, count + 1)
      })
    })
  }
}
