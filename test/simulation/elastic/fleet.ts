// The instances of a service on simulated machines. Each runs the joining code of `startBroker`
// and a real broker.

import { present } from '@klamm/base'
import { type Env, type Network, NetworkError, StorageError } from '@klamm/base/env'
import type { BackupComparison } from '@klamm/broker'
import {
  type Broker,
  type BrokerOptions,
  type LeftBehind,
  openBroker,
  Recovery,
  StoredData,
} from '@klamm/broker'
import type { CrashKind, SimNode, SimWorld } from '@klamm/sim'
import {
  type GenerationStore,
  generationInMemory,
} from '../../../packages/node/src/directory/generation.ts'
import { RecoveryRestart } from '../../../packages/node/src/host/recovery-restart.ts'
import type { RestoringCluster } from '../../../packages/node/src/host/restoring-cluster.ts'
import { Membership, type OpenMember } from '../../../packages/node/src/join/membership.ts'
import type { Identity } from '../../../packages/node/src/join/newcomer.ts'
import { peerProber } from '../../../packages/node/src/join/probe-peers.ts'
import { FencedError } from '../../../packages/node/src/peers/fence.ts'
import type { Scenario } from './scenario.ts'

export const serviceName = 'service'
export const peerPort = 9192

/** An instance lives as long as its disk, through any number of restarts. */
export interface Instance {
  readonly slot: number
  identity: Identity | undefined
  /** The host under which DNS lists it, also while it is down. */
  listed: string | undefined
  process: Process | undefined
  /** What its latest graceful stop could not hand over. A real instance then exits with 1. */
  left?: LeftBehind | undefined
  /** The instances that DNS listed when this one last asked, while it had no cluster. */
  found?: readonly Instance[]
  generations?: GenerationStore
  /** Whether it has stopped for good, because the cluster was recovered without it. */
  isFenced?: boolean
}

type Hooks = Pick<
  Parameters<typeof openBroker>[1],
  'onFailure' | 'probePeers' | 'recoveryHost' | 'lease'
>

interface Process {
  readonly env: Env
  readonly membership: Membership
  readonly stopped: AbortController
  broker: Broker | undefined
  isStopping: boolean
}

/** One of several services in a world, each with its own machines and its own DNS. */
export interface Site {
  /** Begins the names of its machines. */
  readonly prefix: string
  readonly openBroker: (env: Env, options: BrokerOptions, node: SimNode) => Promise<Broker>
  /** Set for a service with `backup.restoreIfEmpty`. */
  readonly restoring?: (env: Env, node: SimNode, onFailure: Hooks['onFailure']) => RestoringCluster
}

/** The delay before an instance that stopped on a disk error starts again, in ms. */
const restartMs = 1_000

export class Fleet {
  readonly world: SimWorld
  readonly brokerIds: readonly number[]
  readonly site: Site
  /** By slot. */
  readonly instances = new Map<number, Instance>()
  /** Fatal errors, except those of disks. Each one is a bug. */
  readonly failures: unknown[] = []
  /** Whether a disk has been lost that DNS led to. */
  hasLostListedDisk = false
  /** The hosts whose peer port refuses the connections of other instances. */
  readonly closedPorts = new Set<string>()
  /** The time in `bootstrap` of the instances that start, on the scheduler's clock. */
  bootstrapUntilMs: number | undefined
  readonly #scenario: Scenario
  readonly #config: ReadonlyMap<string, string>
  readonly #dnsRandom

  constructor(
    world: SimWorld,
    scenario: Scenario,
    config: ReadonlyMap<string, string>,
    site: Site = { prefix: '', openBroker },
  ) {
    this.site = site
    this.world = world
    this.brokerIds = scenario.slots
    this.#scenario = scenario
    this.#config = config
    this.bootstrapUntilMs = world.scheduler.nowMs + 3_600_000
    this.#dnsRandom = world.random(`${site.prefix}dns`)
  }

