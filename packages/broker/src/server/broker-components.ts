// Owns the broker's components: constructs them in dependency order, and closes them in reverse.
// The options for each component are in `wiring/`. No component runs until the broker starts it.

import { uuidFrom } from '@klamm/base'
import type { Env } from '@klamm/base/env'
import type { BrokerServices } from '../apis/services.ts'
import { Pacer } from '../background/pacer.ts'
import type { Backups } from '../backup/backups.ts'
import type { BrokerLayers } from '../config/effective.ts'
import type { GroupService } from '../coordinator/group/group-service.ts'
import type { ProducerIds } from '../coordinator/producer-ids.ts'
import type { PeerMonitor } from '../demotion/peer-monitor.ts'
import type { Purges } from '../jobs/erasure/purges.ts'
import type { JobStores } from '../jobs/job-stores.ts'
import { RetentionHolds } from '../jobs/retention-holds.ts'
import { storeShares } from '../jobs/share-consumers/share-access.ts'
import type { MetadataChanges } from '../metadata/index.ts'
import { AutopilotReadiness, brokerLayers } from '../metadata/index.ts'
import type { MetadataPublisher } from '../metadata/publisher.ts'
import type { TopicsOnDemand } from '../metadata/topics-on-demand.ts'
import type { BrokerReport } from '../metrics/report.ts'
import { UncleanElections } from '../metrics/unclean-elections.ts'
import type { ControllerChannel } from '../network/controller-channel.ts'
import type { SendToBroker } from '../network/peer-channels.ts'
import type { PartitionManager } from '../partition/partition-manager.ts'
import { ProducerMemory } from '../partition/producer-memory.ts'
import type { InternalProducer } from '../produce/internal-producer.ts'
import type { Quorum } from '../quorum/quorum.ts'
import { RecordWork } from '../records/record-work.ts'
import { simulatedRecordWorker } from '../records/record-worker.ts'
import type { Replication } from '../replication/replication.ts'
import type { Dispatch } from '../request/dispatch.ts'
import type { PendingMetadata } from '../request/pending-metadata.ts'
import type { StartGate } from '../request/start-gate.ts'
import type { Schedules } from '../schedule/schedules.ts'
import type { RegistryService } from '../schema-registry/registry-service.ts'
import type { AuditLog } from '../security/audit/audit-log.ts'
import { newDecoyKey } from '../security/authentication/new-users.ts'
import type { AccessControl } from '../security/authorization/access-control.ts'
import type { SharePartitions } from '../share/share-partitions.ts'
import { ShareService } from '../share/share-service.ts'
import { sizeLimits } from '../size-limits.ts'
import type { BrokerStores } from '../storage/broker-stores.ts'
import type { DiskMonitor } from '../storage/disk/disk-monitor.ts'
import type { Tiers } from '../tier/tiers.ts'
import { BrokerActivity } from './broker-activity.ts'
import type { BrokerListeners } from './broker-listeners.ts'
import { type BrokerOptions, brokerTimes } from './broker-options.ts'
import { DemotionWatch } from './demotion-watch.ts'
import { forgottenBrokers } from './forgotten-brokers.ts'
import { HandOverDuty } from './hand-over-duty.ts'
import type { UserDeclaration } from './user-declaration.ts'
import { createBackups, createTiers } from './wiring/backups.ts'
import type { BrokerContext, WiringContext } from './wiring/context.ts'
import {
  coordinatorContext,
  createGroupPublisher,
  createGroups,
  createProducerIds,
  createTopicCreator,
  createTransactions,
  leadershipListener,
  startHangingCheck,
} from './wiring/coordinators.ts'
import { createJobStores, createPurges } from './wiring/job-stores.ts'
import {
  brokerSender,
  createControllerChannel,
  createListeners,
  createPeerChannels,
} from './wiring/network.ts'
import {
  createLevelRaise,
  createLiveRecovery,
  createPeerMonitor,
  createQuorum,
  createUserDeclaration,
} from './wiring/quorum.ts'
import {
  createDiskMonitor,
  createPartitions,
  createReplication,
  journalSwitch,
} from './wiring/replicas.ts'
import {
  createAccessControl,
  createAuditLog,
  createDispatch,
  createFetchSessions,
  createInternalProducer,
  createPendingMetadata,
  createStartGate,
  createTransactionVerifier,
} from './wiring/requests.ts'
import { createSchedules } from './wiring/schedules.ts'
import { createSchemaRegistry } from './wiring/schema-registry.ts'
import {
  createShareCoordinator,
  createSharePartitions,
  createShareServices,
} from './wiring/share-groups.ts'

interface Senders {
  readonly send: SendToBroker
  readonly producer: InternalProducer
  readonly producerIds: ProducerIds
}

