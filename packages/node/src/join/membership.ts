// Starts a broker whose ids are assigned: it keeps the cluster of its data directory, and otherwise
// joins or founds one. All I/O is injected, so this runs in the simulator too.

import type { Random } from '@klamm/base'
import {
  ConfigError,
  type Logger,
  type StorageEngine,
  TaskScope,
  untilAborted,
} from '@klamm/base/env'
import { type Broker, type BrokerOptions, storedIdentity, storeIdentity } from '@klamm/broker'
import type { ClusterLease, ClusterRestore } from '@klamm/broker/lease'
import { firstDirectoryId } from '../directory/first-start.ts'
import { type GenerationStore, generationInMemory } from '../directory/generation.ts'
import { Fence } from '../peers/fence.ts'
import { checkNotFenced, failWhenFenced } from '../peers/fence-watch.ts'
import type { TcpAddress } from '../peers/guest.ts'
import { OriginalWatch } from '../peers/original-watch.ts'
import { PeerHosts } from '../peers/peer-hosts.ts'
import { currentAddresses } from './addresses.ts'
import { type Admission, founderId, type Identity, Newcomer } from './newcomer.ts'
import { PeerDiscovery } from './peer-discovery.ts'
import { checkOriginalHasEnded } from './recovered-copy.ts'
import type { SurveyEnv } from './survey.ts'

/** The options of a broker that follow from its place in the cluster. */
export interface Place
  extends Pick<
    BrokerOptions,
    'brokerId' | 'clusterId' | 'directoryId' | 'voters' | 'beforeStart' | 'notices'
  > {
  readonly contacts: readonly number[]
  readonly findsPeers: boolean
}

export type OpenMember = (place: Place, peers: PeerHosts, log: Logger) => Promise<Broker>

export interface MembershipOptions extends SurveyEnv {
  /** Empty for an instance that is alone. */
  readonly join: readonly TcpAddress[]
  /** Undefined if this instance must not found a cluster. */
  readonly expect: number | undefined
  /** The wall time in `bootstrap`, if it has one. */
  readonly bootstrapUntilMs?: number | undefined
  readonly listen: TcpAddress
  readonly advertised: TcpAddress
  /** Closed by the broker, or by this class if no broker opens. */
  readonly storage: StorageEngine
  /** Default: in memory. */
  readonly generations?: GenerationStore
  readonly random: Random
  readonly log: Logger
  readonly open: OpenMember
  /** Rejects if the broker will not be able to listen. */
  readonly checkPorts?: () => Promise<void>
  /** Rejects if the instance must not run in this cluster. Called before the ids are stored. */
  readonly checkCluster?: (clusterId: string) => Promise<void>
  /** Both are set with `backup.restoreIfEmpty`. The caller disposes of the lease. */
  readonly restore?: ClusterRestore | undefined
  readonly lease?: ClusterLease | undefined
  /** Restarts the instance with an empty directory. Set only with `backup.restoreIfEmpty`. */
  readonly startOver?: (() => void) | undefined
  /** What to do if all disks are lost, for an instance that finds no cluster. */
  readonly adviceOnLoss?: string | undefined
  readonly onFailure: (error: unknown) => void
}

export class Membership implements AsyncDisposable {
  readonly #options: MembershipOptions
  readonly #tasks: TaskScope
  #fenceWatch: AsyncDisposable | undefined
  readonly #generations: GenerationStore
  #identity: Identity | undefined
  #newcomer: Newcomer | undefined
  #discovery: PeerDiscovery | undefined
  #peers: PeerHosts | undefined

  constructor(options: MembershipOptions) {
    this.#options = options
    this.#generations = options.generations ?? generationInMemory()
    this.#tasks = new TaskScope((_task, error) => options.onFailure(error))
  }

  /** Undefined until the instance has joined or founded a cluster. */
  get identity(): Identity | undefined {
    return this.#identity
  }

  get peers(): PeerHosts | undefined {
    return this.#peers
  }

