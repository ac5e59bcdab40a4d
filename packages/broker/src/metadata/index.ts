// The metadata of the cluster: records, images, and the decisions of the active controller. Pure.

export { type AclPolicy, isAllowed, isAnyAllowed, type Requester } from './acls/authorizer.ts'
export { isHostMatching } from './acls/hosts.ts'
export { superUsersIn } from './acls/super-users.ts'
export { isAclMatching } from './controller/acls.ts'
export { firstRecords } from './controller/bootstrap.ts'
export { maxClientIdLength } from './controller/client-quotas.ts'
export { Controller } from './controller/controller.ts'
export {
  type ControllerOptions,
  defaultControllerOptions,
  type Predecessor,
} from './controller/options.ts'
export { repeated } from './controller/state.ts'
export {
  auditTopic,
  isInternalTopic,
  problemWithTopicName,
  transactionsTopic,
} from './controller/topic-names.ts'
export type * from './controller/types.ts'
export { AclsImage } from './image/acls.ts'
export { type Change, changesBetween, type MetadataChanges } from './image/changes.ts'
export { type BrokerImage, ClusterImage, peerListener } from './image/cluster.ts'
export { ConfigsImage, type ResourceConfigs } from './image/configs.ts'
export { imageAfter, imageFromSnapshot, MetadataDelta } from './image/delta.ts'
export { describeImage, describePartition } from './image/describe.ts'
export {
  brokerLayers,
  clusterLayers,
  topicConfigOf,
} from './image/effective-config.ts'
export { type LogPosition, MetadataImage, type ProducerIdsImage } from './image/image.ts'
export { imageHash } from './image/image-hash.ts'
export {
  type DeletedReplica,
  type LocalChanges,
  type LocalPartition,
  localChanges,
} from './image/local-changes.ts'
export { isReassigning, type PartitionImage } from './image/partition.ts'
export { QuotasImage } from './image/quotas.ts'
export { type TopicImage, TopicsImage } from './image/topics.ts'
export { type ScramProfile, type UserCredential, UsersImage } from './image/users.ts'
export {
  type Acl,
  type AclOperation,
  type AclPatternType,
  type AclResourceType,
  aclOperations,
  aclPatternTypes,
  aclPermissions,
  aclResourceTypes,
  anyName,
  clusterResource,
} from './records/acl.ts'
export {
  consumerGroupsEnabled,
  supportedFeatures,
  transactionsEnabled,
  transactionsV2Enabled,
} from './records/features.ts'
export type * from './records/records.ts'
export { noLeader, quotaEntityTypes, scramMechanisms } from './records/records.ts'
export {
  batchFromPlain,
  batchToPlain,
  fromPlain,
  type Plain,
  toPlain,
} from './records/registry.ts'
