// Runs one scenario. Copies of a service's disks start beside it, with its secret and its backup
// URL, but with their own `join` and a short retention. Afterwards the service's own disks move.
//
// COPY-3 disks that have moved serve again, and continue their backup

import { ConfigError } from '@klamm/base/env'
import { openBroker } from '@klamm/broker'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import type { DiskImage } from '../../../packages/sim/src/disk.ts'
import { Fleet } from '../elastic/fleet.ts'
import { Load } from '../elastic/load.ts'
import { scenarioOf as elasticScenarioOf } from '../elastic/scenario.ts'
import { configOf } from '../elastic/simulation.ts'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'
import { Checker, copyPrefix } from './checker.ts'
import type { Scenario } from './scenario.ts'

export interface CopiesResult extends RunResult {
  readonly jobs: number
  /** The starts of copies that failed. */
  readonly refusals: number
  /** 1 if the originals took their backup back from the copies. */
  readonly takeBacks: number
}

const limitMs = 90_000
const pollMs = 250
/** Longer than the wait for an answer through the backup. */
const copyRunMs = 8_000
const tiered = { 'remote.storage.enable': 'true', 'local.retention.ms': '1000' }

export async function simulateCopies(scenario: Scenario, withText = false): Promise<CopiesResult> {
  const world = new SimWorld({
    seed: scenario.seed,
    trace: { keepLines: withText ? 2_000_000 : 0 },
    disk: { capacityBytes: 1_000_000_000 },
  })
  const run = new Run(world, scenario)
  const failure = await run.go().then(
    () => undefined,
    (error: Error) => error,
  )
  return { failure, traceHash: world.trace.hash, trace: world.trace.lines(), ...run.counts }
}

class Run {
  readonly #world: SimWorld
  readonly #scenario: Scenario
  readonly #bucket: SimObjectStore
  readonly #checker: Checker
  readonly #originals: Fleet
  readonly #copies: Fleet
  readonly #moved: Fleet
  readonly #load: Load
  readonly #operator
  #copyLoad: Load | undefined

  constructor(world: SimWorld, scenario: Scenario) {
    this.#world = world
    this.#scenario = scenario
    this.#bucket = new SimObjectStore(world.scheduler, world.random('objects'))
    this.#checker = new Checker(this.#bucket)
    this.#originals = this.#fleet('production-', true)
    this.#copies = this.#fleet(copyPrefix, scenario.hasSameNames)
    this.#moved = this.#fleet('moved-', scenario.move === 'snapshot')
    this.#load = new Load(this.#originals, tiered)
    this.#operator = world.node('operator').start()
  }

