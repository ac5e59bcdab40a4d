// Constructs the request path: the services of the API handlers, authorization, the audit log and
// the dispatcher.

import { shardPartition } from '@klamm/base'
import { AddPartitionsToTxn, KafkaError } from '@klamm/protocol'
import { handlers } from '../../apis/index.ts'
import type { BrokerServices } from '../../apis/services.ts'
import { kafkaVersionOf } from '../../config/kafka-versions.ts'
import { FetchSessionCache } from '../../fetch/core/fetch-session-cache.ts'
import { ParkedFetches } from '../../fetch/parked-fetches.ts'
import {
  auditTopic,
  clusterLayers,
  hasRequiredLevels,
  noLeader,
  transactionsTopic,
} from '../../metadata/index.ts'
import type { TopicsOnDemand } from '../../metadata/topics-on-demand.ts'
import type { ControllerChannel } from '../../network/controller-channel.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import { PartitionLookup } from '../../partition/lookup.ts'
import type { PartitionManager } from '../../partition/partition-manager.ts'
import type { ProducerMemory } from '../../partition/producer-memory.ts'
import { InternalProducer } from '../../produce/internal-producer.ts'
import { ProduceQueue } from '../../produce/produce-queue.ts'
import { TransactionVerifier } from '../../produce/transaction-verifier.ts'
import type { Quorum } from '../../quorum/quorum.ts'
import type { Replication } from '../../replication/replication.ts'
import { advertised } from '../../request/advertised-versions.ts'
import { Dispatch } from '../../request/dispatch.ts'
import { whileLeased } from '../../request/lease-gate.ts'
import { PendingMetadata } from '../../request/pending-metadata.ts'
import type { SubjectLookup } from '../../request/request-subjects.ts'
import { StartGate } from '../../request/start-gate.ts'
import { VersionLimit } from '../../request/version-limit.ts'
import { auditEvents } from '../../security/audit/audit-events.ts'
import { AuditLog } from '../../security/audit/audit-log.ts'
import { AccessControl } from '../../security/authorization/access-control.ts'
import type { BrokerListeners } from '../broker-listeners.ts'
import { healthNotices } from '../health-notices.ts'
import { hasCaughtUp, type WiringContext } from './context.ts'

/** Fetch sessions idle for this long can be evicted, as in Kafka. */
const fetchSessionEvictionMs = 120_000

export function createFetchSessions({ env, sizes, memory }: WiringContext): FetchSessionCache {
  return new FetchSessionCache({
    maxPartitions: memory.limits.fetchSessionPartitions,
    maxSlots: sizes.fetchSessionSlots,
    evictionMs: fetchSessionEvictionMs,
    random: env.random.fork('fetch sessions'),
  })
}

export function createInternalProducer(
  { env, image }: WiringContext,
  send: SendToBroker,
): InternalProducer {
  const random = env.random.fork('internal producer')
  return new InternalProducer({ clock: env.clock, random, image, send })
}

export function createAuditLog(
  { env, onFailure }: WiringContext,
  topicsOnDemand: TopicsOnDemand,
  producer: InternalProducer,
): AuditLog {
  return new AuditLog({
    clock: env.clock,
    log: env.log,
    random: env.random.fork('audit log'),
    topicsOnDemand,
    produce: (records, signal) =>
      producer.produce({ topic: auditTopic, partition: 0, records, attempts: 1 }, signal),
    onFailure,
  })
}

export function createTransactionVerifier(
  { env, image, stopping }: WiringContext,
  send: SendToBroker,
): TransactionVerifier {
  return new TransactionVerifier({
    clock: env.clock,
    coordinatorOf(transactionalId) {
      const partitions = image().topics.byName(transactionsTopic)?.partitions
      if (partitions === undefined) return undefined
      const home = partitions[shardPartition(transactionalId, partitions.length)]
      if (home === undefined || home.leader === noLeader) return undefined
      return { brokerId: home.leader, coordinatorEpoch: home.leaderEpoch }
    },
    send: (brokerId, request, signal) => send(brokerId, AddPartitionsToTxn, 5, request, signal),
    signal: stopping,
  })
}

export function createStartGate({ env, options, later }: WiringContext): StartGate {
  return new StartGate({
    clock: env.clock,
    brokerId: options.brokerId,
    publishedEpoch: () => later.partitions.brokerEpoch,
    keepsOrder: () => options.interceptor?.isActive === true,
    answer: whileLeased(options.lease, (connection, frame, owner) =>
      later.dispatch.answer(connection, frame, owner),
    ),
  })
}

export function createPendingMetadata({ env, image, later }: WiringContext): PendingMetadata {
  return new PendingMetadata({
    clock: env.clock,
    receivedOffset: () => later.quorum.lastOffset,
    appliedOffset: () => image().position.offset,
  })
}

export function createAccessControl({ options, image }: WiringContext): AccessControl {
  return new AccessControl({ image, layersOf: current => clusterLayers(current, options.config) })
}