export class BrokerComponents implements AsyncDisposable {
  readonly stores: BrokerStores
  readonly disk: DiskMonitor
  readonly pacer: Pacer
  readonly backups: Backups | undefined
  readonly incarnationId: string
  readonly listeners: BrokerListeners
  readonly controllerChannel: ControllerChannel
  readonly groups: GroupService
  readonly uncleanElections: UncleanElections
  readonly partitions: PartitionManager
  readonly producerMemory: ProducerMemory
  readonly schedules: Schedules
  readonly jobStores: JobStores
  readonly purges: Purges
  readonly retentionHolds: RetentionHolds
  readonly sharePartitions: SharePartitions
  readonly fetchSessions: BrokerServices['fetchSessions']
  readonly quorum: Quorum
  readonly peerMonitor: PeerMonitor
  readonly dispatch: Dispatch<BrokerServices>
  /** Starts aborting hanging transactions. Disposing of the result stops it. */
  readonly startHangingCheck: () => AsyncDisposable
  readonly startGate: StartGate
  readonly readiness: AutopilotReadiness
  readonly handOverDuty: HandOverDuty
  readonly demotionWatch: DemotionWatch
  readonly activity: BrokerActivity
  readonly schemaRegistry: RegistryService | undefined
  readonly topicsOnDemand: TopicsOnDemand
  readonly accessControl: AccessControl
  readonly auditLog: AuditLog
  readonly #tiers: Tiers
  readonly #options: BrokerOptions
  readonly #stopping = new AbortController()
  readonly #all = new AsyncDisposableStack()
  readonly #replication: Replication
  readonly #pendingMetadata: PendingMetadata
  readonly #userDeclaration: UserDeclaration

