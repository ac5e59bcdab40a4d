// One simulation run: a cluster of real brokers, the user's programs, and the injected faults.

import type { Random } from '@klamm/base'
import { addressText, type Clock, ConfigError } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { checkedDurationMs } from '@klamm/cluster/internal/faults/movable-clock'
import { defaultConfig } from '@klamm/node/config/config-defaults'
import { SimWorld } from '@klamm/sim'
import type { AimedKind } from './aim.ts'
import { ClientNemesis } from './client-nemesis.ts'
import {
  type ClientFaultKind,
  type Fault,
  type FaultKind,
  type FaultSettings,
  faultKinds,
  randomFaultSchedule,
  withBitFlips,
} from './faults.ts'
import { Nemesis } from './nemesis.ts'
import { owners, replaceGlobals } from './node-globals.ts'
import { type ClientOptions, ProgramMachine, type StartProgram } from './program-machine.ts'
import { type GuardedProcess, ReplayGuard } from './replay-guard.ts'
import { RunFaults, type RunPlan, tickMs } from './run-faults.ts'
import { SimCluster } from './sim-cluster.ts'

export interface RunOptions {
  readonly seed: number
  readonly brokerCount: number
  readonly config: ReadonlyMap<string, string>
  /** The kinds of fault to inject; undefined means all kinds. */
  readonly faults: readonly FaultKind[] | undefined
  /** The simulated time within which the run must finish, in ms. */
  readonly limitMs: number
}

/** The machine that runs the test body. No faults are injected into this machine. */
const observer = 'observer'
const diskBytes = 10_000_000_000
/** The mean time for which a user's program runs before the simulation kills it, in ms. */
const meanLifeMs = 10_000
/** The polling interval of `until`, in ms. */
const pollMs = 10

/** Maps a kind of broker fault to the equivalent client fault. Enabling the first enables both. */
const clientFaultOf: Partial<Record<FaultKind, ClientFaultKind>> = {
  cutConnection: 'cut',
  blockOneWay: 'block',
  isolate: 'isolate',
  clog: 'clog',
  freeze: 'freeze',
}

/**
 * Picks random fault settings that inject a fault every few seconds. Unless the caller listed the
 * fault kinds, some kinds are switched off at random. Each remaining kind then occurs more often,
 * which makes particular combinations of faults more likely.
 */
function settingsOf(random: Random, asked: readonly FaultKind[] | undefined): FaultSettings {
  const faults = asked ?? faultKinds
  const weightOf = (kind: FaultKind): number => {
    if (!faults.includes(kind)) return 0
    if (asked !== undefined) return 1
    return random.chance(0.3) ? 0 : 0.1 + random.float()
  }
  const weights = Object.fromEntries(faultKinds.map(kind => [kind, weightOf(kind)]))
  const settings: FaultSettings = {
    meanFaultMs: 1_000 + random.below(9_000),
    maxFaultMs: 1_000 + random.below(15_000),
    meanClientFaultMs: random.pick([3_000, 20_000]),
    clientFaults: faults.flatMap(kind => clientFaultOf[kind] ?? []),
    weights: weights as FaultSettings['weights'],
    cutProbabilities: { ack: 0, deletion: 0, election: 0, join: 0 },
  }
  // Bit flips and faults that lose data never occur in the same run, see `withBitFlips`.
  const isOnlyFlip = faults.every(kind => kind === 'flipBit')
  const bitsFlip = faults.includes('flipBit') && (isOnlyFlip || random.chance(0.2))
  if (bitsFlip) return withBitFlips(settings)
  return { ...settings, weights: { ...settings.weights, flipBit: 0 } }
}