  node(slot: number): SimNode {
    return this.world.node(`${this.site.prefix}broker-${slot}`)
  }

  get brokers(): Broker[] {
    return [...this.instances.values()].flatMap(({ process }) => process?.broker ?? [])
  }

  /** The active controller with the highest term. */
  get controller(): Broker | undefined {
    const active = this.brokers.filter(({ quorum }) => quorum.controller.isActive)
    return active.sort((a, b) => b.quorum.status.term - a.quorum.status.term)[0]
  }

  /** What `join` names. */
  get joinHosts(): string[] {
    return this.#scenario.join === 'dns'
      ? [serviceName]
      : this.brokerIds.map(slot => `${this.site.prefix}broker-${slot}`)
  }

  readonly resolve = async (host: string): Promise<readonly string[]> => {
    if (host !== serviceName) return [host]
    const hosts = [...this.instances.values()].flatMap(({ listed }) => listed ?? [])
    if (hosts.length > 0) return hosts
    throw Object.assign(new Error(`${host} has no address`), { code: 'ENOTFOUND' })
  }

  /** Starts an instance with an empty disk on the first vacant machine, if there is one. */
  add(): Instance | undefined {
    const slot = this.brokerIds.find(each => !this.instances.has(each))
    if (slot === undefined) return undefined
    this.instances.set(slot, { slot, identity: undefined, listed: undefined, process: undefined })
    this.start(slot)
    return this.instances.get(slot)
  }

  /** Ends an instance for good. */
  remove(slot: number, kind: CrashKind): void {
    this.crash(slot, kind)
    this.node(slot).disk.replace()
    this.hasLostListedDisk ||= this.instances.get(slot)?.listed !== undefined
    this.instances.delete(slot)
  }

  /** Restarts an instance with an empty disk. */
  replaceDisk(slot: number): void {
    const { listed } = present(this.instances.get(slot), 'the machine is vacant')
    this.remove(slot, 'process')
    this.instances.set(slot, { slot, identity: undefined, listed, process: undefined })
    this.start(slot)
  }

  /** The scenario's changes lose disks, and not the nemesis. */
  isRedundant(): boolean {
    return false
  }

  /** Does nothing on a vacant machine. */
  start(slot: number): void {
    const instance = this.instances.get(slot)
    const node = this.node(slot)
    if (instance === undefined || node.isUp) return
    const env = node.start()
    const host = this.#scenario.join === 'dns' ? `${node.name}.${node.incarnation}` : node.name
    const address = { kind: 'tcp', host, port: peerPort } as const
    instance.generations ??= generationInMemory()
    const { generations } = instance
    const recovery = this.#recoveryOf(instance, env, generations)
    const onFailure = (error: unknown): void => {
      if (restoring || !recovery.rejoins(process.broker, error))
        this.#failed(instance, process, error)
    }
    const restoring = this.site.restoring?.(env, node, onFailure)
    const join = this.joinHosts.map(each => ({ ...address, host: each }))
    const sockets = this.#behindFirewall(env.peers)
    const hooks = (clusterId: string): Hooks => {
      const around = { ...env, sockets, resolve: this.resolve, join, contacts: new Map() }
      const probePeers = peerProber({ ...around, clusterId, ...generations.read() })
      return { onFailure, probePeers, recoveryHost: recovery.host(), lease: restoring?.lease }
    }
    const membership: Membership = new Membership({
      ...env,
      ...restoring,
      startOver: restoring && (() => this.#startOver(instance, process)),
      join,
      generations,
      expect: this.#scenario.expect,
      bootstrapUntilMs:
        this.bootstrapUntilMs &&
        env.clock.wallMs() + this.bootstrapUntilMs - this.world.scheduler.nowMs,
      listen: address,
      advertised: address,
      sockets,
      resolve: name => {
        if (name === serviceName && process.membership.identity === undefined)
          instance.found = [...this.instances.values()].filter(each => each.listed !== undefined)
        return this.resolve(name)
      },
      open: this.#opener(env, node, address, hooks),
      onFailure,
    })
    const stopped = new AbortController()
    const process: Process = { env, membership, stopped, broker: undefined, isStopping: false }
    instance.process = process
    this.world.scheduler.after(this.#dnsRandom.float() ** 3 * this.#scenario.dnsLagMs, () => {
      if (instance.process === process || instance.listed === undefined) instance.listed = host
    })
    membership
      .start(stopped.signal)
      .then(async ({ opened }) => {
        process.broker = await opened
      })
      .catch(onFailure)
  }

