// Starts a broker whose id, cluster id and voters are configured. It first determines whether the
// cluster is new.

import { uuidFrom } from '@klamm/base'
import { ConfigError, type Listener, type Logger, TaskScope } from '@klamm/base/env'
import { nodeClock, systemRandom } from '@klamm/base/node'
import type { Broker } from '@klamm/broker'
import {
  firstDirectoryId,
  isFirstStart,
  isUnused,
  markFirstStart,
} from '../directory/first-start.ts'
import type { OpenMember } from '../join/membership.ts'
import { bootstrapWithVoters } from '../peers/bootstrap.ts'
import type { Fence } from '../peers/fence.ts'
import { checkNotFenced, failWhenFenced, greet } from '../peers/fence-watch.ts'
import type { BootstrapState } from '../peers/handshake.ts'
import { OriginalWatch } from '../peers/original-watch.ts'
import type { PeerHosts } from '../peers/peer-hosts.ts'
import type { FixedSettings } from '../settings/broker-settings.ts'

export interface FixedMembershipOptions {
  readonly settings: FixedSettings
  readonly peers: PeerHosts
  readonly fence: Fence
  readonly log: Logger
  readonly onFailure: (error: unknown) => void
  readonly open: OpenMember
  /** Rejects if the broker will not be able to listen. */
  readonly checkPorts: () => Promise<void>
}

/**
 * A broker greets the configured voters that do not serve, at these intervals in ms: after a
 * recovery, and whenever they might form a new cluster because they do not know of it. `unknown`
 * is a third of the time for which they listen.
 */
const announceMs = { usual: 5_000, unknown: 500 }

export class FixedMembership implements AsyncDisposable {
  readonly #options: FixedMembershipOptions
  readonly identity: Pick<FixedSettings, 'brokerId' | 'clusterId'>
  readonly peers: PeerHosts
  readonly #tasks: TaskScope
  #fenceWatch: AsyncDisposable | undefined
  #isNewCluster = false
  #quorum: Broker['quorum'] | undefined

  constructor(options: FixedMembershipOptions) {
    const { brokerId, clusterId } = options.settings
    this.#options = options
    this.identity = { brokerId, clusterId }
    this.peers = options.peers
    this.#tasks = new TaskScope((_task, error) => options.onFailure(error))
  }

  get warning(): string | undefined {
    return this.peers.warning
  }

  /** Why the broker is not open yet. */
  get waitingFor(): string {
    return this.#options.settings.mayBootstrap !== false
      ? 'the data directory is empty: waiting for all voters of a new cluster, or one voter of the existing cluster'
      : 'the data directory is empty and bootstrap is false: waiting for a voter that has data'
  }