interface DispatchDependencies {
  readonly accessControl: AccessControl
  readonly listeners: BrokerListeners
  readonly controllerChannel: ControllerChannel
  readonly partitions: PartitionManager
  readonly pendingMetadata: PendingMetadata
  readonly producerMemory: ProducerMemory
  readonly quorum: Quorum
  readonly auditLog: AuditLog
  readonly pushers: Replication['pushers']
  /** The components that the handlers use directly. */
  readonly services: Pick<
    BrokerServices,
    | 'backups'
    | 'decoyKey'
    | 'disk'
    | 'fetchSessions'
    | 'groups'
    | 'jobStores'
    | 'purges'
    | 'logOffsets'
    | 'producerIds'
    | 'recordWork'
    | 'recovery'
    | 'replicationThrottle'
    | 'schedules'
    | 'schemaRegistry'
    | 'shareCoordinator'
    | 'shareGroups'
    | 'shares'
    | 'tiers'
    | 'topicsOnDemand'
    | 'transactions'
    | 'transactionVerifier'
  >
}

export function createDispatch(
  context: WiringContext,
  dependencies: DispatchDependencies,
): Dispatch<BrokerServices> {
  const { env, options, onFailure } = context
  const { listeners, controllerChannel, quorum, accessControl } = dependencies
  const { interceptor } = options
  const services = createServices(context, dependencies)
  return new Dispatch({
    handlers,
    services,
    versionLimit: services.versionLimit,
    isController: () => quorum.controller.isActive,
    pendingMetadata: dependencies.pendingMetadata,
    onRequest: bytes => context.pacer.noteRequest(bytes),
    clock: env.clock,
    log: env.log,
    accountOf: ({ name, alias }, id) => listeners.quotas.accountOf(name, id, alias),
    accessOf: sender => accessControl.of(sender),
    onChange: ({ name }, request, items) => services.audit(name, request, items),
    interception: interceptor && { interceptor, lookup: subjectLookup(context, dependencies) },
    forward: (frame, request, handler) => controllerChannel.forward(frame, request, handler),
    onPeerMessage: frame => quorum.receive(frame),
    onPing: frame => context.later.peerMonitor.receive(frame),
    onPushProgress: (connection, frame) => dependencies.pushers.receive(connection, frame),
    onBug: onFailure,
  })
}

function subjectLookup(
  { image }: WiringContext,
  { services }: DispatchDependencies,
): SubjectLookup {
  return {
    topicName: topicId => image().topics.byId(topicId)?.name,
    fetchSession(sessionId) {
      const session = services.fetchSessions.get(sessionId)
      const cached = session === undefined ? [] : [...session.active(), ...session.idle()]
      return cached.map(({ request }) => ({ ...request, partitions: [request.partitionIndex] }))
    },
    shareSession: (groupId, memberId) =>
      services.shares
        .sessionPartitions(groupId, memberId)
        .map(({ topicId, partitionIndex }) => ({ topicId, partitions: [partitionIndex] })),
  }
}

function createServices(
  context: WiringContext,
  { listeners, partitions, producerMemory, quorum, auditLog, services }: DispatchDependencies,
): BrokerServices {
  const { env, options, sizes, memory, image, later, brokerEpoch, confirmNotFenced } = context
  const { brokerId, clusterId, config } = options
  const { clock, random } = env
  const kafkaVersion = kafkaVersionOf(config.get('klamm.kafka.version'))
  return {
    ...services,
    audit(api, request, items) {
      const about = { time: clock.wallMs(), broker: brokerId, api, items }
      for (const event of auditEvents(request, about)) auditLog.add(event)
    },
    brokerId,
    clusterId,
    clock,
    pacer: context.pacer,
    random: random.fork('handlers'),
    log: env.log,
    metadata: quorum,
    hasCaughtUp: () => hasCaughtUp({ brokerEpoch, image }),
    controller: quorum.controller,
    quorumStatus: () => quorum.status,
    notices: () => healthNotices(options, image(), context.later),
    changeVoters: (change, signal) => quorum.changeVoters(change, signal),
    partitions: new PartitionLookup({
      image,
      partition: (topicId, index) => partitions.get(topicId, index),
    }),
    confirmNotFenced,
    produceQueue: new ProduceQueue(
      clock,
      services.recordWork,
      services.transactionVerifier,
      {
        maxQueuedBytes: memory.limits.waitingBatchBytes,
        producers: producerMemory,
      },
      services.schemaRegistry?.checkIds,
    ),
    maxFetchBytes: sizes.fetchBytes,
    parkedFetches: new ParkedFetches(),
    responseMemory: listeners.responseMemory,
    staticConfigs: config,
    advertisedApis: advertised(handlers),
    versionLimit: kafkaVersion && new VersionLimit(kafkaVersion, handlers),
    // A broker of an older release may forward a request whose records it could not read.
    handleEnvelope: (frame, request) =>
      hasRequiredLevels(image())
        ? later.dispatch.handleForwarded(frame, request)
        : Promise.reject(new KafkaError('NOT_CONTROLLER', 'the feature levels are being raised')),
  }
}
