// Constructs the broker's components and wires them together. It makes no decisions, and nothing
// runs until the broker starts it.

import { uuidFrom } from '@klamm/base'
import type { Env } from '@klamm/base/env'
import { handlers } from '../apis/index.ts'
import type { BrokerServices } from '../apis/services.ts'
import { type BrokerLayers, brokerValue, staticLayers } from '../config/effective.ts'
import { numberOf } from '../config/topic-config.ts'
import { groupConfig, internalTopicSpecs, offsetsTopic } from '../coordinator/group/group-config.ts'
import { GroupPublisher } from '../coordinator/group/group-publisher.ts'
import { GroupService } from '../coordinator/group/group-service.ts'
import { ProducerIds } from '../coordinator/producer-ids.ts'
import { TopicCreator } from '../coordinator/topic-creator.ts'
import { FetchSessionCache } from '../fetch/core/fetch-session-cache.ts'
import { ParkedFetches } from '../fetch/parked-fetches.ts'
import { maxFetchSessionPartitions } from '../limits.ts'
import {
  brokerLayers,
  clusterLayers,
  defaultControllerOptions,
  firstRecords,
} from '../metadata/index.ts'
import type { BrokerReport } from '../metrics/report.ts'
import { UncleanElections } from '../metrics/unclean-elections.ts'
import { ControllerChannel } from '../network/controller-channel.ts'
import { PeerChannels } from '../network/peer-channels.ts'
import { PartitionLookup } from '../partition/lookup.ts'
import { PartitionManager } from '../partition/partition-manager.ts'
import { ProduceQueue } from '../produce/produce-queue.ts'
import { Quorum } from '../quorum/quorum.ts'
import { RecordWork } from '../records/record-work.ts'
import { simulatedRecordWorker } from '../records/record-worker.ts'
import { Replication } from '../replication/replication.ts'
import { advertised } from '../request/advertised-versions.ts'
import { Dispatch } from '../request/dispatch.ts'
import { auditEvents } from '../security/audit/audit-events.ts'
import { AuditLog } from '../security/audit/audit-log.ts'
import { Logins } from '../security/authentication/logins.ts'
import { newDecoyKey } from '../security/authentication/new-users.ts'
import { AccessControl } from '../security/authorization/access-control.ts'
import { type SizeLimits, sizeLimits } from '../size-limits.ts'
import type { BrokerStores } from '../storage/broker-stores.ts'
import { DiskMonitor } from '../storage/disk/disk-monitor.ts'
import { BrokerListeners } from './broker-listeners.ts'
import {
  type BrokerOptions,
  type BrokerTimes,
  brokerTimes,
  clientRequestBytes,
} from './broker-options.ts'

/** Fetch sessions idle for this long can be evicted, as in Kafka. */
const fetchSessionEvictionMs = 120_000

/** The broker-level state and callbacks that the components use. */
export interface BrokerContext {
  /** -1 while it is not registered. */
  readonly brokerEpoch: () => number
  /** See Registration. */
  readonly confirmNotFenced: (signal: AbortSignal) => Promise<boolean>
  readonly onFailure: (error: unknown) => void
}

export class BrokerParts implements AsyncDisposable {
  readonly stores: BrokerStores
  readonly disk: DiskMonitor
  readonly incarnationId: string
  readonly listeners: BrokerListeners
  readonly controllerChannel: ControllerChannel
  readonly groups: GroupService
  readonly uncleanElections: UncleanElections
  readonly partitions: PartitionManager
  readonly quorum: Quorum
  readonly dispatch: Dispatch<BrokerServices>
  readonly #env: Env
  readonly #options: BrokerOptions
  readonly #context: BrokerContext
  readonly #times: BrokerTimes
  readonly #sizes: SizeLimits
  readonly #decoyKey: string
  readonly #stopping = new AbortController()
  readonly #peers: PeerChannels
  readonly #replication: Replication
  readonly #groupPublisher: GroupPublisher
  readonly #topicsOnDemand: TopicCreator
  readonly #producerIds: ProducerIds
  readonly #accessControl: AccessControl
  readonly #auditLog: AuditLog
  readonly #all = new AsyncDisposableStack()

