// Kafka's wire protocol: API schemas and their codecs, framing, errors and record batches.

export { type ApiName, apiKeys, apiNameOf, firstKlammApiKey, isFlexible } from './api-keys.ts'
export * from './apis/add-offsets-to-txn.ts'
export * from './apis/add-partitions-to-txn.ts'
export * from './apis/add-raft-voter.ts'
export * from './apis/allocate-producer-ids.ts'
export * from './apis/alter-client-quotas.ts'
export * from './apis/alter-configs.ts'
export * from './apis/alter-partition.ts'
export * from './apis/alter-partition-reassignments.ts'
export * from './apis/alter-replica-log-dirs.ts'
export * from './apis/alter-user-scram-credentials.ts'
export * from './apis/api-versions.ts'
export * from './apis/assign-replicas-to-dirs.ts'
export * from './apis/backup.ts'
export * from './apis/backup-round.ts'
export * from './apis/broker-heartbeat.ts'
export * from './apis/broker-registration.ts'
export * from './apis/consumer-group-describe.ts'
export * from './apis/consumer-group-heartbeat.ts'
export * from './apis/create-acls.ts'
export * from './apis/create-partitions.ts'
export * from './apis/create-topics.ts'
export * from './apis/delete-acls.ts'
export * from './apis/delete-groups.ts'
export * from './apis/delete-records.ts'
export * from './apis/delete-topics.ts'
export * from './apis/describe-acls.ts'
export * from './apis/describe-client-quotas.ts'
export * from './apis/describe-cluster.ts'
export * from './apis/describe-configs.ts'
export * from './apis/describe-groups.ts'
export * from './apis/describe-log-dirs.ts'
export * from './apis/describe-producers.ts'
export * from './apis/describe-quorum.ts'
export * from './apis/describe-schedule.ts'
export * from './apis/describe-share-partitions.ts'
export * from './apis/describe-topic-partitions.ts'
export * from './apis/describe-transactions.ts'
export * from './apis/describe-user-scram-credentials.ts'
export * from './apis/elect-leaders.ts'
export * from './apis/end-txn.ts'
export * from './apis/envelope.ts'
export * from './apis/fetch.ts'
export * from './apis/find-coordinator.ts'
export * from './apis/heartbeat.ts'
export * from './apis/incremental-alter-configs.ts'
export { apiSchemas } from './apis/index.ts'
export * from './apis/init-producer-id.ts'
export * from './apis/jobs.ts'
export * from './apis/join-group.ts'
export * from './apis/leave-group.ts'
export * from './apis/list-config-resources.ts'
export * from './apis/list-groups.ts'
export * from './apis/list-offsets.ts'
export * from './apis/list-partition-reassignments.ts'
export * from './apis/list-transactions.ts'
export * from './apis/metadata.ts'
export * from './apis/offset-commit.ts'
export * from './apis/offset-delete.ts'
export * from './apis/offset-fetch.ts'
export * from './apis/offset-for-leader-epoch.ts'
export * from './apis/produce.ts'
export * from './apis/recover-quorum.ts'
export * from './apis/remove-raft-voter.ts'
export * from './apis/sasl-authenticate.ts'
export * from './apis/sasl-handshake.ts'
export * from './apis/schema-registry.ts'
export * from './apis/share-fetch.ts'
export * from './apis/share-group-describe.ts'
export * from './apis/share-group-heartbeat.ts'
export * from './apis/share-group-offsets.ts'
export * from './apis/share-state.ts'
export * from './apis/sync-group.ts'
export * from './apis/tiers.ts'
export * from './apis/txn-offset-commit.ts'
export * from './apis/unregister-broker.ts'
export * from './apis/update-features.ts'
export * from './apis/write-txn-markers.ts'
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
  defaultsOf,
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
