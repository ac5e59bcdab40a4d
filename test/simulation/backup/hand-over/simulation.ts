// Deploys a single instance with `restoreIfEmpty` again and again under load, on a platform that
// overlaps and cancels deploys and kills, freezes and cuts off machines, with a slow store.
// For every tenth seed the store is a folder on NFS, which answers from a cache and gets unmounted.
//
// LEASE-2 after faults end, one of the instances that are left serves

import { present, type Random, seededRandom } from '@klamm/base'
import type { Clock, ObjectStore } from '@klamm/base/env'
import { type SimNode, SimObjectStore, SimWorld } from '@klamm/sim'
import type { RunResult } from '../../seeds.ts'
import { demand } from '../../violation.ts'
import { faultOf, scenarioOf } from '../scenario.ts'
import { Callers, readStored } from './callers.ts'
import { HandOverChecker } from './checker.ts'
import { Instance, type Site } from './instance.ts'
import { MountedStore } from './mounted-store.ts'

export interface HandOverResult extends RunResult {
  readonly handOvers: number
  /** Hand-overs by a lease that ran out. */
  readonly seizures: number
  readonly comebacks: number
}

const leaseMs = 4_000
const maxInstances = 3
/** A deploy takes longer than the faults of the other simulations. */
const stretch = 4
const healedMs = 30 * leaseMs

/** With only these, and a store that is merely slow, no lease may run out. */
const orderly = ['deploy', 'deploy', 'deployTwo', 'stopOld', 'stopOld', 'cancel'] as const
/** The application's own mistakes, with which no lease may run out either. */
const mistakes = ['crashLoop', 'exit', 'oneOff'] as const
const faults = ['kill', 'killNew', 'restart', 'freeze', 'cutOff', 'storeFault'] as const
const mountFaults = ['unmount', 'deployUnmounted', 'deployUnmounted'] as const
type Action = (typeof orderly | typeof mistakes | typeof faults | typeof mountFaults)[number]

export async function simulateHandOvers(
  seed: number,
  durationMs = 10_000,
  withText = false,
): Promise<HandOverResult> {
  const platform = new Platform(seed, withText)
  const { world, checker, instances } = platform
  const failure = await platform.run(stretch * durationMs).then(
    () => undefined,
    (error: Error) => error,
  )
  return {
    failure,
    traceHash: world.trace.hash,
    trace: world.trace.lines(),
    handOvers: checker.handOvers,
    seizures: checker.seizures.length,
    comebacks: instances.reduce((sum, each) => sum + each.comebacks, 0),
  }
}

class Platform {
  readonly world: SimWorld
  readonly instances: Instance[] = []
  readonly checker = new HandOverChecker(this.instances)
  readonly #random: Random
  readonly #site: Site
  readonly #callers = new Map<Instance, { readonly callers: Callers; readonly node: SimNode }>()
  readonly #isOrderly: boolean
  /** The machines that lack the backup's folder. */
  readonly #unmounted = new Set<string>()
  /** The time that a request or its response takes at most, while nothing else is wrong. */
  readonly #delayMs: number
  /** A build that throws once it is ready, and how often it is started again. */
  #crashLoop: { readonly instance: Instance | undefined; readonly restarts: number } | undefined
  #bug: { readonly error: unknown } | undefined

