// One run: a cluster of real brokers, the programs of the user, and what goes wrong.

import type { Random } from '@klamm/base'
import { addressText, type Clock, ConfigError, type Env } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { defaultConfig } from '../config-defaults.ts'
import { lengthMs } from '../movable-clock.ts'
import { ClientNemesis } from './client-nemesis.ts'
import {
  type ClientFaultKind,
  type FaultKind,
  faultKinds,
  type HarmSettings,
  harmOf,
  withFlips,
} from './faults.ts'
import { Nemesis } from './nemesis.ts'
import { type ClientOptions, ProgramMachine, type StartProgram } from './program-machine.ts'
import { SimCluster } from './sim-cluster.ts'

export interface RunOptions {
  readonly seed: number
  readonly brokerCount: number
  readonly config: ReadonlyMap<string, string>
  /** Undefined: anything. */
  readonly faults: readonly FaultKind[] | undefined
  /** Simulated time until the program must have come to its end, in ms. */
  readonly limitMs: number
}

/** The machine of whoever watches: nothing happens to it. */
const observer = 'observer'
const diskBytes = 10_000_000_000
/** Of a process of a program, in ms. */
const meanLifeMs = 10_000
/** So often it is looked whether something has come about, in ms. */
const lookMs = 10

/** What meets programs, when it is among what may meet brokers. */
const clientFaultOf: Partial<Record<FaultKind, ClientFaultKind>> = {
  cutConnection: 'cut',
  blockOneWay: 'block',
  isolate: 'isolate',
  clog: 'clog',
  freeze: 'freeze',
}

/**
 * A fault every few seconds. Where nobody says which ones, most seeds leave some kinds out, so that
 * others come together.
 */
function settingsOf(random: Random, asked: readonly FaultKind[] | undefined): HarmSettings {
  const faults = asked ?? faultKinds
  const weightOf = (kind: FaultKind): number => {
    if (!faults.includes(kind)) return 0
    if (asked !== undefined) return 1
    return random.chance(0.3) ? 0 : 0.1 + random.float()
  }
  const weights = Object.fromEntries(faultKinds.map(kind => [kind, weightOf(kind)]))
  const settings: HarmSettings = {
    meanFaultMs: 1_000 + random.below(9_000),
    maxFaultMs: 1_000 + random.below(15_000),
    meanClientFaultMs: random.pick([3_000, 20_000]),
    clientFaults: faults.flatMap(kind => clientFaultOf[kind] ?? []),
    weights: weights as HarmSettings['weights'],
    cutProbabilities: { ack: 0, deletion: 0, election: 0, join: 0 },
  }
  // Bits and brokers do not get lost in one run, see `withFlips`.
  const isOnlyFlip = faults.every(kind => kind === 'flipBit')
  const bitsFlip = faults.includes('flipBit') && (isOnlyFlip || random.chance(0.2))
  if (bitsFlip) return withFlips(settings)
  return { ...settings, weights: { ...settings.weights, flipBit: 0 } }
}

export class Simulation {
  /** What else decides how this run goes: give it to `random` of your own where you have one. */
  readonly seed: number
  readonly #options: RunOptions
  readonly #world: SimWorld
  readonly #cluster: SimCluster
  readonly #nemesis: Nemesis
  readonly #settings: HarmSettings
  readonly #programs: ProgramMachine[] = []
  readonly #clientNemeses: ClientNemesis[] = []
  readonly #failures: unknown[] = []
  readonly #env: Env
  #isHealed: boolean

  constructor(options: RunOptions) {
    const { seed, brokerCount, config, faults, limitMs } = options
    this.seed = seed
    this.#options = options
    this.#isHealed = faults?.length === 0
    const world = new SimWorld({ seed, disk: { capacityBytes: diskBytes } })
    this.#world = world
    const brokerIds = Array.from({ length: brokerCount }, (_, i) => i + 1)
    const merged = new Map([...defaultConfig(brokerCount), ...config])
    this.#cluster = new SimCluster({ world, brokerIds, config: merged })
    this.#env = world.node(observer).start()
    const random = world.random('harm')
    this.#settings = settingsOf(random.fork('settings'), faults)
    const harm = harmOf(random, {
      settings: this.#settings,
      brokerIds,
      clients: [],
      durationMs: limitMs,
    })
    const conditions = { lossProbability: 0, meanExtraFlushMs: brokerIds.map(() => 0.5) }
    this.#nemesis = new Nemesis(this.#cluster, conditions, harm)
  }

