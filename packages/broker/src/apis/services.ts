// The broker services available to request handlers. A handler declares the services that it needs
// (`Pick<BrokerServices, …>`). This documents the handler's dependencies, and its tests need to
// provide only those services.

import type { Random } from '@klamm/base'
import type { Clock, Logger } from '@klamm/base/env'
import type { ApiVersionsResponse } from '@klamm/protocol'
import type { HealthNotice } from '@klamm/protocol/cluster-health'
import type { ConfigChange, Status } from '@klamm/raft'
import type { Pacer } from '../background/pacer.ts'
import type { Backups } from '../backup/backups.ts'
import type { GroupService } from '../coordinator/group/group-service.ts'
import type { ProducerIdSource } from '../coordinator/producer-ids.ts'
import type { LogOffsets } from '../coordinator/share/log-offsets.ts'
import type { ShareCoordinator } from '../coordinator/share/share-coordinator.ts'
import type { ShareGroups } from '../coordinator/share/share-groups.ts'
import type { TransactionService } from '../coordinator/transaction/transaction-service.ts'
import type { LiveRecovery } from '../disaster/live-recovery.ts'
import type { FetchSessionCache } from '../fetch/core/fetch-session-cache.ts'
import type { ReplicationThrottle } from '../fetch/fetch-types.ts'
import type { ParkedFetches } from '../fetch/parked-fetches.ts'
import type { Purges } from '../jobs/erasure/purges.ts'
import type { JobStores } from '../jobs/job-stores.ts'
import type { TopicsOnDemand } from '../metadata/topics-on-demand.ts'
import type { BrokerReport } from '../metrics/report.ts'
import type { ResponseMemory } from '../network/response-memory.ts'
import type { PartitionLookup } from '../partition/lookup.ts'
import type { ProduceQueue } from '../produce/produce-queue.ts'
import type { TransactionVerifier } from '../produce/transaction-verifier.ts'
import type { ControllerService, MetadataService } from '../quorum/quorum-services.ts'
import type { RecordWork } from '../records/record-work.ts'
import type { RequestContext } from '../request/handler.ts'
import type { VersionLimit } from '../request/version-limit.ts'
import type { Schedules } from '../schedule/schedules.ts'
import type { RegistryService } from '../schema-registry/registry-service.ts'
import type { AuditEvent } from '../security/audit/audit-events.ts'
import type { ShareService } from '../share/share-service.ts'
import type { Tiers } from '../tier/tiers.ts'

export interface BrokerServices {
  readonly brokerId: number
  readonly clusterId: string
  readonly clock: Clock
  readonly pacer: Pacer
  readonly random: Random
  readonly log: Logger
  readonly metadata: MetadataService
  /** Whether the local metadata includes all changes committed before this broker started. */
  readonly hasCaughtUp: () => boolean
  readonly controller: ControllerService
  /** The metadata quorum's status as seen by the local node. */
  readonly quorumStatus: () => Status
  readonly notices: () => readonly HealthNotice[]
  /**
   * Changes the voters of the metadata quorum. Works only on the quorum leader. Resolves when the
   * change is committed; rejects with KafkaError.
   */
  readonly changeVoters: (change: ConfigChange, signal: AbortSignal) => Promise<void>
  /** Undefined without a backup. */
  readonly backups: Backups | undefined
  readonly recovery: LiveRecovery
  readonly tiers: Pick<Tiers, 'answer' | 'deleteBefore'>
  /** Undefined without a schema registry. */
  readonly schemaRegistry: Pick<RegistryService, 'answer' | 'checkIds'> | undefined
  readonly groups: GroupService
  readonly shareGroups: ShareGroups
  readonly shareCoordinator: ShareCoordinator
  readonly logOffsets: LogOffsets
  readonly transactions: TransactionService
  readonly partitions: PartitionLookup
  readonly schedules: Pick<Schedules, 'replicaOf'>
  readonly jobStores: Pick<JobStores, 'forwarders' | 'replicaOf' | 'trimCache'>
  readonly purges: Pick<Purges, 'poll' | 'links' | 'record'>
  /**
   * Resolves to true if this broker can confirm that the controller has not fenced it. After a
   * false result, a request handler must not tell a client that data does not exist. Another broker
   * may have become the partition's leader, and may have the data.
   */
  readonly confirmNotFenced: (signal: AbortSignal) => Promise<boolean>
  /** Writes to the audit log, for a request whose changes only its handler knows. */
  readonly audit: (api: string, request: RequestContext, items: AuditEvent['items']) => void
  readonly recordWork: RecordWork
  readonly produceQueue: ProduceQueue
  readonly transactionVerifier: TransactionVerifier
  readonly fetchSessions: FetchSessionCache
  readonly parkedFetches: ParkedFetches
  readonly shares: ShareService
  /** The leader-side replication throttle. */
  readonly replicationThrottle: ReplicationThrottle
  /** The memory budget shared by all client responses. */
  readonly responseMemory: ResponseMemory
  readonly producerIds: ProducerIdSource
  /**
   * A random key that this broker proposes for deriving fake SCRAM salts. An unknown user receives
   * a fake salt, so that a client cannot tell which users exist. The controller stores this key in
   * the cluster metadata only if the cluster has no such key yet. See `UsersImage`.
   */
  readonly decoyKey: string
  readonly topicsOnDemand: TopicsOnDemand
  /**
   * The free space on the volume that holds the data directory, and the space that this broker
   * uses.
   */
  readonly disk: () => BrokerReport['disk']
  /** The configs that this broker was started with, keyed by Kafka's broker config names. */
  readonly staticConfigs: ReadonlyMap<string, string>
  /** fetch.max.bytes: the limit for one Fetch response, whatever the client requests. */
  readonly maxFetchBytes: number
  /** The supported API keys and versions, as returned by ApiVersions. */
  readonly advertisedApis: ApiVersionsResponse['apiKeys']
  readonly versionLimit?: VersionLimit | undefined
  /**
   * Handles a request frame that was forwarded to the controller; resolves with the response frame.
   * Rejects with KafkaError NOT_CONTROLLER if this broker is not the active controller.
   */
  readonly handleEnvelope: (frame: Uint8Array, context: RequestContext) => Promise<Uint8Array>
}
