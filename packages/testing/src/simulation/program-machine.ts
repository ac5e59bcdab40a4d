// A simulated machine that runs a user's program. The program is killed at random moments and
// restarted, until `heal` is called.

import type { Random } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { Kafka, type KafkaOptions } from '@klamm/client'
import type { SimNode, SimWorld } from '@klamm/sim'
import type { ClientMachine } from './client-nemesis.ts'
import type { ReplayGuard } from './replay-guard.ts'

/** One process of a program, from its start until it is killed. */
export interface ProgramProcess {
  /** How many times the program has been started, including this start. */
  readonly incarnation: number
  /** The virtual clock, which Node's timers and `Date` also follow in this process. */
  readonly clock: Clock
  /** Creates a client that runs on this machine. */
  client(options?: ClientOptions): Kafka
  /**
   * Awaits real I/O, such as a database call. Virtual time is paused meanwhile. Prefer a function,
   * which runs with Node's real timers and clocks.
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

  constructor(options: ProgramMachineOptions) {
    const { world, name, meanLifeMs } = options
    this.#options = options
    this.name = name
    this.#node = world.node(name)
    this.#random = world.random(`program/${name}`)
    this.#isKillingDisabled = meanLifeMs === undefined
    this.#begin()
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
    this.#node.wake()
  }

  #begin(): void {
    const { guard, brokers, start, onFailure } = this.#options
    const { env, enter, real } = guard.start(this.#node, `program ${this.name}`)
    const { incarnation } = this.#node
    const client = (options: ClientOptions = {}): Kafka =>
      new Kafka({ clientId: this.name, ...options, brokers, env })
    enter(() => start({ incarnation, clock: env.clock, client, real })).catch(error => {
      // Ignore errors from a process that was already killed.
      if (this.#node.isUp && this.#node.incarnation === incarnation) onFailure(error)
    })
    this.#scheduleKill()
  }

  #scheduleKill(): void {
    const { world, meanLifeMs = 0 } = this.#options
    if (this.#isKillingDisabled) return
    const random = this.#random
    world.scheduler.after(-Math.log(1 - random.float()) * meanLifeMs, () => {
      if (this.#isKillingDisabled) return
      this.#node.crash(random.chance(0.5) ? 'process' : 'power')
      world.scheduler.after(random.float() * maxDowntimeMs, () => {
        if (!this.#node.isUp) this.#begin()
      })
    })
  }
}