  constructor(env: Env, options: BrokerOptions, stores: BrokerStores, broker: BrokerContext) {
    this.#options = options
    this.uncleanElections = new UncleanElections(options.brokerId)
    this.pacer = new Pacer({ clock: env.clock, isUrgent: () => this.disk.isFull })
    const [context, all] = [this.#wiringContext(env, broker), this.#all]
    this.accessControl = createAccessControl(context)
    this.stores = all.use(stores)
    this.disk = all.use(createDiskMonitor(context, stores))
    this.incarnationId = uuidFrom(env.random.fork('incarnation'))
    this.listeners = createListeners(context)
    this.fetchSessions = createFetchSessions(context)
    const peers = all.use(createPeerChannels(context))
    const [send, decoyKey] = [brokerSender(context, peers), newDecoyKey(env.secrets)]
    const producer = createInternalProducer(context, send)
    this.controllerChannel = createControllerChannel(context, peers)
    const { disk, incarnationId, listeners, controllerChannel } = this
    this.#replication = all.use(createReplication(context, { disk, peers, controllerChannel }))
    const producerIds = createProducerIds(context, controllerChannel)
    const shared = coordinatorContext(context)
    this.groups = all.use(createGroups(context, shared))
    const transactions = all.use(createTransactions(context, shared, producerIds, send))
    const shareCoordinator = all.use(createShareCoordinator(context, shared))
    this.schemaRegistry = all.use(createSchemaRegistry(context, shared, send))
    const registry = this.schemaRegistry === undefined ? [] : [this.schemaRegistry]
    const schedules = createSchedules(context, disk, producer, producerIds, send)
    const jobStores = createJobStores(context, disk, producer, send, (partition, signal) =>
      this.sharePartitions.handOver(partition, signal),
    )
    this.backups = createBackups(context, incarnationId, stores, disk, send)
    this.#tiers = createTiers(context, controllerChannel, this.backups, listeners.responseMemory)
    const runtimes = [this.groups.runtime, transactions.runtime, shareCoordinator.runtime]
    const watchers = this.#partitionWatchers([...runtimes, ...registry], schedules, jobStores)
    const replicas = { incarnationId, stores, disk, replication: this.#replication }
    this.partitions = all.use(createPartitions(context, { ...replicas, ...watchers }))
    this.producerMemory = new ProducerMemory(this.partitions, broker.memory, env)
    this.schedules = all.use(schedules)
    this.jobStores = all.use(jobStores)
    this.purges = all.use(createPurges(context, this, send))
    this.retentionHolds = new RetentionHolds({ clock: env.clock, image: context.image, send })
    this.startGate = createStartGate(context)
    this.#pendingMetadata = createPendingMetadata(context)
    this.readiness = new AutopilotReadiness(options.brokerId, this.partitions)
    this.handOverDuty = new HandOverDuty(options.brokerId, this.partitions)
    this.peerMonitor = createPeerMonitor(context, this, peers)
    this.demotionWatch = new DemotionWatch(options.brokerId, this.partitions, env.log)
    this.#userDeclaration = all.use(createUserDeclaration(context, controllerChannel))
    const publishers = [
      ...this.#firstPublishers(broker),
      forgottenBrokers([this.#replication.fetchers, peers]),
      schedules,
      jobStores,
      createGroupPublisher(context, this.groups),
      shareCoordinator,
      ...registry,
      ...this.#lastPublishers,
      journalSwitch(context, stores),
      all.use(createLevelRaise(context, controllerChannel)),
    ]
    const quorum = createQuorum(context, { stores, peers, controllerChannel, decoyKey, publishers })
    this.quorum = all.use(quorum)
    this.activity = new BrokerActivity(options.brokerId, this, transactions, runtimes)
    const services = { decoyKey, shareCoordinator, transactions }
    const served = this.#createDispatch(context, { send, producer, producerIds }, services)
    this.dispatch = served.dispatch
    this.startHangingCheck = () => startHangingCheck(context, send)
    this.sharePartitions = served.shares
    this.topicsOnDemand = served.topicsOnDemand
    this.auditLog = served.auditLog
    all.defer(() => this.#stopping.abort(new Error('the broker is stopping')))
  }

  #firstPublishers({ guardedClock }: BrokerContext): readonly MetadataPublisher[] {
    const clocks = guardedClock === undefined ? [] : [guardedClock]
    return [...clocks, ...this.#replication.publishers, this.purges.missed, this.partitions]
  }

  /** These see a change after the partitions and coordinators, and let waiting requests go on. */
  get #lastPublishers(): readonly MetadataPublisher[] {
    const { listeners, uncleanElections, readiness, handOverDuty, startGate } = this
    const observers = [listeners, listeners.quotas, uncleanElections, readiness, handOverDuty]
    const gated = [startGate, this.#userDeclaration, this.#pendingMetadata]
    const publish = (changes: MetadataChanges): void => this.sharePartitions.publish(changes)
    return [
      { name: 'shares', publish },
      ...observers,
      this.peerMonitor,
      this.demotionWatch,
      ...gated,
    ]
  }

  /** Tells the components when a replica comes or goes, and when its leadership changes. */
  #partitionWatchers(
    coordinators: Parameters<typeof leadershipListener>[0],
    schedules: Schedules,
    jobStores: JobStores,
  ) {
    const onLeadership = leadershipListener([...coordinators, schedules, jobStores, this.#tiers])
    const onReplica: Schedules['onReplica'] = (partition, exists) => {
      schedules.onReplica(partition, exists)
      jobStores.onReplica(partition, exists)
      this.#tiers.leadershipChanged(partition)
      if (!exists) this.backups?.commits.forget(partition)
    }
    return { onLeadership, onReplica, backup: this.backups?.commits }
  }

  /** Constructs the components that are used only to handle requests. */
  #createDispatch(
    context: WiringContext,
    { send, producer, producerIds }: Senders,
    given: Pick<BrokerServices, 'decoyKey' | 'shareCoordinator' | 'transactions'>,
  ) {
    const { env, options } = context
    const { listeners, controllerChannel, partitions, producerMemory, quorum } = this
    const all = this.#all
    const topicsOnDemand = all.use(createTopicCreator(context, controllerChannel))
    all.defer(() => producerIds.stop())
    const auditLog = all.use(createAuditLog(context, topicsOnDemand, producer))
    const share = createShareServices(context, { groups: this.groups, topicsOnDemand, send })
    const persister = share.sharePersister
    const stores = storeShares(this.jobStores)
    const shares = all.use(
      createSharePartitions(context, { persister, producer, stores, topicsOnDemand }),
    )
    const { recordWorker = simulatedRecordWorker(env.clock) } = options
    const services = {
      ...share,
      ...given,
      backups: all.use(this.backups),
      recovery: createLiveRecovery(context, quorum, this.stores),
      disk: () => this.diskReport(),
      fetchSessions: this.fetchSessions,
      groups: this.groups,
      jobStores: this.jobStores,
      producerIds,
      purges: this.purges,
      recordWork: all.use(new RecordWork(env, recordWorker)),
      replicationThrottle: this.#replication.throttles.leader,
      schedules: this.schedules,
      schemaRegistry: this.schemaRegistry,
      shares: new ShareService(shares),
      tiers: all.use(this.#tiers),
      topicsOnDemand,
      transactionVerifier: createTransactionVerifier(context, send),
    }
    const dependencies = {
      listeners,
      controllerChannel,
      partitions,
      pendingMetadata: this.#pendingMetadata,
      producerMemory,
      quorum,
      auditLog,
      accessControl: this.accessControl,
      pushers: this.#replication.pushers,
      services,
    }
    return { dispatch: createDispatch(context, dependencies), shares, topicsOnDemand, auditLog }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#all.disposeAsync()
  }

  /** Resolves when the broker serves clients; rejects if it stops first. */
  async whenOpen(): Promise<void> {
    await this.startGate.whenOpen(this.#stopping.signal)
    await this.#userDeclaration.tried
  }

  /** Returns the broker's disk metrics. Takes time linear in the number of segments. */
  diskReport(): BrokerReport['disk'] {
    const { isFull, expansions } = this.disk
    const { readCounts: reads, regroupedBytes } = this.stores.segments
    return { ...this.disk.usage(), isFull, expansions, reads, regroupedBytes }
  }

  /** This broker's current configs. */
  layers(): BrokerLayers {
    return brokerLayers(this.quorum.image, this.#options.brokerId, this.#options.config)
  }

  #wiringContext(env: Env, broker: BrokerContext): WiringContext {
    const options = this.#options
    return {
      ...broker,
      env,
      pacer: this.pacer,
      options,
      times: brokerTimes(options.config),
      sizes: sizeLimits(options.config, broker.memory.limits),
      stopping: this.#stopping.signal,
      image: () => this.quorum.image,
      layers: () => this.layers(),
      later: this,
    }
  }
}
