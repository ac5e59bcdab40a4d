// @klamm/client: producer, consumer and admin for Klamm and Apache Kafka.

export type {
  AutopilotBroker,
  AutopilotDecision,
  AutopilotStatus,
} from '@klamm/protocol/autopilot-status'
export {
  type Acl,
  type AclDescription,
  type AclFilter,
  type AclOperation,
  type AclResourceType,
  aclOperations,
} from './admin/acls.ts'
export type { Admin } from './admin/admin.ts'
export type { BackupDescription } from './admin/backup.ts'
export type {
  BrokerDescription,
  ClusterDescription,
  DescribeClusterOptions,
  ElectLeadersRequest,
  QuorumDescription,
  QuorumReplica,
} from './admin/cluster.ts'
export type { ConfigValue } from './admin/config-value.ts'
export type {
  AlterConfigsRequest,
  ConfigChange,
  ConfigEntry,
  ConfigResource,
  ConfigResourceType,
  ConfigSource,
  ConfigSynonym,
  ConfigsToAlter,
  ConfigsToDescribe,
  ConfigValueType,
  DescribeConfigsQuery,
  ResourceConfigs,
} from './admin/configs.ts'
export type {
  ListTopicsOptions,
  PagesOptions,
  PartitionDescription,
  TopicDescription,
} from './admin/describe-topics.ts'
export type { FeatureDescription, FeatureUpdate, UpdateFeaturesRequest } from './admin/features.ts'
export type { GroupDescription, MemberDescription } from './admin/group-description.ts'
export type {
  CommittedOffset,
  DeleteOffsetsRequest,
  FetchOffsetsQuery,
  GroupTopic,
  GroupTopicOffsets,
  OffsetToSet,
  ResetOffsetsRequest,
  SetOffsetsRequest,
} from './admin/group-offsets.ts'
export type { GroupOverview, ListGroupsOptions } from './admin/groups.ts'
export type {
  FindHangingOptions,
  HangingTransaction,
  TransactionToAbort,
} from './admin/hanging-transactions.ts'
export type {
  BrokerLogDirs,
  DescribeLogDirsQuery,
  LogDirDescription,
  ReplicaInLogDir,
  ReplicaToMove,
} from './admin/log-dirs.ts'
export type { MemberToRemove, RemoveMembersRequest } from './admin/members.ts'
export type {
  AlterQuotasRequest,
  ClientQuota,
  QuotaEntity,
  QuotaToAlter,
} from './admin/quotas.ts'
export type { OngoingReassignment, ReassignmentToMake } from './admin/reassignments.ts'
export type {
  ActiveProducer,
  DeletedRecords,
  DeleteTopicRecordsRequest,
  PartitionProducers,
  RecordsToDelete,
} from './admin/records.ts'
export type {
  DescribeRecoveryOptions,
  RecoverQuorumOptions,
  RecoveryPlan,
} from './admin/recovery.ts'
export type { AdminCallOptions, ManyOptions, Outcome, Results } from './admin/retry-loop.ts'
export type { ScramMechanism, ScramPassword, ScramUser } from './admin/scram-users.ts'
export type { ShareGroupDescription, ShareMemberDescription } from './admin/share-groups.ts'
export type {
  DeleteShareOffsetsRequest,
  FetchShareOffsetsQuery,
  SetShareOffsetsRequest,
  ShareOffset,
  ShareOffsetToSet,
  ShareTopicOffsets,
} from './admin/share-offsets.ts'
export type {
  FoundOffset,
  OffsetOptions,
  OffsetQuery,
  OffsetSpec,
  PartitionOffsetAtTime,
  PartitionOffsets,
} from './admin/topic-offsets.ts'
export type {
  CreatedTopic,
  CreatePartitionsRequest,
  CreateTopicsRequest,
  DeleteTopicsRequest,
  NewPartitions,
  NewTopic,
} from './admin/topics.ts'
export type {
  FencedProducer,
  ListTransactionsOptions,
  TransactionDescription,
  TransactionOverview,
} from './admin/transactions.ts'
export type { QuorumVoter } from './admin/voters.ts'
export type { ClientOwner, OwnedClient } from './client-owner.ts'
export type { OffsetToCommit } from './consumer/commit/commit-request.ts'
export type { ConsumerGroupMetadata } from './consumer/commit/group-member.ts'
export type { Consumer, GroupMetadataOptions, SignalOptions } from './consumer/consumer.ts'
export type { ConsumerOptions } from './consumer/consumer-options.ts'
export type { ConsumerBatchOptions } from './consumer/delivery/batching.ts'
export type { RecordErrorAction, RecordFailure } from './consumer/delivery/record-failure.ts'
export type { BatchContext, HandlerContext, RunOptions } from './consumer/delivery/run-loop.ts'
export type { PartitionStream } from './consumer/delivery/streams.ts'
export type { ConsumerEventName, ConsumerEvents } from './consumer/events.ts'
export type {
  Assignor,
  AssignorInput,
  GroupAssignment,
  GroupMember,
} from './consumer/group/assignors/assignor.ts'
export type { Partitions, TopicPartition } from './consumer/group/assignors/partitions.ts'
export type { AssignorName } from './consumer/group/assignors/registry.ts'
export type { PatientAssignor } from './consumer/group/classic/leader.ts'
export type { ConsumerHandlerOptions } from './consumer/handler-options.ts'
export type { ConsumerHealth, ConsumerState, PartitionLag } from './consumer/health.ts'
export type { Batch, Message } from './consumer/message.ts'
export type { SeekTarget, TopicPartitions } from './consumer/partition-overrides.ts'
export type {
  RebalanceContext,
  RebalanceHooks,
  RevocationContext,
} from './consumer/rebalance-hooks.ts'
export type { ClientEnv } from './env.ts'
export {
  type ClientErrorCode,
  KafkaError,
  type KafkaErrorCode,
  type KafkaErrorOptions,
} from './errors.ts'
export type { Headers } from './headers.ts'
export { Kafka } from './kafka.ts'
export type {
  BearerSasl,
  BearerToken,
  CustomSasl,
  PasswordSasl,
  SaslOptions,
} from './network/sasl-options.ts'
export type { KafkaOptions } from './options.ts'
export type { Pipeline, PipelineInput, PipelineOptions } from './pipeline/pipeline.ts'
export type { PipelineHandlers, PipelineOutput } from './pipeline/pipeline-handlers.ts'
export type {
  HeaderValue,
  ProducerBatch,
  ProducerHeaders,
  ProducerMessage,
  ProducerRecord,
  RawData,
  RecordMetadata,
  SendOptions,
  SendSettings,
  SingleRecord,
} from './producer/messages.ts'
export type { PartitionerName } from './producer/partitioners/named.ts'
export type {
  Partitioner,
  PartitionFunction,
  PartitionsView,
  RecordToPlace,
} from './producer/partitioners/partitioner.ts'
export type { CloseOptions, Producer } from './producer/producer.ts'
export type { ProducerOptions } from './producer/producer-options.ts'
export type {
  Transaction,
  TransactionOptions,
  TransactionScope,
} from './producer/transaction/transaction.ts'
export type { DeadLetterSelection, DeadLetters } from './queue/backend/dead-letters.ts'
export { UnrecoverableError } from './queue/errors/errors.ts'
export { DelayedError, RetryAfterError } from './queue/errors/retry-after.ts'
export type { Outbox } from './queue/outbox/outbox.ts'
export { outboxTableSql } from './queue/outbox/table.ts'
export type { Queue } from './queue/queue.ts'
export type { Duration, DurationIn, WithDurations } from './queue/types/duration-types.ts'
export type {
  AddedFlow,
  FlowJob,
  FurtherSteps,
  InvokeOptions,
  JobDependency,
  JobReference,
  QueueReference,
  StepContext,
  StepOptions,
  Steps,
} from './queue/types/flow-types.ts'
export type { DataOf, ResultOf } from './queue/types/inferred-types.ts'
export type {
  DrainOptions,
  EraseOptions,
  EraseResult,
  EraseTarget,
  FailedAttempt,
  GroupInfo,
  GroupOptions,
  GroupPage,
  JobCancelOptions,
  JobChanges,
  JobDetails,
  JobFilter,
  JobInfo,
  JobPage,
  JobRetryOptions,
  JobState,
  PageOptions,
  QueueSummary,
  StepInfo,
  UndoInfo,
} from './queue/types/lookup-types.ts'
export type {
  OutboxCounts,
  OutboxEvents,
  OutboxOptions,
  Queryable,
  RejectedJob,
  SqlClient,
} from './queue/types/outbox-types.ts'
export type { OutputEntry, OutputOptions, OutputRequest } from './queue/types/output-types.ts'
export type { PatchOptions } from './queue/types/patch-types.ts'
export type { ErrorList, JobHold, ReplayOptions } from './queue/types/replay-types.ts'
export type {
  SettingInfo,
  SettingName,
  SettingOverrides,
  SettingValue,
} from './queue/types/setting-types.ts'
export type {
  Enqueue,
  EnqueueOptions,
  KeyState,
  StateFilter,
  StateInfo,
  StatePage,
} from './queue/types/state-types.ts'
export type {
  AddedJob,
  AddOptions,
  BatchHandler,
  BatchJob,
  BatchWorkerOptions,
  BulkJob,
  DeadLetter,
  DebounceOptions,
  DelayedJob,
  GroupLimits,
  HistoryOptions,
  Job,
  JobContext,
  JobCounts,
  JobHandler,
  JobOptions,
  JobPriority,
  JobRunOptions,
  JobScheduler,
  JobStatus,
  JobTemplate,
  QueueOptions,
  QueueSettings,
  RepeatOptions,
  SettingOptions,
  StoredJob,
  WaitingJob,
  WaitOptions,
  WorkerOptions,
} from './queue/types/types.ts'
export type { WorkerEvents } from './queue/working/job-source.ts'
export type { Worker } from './queue/working/worker.ts'
export { bytes, float64, int32, int64, string } from './serde/formats.ts'
export { json } from './serde/json.ts'
export type { Deserializer, Serde, SerdeContext, Serializer } from './serde/serde.ts'
export type { ShareConsumer } from './share/share-consumer.ts'
export type { ShareConsumerEvents } from './share/share-events.ts'
export type { RejectOptions, ReleaseOptions, ShareMessage } from './share/share-message.ts'
export type { ShareConsumerOptions, ShareRunOptions } from './share/share-options.ts'
