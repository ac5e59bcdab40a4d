// Empty instances with `backup.restoreIfEmpty` start after a cluster has ended, or while they are
// cut off from it.
//
// LEASE-5 they restore only if no broker answers, and the old cluster then acknowledges nothing
// LEASE-6 after the loss of all disks the service returns, with its last point and three replicas
// LEASE-7 a cluster whose lease has vanished acknowledges nothing
// LEASE-8 an instance without `join` does not start on the backup of a cluster, running or not
// REC-9   a broker without records is not recovered

import { assert, type Random, seededRandom } from '@klamm/base'
import {
  addressText,
  type Clock,
  ConfigError,
  type ObjectStore,
  ObjectStoreError,
} from '@klamm/base/env'
import { openBroker } from '@klamm/broker'
import { ClusterLease, ClusterRestore } from '@klamm/broker/lease'
import { Kafka, string } from '@klamm/client'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { ClusterNetwork } from '../../../packages/node/src/join/cluster-network.ts'
import { Instance } from '../backup/hand-over/instance.ts'
import { Fleet, peerPort, type Site } from '../elastic/fleet.ts'
import { scenarioOf } from '../elastic/scenario.ts'
import { configOf } from '../elastic/simulation.ts'
import type { RunResult } from '../seeds.ts'
import { demand } from '../violation.ts'

/**
 * - `lost`: all disks are lost, twice, and the instance that restores may crash.
 * - `cutOff`: the old cluster lives, also through an outage of the store.
 * - `unleased`: likewise, but it lacks the option.
 * - `isolated`: it reaches neither the new instances nor the store.
 * - `survivor`: one broker loses the store. Later it alone is left, restarts, and is cut off.
 * - `rivals`: it has ended, and two sets of instances that cannot see each other start together.
 * - `unmounted`: the old cluster twice sees an empty directory instead of the store.
 * - `alone`: instances without `join` start beside it.
 * - `standby`: only a broker without replicas is left.
 * - `interrupted`: the instance that has restored is replaced before the others have their copies.
 */
export const disasters = [
  'lost',
  'cutOff',
  'unleased',
  'isolated',
  'rivals',
  'survivor',
  'unmounted',
  'alone',
  'standby',
  'interrupted',
] as const
export type Disaster = (typeof disasters)[number]

const leaseMs = 4_000
const slots = [1, 2, 3]
const topic = 'orders'

interface Service {
  readonly fleet: Fleet
  readonly kafka: Kafka
  /** The acknowledged records, with the times at which they were sent. */
  readonly acked: { readonly value: string; readonly sentMs: number }[]
}

export async function simulateSelfRestore(
  seed: number,
  disaster: Disaster = seededRandom(`disaster ${seed}`).pick(disasters),
  withText = false,
): Promise<RunResult & { readonly restores: number }> {
  const trace = { keepLines: withText ? 2_000_000 : 0 }
  const world = new SimWorld({ seed, trace, disk: { capacityBytes: 1_000_000_000 } })
  const run = new Run(world, seed)
  const failure = await run.go(disaster).then(
    () => undefined,
    (error: Error) => error,
  )
  const restores = run.takeOversMs.length
  return { failure, restores, traceHash: world.trace.hash, trace: world.trace.lines() }
}

class Run {
  /** When a restore stored its first point. */
  readonly takeOversMs: number[] = []
  readonly #world: SimWorld
  readonly #seed: number
  readonly #random: Random
  readonly #bucket: SimObjectStore
  readonly #fleets: Fleet[] = []
  /** What the old cluster sees instead of the bucket, if anything. */
  #mountPoint: SimObjectStore | undefined
  #isDirectory = false
  #copiesSlowly = false
  /** By the prefix of their fleet. */
  readonly #leases = new Map<string, ClusterLease[]>()