  get counts(): Omit<CopiesResult, keyof RunResult> {
    const takeBacks = Math.min(1, this.#checker.ofCopies.size)
    return { jobs: this.#load.counts.jobs, refusals: this.#copies.failures.length, takeBacks }
  }

  async go(): Promise<void> {
    const [originals, load] = [this.#originals, this.#load]
    const { isCold, isIdle, ageMs, copied } = this.#scenario
    const all = originals.brokerIds
    for (const _ of all) originals.add()
    load.start(error => originals.failures.push(error))
    await this.#until('JOIN-4', 'no job is added', () => load.counts.jobs > 8)
    if (isIdle) await this.#done('JOIN-4', load.stop()).then(() => this.#runFor(6_000))
    if (isCold) await this.#end(originals, all, 'stop')
    const images = imagesOf(originals, copied)
    for (const slot of all) originals.start(slot)
    await this.#runFor(ageMs)
    await this.#runCopies(images)
    await this.#done('COPY-1', load.stop())
    await this.#checkBackup(originals, 'COPY-2')
    await this.#done('COPY-1', load.checkRecords())
    await this.#until(
      'COPY-1',
      'acknowledged jobs did not run',
      () => load.unhandledJobs.length === 0,
    )
    await this.#move()
  }

  async #runCopies(images: ReadonlyMap<number, DiskImage>): Promise<void> {
    const [originals, copies] = [this.#originals, this.#copies]
    const { scheduler, network } = this.#world
    const { away, absence, awayMs, starts, copied, size, isCold, ageMs } = this.#scenario
    const isFresh = isCold && ageMs === 0
    const isSilent = away.length > size / 2 && absence !== 'partition'
    const isOutdated = ageMs > 0 && !this.#scenario.isIdle && !this.#scenario.hasSameNames
    this.#checker.mayCopiesWrite = isFresh || (isSilent && !isOutdated)
    if (absence !== 'partition') await this.#end(originals, away, absence)
    else if (away.length > 0) network.partition([originals, copies].map(namesOf))
    scheduler.after(awayMs, () => {
      network.heal()
      for (const slot of away) originals.start(slot)
    })
    startFrom(copies, images)
    await this.#runFor(copyRunMs)
    if (away.length === 0 && !isFresh)
      demand('COPY-1', reportsCopy(originals), () => 'no original reports the copy')
    for (let start = 1; start < starts; start++) {
      await this.#end(copies, copied, 'crash')
      for (const slot of copied) copies.start(slot)
      await this.#runFor(copyRunMs)
    }
    await this.#runFor(awayMs)
  }

  async #move(): Promise<void> {
    const [originals, moved] = [this.#originals, this.#moved]
    const { move } = this.#scenario
    const all = originals.brokerIds
    // Copies that were refused before they opened would compete for the backup of a lost cluster.
    for (const slot of this.#scenario.copied) this.#copies.remove(slot, 'process')
    const older = imagesOf(originals, all)
    await this.#done('COPY-3', this.#load.fill(1))
    await this.#runFor(2_000)
    await this.#end(originals, all, move === 'stop' ? 'stop' : 'crash')
    startFrom(moved, move === 'snapshot' ? older : imagesOf(originals, all))
    const load = new Load(moved)
    await this.#done('COPY-3', load.fill(1))
    await this.#checkBackup(moved, 'COPY-3')
    await this.#done('COPY-3', load.checkRecords())
    demand('COPY-3', !reportsCopy(moved), () => 'a disk that has moved is reported as a copy')
  }

  async #checkBackup(fleet: Fleet, invariant: string): Promise<void> {
    const status = () => fleet.controller?.report().backup
    const problem = () => `the backup is not current: ${JSON.stringify(status())}`
    await this.#until(
      invariant,
      'not all serve',
      () => fleet.brokers.filter(each => each.isServing).length === this.#scenario.size,
    )
    await this.#runFor(3_000)
    await this.#until(invariant, problem, () => {
      const { pointMs, problem, incomplete } = status() ?? {}
      return pointMs !== undefined && (problem ?? incomplete) === undefined
    })
    const reportedMs = Math.floor(status()?.pointMs ?? 0)
    const store = this.#bucket.view(this.#operator.clock)
    const pointMs = await this.#done(invariant, this.#checker.checkNewestPoint(store))
    demand(
      invariant,
      pointMs >= reportedMs,
      () => 'a restore takes an older point than the reported one',
    )
  }

  #fleet(prefix: string, hasUsualNames: boolean): Fleet {
    const { seed, size, join } = this.#scenario
    const slots = [1, 2, 3].slice(0, size)
    const scenario = {
      ...elasticScenarioOf(seed, 0),
      slots,
      join,
      expect: size,
      dataBrokers: 3,
      dnsLagMs: 200,
    }
    const config = new Map([...configOf(scenario), ['log.retention.check.interval.ms', '1000']])
    // The stored addresses are in use from the start only after a snapshot of the metadata.
    if (seed % 2 === 0) config.set('metadata.log.max.record.bytes.between.snapshots', '2000')
    config.delete('klamm.autopilot.replace.after.ms')
    const backup = { intervalMs: 1_000, retentionMs: prefix === copyPrefix ? 2_000 : 600_000 }
    return new Fleet(this.#world, scenario, config, {
      prefix,
      openBroker: (env, options, { name }) => {
        const peers = this.#checker.watched(env.peers, prefix)
        const objects = this.#bucket.view(env.clock, name)
        const place = { id: name, name: hasUsualNames ? name.slice(prefix.length) : name }
        return openBroker({ ...env, peers, objects }, { ...options, backup, place })
      },
    })
  }

  async #end(fleet: Fleet, slots: readonly number[], how: 'stop' | 'crash'): Promise<void> {
    if (how === 'stop')
      await this.#done('JOIN-4', Promise.all(slots.map(slot => fleet.stop(slot, 3_000))))
    for (const slot of slots) if (fleet.node(slot).isUp) fleet.crash(slot, 'process')
  }

  async #done<T>(invariant: string, work: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([work]).then(() => {
      isSettled = true
    })
    await this.#until(invariant, 'a call does not end', () => isSettled)
    return await work
  }

  async #until(
    invariant: string,
    problem: string | (() => string),
    isDone: () => boolean,
  ): Promise<void> {
    for (let waitedMs = 0; !isDone(); waitedMs += pollMs) {
      demand(invariant, waitedMs < limitMs, typeof problem === 'string' ? () => problem : problem)
      await this.#runFor(pollMs)
    }
  }

  async #runFor(durationMs: number): Promise<void> {
    for (let ms = 0; ms < durationMs; ms += pollMs) {
      await this.#world.scheduler.runFor(pollMs)
      const bugs = this.#copies.failures.filter(error => !(error instanceof ConfigError))
      const [failure] = [
        ...this.#checker.violations,
        ...this.#originals.failures,
        ...this.#moved.failures,
        ...bugs,
      ]
      if (failure !== undefined) throw failure
      if (this.#copyLoad !== undefined || !isOnItsOwn(this.#copies)) continue
      this.#copyLoad = new Load(this.#copies)
      this.#copyLoad.start(() => {})
    }
  }
}

export function imagesOf(fleet: Fleet, slots: readonly number[]): Map<number, DiskImage> {
  return new Map(slots.map(slot => [slot, fleet.node(slot).disk.image()]))
}

export function startFrom(fleet: Fleet, images: ReadonlyMap<number, DiskImage>): void {
  for (const [slot, image] of images) {
    fleet.node(slot).disk.restore(image)
    fleet.instances.set(slot, { slot, identity: undefined, listed: undefined, process: undefined })
    fleet.start(slot)
  }
}

export function namesOf(fleet: Fleet): string[] {
  return [...fleet.brokerIds.map(slot => fleet.node(slot).name), `${fleet.site.prefix}application`]
}

function reportsCopy({ instances }: Fleet): boolean {
  return [...instances.values()].some(({ process }) =>
    (process?.membership.warning ?? process?.broker?.report().backup?.refusedCopy)?.includes(
      'copy',
    ),
  )
}

/** Whether its metadata no longer sends clients to another environment. */
function isOnItsOwn({ controller, site }: Fleet): boolean {
  const brokers = [...(controller?.quorum.image.cluster.brokers.values() ?? [])]
  const isOwn = ({ host }: { readonly host: string }): boolean => host.startsWith(site.prefix)
  return brokers.length > 0 && brokers.every(each => each.fenced || each.endpoints.some(isOwn))
}