  /** Why the instance has no cluster yet. */
  get waitingFor(): string | undefined {
    if (this.#newcomer === undefined) return undefined
    const { reason, seesMember } = this.#newcomer
    const advice = seesMember ? undefined : this.#options.adviceOnLoss
    return `the data directory is empty: ${reason}${advice ? `. ${advice}` : ''}`
  }

  get warning(): string | undefined {
    return this.#discovery?.warning ?? this.#peers?.warning
  }

  /** Whether the cluster is about to get more voters, and survive the loss of one only then. */
  isForming({ quorum: { image, status } }: Broker): boolean {
    const wanted = Math.min(3, this.#options.expect ?? 1)
    if (wanted < 3 || status.configuration.voters.length >= wanted) return false
    const serving = [...image.cluster.brokers.keys()].filter(id => image.cluster.isUnfenced(id))
    return image.topics.size === 0 || serving.length >= wanted
  }

  /**
   * Resolves when the instance listens. `opened` resolves when it has a cluster and its broker is
   * open, or rejects with `signal.reason`.
   */
  async start(signal: AbortSignal): Promise<{ readonly opened: Promise<Broker> }> {
    const { storage, listen, join, expect, random } = this.#options
    await using stack = new AsyncDisposableStack()
    stack.defer(() => storage.close())
    if (this.#options.restore) await this.#options.restore.prepare(storage)
    const stored = await storedIdentity(storage)
    if (stored !== undefined) {
      await this.#options.checkCluster?.(stored.clusterId)
      const broker = await this.#open({ ...stored, controller: undefined }, true)
      stack.move()
      return { opened: Promise.resolve(broker) }
    }
    if (join.length === 0 && expect === undefined) {
      throw new ConfigError(
        "the data directory is empty and bootstrap is false: mount the cluster's volume, or set " +
          'bootstrap to true to create a new, empty cluster',
      )
    }
    const newcomer = new Newcomer({ ...this.#options, random: random.fork('newcomer') })
    await this.#options.checkPorts?.()
    const listener = await newcomer.listen(listen)
    this.#newcomer = newcomer
    stack.use(this.#options.restore)
    const owned = stack.move()
    const entered = this.#enter(newcomer, signal).finally(() => listener.close())
    const opened = entered
      .then(admission => this.#open(admission, false))
      .catch((error: unknown) => owned.disposeAsync().then(() => Promise.reject(error)))
    if (join.length === 0) await opened
    return { opened }
  }

  /** Call before stopping the broker. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#tasks[Symbol.asyncDispose]()
    await this.#fenceWatch?.[Symbol.asyncDispose]()
    if (this.#options.restore) await this.#options.restore[Symbol.asyncDispose]()
  }

  async #enter(newcomer: Newcomer, signal: AbortSignal): Promise<Admission> {
    const { storage, random, log, join } = this.#options
    const admission = await newcomer.enter(signal)
    const { brokerId, lineage } = admission
    const isFounder = admission.controller === undefined
    const restore = isFounder ? this.#options.restore : undefined
    if (restore === undefined) await this.#options.checkCluster?.(admission.clusterId)
    // Before the ids, so that a crash leaves no member without its generation.
    const before = this.#generations.read()
    if (before.lineage !== lineage || before.fencedBy) this.#generations.write({ lineage })
    if (restore) newcomer.reason = 'restoring the backup'
    const restored = restore && (await restore.fill(storage, signal))
    const clusterId = restored?.clusterId ?? admission.clusterId
    if (restored?.brokerId !== undefined)
      return { ...admission, clusterId, brokerId: restored.brokerId }
    await storeIdentity(storage, {
      clusterId,
      brokerId,
      ...(isFounder && { directoryId: firstDirectoryId(clusterId, founderId) }),
      random: random.fork('directory'),
    })
    if (!isFounder) log.info('joined the cluster', { clusterId, brokerId })
    else if (join.length === 0) log.info('creating a new cluster', { clusterId })
    else {
      const result =
        'it is EMPTY, with no jobs or topics; unless this is the first start, start the instances ' +
        'on their earlier disks, or restore a backup'
      log.warn('creating a new cluster, because no instance has data', { clusterId, result })
    }
    return { ...admission, clusterId }
  }

  async #holdLease(broker: Broker, fence: Fence, signal: AbortSignal): Promise<void> {
    const { lease, restore } = this.#options
    // The broker reports its own failure.
    const isReady = await untilAborted(
      broker.ready().then(
        () => true,
        () => false,
      ),
      signal,
    )
    if (!isReady) return
    lease?.hold(broker.quorum.image, fence)
    await restore?.[Symbol.asyncDispose]()
  }

  async #open(
    { clusterId, brokerId, controller }: Omit<Admission, 'lineage'>,
    isReturning: boolean,
  ): Promise<Broker> {
    const { join, resolve, clock, random, open } = this.#options
    const identity = { clusterId, brokerId }
    const log = this.#options.log.child({ broker: brokerId })
    this.#identity = identity
    this.#newcomer = undefined
    const fence = new Fence(this.#generations)
    const peers = new PeerHosts({ ...this.#options, ...identity, fence, contacts: new Map(), log })
    this.#peers = peers
    const watch = { fence, peers, clock, search: () => currentAddresses(join, resolve) }
    if (isReturning && fence.lineage !== '')
      await checkOriginalHasEnded(this.#options, identity, fence.lineage)
    if (isReturning) await checkNotFenced(watch)
    if (controller !== undefined) peers.learn(controller.brokerId, controller.address)
    // Only the founder's directory has this id, so only the founder starts as a voter.
    const directoryId = firstDirectoryId(clusterId, founderId)
    const voters = [{ nodeId: founderId, directoryId }]
    const contacts = controller === undefined ? [] : [controller.brokerId]
    const place = { clusterId, brokerId, directoryId, voters, contacts }
    const findsPeers = join.length > 0
    const original = new OriginalWatch({ brokerId, peers, clock, log })
    const { beforeStart, notices } = original
    const broker = await open(
      { ...place, findsPeers, ...(findsPeers && { beforeStart, notices }) },
      peers,
      log,
    )
    peers.serve(broker.quorum)
    this.#fenceWatch = failWhenFenced(watch, broker)
    if (join.length === 0) return broker
    if (isReturning) this.#options.lease?.answer(broker.quorum.image, fence)
    if (this.#options.lease)
      this.#tasks.spawn('lease', signal => this.#holdLease(broker, fence, signal))
    this.#tasks.spawn('search for the original', signal =>
      original.run(() => broker.isServing, signal),
    )
    const { quorum } = broker
    const options = { ...this.#options, identity, lineage: fence.lineage, peers, quorum, log }
    const discovery = new PeerDiscovery({ ...options, random: random.fork('discovery') })
    this.#discovery = discovery
    this.#tasks.spawn('peer discovery', signal => discovery.run(signal))
    return broker
  }
}
