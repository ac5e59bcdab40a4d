// Real brokers on simulated machines: tracks which are running, and starts, stops and crashes them.

import { assert, present, uuidFromBytes, uuidToBytes } from '@klamm/base'
import { type Address, StorageError } from '@klamm/base/env'
import {
  type Broker,
  type BrokerOptions,
  type ListenerOptions,
  openBroker,
  type TokenChecks,
  type UserCredential,
} from '@klamm/broker'
import type { CrashKind, SimNode, SimObjectStore, SimWorld } from '@klamm/sim'

export interface SimClusterOptions {
  readonly world: SimWorld
  readonly brokerIds: readonly number[]
  readonly config: ReadonlyMap<string, string>
  /** The users of an additional SASL listener. If omitted, there is no such listener. */
  readonly users?: readonly UserCredential[]
  /** How the SASL listener validates bearer tokens and IAM signatures. */
  readonly tokenChecks?: TokenChecks
  readonly memory?: BrokerOptions['memory']
  readonly storeSizes?: BrokerOptions['storeSizes']
  /** The store to which the brokers write a backup. */
  readonly objects?: SimObjectStore
  readonly backup?: BrokerOptions['backup']
  readonly schemaRegistry?: BrokerOptions['schemaRegistry']
  /** By broker id. */
  readonly interceptors?: ReadonlyMap<number, BrokerOptions['interceptor']>
}

const clientPort = 9092
const saslPort = 9093
/** The storage errors that may legitimately stop a broker: an I/O error or a full disk. */
const diskErrors: ReadonlySet<string> = new Set(['io', 'full'])
/** The delay before restarting a broker that stopped on a disk error, in ms. */
const restartMs = 1_000

export class SimCluster {
  readonly world: SimWorld
  readonly brokerIds: readonly number[]
  readonly #options: SimClusterOptions
  readonly #nodes: ReadonlyMap<number, SimNode>
  readonly #brokers = new Map<number, Broker>()
  #running: readonly Broker[] | undefined
  readonly #clusterId: string
  readonly #directoryIds: ReadonlyMap<number, string>
  /** Brokers whose disk has been replaced. */
  readonly #replaced = new Set<number>()
  /** Brokers whose last process shut down cleanly and recorded that it lost no data. */
  readonly #stoppedCleanly = new Set<number>()
  /**
   * Maps a broker id to the broker's latest incarnation that started after a clean shutdown. The
   * incarnation is a number that goes up by one each time the broker starts.
   */
  readonly #lastCleanStart = new Map<number, number>()
  readonly #stopping = new WeakSet<Broker>()
  /** Fatal errors that brokers reported, except disk errors. Each one is a bug. */
  readonly failures: { readonly brokerId: number; readonly error: unknown }[] = []

  constructor(options: SimClusterOptions) {
    this.#options = options
    this.world = options.world
    this.brokerIds = options.brokerIds
    this.#nodes = new Map(this.brokerIds.map(id => [id, options.world.node(nodeName(id))]))
    this.#clusterId = idOf('cluster')
    this.#directoryIds = new Map(this.brokerIds.map(id => [id, idOf(`directory-${id}`)]))
  }

