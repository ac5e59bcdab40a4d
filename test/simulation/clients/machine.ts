// A machine that runs a client program in one process after another: each process works for a while
// and is then closed or killed. Whatever state the brokers are in, a client must close within its
// timeout and leak no timers or connections (RES-2).

import type { Random } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import type { SimNode, SimWorld } from '@klamm/sim'
import { CountingEnv } from '../../../packages/client/src/testing/counting-env.ts'
import { demand, Violation } from '../violation.ts'

/** The environment in which a program runs. */
export interface ClientProcess {
  /** Unique to this process: the machine name and the incarnation. */
  readonly name: string
  readonly machine: string
  readonly kafka: Kafka
  /** The program's own clock. Its clients use a separate one that counts their timers. */
  readonly clock: Clock
  readonly random: Random
  /** Runs `work` in the background. A rejection is recorded as a failure of the simulation. */
  readonly spawn: (work: () => Promise<void>) => void
}

export interface Program {
  /** How much longer than their timeout its clients may take to close, in ms. */
  readonly extraCloseMs?: number
  /** Runs until the program is closed. */
  run(): Promise<void>
  /** Stops the program's disruptive behavior, because all faults have healed or soon will. */
  calm(): void
  /** Ends the program's work, and checks that it can succeed once all brokers are up. */
  finish(): Promise<void>
  /** Closes the program's clients, each within `timeoutMs`. */
  close(timeoutMs: number): Promise<void>
}

export interface ClientMachineOptions {
  readonly world: SimWorld
  readonly name: string
  /** The client id of its clients. Defaults to the machine name. */
  readonly clientId: string | undefined
  readonly bootstrap: readonly string[]
  /** How long a process lives on average, in ms. */
  readonly meanLifeMs: number
  readonly open: (process: ClientProcess) => Program
}

/** How long a client may exceed its close timeout before that is a violation, in ms. */
const closeGraceMs = 100

/** The longest time that a connection attempt may wait for its response, in ms. */
const slowestConnectMs = 10_000
/** The close timeout of the final process, which closes while all brokers are up, in ms. */
const lastCloseMs = 30_000
const closeTimeouts = [0, 500, 5_000] as const
const crashShare = 0.5
const maxAbsenceMs = 4_000

interface Running {
  readonly program: Program
  readonly clock: Clock
  /** The `Env` of the program's clients, which counts their pending timers. */
  readonly env: CountingEnv
}

export class ClientMachine {
  readonly name: string
  /** The violations and errors detected by the programs and by this machine. */
  readonly failures: unknown[] = []
  readonly #options: ClientMachineOptions
  readonly #node: SimNode
  readonly #random: Random
  #running: Running | undefined
  #isCalm = false
  #frozenUntilMs = 0
  #wake: (() => void) | undefined
  #life: Promise<void> | undefined

  constructor(options: ClientMachineOptions) {
    const { world, name } = options
    this.#options = options
    this.name = name
    this.#node = world.node(name)
    this.#random = world.random(`clients/${name}`)
  }

  /** The program that runs now. */
  get program(): Program | undefined {
    return this.#running?.program
  }

  start(): void {
    this.#life = this.#live()
    this.#life.catch(error => this.failures.push(error))
  }

  /** Stops the restarts: the current process, or else the next one, runs until `stop()`. */
  calm(): void {
    this.#isCalm = true
    this.#running?.program.calm()
    this.#wake?.()
  }

  /** Resolves when the last process has shut down gracefully. */
  async stop(): Promise<void> {
    await this.#life
    if (this.#running === undefined) return
    await this.#running.program.finish()
    await this.#close(this.#running, lastCloseMs)
  }

  /** Pauses the machine for `durationMs`. */
  freeze(durationMs: number): void {
    const { scheduler } = this.#options.world
    this.#frozenUntilMs = Math.max(this.#frozenUntilMs, scheduler.nowMs + durationMs)
    this.#node.freeze(durationMs)
  }

  /** Resumes the machine if it is frozen. */
  wake(): void {
    const { scheduler } = this.#options.world
    this.#frozenUntilMs = Math.min(this.#frozenUntilMs, scheduler.nowMs)
    this.#node.wake()
  }

  async #live(): Promise<void> {
    const random = this.#random
    while (!this.#isCalm) {
      const running = this.#begin()
      await this.#wait(-Math.log(1 - random.float()) * this.#options.meanLifeMs)
      if (this.#isCalm) return
      if (random.chance(crashShare)) this.#crash()
      else await this.#close(running, random.pick(closeTimeouts))
      await this.#wait(random.float() * maxAbsenceMs)
    }
    this.#begin().program.calm()
  }

  #begin(): Running {
    const { world, bootstrap, open, clientId = this.name } = this.#options
    const node = this.#node.start()
    const env = new CountingEnv(node)
    const { incarnation } = this.#node
    const kafka = new Kafka({
      brokers: bootstrap,
      clientId,
      env: env.env,
      requestTimeoutMs: 3_000,
      metadataMaxAgeMs: 5_000,
    })
    const spawn = (work: () => Promise<void>): void => {
      work().catch(error => this.failures.push(error))
    }
    const name = `${this.name}.${incarnation}`
    const random = world.random(`programs/${name}`)
    const { clock } = node
    const program = open({ name, machine: this.name, kafka, clock, random, spawn })
    this.#running = { program, clock, env }
    spawn(() => program.run())
    return this.#running
  }

  #crash(): void {
    this.#running = undefined
    this.#node.crash(this.#random.chance(0.5) ? 'process' : 'power')
  }

  async #close({ program, clock, env }: Running, timeoutMs: number): Promise<void> {
    const { scheduler, network } = this.#options.world
    // Wait until the machine is running: a frozen process cannot even start to close.
    await clock.sleep(0)
    const limitMs = timeoutMs + (program.extraCloseMs ?? 0) + closeGraceMs
    const dueMs = scheduler.nowMs + limitMs
    let isClosed = false
    const check = (): void => {
      if (isClosed) return
      // A frozen machine cannot meet the deadline, so extend it.
      const excusedUntilMs = this.#frozenUntilMs + limitMs
      if (excusedUntilMs > scheduler.nowMs) scheduler.at(excusedUntilMs, check)
      else
        this.failures.push(
          new Violation('RES-2', `${this.name} did not close within ${timeoutMs} ms`),
        )
    }
    scheduler.at(dueMs, check)
    await program.close(timeoutMs)
    isClosed = true
    // Yield a few times: calls on a closed client are rejected without delay, and a task that had
    // yielded notices the close as soon as it resumes.
    for (let turn = 0; turn < 3; turn++) await clock.sleep(0)
    const { pendingTimers } = env
    demand('RES-2', pendingTimers === 0, () => `${this.name} leaked ${pendingTimers} timers`)
    // A pending connection may still be established over a slow link, and is closed only then.
    const goneByMs = scheduler.nowMs + slowestConnectMs
    while (network.openStreamsOf(this.name) > 0 && scheduler.nowMs < goneByMs) {
      await clock.sleep(closeGraceMs)
    }
    const streams = network.openStreamsOf(this.name)
    demand('RES-2', streams === 0, () => `${this.name} leaked ${streams} connections`)
    this.#running = undefined
    this.#node.stop()
  }

  /** Sleeps for `delayMs`, or until `calm()` is called. */
  async #wait(delayMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = this.#options.world.scheduler.after(delayMs, resolve)
    this.#wake = () => {
      timer.cancel()
      resolve()
    }
    await promise
  }
}
