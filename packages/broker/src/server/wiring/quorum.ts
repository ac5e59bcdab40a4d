// Constructs the broker's node of the metadata quorum, with the controller that it may run.

import { PeerMonitor } from '../../demotion/peer-monitor.ts'
import { LiveRecovery } from '../../disaster/live-recovery.ts'
import { defaultControllerOptions, firstRecords } from '../../metadata/index.ts'
import type { MetadataPublisher } from '../../metadata/publisher.ts'
import type { ControllerChannel } from '../../network/controller-channel.ts'
import type { PeerChannels } from '../../network/peer-channels.ts'
import { LastContact } from '../../quorum/last-contact.ts'
import { LevelRaise } from '../../quorum/level-raise.ts'
import { Quorum } from '../../quorum/quorum.ts'
import type { BrokerStores } from '../../storage/broker-stores.ts'
import type { BrokerListeners } from '../broker-listeners.ts'
import { UserDeclaration } from '../user-declaration.ts'
import { hasCaughtUp, type WiringContext } from './context.ts'

interface QuorumDependencies {
  readonly stores: BrokerStores
  readonly peers: PeerChannels
  readonly controllerChannel: ControllerChannel
  readonly decoyKey: string
  /** The publishers receive each metadata change in this order. */
  readonly publishers: readonly MetadataPublisher[]
}

export function createQuorum(
  { env, options, times, memory, later, onFailure }: WiringContext,
  { stores, peers, controllerChannel, decoyKey, publishers }: QuorumDependencies,
): Quorum {
  const { clusterId, voters, config, firstUsers = [] } = options
  const { contacts = voters.map(({ nodeId }) => nodeId) } = options
  const { id, state } = stores.raft
  const { clock, random, log } = env
  const { sessionTimeoutMs, balanceIntervalMs, isLeaderRebalanceEnabled, snapshotAfterBytes } =
    times
  return new Quorum({
    id,
    contacts,
    state,
    store: { write: write => stores.writeRaft(write) },
    clock,
    random,
    log,
    peers,
    address: options.peerEndpoint && { ...options.peerEndpoint, kind: 'tcp' },
    probePeers: options.probePeers,
    lastContact: options.probePeers && new LastContact(clock, stores.facts),
    controller: {
      ...defaultControllerOptions,
      clusterId,
      sessionTimeoutMs,
      staticConfigs: config,
      fallbackConfigs: options.fallbackConfigs ?? new Set(),
      hasObjectStore: env.objects !== undefined,
      hasSchemaRegistry: options.schemaRegistry !== undefined,
      memory: memory.limits,
      resumption: options.resumption,
    },
    memory,
    firstRecords: firstRecords(firstUsers, decoyKey),
    balanceIntervalMs,
    isLeaderRebalanceEnabled,
    snapshotAfterBytes,
    publishers,
    onController: () => controllerChannel.controllerChanged(),
    onPacket: packet => later.peerMonitor.observe(packet),
    onFailure,
  })
}

export function createLevelRaise(
  { env, times, image, later, onFailure }: WiringContext,
  controller: ControllerChannel,
): LevelRaise {
  return new LevelRaise({
    clock: env.clock,
    log: env.log,
    controller,
    image,
    publishedEpoch: () => later.partitions.brokerEpoch,
    quorumTerm: () => later.quorum.status.term,
    sessionTimeoutMs: times.sessionTimeoutMs,
    onFailure,
  })
}

export function createUserDeclaration(
  { env, options, image, later, onFailure }: WiringContext,
  controller: ControllerChannel,
): UserDeclaration {
  const { declaredUsers: users = [], firstUsers: credentials = [], onUsersApplied } = options
  const isOpen = (): boolean => later.startGate.isOpen
  return new UserDeclaration({
    env,
    users,
    credentials,
    controller,
    image,
    isOpen,
    onApplied: onUsersApplied,
    onFailure,
  })
}

export function createPeerMonitor(
  { env, options, later, onFailure }: WiringContext,
  { stores, listeners }: { readonly stores: BrokerStores; readonly listeners: BrokerListeners },
  peers: PeerChannels,
): PeerMonitor {
  const monitor = new PeerMonitor({
    brokerId: options.brokerId,
    env,
    staticConfigs: options.config,
    peers,
    stores,
    quorum: () => later.quorum,
    onStuck: () => {
      if (options.lease?.isValid === false) return
      env.log.warn(
        'the disk does not respond: disconnecting clients, so that they use other brokers',
      )
      for (const each of listeners.clientConnections) each.reset('the disk does not respond')
    },
    onFailure,
  })
  // A broker that alone has lost the backup's store refuses clients, so others must lead.
  options.lease?.onLapse?.(renewed => monitor.stall(renewed))
  return monitor
}

export function createLiveRecovery(
  context: WiringContext,
  quorum: Quorum,
  stores: BrokerStores,
): LiveRecovery {
  const { clock, log } = context.env
  const { brokerId, recoveryHost: host } = context.options
  return new LiveRecovery({
    brokerId,
    clock,
    log,
    quorum,
    stores,
    objects: context.env.objects,
    host,
    hasCaughtUp: () => hasCaughtUp(context),
  })
}
