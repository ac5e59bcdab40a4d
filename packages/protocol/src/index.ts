// Kafka's wire protocol: API schemas and their codecs, framing, errors and record batches.

export { type ApiName, apiKeys, apiNameOf, firstKlammApiKey, isFlexible } from './api-keys.ts'
export {
  AddOffsetsToTxn,
  type AddOffsetsToTxnRequest,
} from './apis/add-offsets-to-txn.ts'
export {
  AddPartitionsToTxn,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
} from './apis/add-partitions-to-txn.ts'
export {
  AddRaftVoter,
  type AddRaftVoterRequest,
  type AddRaftVoterResponse,
} from './apis/add-raft-voter.ts'
export {
  AllocateProducerIds,
  type AllocateProducerIdsRequest,
  type AllocateProducerIdsResponse,
} from './apis/allocate-producer-ids.ts'
export {
  AlterClientQuotas,
  type AlterClientQuotasRequest,
  type AlterClientQuotasResponse,
} from './apis/alter-client-quotas.ts'
export {
  AlterConfigs,
  type AlterConfigsRequest,
  type AlterConfigsResponse,
} from './apis/alter-configs.ts'
export {
  AlterPartition,
  type AlterPartitionRequest,
  type AlterPartitionResponse,
} from './apis/alter-partition.ts'
export {
  AlterPartitionReassignments,
  type AlterPartitionReassignmentsRequest,
  type AlterPartitionReassignmentsResponse,
} from './apis/alter-partition-reassignments.ts'
export { AlterReplicaLogDirs } from './apis/alter-replica-log-dirs.ts'
export {
  AlterUserScramCredentials,
  type AlterUserScramCredentialsRequest,
  type AlterUserScramCredentialsResponse,
} from './apis/alter-user-scram-credentials.ts'
export {
  ApiVersions,
  type ApiVersionsResponse,
} from './apis/api-versions.ts'
export {
  AssignReplicasToDirs,
  type AssignReplicasToDirsRequest,
  type AssignReplicasToDirsResponse,
} from './apis/assign-replicas-to-dirs.ts'
export * from './apis/backup.ts'
export * from './apis/backup-round.ts'
export {
  BrokerHeartbeat,
  type BrokerHeartbeatRequest,
  type BrokerHeartbeatResponse,
  brokerIntents,
  handOverStates,
} from './apis/broker-heartbeat.ts'
export {
  BrokerRegistration,
  type BrokerRegistrationRequest,
  type BrokerRegistrationResponse,
} from './apis/broker-registration.ts'
export {
  ConsumerGroupDescribe,
  type ConsumerGroupDescribeRequest,
  type ConsumerGroupDescribeResponse,
} from './apis/consumer-group-describe.ts'
export {
  ConsumerGroupHeartbeat,
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
} from './apis/consumer-group-heartbeat.ts'
export {
  CreateAcls,
  type CreateAclsRequest,
  type CreateAclsResponse,
} from './apis/create-acls.ts'
export {
  CreatePartitions,
  type CreatePartitionsRequest,
  type CreatePartitionsResponse,
} from './apis/create-partitions.ts'
export {
  CreateTopics,
  type CreateTopicsRequest,
  type CreateTopicsResponse,
} from './apis/create-topics.ts'
export {
  DeleteAcls,
  type DeleteAclsRequest,
  type DeleteAclsResponse,
} from './apis/delete-acls.ts'
export {
  DeleteGroups,
  type DeleteGroupsRequest,
  type DeleteGroupsResponse,
} from './apis/delete-groups.ts'
export {
  DeleteRecords,
  type DeleteRecordsRequest,
  type DeleteRecordsResponse,
} from './apis/delete-records.ts'
export {
  DeleteTopics,
  type DeleteTopicsRequest,
  type DeleteTopicsResponse,
} from './apis/delete-topics.ts'
export {
  DescribeAcls,
  type DescribeAclsRequest,
  type DescribeAclsResponse,
} from './apis/describe-acls.ts'
export {
  DescribeClientQuotas,
  type DescribeClientQuotasRequest,
  type DescribeClientQuotasResponse,
} from './apis/describe-client-quotas.ts'
export {
  DescribeCluster,
  type DescribeClusterRequest,
  type DescribeClusterResponse,
} from './apis/describe-cluster.ts'
export {
  DescribeConfigs,
  type DescribeConfigsRequest,
  type DescribeConfigsResponse,
} from './apis/describe-configs.ts'
export {
  DescribeGroups,
  type DescribeGroupsRequest,
  type DescribeGroupsResponse,
} from './apis/describe-groups.ts'
export {
  DescribeLogDirs,
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponse,
} from './apis/describe-log-dirs.ts'
export {
  DescribeProducers,
  type DescribeProducersRequest,
  type DescribeProducersResponse,
} from './apis/describe-producers.ts'
export {
  DescribeQuorum,
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
} from './apis/describe-quorum.ts'
export {
  DescribeSchedule,
  type DescribeScheduleRequest,
  type DescribeScheduleResponse,
  scheduleLists,
} from './apis/describe-schedule.ts'
export * from './apis/describe-share-partitions.ts'
export {
  DescribeTopicPartitions,
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
} from './apis/describe-topic-partitions.ts'
export {
  DescribeTransactions,
  type DescribeTransactionsRequest,
  type DescribeTransactionsResponse,
} from './apis/describe-transactions.ts'
export {
  DescribeUserScramCredentials,
  type DescribeUserScramCredentialsRequest,
  type DescribeUserScramCredentialsResponse,
} from './apis/describe-user-scram-credentials.ts'
export {
  ElectLeaders,
  type ElectLeadersRequest,
  type ElectLeadersResponse,
} from './apis/elect-leaders.ts'
export { EndTxn, type EndTxnRequest } from './apis/end-txn.ts'
export { Envelope } from './apis/envelope.ts'
export { Fetch, type FetchRequest, type FetchResponse } from './apis/fetch.ts'
export {
  FindCoordinator,
  type FindCoordinatorRequest,
  type FindCoordinatorResponse,
} from './apis/find-coordinator.ts'
export { Heartbeat, type HeartbeatRequest, type HeartbeatResponse } from './apis/heartbeat.ts'
export {
  IncrementalAlterConfigs,
  type IncrementalAlterConfigsRequest,
} from './apis/incremental-alter-configs.ts'
export { apiSchemas } from './apis/index.ts'
export {
  InitProducerId,
  type InitProducerIdResponse,
} from './apis/init-producer-id.ts'
export * from './apis/jobs.ts'
export { JoinGroup, type JoinGroupRequest, type JoinGroupResponse } from './apis/join-group.ts'
export { LeaveGroup, type LeaveGroupRequest, type LeaveGroupResponse } from './apis/leave-group.ts'
export {
  ListConfigResources,
  type ListConfigResourcesRequest,
  type ListConfigResourcesResponse,
} from './apis/list-config-resources.ts'
export { ListGroups, type ListGroupsRequest, type ListGroupsResponse } from './apis/list-groups.ts'
export {
  ListOffsets,
  type ListOffsetsRequest,
  type ListOffsetsResponse,
} from './apis/list-offsets.ts'
export {
  ListPartitionReassignments,
  type ListPartitionReassignmentsRequest,
  type ListPartitionReassignmentsResponse,
} from './apis/list-partition-reassignments.ts'
export {
  ListTransactions,
  type ListTransactionsRequest,
} from './apis/list-transactions.ts'
export { Metadata, type MetadataRequest, type MetadataResponse } from './apis/metadata.ts'
export {
  OffsetCommit,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
} from './apis/offset-commit.ts'
export {
  OffsetDelete,
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
} from './apis/offset-delete.ts'
export {
  OffsetFetch,
  type OffsetFetchRequest,
  type OffsetFetchResponse,
} from './apis/offset-fetch.ts'
export {
  OffsetForLeaderEpoch,
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochResponse,
} from './apis/offset-for-leader-epoch.ts'
export { Produce, type ProduceRequest, type ProduceResponse } from './apis/produce.ts'
export * from './apis/recover-quorum.ts'
export {
  RemoveRaftVoter,
  type RemoveRaftVoterRequest,
  type RemoveRaftVoterResponse,
} from './apis/remove-raft-voter.ts'
export {
  SaslAuthenticate,
  type SaslAuthenticateResponse,
} from './apis/sasl-authenticate.ts'
export {
  SaslHandshake,
  type SaslHandshakeResponse,
} from './apis/sasl-handshake.ts'
export * from './apis/schema-registry.ts'
export * from './apis/share-fetch.ts'
export * from './apis/share-group-describe.ts'
export * from './apis/share-group-heartbeat.ts'
export * from './apis/share-group-offsets.ts'
export * from './apis/share-state.ts'
export { SyncGroup, type SyncGroupRequest, type SyncGroupResponse } from './apis/sync-group.ts'
export * from './apis/tiers.ts'
export {
  TxnOffsetCommit,
  type TxnOffsetCommitRequest,
  type TxnOffsetCommitResponse,
} from './apis/txn-offset-commit.ts'
export {
  UnregisterBroker,
  type UnregisterBrokerRequest,
  type UnregisterBrokerResponse,
} from './apis/unregister-broker.ts'
export {
  UpdateFeatures,
  type UpdateFeaturesRequest,
  type UpdateFeaturesResponse,
} from './apis/update-features.ts'
export {
  WriteTxnMarkers,
  type WriteTxnMarkersRequest,
  type WriteTxnMarkersResponse,
} from './apis/write-txn-markers.ts'
export type { Codec } from './codec.ts'
export { codecOf, compile } from './compile.ts'
export { consumerGroupRecordTypes } from './consumer-group-records.ts'
export {
  type Assignment,
  ConsumerProtocolAssignment,
  decodeAssignment,
  encodeAssignment,
} from './consumer-protocol/assignment.ts'
export {
  ConsumerProtocolSubscription,
  decodeSubscription,
  encodeSubscription,
  type Subscription,
} from './consumer-protocol/subscription.ts'
export {
  type CoordinatorKey,
  decodeCoordinatorKey,
  decodeGroupMetadataValue,
  decodeOffsetCommitValue,
  encodeCoordinatorKey,
  encodeGroupMetadataValue,
  encodeOffsetCommitValue,
  GroupMetadataKey,
  GroupMetadataValue,
  type GroupMetadataValueMessage,
  OffsetCommitKey,
  OffsetCommitValue,
  type OffsetCommitValueMessage,
} from './coordinator-records.ts'
export { DecodeError } from './decode-error.ts'
export {
  type ErrorName,
  errorCodes,
  errorNameOf,
  isInvalidMetadata,
  isRetriable,
  KafkaError,
} from './errors.ts'
export {
  decodeRequest,
  decodeResponse,
  encodeRequest,
  encodeResponse,
  FrameReader,
  type FrameReaderOptions,
} from './frame.ts'
export { peekRequestHeader, type RequestHeader } from './header.ts'
export * from './job-bytes.ts'
export { defaultMaxFrameBytes, maxStringBytes, minBytesByReference } from './limits.ts'
export { decodePrincipal, encodePrincipal, type PrincipalData } from './principal-data.ts'
export * from './queue.ts'
export { Reader } from './reader.ts'
export * from './records/index.ts'
export { ScramClient, ScramServer } from './sasl/scram.ts'
export {
  digestBytes,
  isPasswordOf,
  type ScramMechanism,
  type ScramVerifier,
  scramHashes,
  verifierOf,
} from './sasl/scram-keys.ts'
export {
  bearerMessage,
  plainMessage,
  readBearerMessage,
  readPlainMessage,
} from './sasl/tokens.ts'
export {
  type ApiSchema,
  type DataSchema,
  type Field,
  type Fields,
  type ItemOf,
  type Message,
  type RecordsData,
  type RequestOf,
  type ResponseOf,
  zeroUuid,
} from './schema.ts'
export { shareGroupRecordTypes, shareStateRecordTypes } from './share-records.ts'
export {
  decodeTransactionLogKey,
  decodeTransactionLogValue,
  encodeTransactionLogKey,
  encodeTransactionLogValue,
} from './transaction-records.ts'
export { decodeVersioned, encodeVersioned, type NewerVersion } from './versioned.ts'
export { Writer } from './writer.ts'