  /** Virtual time, on a machine that nothing happens to. */
  get clock(): Clock {
    return this.#env.clock
  }

  /** A client of the cluster on that machine. */
  client(options: ClientOptions = {}): Kafka {
    return new Kafka({ ...options, brokers: this.#brokers, env: this.#env })
  }

  /** Waits for something real, such as a file: time stands still meanwhile. */
  real<T>(work: Promise<T>): Promise<T> {
    return this.#world.scheduler.outside(work)
  }

  /**
   * Has a program run on a machine of its own. Until `heal` it is killed at any time and started
   * again, loses its connections, stands still. What it keeps outside of `start` outlives it, as a
   * database does.
   */
  program(name: string, start: StartProgram): void {
    if (
      name === observer ||
      name.startsWith('broker-') ||
      this.#programs.some(p => p.name === name)
    ) {
      throw new ConfigError(`program: there is a machine called ${name}`)
    }
    const world = this.#world
    const program = new ProgramMachine({
      world,
      name,
      brokers: this.#brokers,
      start,
      meanLifeMs: this.#isHealed || !this.#areMortal ? undefined : meanLifeMs,
      onFailure: error => this.#failures.push(error),
    })
    this.#programs.push(program)
    if (this.#isHealed) return
    const { brokerIds } = this.#cluster
    const { clientFaults } = harmOf(world.random(`harm/${name}`), {
      settings: this.#settings,
      brokerIds,
      clients: [name],
      durationMs: this.#options.limitMs,
    })
    const nemesis = new ClientNemesis({
      world,
      clients: [program],
      brokers: brokerIds.map(id => `broker-${id}`),
      faults: clientFaults,
    })
    this.#clientNemeses.push(nemesis)
    nemesis.start()
  }

  /** Nothing goes wrong any more. Resolves when all brokers serve; programs run from then on. */
  async heal(): Promise<void> {
    this.#isHealed = true
    for (const nemesis of this.#clientNemeses) nemesis.stop()
    this.#nemesis.heal()
    for (const program of this.#programs) program.heal()
    await this.until(() => this.#cluster.isReady())
  }

  /** Resolves when it holds; rejects when it does not within that time, `2m` when left out. */
  async until(
    holds: () => boolean | Promise<boolean>,
    timeout: number | string = '2m',
  ): Promise<void> {
    const endMs = this.clock.monotonicMs() + lengthMs(timeout)
    while (!(await holds())) {
      if (this.clock.monotonicMs() >= endMs) throw new Error(`not within ${timeout}: ${holds}`)
      await this.clock.sleep(lookMs)
    }
  }

  /** Runs it to its end. Rejects with what went wrong first, there, in a program or in a broker. */
  async run(body: (simulation: Simulation) => Promise<void>): Promise<void> {
    const { scheduler } = this.#world
    for (const id of this.#cluster.brokerIds) this.#cluster.start(id)
    await scheduler.settle(this.until(() => this.#cluster.isReady()))
    if (!this.#isHealed) this.#nemesis.start()
    let isOver = false
    const running = body(this).finally(() => {
      isOver = true
    })
    running.catch(() => {})
    const { limitMs } = this.#options
    await scheduler.runUntilTrue(() => isOver || this.#failure !== undefined, limitMs)
    const failure = this.#failure
    for (const node of this.#world.nodes) node.crash()
    if (failure !== undefined) throw failure.error
    if (!isOver) throw new Error(`not at its end after ${limitMs} ms of simulated time`)
    await running
  }

  /** Whether programs may be killed. */
  get #areMortal(): boolean {
    const { faults = faultKinds } = this.#options
    return faults.includes('killProcess') || faults.includes('cutPower')
  }

  get #failure(): { readonly error: unknown } | undefined {
    if (this.#failures.length > 0) return { error: this.#failures[0] }
    return this.#cluster.failures[0]
  }

  get #brokers(): string[] {
    return this.#cluster.brokerIds.map(id => addressText(this.#cluster.address(id)))
  }
}