/** One simulated run: its brokers, the programs that use them, and its virtual time. */
export class Simulation {
  /** The seed of this run. Use it to seed your own random number generators. */
  readonly seed: number
  /** @private Set if the run has ended while a real call was blocked. */
  stuckCall: string | undefined
  readonly #options: RunOptions
  readonly #world: SimWorld
  readonly #cluster: SimCluster
  readonly #nemesis: Nemesis
  readonly #settings: FaultSettings
  readonly #programs: ProgramMachine[] = []
  readonly #clientNemeses: ClientNemesis[] = []
  readonly #failures: unknown[] = []
  readonly #guard: ReplayGuard
  /** Runs the test body. */
  readonly #process: GuardedProcess
  #isHealed: boolean
  #run: RunFaults | undefined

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
    this.#guard = new ReplayGuard(world)
    this.#process = this.#guard.start(world.node(observer), 'the test')
    this.#process.owner.client = this.client()
    const random = world.random('harm')
    this.#settings = settingsOf(random.fork('settings'), faults)
    const schedule = randomFaultSchedule(random, {
      settings: this.#settings,
      brokerIds,
      clients: [],
      durationMs: limitMs,
    })
    const conditions = { lossProbability: 0, meanExtraFlushMs: brokerIds.map(() => 0.5) }
    this.#nemesis = new Nemesis(this.#cluster, conditions, schedule)
  }

  /** A clock that shows simulated time. Injected faults do not affect it. */
  get clock(): Clock {
    return this.#process.env.clock
  }

  /** @private The hash of all events so far, which is the same in each run of a seed. */
  get traceHash(): string {
    return this.#world.trace.hash
  }

  /** @private Call it before `run`. Without `isAimed`, the result stays empty. */
  follow(
    aim: RunPlan['aim'],
    replay: RunPlan['replay'],
    isAimed: boolean,
    plan: Pick<RunPlan, 'locks' | 'realError'> = { locks: this.#guard.locks, realError: undefined },
  ): RunFaults {
    const { seed, faults = faultKinds } = this.#options
    const kinds: AimedKind[] = this.#mayKillPrograms ? ['kill'] : []
    if (faults.includes('freeze')) kinds.push('pause')
    if (faults.includes('clog')) kinds.push('delay')
    if (plan.realError) kinds.push('fail')
    const run = new RunFaults({ ...plan, seed, kinds, aim, replay }, this.#world.scheduler)
    this.#guard.locks = plan.locks
    this.#guard.onBlocked = () => this.#run?.busy(tickMs)
    if (isAimed) this.#run = run
    return run
  }

  /** Creates a client that runs on a machine into which no faults are injected. */
  client(options: ClientOptions = {}): Kafka {
    return new Kafka({ ...options, brokers: this.#brokers, env: this.#process.env })
  }

  /**
   * Awaits real I/O, such as a file read. Virtual time is paused meanwhile. Prefer a function: it
   * runs with Node's real timers and clocks. In a program, it is that program's `real`.
   */
  real<T>(work: Promise<T> | (() => Promise<T>)): Promise<T> {
    return (owners.getStore()?.real ?? this.#process.real)(work)
  }

  /**
   * Runs a program on its own machine. Until `heal` is called, the program is randomly killed and
   * restarted, disconnected and paused. Variables that are declared outside the `start` function
   * survive restarts, so they can stand in for a database.
   */
  program(name: string, start: StartProgram): void {
    if (
      name === observer ||
      name.startsWith('broker-') ||
      this.#programs.some(p => p.name === name)
    ) {
      throw new ConfigError(`program: the name ${name} is reserved or already in use`)
    }
    const [world, run] = [this.#world, this.#run]
    run?.addProgram()
    const program = new ProgramMachine({
      world,
      guard: this.#guard,
      name,
      brokers: this.#brokers,
      start,
      meanLifeMs: this.#isHealed || !this.#mayKillPrograms ? undefined : meanLifeMs,
      run,
      expire: (groupId, memberId) => this.#expire(groupId, memberId),
      onFailure: error => this.#failures.push(error),
    })
    this.#programs.push(program)
    if (this.#isHealed) return
    const { brokerIds } = this.#cluster
    const { clientFaults } = randomFaultSchedule(world.random(`harm/${name}`), {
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
    const prefix = `client.${this.#programs.length}`
    nemesis.start((i, { kind }) => run?.admits(`${prefix}.${i}`, `${name} had the fault ${kind}`))
  }

  /**
   * Ends all faults. Those at random times end immediately, and aimed ones when the programs are
   * idle. Resolves when all brokers are ready, and interrupted work has run again.
   */
  async heal(): Promise<void> {
    this.#isHealed = true
    for (const nemesis of this.#clientNemeses) nemesis.stop()
    this.#nemesis.heal()
    for (const program of this.#programs) program.heal()
    await this.until(() => this.#cluster.isReady())
    if (this.#run && this.#programs.length === 0) this.#run.phase = 'healed'
    if (this.#run && this.#run.phase !== 'healed') await this.#run.drain(this.clock)
  }

  /** Resolves once `holds` returns true. Rejects after `timeout`, by default `2m`. */
  async until(
    holds: () => boolean | Promise<boolean>,
    timeout: number | string = '2m',
  ): Promise<void> {
    const endMs = this.#countedMs + checkedDurationMs(timeout)
    for (let result = holds(), waitMs = pollMs; !(await result); result = holds()) {
      if (this.#countedMs >= endMs) throw new Error(`condition not met within ${timeout}: ${holds}`)
      await this.clock.sleep(waitMs)
      // A query costs real time, so it is repeated less often while no handler runs.
      const backsOff = result instanceof Promise && this.#run?.programCount
      waitMs = backsOff && this.#run?.running.size === 0 ? Math.min(waitMs * 1.02, 500) : pollMs
    }
  }

  /** Runs `body` to completion. Rejects as soon as `body`, a user program or a broker fails. */
  async run(body: (simulation: Simulation) => Promise<void>): Promise<void> {
    const { scheduler } = this.#world
    for (const id of this.#cluster.brokerIds) this.#cluster.start(id)
    await scheduler.settle(this.until(() => this.#cluster.isReady()))
    const admits = (i: number, { kind, victim }: Fault) =>
      this.#run?.admits(`broker.${i}`, `broker ${victim} had the fault ${kind}`)
    if (!this.#isHealed) this.#nemesis.start(admits)
    let isOver = false
    using _globals = replaceGlobals()
    scheduler.onIntrusion = () => this.#guard.requireEvent()
    const started = Promise.withResolvers<void>()
    this.clock.setTimer(0, () => started.resolve(body(this)))
    const running = started.promise.finally(() => {
      this.#guard.requireEvent()
      isOver = true
    })
    running.catch(() => {})
    const { limitMs } = this.#options
    const [isDone, endMs] = [() => isOver || this.#failure !== undefined, this.#countedMs + limitMs]
    do await scheduler.runUntilTrue(isDone, endMs - this.#countedMs)
    while (!isDone() && endMs - this.#countedMs >= 1)
    const [failure, hasFinished] = [this.#failure, isOver]
    for (const node of this.#world.nodes) node.crash()
    this.stuckCall = this.#guard.close()
    await this.#guard.locks.endRun()
    if (failure !== undefined) throw failure.error
    if (!hasFinished)
      throw new Error(`the run did not finish within ${limitMs} ms of simulated time`)
    await running
  }

  #expire(groupId: string, memberId: string): void {
    this.clock.setTimer(1_000, async () => {
      await using admin = this.client().admin()
      // If this fails, the session times out as usual.
      await admin.removeMembers({ groupId, members: [{ memberId }] }).catch(() => {})
    })
  }

  /** The time that counts for limits. */
  get #countedMs(): number {
    return this.#world.scheduler.nowMs - (this.#run?.addedMs ?? 0)
  }

  /** Whether the injected faults include killing the user's programs (see `program`). */
  get #mayKillPrograms(): boolean {
    const { faults = faultKinds } = this.#options
    return faults.includes('killProcess') || faults.includes('cutPower')
  }

  get #failure(): { readonly error: unknown } | undefined {
    const { failure } = this.#guard
    if (failure !== undefined) return { error: failure }
    if (this.#failures.length > 0) return { error: this.#failures[0] }
    return this.#cluster.failures[0]
  }

  get #brokers(): string[] {
    return this.#cluster.brokerIds.map(id => addressText(this.#cluster.address(id)))
  }
}