  /** Components are disposed in reverse order of construction. */
  constructor(env: Env, options: BrokerOptions, stores: BrokerStores, context: BrokerContext) {
    this.#env = env
    this.#options = options
    this.#context = context
    this.#times = brokerTimes(options.config)
    this.#sizes = sizeLimits(options.config)
    this.#decoyKey = newDecoyKey(env.secrets)
    this.stores = this.#all.use(stores)
    this.disk = this.#all.use(this.#makeDiskWatch())
    this.incarnationId = uuidFrom(env.random.fork('incarnation'))
    this.listeners = this.#makeListeners()
    this.#peers = this.#all.use(this.#makePeers())
    this.controllerChannel = this.#makeControllerChannel()
    this.#replication = this.#all.use(this.#makeReplication())
    this.groups = this.#all.use(this.#makeGroups())
    this.#groupPublisher = this.#makeGroupPublisher()
    this.uncleanElections = new UncleanElections(options.brokerId)
    this.partitions = this.#all.use(this.#makePartitions())
    this.quorum = this.#all.use(this.#makeQuorum())
    this.#topicsOnDemand = this.#all.use(this.#makeTopicsOnDemand())
    this.#producerIds = new ProducerIds(this.#common())
    this.#all.defer(() => this.#producerIds.stop())
    this.#accessControl = new AccessControl({
      image: () => this.quorum.image,
      layersOf: image => clusterLayers(image, options.config),
    })
    this.#auditLog = this.#all.use(this.#makeAuditLog())
    this.dispatch = this.#makeDispatch()
    this.#all.defer(() => this.#stopping.abort(new Error('the broker is stopping')))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#all.disposeAsync()
  }

  /** Takes time linear in the number of segments. */
  diskReport(): BrokerReport['disk'] {
    const { isFull, expansions } = this.disk
    return { ...this.disk.usage(), isFull, expansions }
  }

  /** This broker's current configs. */
  layers(): BrokerLayers {
    return brokerLayers(this.quorum.image, this.#options.brokerId, this.#options.config)
  }

  /** The options that most components need. */
  #common() {
    return {
      brokerId: this.#options.brokerId,
      brokerEpoch: this.#context.brokerEpoch,
      clock: this.#env.clock,
      log: this.#env.log,
      controller: this.controllerChannel,
      onFailure: this.#context.onFailure,
    }
  }

  #makeDiskWatch(): DiskMonitor {
    const { clock, log, storage } = this.#env
    const configured = (name: string): number => numberOf(brokerValue(name, this.layers()) ?? '')
    this.stores.pace.rate = () => configured('log.dir.max.write.bytes.per.second')
    return new DiskMonitor({
      clock,
      log,
      engine: storage,
      store: this.stores.segments,
      reserveBytes: () => configured('log.dir.min.free.bytes'),
      volumeBytes: () => configured('log.dir.max.bytes'),
      onFailure: this.#context.onFailure,
    })
  }

  #makeListeners(): BrokerListeners {
    const { brokerId, listeners, within, config } = this.#options
    const { clock, log, secrets } = this.#env
    const { slowRequestMs = Number.POSITIVE_INFINITY } = this.#options
    return new BrokerListeners({
      env: this.#env,
      brokerId,
      listeners,
      within,
      logins: new Logins({
        config,
        clock,
        log,
        secrets,
        checksOfTokens: new Map(listeners.map(({ name, checkToken }) => [name, checkToken])),
        users: () => this.quorum.image.users,
        // Metadata that contains this incarnation's registration contains all earlier users.
        hasCurrentUsers: () => this.partitions.brokerEpoch >= 0,
      }),
      layers: () => this.layers(),
      clientRequestBytes: clientRequestBytes(config),
      slowRequestMs,
      maxRequestBytes: this.#sizes.requestBytes,
      quotaWindowSeconds: this.#times.quotaWindowSeconds,
      mutationWindowSeconds: this.#times.mutationWindowSeconds,
    })
  }

  #makePeers(): PeerChannels {
    const { peers: network, clock, log } = this.#env
    return new PeerChannels({
      network,
      clock,
      log,
      clientId: `broker-${this.#options.brokerId}`,
      onLost: brokerId => void this.quorum.connectionLost(brokerId).catch(this.#context.onFailure),
    })
  }

  #makeControllerChannel(): ControllerChannel {
    return new ControllerChannel({
      brokerId: this.#options.brokerId,
      clock: this.#env.clock,
      random: this.#env.random.fork('controller channel'),
      peers: this.#peers,
      controllerId: () => this.quorum.controllerId,
      local: (schema, version, body) =>
        this.dispatch.call(schema, version, body, this.#stopping.signal),
    })
  }

  #makeReplication(): Replication {
    return new Replication({
      ...this.#common(),
      peers: this.#peers,
      staticConfigs: this.#options.config,
      hasRoom: () => this.disk.refusal('follower') === undefined,
      isBehind: () => this.disk.isBehind,
      // A broker that stays fenced until it reports its losses cannot have been elected.
      isUpToDate: async signal =>
        !this.partitions.mayServe || this.#context.confirmNotFenced(signal),
      fetchLimits: this.#sizes.replicaFetch,
      throttleWindowSeconds: this.#times.replicationWindowSeconds,
    })
  }

  #makeGroups(): GroupService {
    return new GroupService({
      env: this.#env,
      config: groupConfig(staticLayers(this.#options.config)),
      partitionCount: () => this.quorum.image.topics.byName(offsetsTopic)?.partitions.length ?? 0,
      topicIdOf: topic => this.quorum.image.topics.byName(topic)?.id,
      runId: this.#options.runId,
      onBug: this.#context.onFailure,
    })
  }

  #makeGroupPublisher(): GroupPublisher {
    const { brokerId, config } = this.#options
    return new GroupPublisher({
      groups: this.groups,
      wallMs: () => this.#env.clock.wallMs(),
      configOf: image => groupConfig(brokerLayers(image, brokerId, config)),
    })
  }

  #makePartitions(): PartitionManager {
    return new PartitionManager({
      brokerId: this.#options.brokerId,
      incarnationId: this.incarnationId,
      clock: this.#env.clock,
      log: this.#env.log,
      store: this.stores.segments,
      staticConfigs: this.#options.config,
      refusal: appender => this.disk.refusal(appender),
      ...this.#replication.forPartitions,
      onLeadership: (partition, leads) => this.#groupPublisher.leadershipChanged(partition, leads),
      onFailure: this.#context.onFailure,
    })
  }

  #makeQuorum(): Quorum {
    const { clusterId, voters, config, firstUsers = [] } = this.#options
    const { contacts = voters.map(({ nodeId }) => nodeId) } = this.#options
    const { id, store, state } = this.stores.raft
    const { clock, random, log } = this.#env
    const { sessionTimeoutMs, balanceIntervalMs, isBalancing, snapshotAfterBytes } = this.#times
    return new Quorum({
      id,
      contacts,
      state,
      store,
      clock,
      random,
      log,
      peers: this.#peers,
      controller: {
        ...defaultControllerOptions,
        clusterId,
        sessionTimeoutMs,
        staticConfigs: config,
      },
      firstRecords: firstRecords(firstUsers, this.#decoyKey),
      balanceIntervalMs,
      isBalancing,
      snapshotAfterBytes,
      publishers: [
        this.#replication.throttles.leader,
        this.#replication.throttles.follower,
        this.partitions,
        this.#groupPublisher,
        this.listeners.quotas,
        this.uncleanElections,
      ],
      onController: () => this.controllerChannel.controllerChanged(),
      onFailure: this.#context.onFailure,
    })
  }

  #makeTopicsOnDemand(): TopicCreator {
    const { config, voters } = this.#options
    return new TopicCreator({
      clock: this.#env.clock,
      log: this.#env.log,
      controller: this.controllerChannel,
      // A client may connect before the second broker registers, and get a single-replica topic.
      clusterSize: () => Math.max(voters.length, this.quorum.image.cluster.brokers.size),
      specs: internalTopicSpecs(config),
      onFailure: this.#context.onFailure,
    })
  }

  #makeServices(): BrokerServices {
    const { brokerId, clusterId, config } = this.#options
    const { clock, random } = this.#env
    const { recordWorker = simulatedRecordWorker(clock) } = this.#options
    const recordWork = this.#all.use(new RecordWork(this.#env, recordWorker))
    return {
      brokerId,
      clusterId,
      clock,
      random: random.fork('handlers'),
      metadata: this.quorum,
      hasCaughtUp: () => {
        // The broker epoch is the offset of the registration in the metadata log.
        const epoch = this.#context.brokerEpoch()
        return epoch >= 0 && this.quorum.image.position.offset >= epoch
      },
      controller: this.quorum.controller,
      quorumStatus: () => this.quorum.status,
      changeVoters: (change, signal) => this.quorum.changeVoters(change, signal),
      groups: this.groups,
      partitions: new PartitionLookup({
        image: () => this.quorum.image,
        partition: (topicId, index) => this.partitions.get(topicId, index),
      }),
      confirmNotFenced: this.#context.confirmNotFenced,
      recordWork,
      produceQueue: new ProduceQueue(clock, recordWork),
      fetchSessions: new FetchSessionCache({
        maxPartitions: maxFetchSessionPartitions,
        maxSlots: this.#sizes.fetchSessionSlots,
        evictionMs: fetchSessionEvictionMs,
        random: random.fork('fetch sessions'),
      }),
      maxFetchBytes: this.#sizes.fetchBytes,
      parkedFetches: new ParkedFetches(),
      replicationThrottle: this.#replication.throttles.leader,
      responseMemory: this.listeners.responseMemory,
      producerIds: this.#producerIds,
      decoyKey: this.#decoyKey,
      topicsOnDemand: this.#topicsOnDemand,
      disk: () => this.diskReport(),
      staticConfigs: config,
      advertisedApis: advertised(handlers),
      answerEnvelope: (frame, context) => this.dispatch.answerForwarded(frame, context),
    }
  }

  #makeAuditLog(): AuditLog {
    const { clock, log, random } = this.#env
    return new AuditLog({
      clock,
      log,
      random: random.fork('audit log'),
      image: () => this.quorum.image,
      topicsOnDemand: this.#topicsOnDemand,
      ask: (brokerId, schema, version, request, signal) =>
        brokerId === this.#options.brokerId
          ? this.dispatch.call(schema, version, request, signal)
          : this.#peers.to(brokerId).request(schema, version, request, signal),
      onFailure: this.#context.onFailure,
    })
  }

  #makeDispatch(): Dispatch<BrokerServices> {
    return new Dispatch({
      handlers,
      services: this.#makeServices(),
      isController: () => this.quorum.controller.isActive,
      clock: this.#env.clock,
      log: this.#env.log,
      accountOf: ({ name, alias }, id) => this.listeners.quotas.accountOf(name, id, alias),
      accessOf: sender => this.#accessControl.of(sender),
      onChange: ({ name: api }, context, items) => {
        const about = { time: this.#env.clock.wallMs(), broker: this.#options.brokerId, api, items }
        for (const event of auditEvents(context, about)) this.#auditLog.add(event)
      },
      intercept: this.#options.intercept,
      forward: (frame, context, handler) => this.controllerChannel.forward(frame, context, handler),
      onPeerMessage: frame => this.quorum.receive(frame),
      onBug: this.#context.onFailure,
    })
  }
}
