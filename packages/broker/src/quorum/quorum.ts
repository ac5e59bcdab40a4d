// One broker's part in the metadata quorum: the Raft node, its store, the metadata loader, and the
// controller while this broker is the leader.

import { NetworkError } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import {
  type ConfigChange,
  type Packet,
  type PersistedState,
  RaftNode,
  type Role,
  type RoleChange,
  raftConfig,
  type Status,
  type Unreadable,
  type VoterId,
} from '@klamm/raft'
import { peerListener } from '../config/listeners.ts'
import {
  assignBrokerId,
  demotedBrokers,
  type MetadataImage,
  storedAutopilot,
} from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { RaftRates } from '../metrics/raft-meter.ts'
import type { PeerChannels } from '../network/peer-channels.ts'
import { Campaigns } from './campaigns.ts'
import { ControllerDriver, type ControllerSettings } from './controller-driver.ts'
import { ControllerWatch } from './controller-watch.ts'
import type { LastContact } from './last-contact.ts'
import { MetadataLoader } from './metadata-loader.ts'
import { PeerContacts } from './peer-contacts.ts'
import {
  isDispensable,
  lacksRecords,
  type PeerAddress,
  type PeerStates,
  type ProbePeers,
  peerStates,
} from './peer-states.ts'
import type { MetadataService } from './quorum-services.ts'
import { RaftDriver, type RaftWriter } from './raft-driver.ts'
import { packetOf, sendPacket } from './raft-transport.ts'
import { voterError } from './voter-errors.ts'
import { VoterManager } from './voter-manager.ts'

export interface QuorumOptions extends ControllerSettings {
  /** Undefined for the brokers of one host, which are not cut off from each other. */
  readonly lastContact?: LastContact | undefined
  readonly id: VoterId
  /** The ids of the brokers intended as voters, which this node contacts to discover the leader. */
  readonly contacts: readonly number[]
  readonly state: PersistedState | Unreadable
  readonly store: RaftWriter
  readonly peers: PeerChannels
  /** Both are undefined for the brokers of one host. */
  readonly address?: PeerAddress | undefined
  readonly probePeers?: ProbePeers | undefined
  /** A snapshot is taken after this many bytes of entries since the last one. */
  readonly snapshotAfterBytes: number
  readonly publishers: readonly MetadataPublisher[]
  /** Called when the active controller may have changed or become unknown. */
  readonly onController: () => void
  /** Called for each Raft packet that is sent or received. */
  readonly onPacket?: (packet: Packet) => void
  readonly onFailure: (error: unknown) => void
}

/**
 * How often to check whether a voter change has been committed, in ms. Voter changes are rare, so
 * polling is used instead of a notification.
 */
const commitPollMs = 20

/**
 * Raft log compaction keeps some entries that the snapshot already covers. It keeps about as many
 * as are written between two snapshots, but never more than this number.
 */
const maxKeptEntries = 1_000
const typicalEntryBytes = 1_000

/**
 * Raft heartbeat interval in ms: four heartbeats per election timeout. More frequent heartbeats
 * would only wake idle brokers. It is below the `maxSilenceMs` of demotion, so it replaces pings.
 */
const heartbeatMs = 250

/**
 * When there is no leader (after startup, or after the leader's process exited), voters start their
 * elections this many ms apart, in order of their ids. That usually avoids split votes.
 */
const electionStaggerMs = 30

/**
 * When checking whether a broker has exited: the maximum number of connection attempts, and the
 * pause between them in ms.
 */
const exitProbes = { most: 20, pauseMs: 50 }

/** Time for all voters to notice that the leader has exited, in ms. */
const leaderExitNoticeMs = 10

export class Quorum implements MetadataService, AsyncDisposable {
  readonly #options: QuorumOptions
  readonly #loader: MetadataLoader
  readonly #raft: RaftDriver
  readonly #campaigns: Campaigns
  readonly #voterManager: VoterManager
  readonly #controllerWatch: ControllerWatch
  readonly controller: ControllerDriver
  readonly #firstImage = Promise.withResolvers<void>()
  readonly #contacts = new PeerContacts()
  #tellCutOff: ((isCutOff: boolean) => void) | undefined
  #hasStarted = false
  #isStopped = false
  #lastRole: Role | undefined
  /** The term after that of the last leader that has exited or stalled. */
  #replacingTerm = -1
  /** The last leader that this node followed; cleared when this node becomes leader. */
  #lastLeader: { readonly brokerId: number; lastContactMs: number } | undefined
  /**
   * If this node is the first controller that it knows of, as after a restart of all brokers: those
   * that it has not heard from. They may still be starting. Undefined before the first controller.
   */
  #unheard: Set<number> | undefined