  constructor(world: SimWorld, seed: number) {
    this.#world = world
    this.#seed = seed
    this.#random = world.random('disaster')
    this.#bucket = new SimObjectStore(world.scheduler, world.random('objects'))
    this.#bucket.onChange = ({ key, bytes }) => {
      if (bytes && /points\/\d+-0+-/.test(key)) this.takeOversMs.push(world.scheduler.nowMs)
    }
  }

  async go(disaster: Disaster): Promise<void> {
    this.#isDirectory = disaster === 'unmounted' || this.#seed % 2 === 0
    this.#copiesSlowly = disaster === 'interrupted'
    const old = this.#start(
      'old-',
      disaster !== 'unleased',
      disaster === 'standby' ? [...slots, 4] : slots,
    )
    await this.#checkServes(old, [])
    const saved = await this.#save(old)
    switch (disaster) {
      case 'lost':
        await this.#loseDisks(old, saved)
        return await this.#loseDisks(old, [...saved, ...(await this.#save(old))])
      case 'cutOff':
      case 'unleased':
        return await this.#cutOff(old, saved)
      case 'isolated':
        return await this.#isolate(old, saved)
      case 'survivor':
        return await this.#survive(old, saved)
      case 'rivals':
        return await this.#race(old, saved)
      case 'unmounted':
        return await this.#unmount(old, saved)
      case 'alone':
        return await this.#startAlone(old, saved)
      case 'standby':
        return await this.#leaveStandby(old, saved)
      case 'interrupted':
        return await this.#interrupt(old, saved)
    }
  }

  async #loseDisks(service: Service, saved: readonly string[]): Promise<void> {
    const { fleet } = service
    const random = this.#random
    const before = this.takeOversMs.length
    fleet.remove(1, 'process')
    fleet.remove(2, 'process')
    // A replacement may still meet the last broker.
    await this.#runFor(3_000)
    fleet.add()
    await this.#runFor(random.pick([0, 1_000]))
    fleet.remove(3, 'process')
    for (const _ of slots) fleet.add()
    if (random.below(2) === 0) {
      const isRestoring = (slot: number) =>
        fleet.instances.get(slot)?.process?.membership.waitingFor?.includes('restoring')
      await this.#until('no instance restores', () => slots.some(isRestoring), 10)
      const slot = slots.find(isRestoring) ?? 1
      await this.#runFor(random.below(300))
      fleet.crash(slot, 'power')
      fleet.start(slot)
    }
    await this.#until('nothing is restored', () => this.takeOversMs.length > before)
    service.acked.length = 0
    await this.#checkServes(service, saved)
  }

  async #cutOff(old: Service, saved: readonly string[]): Promise<void> {
    const next = this.#start('new-')
    await this.#runFor(this.#random.below(2 * leaseMs))
    this.#bucket.setFaults({ isDown: true })
    await this.#runFor(3 * leaseMs)
    this.#bucket.setFaults()
    await this.#runFor(5 * leaseMs)
    demand('LEASE-5', next.fleet.brokers.length === 0, () => 'a living cluster was replaced')
    await this.#checkServes(old, saved)
    const all = [...saved, ...(await this.#save(old))]
    for (const slot of slots) old.fleet.remove(slot, 'process')
    await this.#checkServes(next, all)
  }

  async #isolate(old: Service, saved: readonly string[]): Promise<void> {
    const next = this.#start('new-')
    const isWarned = () => this.#leases.get('old-')?.some(({ notices }) => notices.length > 0)
    demand('LEASE-5', !isWarned(), () => 'health reports a rival that does not exist')
    if (this.#seed % 2 === 1) await this.#until('health reports no rival', () => !!isWarned())
    await this.#runFor(this.#random.below(leaseMs))
    for (const slot of slots) this.#bucket.unreachableFrom.add(old.fleet.node(slot).name)
    await this.#checkServes(next, saved)
    if (this.#random.below(2) === 0) {
      for (const slot of slots) old.fleet.crash(slot, 'process')
      for (const slot of slots) old.fleet.start(slot)
    }
    this.#bucket.unreachableFrom.clear()
    await this.#runFor(3 * leaseMs)
    const late = old.acked.find(({ sentMs }) => sentMs > (this.takeOversMs[0] ?? 0))
    demand('LEASE-5', late === undefined, () => `${late?.value} was taken after the restore`)
    demand('LEASE-5', old.fleet.brokers.length === 0, () => 'the old brokers do not stop')
    await this.#loseDisks(next, [...saved, ...(await this.#save(next))])
  }

  async #survive(old: Service, saved: readonly string[]): Promise<void> {
    const { fleet, acked } = old
    const last = this.#random.pick(slots)
    const id = fleet.instances.get(last)?.process?.broker?.brokerId
    this.#bucket.unreachableFrom.add(fleet.node(last).name)
    await this.#runFor(2 * leaseMs)
    const count = acked.length
    await this.#until('a broker without the store leads', () => {
      const { brokerId, quorum } = fleet.controller ?? {}
      const leaders = quorum?.image.topics.byName(topic)?.partitions.map(({ leader }) => leader)
      return acked.length > count + 2 && ![brokerId, ...(leaders ?? [id])].includes(id)
    })
    const causes = fleet.controller?.report().demoted?.map(({ cause }) => cause)
    demand('LEASE-6', causes?.includes('backup') === true, () => `it is demoted for: ${causes}`)
    this.#bucket.unreachableFrom.clear()
    await this.#checkServes(old, saved)
    for (const slot of slots) fleet.crash(slot, 'process')
    fleet.start(last)
    const next = this.#start('new-')
    await this.#runFor(4 * leaseMs)
    demand('LEASE-5', next.fleet.brokers.length === 0, () => 'a survivor was replaced')
    fleet.remove(last, 'process')
    await this.#checkServes(next, saved)
  }

  async #race(old: Service, saved: readonly string[]): Promise<void> {
    for (const slot of slots) old.fleet.remove(slot, 'process')
    const rivals = [this.#start('a-'), this.#start('b-')]
    this.#bucket.setFaults({ delayMs: 50, lostResponseRate: 0.01, lateRate: 0.05, timeoutMs: 300 })
    await this.#runFor(3 * leaseMs)
    this.#bucket.setFaults()
    const serving = () => rivals.filter(({ acked }) => acked.length > 0)
    await this.#until('neither serves', () => serving().length > 0)
    await this.#runFor(2 * leaseMs)
    demand('LEASE-5', serving().length === 1, () => 'two clusters were restored')
    for (const each of serving()) await this.#checkServes(each, saved)
  }

  async #unmount(old: Service, saved: readonly string[]): Promise<void> {
    const { scheduler } = this.#world
    const empty = new SimObjectStore(scheduler, this.#world.random('mount point'))
    const checkSilence = (sinceMs: number): void => {
      const late = old.acked.find(({ sentMs }) => sentMs > sinceMs + leaseMs)
      demand('LEASE-7', late === undefined, () => `${late?.value} was taken without the lease`)
    }
    this.#mountPoint = empty
    const firstMs = scheduler.nowMs
    await this.#runFor(2 * leaseMs + this.#random.below(leaseMs))
    checkSilence(firstMs)
    this.#mountPoint = undefined
    await this.#checkServes(old, saved)

    const next = this.#start('new-')
    await this.#runFor(this.#random.below(2 * leaseMs))
    this.#mountPoint = empty
    const secondMs = scheduler.nowMs
    await this.#checkServes(next, saved)
    // Past the next complete read of the lease.
    await this.#runFor(this.#random.pick([0, 0, 65_000]))
    this.#mountPoint = undefined
    await this.#until('the old brokers do not stop', () => old.fleet.brokers.length === 0)
    checkSilence(Math.min(secondMs, (this.takeOversMs[0] ?? 0) - leaseMs))
  }

  async #startAlone(old: Service, saved: readonly string[]): Promise<void> {
    const onBug = (error: unknown) => void old.fleet.failures.push(error as Error)
    const site = { bucket: this.#bucket, leaseMs, backup: {}, onBug }
    let count = 10
    const checkRefusal = async (cluster: string): Promise<void> => {
      const instances = [{ oneOff: 'a test' }, {}].map(
        marks => new Instance(site, this.#world.node(`alone-${++count}`), marks),
      )
      await this.#runFor(leaseMs + this.#random.below(leaseMs))
      const states = instances.map(({ state }) => state)
      const isRefused = states.every(state => state === 'failed')
      demand('LEASE-8', isRefused, () => `beside a ${cluster} cluster, they are ${states}`)
    }
    await checkRefusal('running')
    for (const slot of slots) old.fleet.crash(slot, 'process')
    await checkRefusal('stopped')
    for (const slot of slots) old.fleet.start(slot)
    await this.#checkServes(old, saved)
  }

  async #leaveStandby(old: Service, saved: readonly string[]): Promise<void> {
    const { fleet } = old
    const brokerAt = (slot: number) => fleet.instances.get(slot)?.process?.broker
    const bare = () => [...slots, 4].find(slot => brokerAt(slot)?.quorum.lacksRecords)
    await this.#until('every broker has replicas', () => bare() !== undefined)
    const standby = bare() ?? 0
    const lost = [...slots, 4].filter(slot => slot !== standby)
    for (const slot of lost) fleet.remove(slot, 'process')
    if (this.#random.below(2) === 0) {
      fleet.crash(standby, 'process')
      fleet.start(standby)
    }
    // The voters may yet return with their disks.
    const added = fleet.add()
    await this.#runFor(5 * leaseMs)
    const advice = [brokerAt(standby)?.quorum.noController, added?.process?.membership.waitingFor]
    const wrong = advice.filter(
      text => !/stop th\w+ instance/.test(`${text}`) || text?.includes('klamm recover'),
    )
    demand('LEASE-6', wrong.length === 0, () => `the advice is: ${wrong}`)
    const admin = old.kafka.admin()
    for (const call of [
      () => admin.describeRecovery(),
      () => admin.recoverQuorum({ confirm: true }),
    ]) {
      let told: string | undefined
      void call()
        .then(() => 'success', String)
        .then(text => {
          told = text
        })
      await this.#until('klamm recover does not end', () => told !== undefined)
      const isRefused = /stop broker \d+,.*restore the backup/.test(`${told}`)
      demand('REC-9', isRefused, () => `a recovery from a standby ends with: ${told}`)
    }
    const { process } = fleet.instances.get(standby) ?? {}
    this.#mountPoint = new SimObjectStore(this.#world.scheduler, this.#world.random('no points'))
    for (const _ of lost) fleet.add()
    await this.#runFor(3 * leaseMs)
    const hasStayed = fleet.instances.get(standby)?.process === process
    demand('LEASE-6', hasStayed, () => 'the last member gives way to a backup without a point')
    this.#mountPoint = undefined
    await this.#until('nothing is restored', () => this.takeOversMs.length > 0)
    old.acked.length = 0
    await this.#checkServes(old, saved)
  }

  async #interrupt(old: Service, saved: readonly string[]): Promise<void> {
    const { fleet } = old
    // A copy of this takes some seconds.
    const ballast = Array.from({ length: 20 }, () => ({ partition: 0, value: 'b'.repeat(100_000) }))
    for (let i = 0; i < 3; i++) {
      const sent = old.kafka.producer({ compression: 'none' }).send({ topic, messages: ballast })
      void sent.catch(error => fleet.failures.push(error))
      await this.#runFor(500)
    }
    const all = [...saved, ...(await this.#save(old))]
    for (const slot of slots) fleet.remove(slot, 'process')
    for (const _ of slots) fleet.add()
    const joined = () => slots.filter(slot => fleet.instances.get(slot)?.process?.broker)
    await this.#until('nothing is restored', () => joined().length > 0, 1)
    const [restorer = 0] = joined()
    await this.#until('the others do not join', () => joined().length === slots.length, 1)
    // Before they have the metadata, before they have records, and in the middle of the copy.
    await this.#runFor([3_000, 0, 100][this.#seed % 3] ?? 0)
    const partitions = fleet.controller?.quorum.image.topics.byName(topic)?.partitions
    assert(partitions?.some(({ isr }) => isr.length === 1) !== false, 'the copy is incomplete')
    fleet.remove(restorer, 'process')
    fleet.add()
    await this.#runFor(1_000)
    old.acked.length = 0
    await this.#checkServes(old, all)
  }

  /** Resolves with the records so far, when a point has them. */
  async #save({ fleet, acked }: Service): Promise<string[]> {
    const values = acked.map(({ value }) => value)
    for (let i = 0; i < 2; i++) {
      const pointMs = () => fleet.controller?.report().backup?.pointMs ?? 0
      const beforeMs = pointMs()
      await this.#until('no point is made', () => pointMs() > beforeMs)
    }
    return values
  }

  async #checkServes({ fleet, kafka, acked }: Service, saved: readonly string[]): Promise<void> {
    const count = acked.length
    await this.#until('no record is acknowledged', () => acked.length > count + 2)
    await this.#until('the data has fewer than three replicas or voters', () => {
      const { image, status } = fleet.controller?.quorum ?? {}
      const isFull = image?.topics.byName(topic)?.partitions.every(({ isr }) => isr.length === 3)
      return isFull === true && status?.configuration.voters.length === 3
    })
    const missing = new Set([...saved, ...acked.map(({ value }) => value)])
    const all = { topics: [topic], partitions: 'all', fromBeginning: true } as const
    void (async () => {
      await using consumer = kafka.consumer({ ...all, value: string() })
      for await (const { value } of consumer.messages())
        if (missing.delete(`${value}`) && missing.size === 0) return
    })().catch(error => fleet.failures.push(error))
    await this.#until('acknowledged records are missing', () => missing.size === 0)
  }

  /** Three instances, and an application without a disk that outlives them. */
  #start(prefix: string, restores = true, machines = slots): Service {
    const { scheduler } = this.#world
    const shape = { slots: machines, expect: 3, dataBrokers: 3, dnsLagMs: 200 }
    const scenario = { ...scenarioOf(this.#seed, 0), ...shape }
    const config = new Map([...configOf(scenario), ['klamm.demotion.enable', 'true']])
    config.delete('klamm.autopilot.replace.after.ms')
    if (this.#copiesSlowly) config.set('klamm.autopilot.copy.bytes.per.second', '500000')
    const fleet = new Fleet(this.#world, scenario, config, this.#site(prefix, restores))
    // Only the first deploy of all has a permission to found a cluster. A restore needs none.
    if (this.#fleets.length > 0) fleet.bootstrapUntilMs = undefined
    this.#fleets.push(fleet)
    for (const _ of machines) fleet.add()
    fleet.bootstrapUntilMs = undefined
    const env = this.#world.node(`${prefix}application`).start()
    const join = fleet.joinHosts.map(host => ({ kind: 'tcp', host, port: peerPort }) as const)
    const network = new ClusterNetwork({ ...env, sockets: env.peers, resolve: fleet.resolve, join })
    const kafka = new Kafka({ brokers: join.map(addressText), env: { ...env, network } })
    const acked: Service['acked'] = []
    const producer = kafka.producer()
    void (async () => {
      for (let i = 0; ; i++) {
        const [value, sentMs] = [`${prefix}${i}`, scheduler.nowMs]
        const [sent] = await Promise.allSettled([producer.send({ topic, messages: [{ value }] })])
        if (sent.status === 'fulfilled') acked.push({ value, sentMs })
        await env.clock.sleep(300)
      }
    })()
    return { fleet, kafka, acked }
  }

  #site(prefix: string, restores: boolean): Site {
    const restoring: Site['restoring'] = (env, { name }, onFailure) => {
      const store = this.#store(env.clock, name)
      const options = { ...env, store, leaseMs, onFailure, zone: undefined, mayBootstrap: true }
      const lease = new ClusterLease(options)
      this.#leases.set(prefix, [...(this.#leases.get(prefix) ?? []), lease])
      return { lease, restore: new ClusterRestore(options) }
    }
    return {
      prefix,
      ...(restores && { restoring }),
      openBroker: (env, options, { name }) =>
        openBroker(
          { ...env, objects: this.#store(env.clock, name) },
          { ...options, backup: { intervalMs: 1_000 }, place: { id: name, name } },
        ),
    }
  }

  #store(clock: Clock, name: string): ObjectStore {
    const view = () =>
      ((name.startsWith('old-') && this.#mountPoint) || this.#bucket).view(clock, name)
    return {
      location: view().location,
      mayBeUnmounted: this.#isDirectory,
      put: (...args) => view().put(...args),
      putIfAbsent: (...args) => view().putIfAbsent(...args),
      get: (...args) => view().get(...args),
      list: (...args) => view().list(...args),
      delete: (...args) => view().delete(...args),
    }
  }

  async #until(problem: string, isDone: () => boolean, stepMs = 250): Promise<void> {
    for (let waitedMs = 0; !isDone(); waitedMs += stepMs) {
      demand('LEASE-6', waitedMs < 90_000, () => problem)
      await this.#runFor(stepMs)
    }
  }

  /** A start that fails on the store is repeated, as a platform would. */
  async #runFor(durationMs: number): Promise<void> {
    await this.#world.scheduler.runFor(durationMs)
    const failures = this.#fleets.flatMap(each => each.failures)
    const bug = failures.find(it => !(it instanceof ObjectStoreError || it instanceof ConfigError))
    if (bug !== undefined) throw bug
  }
}