  node(brokerId: number): SimNode {
    return present(this.#nodes.get(brokerId), 'no simulated machine has this broker id')
  }

  /** Returns the broker, or undefined if it is not running. */
  broker(brokerId: number): Broker | undefined {
    return this.#brokers.get(brokerId)
  }

  /** The running brokers. The array is cached, and replaced whenever a broker starts or stops. */
  get running(): readonly Broker[] {
    this.#running ??= [...this.#brokers.values()]
    return this.#running
  }

  address(brokerId: number): Address {
    return { kind: 'tcp', host: nodeName(brokerId), port: clientPort }
  }

  /** The address of the SASL listener. */
  saslAddress(brokerId: number): Address {
    return { kind: 'tcp', host: nodeName(brokerId), port: saslPort }
  }

  /** Starts a broker asynchronously. It is running once `broker(id)` returns it. */
  start(brokerId: number): void {
    const node = this.node(brokerId)
    assert(!node.isUp, 'cannot start the broker: its machine is already up')
    const { incarnation } = node
    const env = node.start()
    if (this.#stoppedCleanly.delete(brokerId)) this.#lastCleanStart.set(brokerId, incarnation + 1)
    const objects = this.#options.objects?.view(env.clock, nodeName(brokerId))
    const opening = openBroker(objects === undefined ? env : { ...env, objects }, {
      brokerId,
      clusterId: this.#clusterId,
      zone: `zone-${brokerId}`,
      directoryId: present(this.#directoryIds.get(brokerId), 'the broker has no directory id'),
      mayFormat: !this.#replaced.has(brokerId),
      voters: this.brokerIds.map(id => ({
        nodeId: id,
        directoryId: present(this.#directoryIds.get(id), 'a voter has no directory id'),
      })),
      listeners: this.#listenersOf(brokerId),
      firstUsers: this.#options.users ?? [],
      config: this.#options.config,
      memory: this.#options.memory,
      storeSizes: this.#options.storeSizes,
      backup: this.#options.backup,
      schemaRegistry: this.#options.schemaRegistry,
      interceptor: this.#options.interceptors?.get(brokerId),
      onFailure: error => this.#failed(brokerId, incarnation + 1, error),
    })
    opening.then(
      broker => {
        if (node.isUp && node.incarnation === incarnation + 1) this.#setRunning(brokerId, broker)
      },
      (error: unknown) => this.#failed(brokerId, incarnation + 1, error),
    )
  }

  #setRunning(brokerId: number, broker: Broker | undefined): void {
    if (broker === undefined) this.#brokers.delete(brokerId)
    else this.#brokers.set(brokerId, broker)
    this.#running = undefined
  }

  #listenersOf(brokerId: number): readonly ListenerOptions[] {
    const advertised = { host: nodeName(brokerId) }
    const listen = this.address(brokerId)
    const open = { name: 'PLAINTEXT', protocol: 'PLAINTEXT', listen, advertised } as const
    if (this.#options.users === undefined) return [open]
    const protocol = 'SASL_PLAINTEXT'
    const sasl = { name: protocol, listen: this.saslAddress(brokerId), advertised }
    return [open, { ...sasl, protocol, ...this.#options.tokenChecks }]
  }

  /** Immediately kills the broker's process or cuts its machine's power, depending on `kind`. */
  crash(brokerId: number, kind: CrashKind): void {
    const node = this.node(brokerId)
    const broker = this.#brokers.get(brokerId)
    this.#setRunning(brokerId, undefined)
    // A crashed broker may still have a clean shutdown marker on disk, in two cases:
    // - It crashed early in startup, before it removed the marker of its previous shutdown.
    // - It crashed late in shutdown, after it wrote a new marker.
    const mayHaveProof =
      broker === undefined
        ? this.#lastCleanStart.get(brokerId) === node.incarnation
        : this.#stopping.has(broker)
    if (mayHaveProof) this.#stoppedCleanly.add(brokerId)
    else this.#stoppedCleanly.delete(brokerId)
    node.crash(kind)
  }

  /** Cuts the machine's power and replaces its disk with an empty one. */
  replaceDisk(brokerId: number): void {
    this.crash(brokerId, 'power')
    this.#stoppedCleanly.delete(brokerId)
    this.#replaced.add(brokerId)
    this.node(brokerId).disk.replace()
  }

  /**
   * Shuts a broker down gracefully. Resolves with true on success, and with false if it failed or
   * was not running. Never settles if the broker is killed meanwhile.
   */
  async stop(brokerId: number, handOverMs: number): Promise<boolean> {
    const broker = this.#brokers.get(brokerId)
    if (broker === undefined || this.#stopping.has(broker)) return false
    this.#stopping.add(broker)
    const { incarnation } = this.node(brokerId)
    try {
      await broker.stop(handOverMs)
    } catch (error) {
      this.#failed(brokerId, incarnation, error)
      return false
    }
    this.#setRunning(brokerId, undefined)
    this.#stoppedCleanly.add(brokerId)
    this.node(brokerId).stop()
    return true
  }

  isStopping(broker: Broker): boolean {
    return this.#stopping.has(broker)
  }

  /**
   * Whether the controller may receive a registration in which this broker reports a clean
   * shutdown. True if the broker's current or previous process started after a clean shutdown. The
   * previous process counts because its registration request may still be in flight.
   */
  mayHaveComeBackCleanly(brokerId: number): boolean {
    const lastCleanStart = this.#lastCleanStart.get(brokerId) ?? 0
    return lastCleanStart >= this.node(brokerId).incarnation - 1
  }

  /** Whether all brokers are running and unfenced. */
  isReady(): boolean {
    return this.brokerIds.every(id => this.#brokers.get(id)?.isServing === true)
  }

  /** Whether any single broker could be lost without losing data or the quorum. */
  isRedundant(): boolean {
    if (this.brokerIds.length < 3 || !this.isReady()) return false
    const [controller, other] = this.running.filter(({ quorum }) => quorum.controller.isActive)
    // If two brokers each claim to be the active controller, one of them is stale.
    if (controller === undefined || other !== undefined) return false
    const { image, status } = controller.quorum
    const votes = new Set(status.configuration.voters.map(({ directoryId }) => directoryId))
    if (!this.running.every(({ quorum }) => votes.has(quorum.status.id.directoryId))) return false
    for (const { partitions } of image.topics.values()) {
      const isWhole = partitions.every(({ isr, replicas }) => {
        return isr.length > 1 && isr.length === replicas.length
      })
      if (!isWhole) return false
    }
    return true
  }

  #failed(brokerId: number, incarnation: number, error: unknown): void {
    const node = this.node(brokerId)
    // Ignore errors from a process that was already killed.
    if (!node.isUp || node.incarnation !== incarnation) return
    const isOfDisk = error instanceof StorageError && diskErrors.has(error.code)
    if (!isOfDisk) this.failures.push({ brokerId, error })
    this.crash(brokerId, 'process')
    if (isOfDisk) {
      this.world.scheduler.after(restartMs, () => {
        if (!node.isUp) this.start(brokerId)
      })
    }
  }
}

function nodeName(brokerId: number): string {
  return `broker-${brokerId}`
}

/** A UUID whose text form contains `name`. */
function idOf(name: string): string {
  return uuidFromBytes(uuidToBytes(`sim-${name}`.padEnd(21, '-').slice(0, 21).concat('A')))
}