  constructor(options: QuorumOptions) {
    this.#options = options
    const { id, state, store, clock, random, log, onFailure, snapshotAfterBytes } = options
    const usualEntries = Math.floor(snapshotAfterBytes / typicalEntryBytes)
    this.controller = new ControllerDriver({
      ...options,
      random: random.fork('controller'),
      image: () => this.#loader.image,
      raft: () => this.#raft,
      isSilent: brokerId => this.#contacts.isLeftOpen(brokerId),
      onActive: () => this.#probeBrokers(),
      onBug: onFailure,
    })
    this.#loader = new MetadataLoader({
      publishers: [...options.publishers, { name: 'quorum', publish: this.#publish }],
      onApplied: entry => this.controller.applied(entry),
    })
    const node = new RaftNode({
      id,
      config: raftConfig({
        compactionMarginEntries: Math.min(usualEntries, maxKeptEntries),
        heartbeatMs,
      }),
      state,
      contacts: options.contacts,
      random: random.fork('raft'),
      nowMs: clock.monotonicMs(),
    })
    this.#raft = new RaftDriver({
      node,
      store,
      machine: this.#loader,
      clock,
      send: packet => this.#send(packet),
      onRole: change => this.#roleChanged(change),
      onFailure,
      snapshotAfterBytes,
    })
    this.#campaigns = new Campaigns({
      clock,
      random: random.fork('campaign'),
      status: () => node.status(),
      campaign: () => this.#raft.campaign(),
    })
    this.#voterManager = new VoterManager({
      clock,
      log,
      brokers: () => this.image.cluster.brokers,
      status: () => node.status(),
      change: change => this.#raft.changeVoters(change),
      isSuspended: () => storedAutopilot(this.image).roles !== undefined,
    })
    this.#controllerWatch = new ControllerWatch({
      clock,
      log,
      voterIds: () => this.voterIds,
      lacksRecords: () => this.lacksRecords,
      onLost: () => options.lastContact?.lost(),
      onCutOff: isCutOff => this.#tellCutOff?.(isCutOff),
      probe: options.probePeers && (signal => this.probePeers(signal)),
      onFailure,
    })
  }

  get image(): MetadataImage {
    return this.#loader.image
  }

  /**
   * The result of all entries in the local log, committed or not. After a restart, a node applies
   * no entry until it hears from a leader.
   */
  get storedImage(): MetadataImage {
    const next = this.image.position.offset + 1
    const entries = this.#raft.node.entries(next)
    // There is a gap while a snapshot is being installed.
    const hasGap = (entries[0]?.index ?? 0) > Math.max(1, next)
    return hasGap ? this.image : this.#loader.imageWith(entries)
  }

  /** Whether this broker has no metadata, or no complete replica of any of the partitions. */
  get lacksRecords(): boolean {
    return lacksRecords(this.storedImage, this.status.id.nodeId)
  }

  /** Whether the cluster could not continue from this broker. */
  get isDispensable(): boolean {
    return isDispensable(this.storedImage, this.status.id.nodeId, this.voterIds)
  }

  /** Connects to every other broker that this one knows of. Rejects only if `signal` aborts. */
  async probePeers(signal: AbortSignal): Promise<PeerStates> {
    const { id, address, probePeers } = this.#options
    const registered = new Map<number, PeerAddress>()
    for (const { id: brokerId, endpoints } of this.storedImage.cluster.brokers.values()) {
      const found = endpoints.find(({ listener }) => listener === peerListener)
      if (found !== undefined && brokerId !== id.nodeId)
        registered.set(brokerId, { kind: 'tcp', host: found.host, port: found.port })
    }
    const probes = (await probePeers?.(registered, signal)) ?? []
    return peerStates({ brokerId: id.nodeId, address }, this.voterIds, probes)
  }

  get status(): Status {
    return this.#raft.node.status()
  }

  /** The offset of the last entry in the local metadata log, committed or not. */
  get lastOffset(): number {
    return this.#raft.node.lastIndex
  }

  /** Append, fetch and commit metrics of the metadata log. */
  get rates(): RaftRates {
    return this.#raft.rates
  }

  get controllerId(): number {
    return this.#raft.node.leader?.nodeId ?? -1
  }

  get noController(): string | undefined {
    return this.#controllerWatch.problem
  }

  get lastContactMs(): number | undefined {
    return this.#options.lastContact?.wallMs
  }

  get voterIds(): number[] {
    return this.status.configuration.voters.map(({ nodeId }) => nodeId)
  }

  /** Resolves when this node has loaded metadata, from a snapshot or from the log. */
  get firstImage(): Promise<void> {
    return this.#firstImage.promise
  }

  start(): void {
    const { state } = this.#options
    this.#hasStarted = true
    // The Raft node only emits the entries after its snapshot, so restore the snapshot here.
    if ('snapshot' in state && state.snapshot.index > 0) this.#loader.restore(state.snapshot)
    this.#raft.start()
    this.#controllerWatch.start()
    this.#campaigns.begin(this.#campaignDelayMs())
  }

  /** Handles a Raft frame from another broker. */
  receive(frame: Uint8Array): void {
    const { state, log } = this.#options
    // The broker may accept connections before `start` has restored the snapshot. Drop packets
    // until then, or Raft could apply entries too early. Raft tolerates lost packets.
    if (!this.#hasStarted && 'snapshot' in state && state.snapshot.index > 0) return
    const packet = packetOf(frame, log)
    if (packet === undefined) return
    this.#options.onPacket?.(packet)
    this.#unheard?.delete(packet.from.nodeId)
    const nowMs = this.#options.clock.monotonicMs()
    this.#contacts.heard(packet.from.nodeId, nowMs)
    const last = this.#lastLeader
    if (last?.brokerId === packet.from.nodeId) last.lastContactMs = nowMs
    this.#raft.step(packet)
    const isOfQuorum = this.#lastRole === 'leader' || this.controllerId === packet.from.nodeId
    if (isOfQuorum && !this.#isStopped) this.#options.lastContact?.heard()
    const { from, to, message } = packet
    if (message.kind !== 'vote' || from.nodeId < to.nodeId || this.#isStopped) return
    // With another live voter, either candidate may still win.
    if (message.term === this.#replacingTerm && this.voterIds.length === 3)
      this.#campaigns.rivalAsked(message.term)
  }

  /**
   * Calls `tell` when this broker has lost its controller while the others may still have one, and
   * when that ends. They may be giving the jobs of this instance to other workers.
   */
  onCutOff(tell: (isCutOff: boolean) => void): void {
    this.#tellCutOff = tell
    tell(this.#controllerWatch.isCutOff)
  }

  /** Call when a connection to a broker has ended for another reason than the broker's silence. */
  connectionClosed(brokerId: number): void {
    this.#contacts.closed(brokerId, this.#options.clock.monotonicMs())
  }

  /**
   * Checks whether a broker's process has exited, so that the cluster can react without waiting for
   * a timeout. Call this after losing the connection to the broker, or when it is unknown whether
   * the broker is running. If the process has exited:
   * - An election is started if the broker was the quorum leader.
   * - The broker is fenced if this node is the controller.
   *
   * If the broker does not respond at all, the network may have failed, so the normal timeouts
   * apply.
   */
  async connectionLost(brokerId: number): Promise<void> {
    const brokerEpoch = this.image.cluster.broker(brokerId)?.epoch
    if (this.controllerId !== brokerId && !this.controller.isActive) return
    if (!(await this.#hasExited(brokerId))) return
    this.#leaderExited(brokerId)
    if (brokerEpoch === undefined) return
    this.controller.brokerEnded(brokerId, brokerEpoch, this.#unheard?.has(brokerId))
  }

  /**
   * Tries to connect to the given broker. Returns true if the connection is refused, which means
   * that the broker's process has exited. Tries again if the connection is accepted and then
   * closed, because that can happen while the process is exiting.
   */
  async #hasExited(brokerId: number): Promise<boolean> {
    const { peers, clock } = this.#options
    for (let probes = 1; ; probes++) {
      try {
        await peers.to(brokerId).connected()
        return false
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error
        if (error.code === 'refused') return true
        if (error.code !== 'closed' || probes === exitProbes.most || this.#isStopped) return false
      }
      await clock.sleep(exitProbes.pauseMs)
    }
  }

  /**
   * Adds or removes a voter and resolves once the change is committed. Rejects with:
   * - a KafkaError if the change is invalid
   * - NOT_CONTROLLER if this node is not the leader
   * - REQUEST_TIMED_OUT if this node loses leadership while waiting
   * - `signal.reason` if `signal` aborts
   *
   * In the last two cases, the change may still take effect.
   */
  async changeVoters(change: ConfigChange, signal: AbortSignal): Promise<void> {
    const result = this.#raft.changeVoters(change)
    if (!result.ok) throw voterError(result.reason)
    const { index, term } = result.position
    for (;;) {
      const { commitIndex, term: now } = this.status
      if (now !== term)
        throw new KafkaError(
          'REQUEST_TIMED_OUT',
          'the quorum leader changed; the voter change may or may not take effect',
        )
      if (commitIndex >= index) return
      await this.#options.clock.sleep(commitPollMs, signal)
    }
  }

  /** Reserves an id for a new broker. Rejects with KafkaError on all but the controller. */
  assignBrokerId(): Promise<number> {
    return this.controller.run(({ image }) => assignBrokerId(image, this.voterIds))
  }

  /**
   * Reports that another broker follows this leader. A node that was away may know none of today's
   * voters, and would not find the leader by itself.
   */
  leaderReported(brokerId: number): void {
    this.#raft.leaderReported(brokerId)
  }

  /** Transfers quorum leadership if this node is the leader; by default to the most up to date. */
  resign(toBrokerId?: number): void {
    this.#raft.resign(this.status.configuration.voters.find(({ nodeId }) => nodeId === toBrokerId))
  }

  /** Starts an election before its timeout, because a majority gets no response from the leader. */
  leaderStalled(): void {
    this.#replaceLeader(this.controllerId)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true
    this.controller.stop()
    this.#campaigns[Symbol.dispose]()
    this.#voterManager[Symbol.dispose]()
    this.#controllerWatch[Symbol.dispose]()
    await this.#raft[Symbol.asyncDispose]()
  }

  readonly #publish: MetadataPublisher['publish'] = ({ after, brokers }) => {
    for (const each of brokers) if (each.after === undefined) this.#contacts.forget(each.brokerId)
    this.#firstImage.resolve()
    this.#raft.node.setSlowNodes(demotedBrokers(after))
  }

  #send(packet: Packet): void {
    this.#options.onPacket?.(packet)
    sendPacket(this.#options.peers, packet)
  }

  #roleChanged(change: RoleChange): void {
    const { role, term, leader } = change
    const { id, log, clock } = this.#options
    // Without a majority, pre-votes repeat several times a second: log only the first.
    const isAgain = role === 'preCandidate' && this.#lastRole === role
    if (!isAgain) log.debug('quorum role', { role, term, leader: leader?.nodeId })
    this.#lastRole = role
    if (leader !== undefined && leader.nodeId !== id.nodeId) {
      this.#lastLeader = { brokerId: leader.nodeId, lastContactMs: clock.monotonicMs() }
      this.#unheard = new Set()
    }
    this.controller.roleChanged(change, this.#lastLeader)
    this.#voterManager.roleChanged(role)
    this.#controllerWatch.controllerIs(leader !== undefined)
    if (role === 'leader') this.#lastLeader = undefined
    this.#options.onController()
  }

  /**
   * Checks whether each unfenced broker is still running. A broker's exit goes unnoticed if it
   * happens together with the previous controller's exit, or while there is no controller.
   */
  #probeBrokers(): void {
    const { cluster } = this.image
    this.#unheard ??= new Set(cluster.brokers.keys())
    for (const id of cluster.brokers.keys()) {
      if (id === this.#options.id.nodeId || !cluster.isUnfenced(id)) continue
      this.connectionLost(id).catch(this.#options.onFailure)
    }
  }

  #leaderExited(brokerId: number): void {
    if (this.controllerId !== brokerId) return
    const { log } = this.#options
    log.info('quorum leader process exited', { leader: brokerId })
    this.#lastLeader = { brokerId, lastContactMs: Number.NEGATIVE_INFINITY }
    this.#replaceLeader(brokerId)
  }

  #replaceLeader(brokerId: number): void {
    this.#replacingTerm = this.status.term + 1
    this.#raft.forgetLeader(brokerId)
    this.#campaigns.begin(leaderExitNoticeMs + this.#campaignDelayMs(brokerId))
  }

  /**
   * Returns how long this node waits before it starts an election. The node waits
   * `electionStaggerMs` for each voter with a lower id. `ended` names a voter that has exited, and
   * that voter is not counted.
   */
  #campaignDelayMs(ended?: number): number {
    const { id } = this.#options
    const { voters } = this.#raft.node.status().configuration
    const before = voters.filter(({ nodeId }) => nodeId < id.nodeId && nodeId !== ended)
    return before.length * electionStaggerMs
  }
}