  /**
   * Whether this is a new cluster, some voters of which do not serve yet. Its first topics should
   * get all their replicas, and leaders on all brokers.
   */
  isForming({ quorum }: Broker): boolean {
    const voters = [...this.#options.settings.voters.keys()]
    return this.#isNewCluster && !voters.every(id => quorum.image.cluster.isUnfenced(id))
  }

  /**
   * Resolves when the broker listens. `opened` resolves when the bootstrap handshake of a new
   * cluster is complete and the broker is open, or rejects with `signal.reason`.
   */
  async start(signal: AbortSignal): Promise<{ readonly opened: Promise<Broker> }> {
    const { brokerId, dataDirectory, voters, mayBootstrap = true } = this.#options.settings
    const own = voters.has(brokerId) ? bootstrapStateOf(dataDirectory) : 'started'
    if (own === 'empty' && voters.size === 1 && !mayBootstrap) {
      throw new ConfigError(
        `${dataDirectory} is empty, broker ${brokerId} is the only voter, and bootstrap is false: ` +
          "mount the cluster's volume, or set bootstrap to true to create a new, empty cluster",
      )
    }
    if (own === 'started' || this.#options.fence.signal.aborted) {
      await checkNotFenced({ ...this.#options, clock: nodeClock })
      return { opened: Promise.resolve(await this.#open()) }
    }
    await this.#options.checkPorts()
    this.peers.standing = own
    // The broker is not running yet, so connections are closed after the handshake.
    const listener = await this.peers.listen({ kind: 'peer', brokerId }, stream => stream.end())
    const opened = this.#bootstrap(own, listener, signal).then(() => this.#open())
    if (voters.size === 1) await opened
    return { opened }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isNewCluster = false
    await this.#tasks[Symbol.asyncDispose]()
    await this.#fenceWatch?.[Symbol.asyncDispose]()
  }

  async #bootstrap(
    own: Exclude<BootstrapState, 'started'>,
    listener: Listener,
    stopped: AbortSignal,
  ): Promise<void> {
    const { settings, peers: network, fence, log } = this.#options
    const { brokerId, clusterId, dataDirectory, voters, mayBootstrap = true } = settings
    const others = [...voters.keys()].filter(id => id !== brokerId)
    const signal = AbortSignal.any([stopped, fence.signal])
    const persistWaiting = (): Promise<void> => {
      fence.settle()
      return markFirstStart(dataDirectory)
    }
    const isRecovered = () => fence.lineage !== ''
    const options = { others, mayBootstrap, network, persistWaiting, clock: nodeClock, log, signal }
    const end = await bootstrapWithVoters(own, { ...options, isRecovered }).finally(() =>
      listener.close(),
    )
    if (end === 'join') {
      log.warn('the data directory is empty but the cluster exists: rejoining as a new replica')
      return
    }
    fence.found(uuidFrom(systemRandom()))
    this.#isNewCluster = true
    network.expectOthers()
    log.warn('creating a new cluster, because the data directories of all voters are empty', {
      clusterId,
    })
  }

  async #open(): Promise<Broker> {
    const { settings, peers, log, open } = this.#options
    const { brokerId, clusterId } = settings
    const contacts = [...settings.voters.keys()]
    const voters = contacts.map(nodeId => {
      return { nodeId, directoryId: firstDirectoryId(clusterId, nodeId) }
    })
    const directoryId = firstDirectoryId(clusterId, brokerId)
    peers.standing = 'started'
    const place = { brokerId, clusterId, directoryId, voters, contacts, findsPeers: false }
    const original = new OriginalWatch({ brokerId, peers, clock: nodeClock, log })
    const { beforeStart, notices } = original
    // Opening a large disk can take longer than empty voters listen.
    if (this.#options.fence.lineage !== '' || !settings.voters.has(brokerId))
      this.#tasks.spawn('greeting the voters', signal => this.#announce(signal))
    const broker = await open({ ...place, beforeStart, notices }, peers, log).catch(async error => {
      await this.#tasks[Symbol.asyncDispose]()
      throw error
    })
    this.#quorum = broker.quorum
    peers.serve(broker.quorum)
    this.#fenceWatch = failWhenFenced({ ...this.#options, clock: nodeClock }, broker)
    this.#tasks.spawn('search for the original', signal =>
      original.run(() => broker.isServing, signal),
    )
    return broker
  }

  async #announce(signal: AbortSignal): Promise<never> {
    const { peers, settings, fence } = this.#options
    const { voters, brokerId } = settings
    for (let dueMs = 0; ;) {
      const quorum = this.#quorum
      const isLed = quorum !== undefined && quorum.controllerId !== -1
      const serves = (id: number) => isLed && quorum.image.cluster.isUnfenced(id)
      const missing = [...voters].filter(([id]) => id !== brokerId && !serves(id))
      const isUnknown = !voters.has(brokerId) && missing.length === voters.size
      const isRecovered = fence.lineage !== ''
      const isDue = isRecovered && nodeClock.monotonicMs() >= dueMs
      if (isDue || (isUnknown && (isRecovered || quorum?.lacksRecords === false))) {
        dueMs = nodeClock.monotonicMs() + announceMs.usual
        // It is not awaited, so that a silent host does not delay the next call to the others.
        const addresses = missing.map(([, address]) => address)
        this.#tasks.spawn('greeting', each => greet({ peers, clock: nodeClock }, addresses, each))
      }
      await nodeClock.sleep(announceMs.unknown, signal)
    }
  }
}

function bootstrapStateOf(dataDirectory: string): BootstrapState {
  if (isFirstStart(dataDirectory)) return 'waiting'
  return isUnused(dataDirectory) ? 'empty' : 'started'
}