  crash(slot: number, kind: CrashKind): void {
    const instance = this.instances.get(slot)
    if (instance !== undefined) instance.process = undefined
    this.node(slot).crash(kind)
  }

  /** Resolves with whether it stopped gracefully. Never settles if it is killed meanwhile. */
  async stop(slot: number, handOverMs: number): Promise<boolean> {
    const instance = this.instances.get(slot)
    const process = instance?.process
    if (instance === undefined || process?.broker === undefined || process.isStopping) return false
    process.isStopping = true
    try {
      await process.membership[Symbol.asyncDispose]()
      instance.left = await process.broker.stop(handOverMs)
    } catch (error) {
      this.#failed(instance, process, error)
      return false
    }
    if (instance.process !== process) return false
    instance.process = undefined
    this.node(slot).stop()
    return true
  }

  /** Outside the process, which cannot end itself. */
  #startOver(instance: Instance, process: Process): void {
    this.world.scheduler.after(0, () => {
      if (instance.process === process) this.replaceDisk(instance.slot)
    })
  }

  #behindFirewall(network: Network): Network {
    return {
      listen: (address, onStream) => network.listen(address, onStream),
      connect: (address, signal) =>
        address.kind === 'tcp' && this.closedPorts.has(address.host)
          ? Promise.reject(new NetworkError('refused', 'the port is closed'))
          : network.connect(address, signal),
    }
  }

  /** A simulated process opens its storage once, so each step has a process of its own. */
  #recoveryOf({ slot }: Instance, env: Env, generations: GenerationStore): RecoveryRestart {
    const node = this.node(slot)
    const restart = async (between: () => Promise<void>): Promise<void> => {
      if (!(await this.stop(slot, 0))) return
      await between()
      this.start(slot)
    }
    const rewrite = async (backup: BackupComparison) => {
      const recovery = Recovery.plan(await StoredData.read(node.start().storage), undefined, backup)
      node.stop()
      const lineage = generations.read().lineage + `${slot}`.padStart(8, '0')
      await recovery.apply(node.start(), () => generations.write({ lineage }))
      node.crash('power')
      return recovery.report
    }
    return new RecoveryRestart({
      ...env,
      generations,
      rewrite,
      restart: between => void restart(between).catch(error => this.failures.push(error)),
    })
  }

  #opener(
    env: Env,
    node: SimNode,
    peerEndpoint: { readonly host: string; readonly port: number },
    hooks: (clusterId: string) => Hooks,
  ): OpenMember {
    return (place, peers, log) =>
      this.site.openBroker(
        { ...env, peers, log },
        {
          ...place,
          mayFormat: false,
          zone: `broker-${place.brokerId}`,
          listeners: [],
          inProcessNetwork: peers.clients,
          peerEndpoint: { host: peerEndpoint.host, port: peerEndpoint.port },
          config: this.#config,
          ...hooks(place.clusterId),
        },
        node,
      )
  }

  #failed(instance: Instance, process: Process, error: unknown): void {
    if (instance.process !== process) return
    if (error instanceof FencedError) {
      instance.isFenced = true
      this.crash(instance.slot, 'process')
      return
    }
    const isOfDisk = error instanceof StorageError && ['io', 'full'].includes(error.code)
    if (!isOfDisk) this.failures.push(error)
    this.crash(instance.slot, 'process')
    this.world.scheduler.after(restartMs, () => this.start(instance.slot))
  }
}