  constructor(seed: number, withText: boolean) {
    const world = new SimWorld({ seed, trace: { keepLines: withText ? 1_000_000 : 0 } })
    const { scheduler } = world
    const bucket = new SimObjectStore(scheduler, world.random('objects'))
    this.world = world
    this.#random = seededRandom(`hand-over ${seed}`)
    this.#isOrderly = this.#random.chance(0.3)
    this.#delayMs = this.#random.pick([5, 30, 100])
    const { sizes } = scenarioOf(seed).settings
    const backup = {
      intervalMs: this.#random.pick([500, 2_000, 60_000]),
      retentionMs: this.#random.pick([8_000, 600_000]),
      sizes: { ...sizes, objectBytes: 20_000, extentBytes: this.#random.pick([2_000, 1_000_000]) },
    }
    const storeOf = seed % 10 === 0 ? this.#mount : undefined
    this.#site = { bucket, leaseMs, backup, storeOf, onBug: this.#onBug }
    bucket.setFaults({ delayMs: this.#delayMs })
    bucket.onChange = change => {
      const offsetMs = change.by === '' ? 0 : world.node(change.by).wallMs - scheduler.nowMs
      this.checker.storeChanged(change, scheduler.nowMs, offsetMs)
    }
  }

  async run(durationMs: number): Promise<void> {
    const { scheduler } = this.world
    const random = this.#random
    const harms = [...faults, ...(this.#site.storeOf ? mountFaults : [])]
    const actions: readonly Action[] = [...orderly, ...mistakes, ...(this.#isOrderly ? [] : harms)]
    this.#act(random.pick(['deploy', 'deploy', 'deployTwo']))
    while (scheduler.nowMs < durationMs) {
      await this.#runUntil(() => false, random.below(leaseMs))
      if (this.#alive.length === 0) this.#act(random.pick(['deploy', 'restart']))
      else this.#act(random.pick(actions))
    }
    const last = await this.#heal()
    for (const { node } of this.#callers.values()) node.crash('process')
    const jobIds = this.checker.writes.filter(({ kind }) => kind === 'job').map(({ id }) => id)
    const reading = readStored(this.world.node('reader').start(), last, jobIds)
    this.checker.check(await scheduler.settle(reading, healedMs))
    const wasKilled = this.instances.some(({ state }) => state === 'killed')
    const isForced = this.#isOrderly && !wasKilled && this.checker.seizures.length > 0
    demand('LEASE-1', !isForced, () => 'a lease ran out although its holder was well')
  }

  /** Resolves with the instance that serves in the end. */
  async #heal(): Promise<Instance> {
    const { bucket } = this.#site
    this.#crashLoop = undefined
    bucket.setFaults()
    bucket.unreachableFrom.clear()
    this.#unmounted.clear()
    for (const { callers } of this.#callers.values()) callers.isStopped = true
    // Until then a start may fail, or a request of the faulty time may arrive.
    await this.#runUntil(() => false, 3 * leaseMs)
    if (this.#alive.every(({ state }) => state === 'closing')) this.#act('deploy')
    const isSettled = (): boolean =>
      this.#alive.every(({ state }) => state === 'running') &&
      this.#alive.some(each => each.isServing) &&
      this.#alive.every(each => each.isServing || each.single.refusal === 'handedOver')
    let steadyMs = 0
    const isSteady = (): boolean => {
      if (!isSettled()) steadyMs = this.world.scheduler.nowMs + leaseMs
      return this.world.scheduler.nowMs > steadyMs && steadyMs > 0
    }
    steadyMs = this.world.scheduler.nowMs + leaseMs
    demand('LEASE-2', await this.#runUntil(isSteady, healedMs), () => {
      return this.#alive
        .map(({ node, state, single }) => `${node.name} ${state}: ${single.reason}`)
        .join('; ')
    })
    return present(
      this.#alive.find(each => each.isServing),
      'an instance serves',
    )
  }

  get #alive(): Instance[] {
    return this.instances.filter(each => each.isAlive)
  }

  #runUntil(isDone: () => boolean, limitMs: number): Promise<boolean> {
    return this.world.scheduler.runUntilTrue(() => {
      if (this.#bug !== undefined) throw this.#bug.error
      this.checker.afterEvent(this.instances)
      // The application ends with its process.
      for (const [instance, { node }] of this.#callers) {
        if (instance.isAlive) continue
        node.crash('process')
        this.#callers.delete(instance)
      }
      this.#continueCrashLoop()
      return isDone()
    }, limitMs)
  }

  #continueCrashLoop(): void {
    const { instance, restarts = 0 } = this.#crashLoop ?? {}
    if (instance?.isServing) instance.exit(2 * leaseMs)
    if (instance === undefined || instance.node.isUp || restarts === 0) return
    const machine = this.#random.chance(0.5) ? instance.node : undefined
    this.#crashLoop = { instance: this.#start(machine), restarts: restarts - 1 }
  }

  #act(action: Action): void {
    const [random, alive, { bucket }] = [this.#random, this.#alive, this.#site]
    const { scheduler, trace } = this.world
    trace.event(scheduler.nowMs, 'platform', action, '')
    const forMs = random.below(3 * leaseMs)
    if (action === 'deploy') this.#start()
    else if (action === 'deployTwo') for (const _ of [1, 2]) this.#start()
    else if (action === 'crashLoop') this.#crashLoop = { instance: this.#start(), restarts: 2 }
    else if (action === 'exit') random.pick(alive).exit(2 * leaseMs)
    else if (action === 'oneOff') this.#start(undefined, { oneOff: 'the platform' })
    else if (action === 'restart') {
      this.#start(this.instances.findLast(({ node }) => !node.isUp)?.node)
    } else if (action === 'stopOld') {
      if (alive.length > 1 || random.chance(0.3)) this.#terminate(alive[0])
    } else if (action === 'cancel') this.#terminate(alive.at(-1))
    else if (action === 'kill') random.pick(alive).kill()
    else if (action === 'killNew') {
      const instance = this.#start()
      scheduler.after(forMs / 4, () => instance?.kill())
    } else if (action === 'freeze') random.pick(alive).node.freeze(forMs)
    else if (action === 'unmount' || action === 'deployUnmounted') {
      const isNew = action === 'deployUnmounted'
      const name = isNew ? this.#nextName : random.pick(alive).node.name
      this.#unmounted.add(name)
      scheduler.after(forMs, () => this.#unmounted.delete(name))
      if (isNew) this.#start()
    } else if (action === 'cutOff') {
      const { name } = random.pick(alive).node
      bucket.unreachableFrom.add(name)
      scheduler.after(forMs, () => bucket.unreachableFrom.delete(name))
    } else {
      bucket.setFaults({ delayMs: this.#delayMs, ...faultOf(random, 0).faults })
      scheduler.after(forMs, () => bucket.setFaults({ delayMs: this.#delayMs }))
    }
  }

  #terminate(instance: Instance | undefined): void {
    if (instance?.state !== 'starting' || !this.#isOrderly) instance?.terminate(2 * leaseMs)
  }

  /** Without a machine, on a new one, whose clock is up to an hour wrong. */
  #start(machine?: SimNode, takeOver?: Instance['takeOver']): Instance | undefined {
    if (this.#alive.length >= maxInstances) return undefined
    const name = this.#nextName
    const node = machine ?? this.world.node(name)
    if (machine === undefined) node.setWallOffset(this.#random.pick([0, -1, 1]) * 3_600_000)
    const instance = new Instance(this.#site, node, takeOver)
    this.instances.push(instance)
    const app = this.world.node(`callers-of-${name}`)
    const callers = new Callers(app.start(), instance, write => this.checker.writes.push(write))
    this.#callers.set(instance, { callers, node: app })
    callers.run().catch(this.#onBug)
    return instance
  }

  get #nextName(): string {
    return `instance-${this.instances.length + 1}`
  }

  readonly #mount = (clock: Clock, machine: string): ObjectStore => {
    const local = new SimObjectStore(this.world.scheduler, this.world.random(`disk of ${machine}`))
    const isMounted = (): boolean => !this.#unmounted.has(machine)
    const server = this.#site.bucket.view(clock, machine)
    return new MountedStore(server, local.view(clock), clock, isMounted)
  }

  readonly #onBug = (error: unknown): void => {
    this.#bug ??= { error }
  }
}
