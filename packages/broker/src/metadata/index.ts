// The cluster metadata: metadata records, metadata images, and the decision logic of the active
// controller. This module performs no I/O.

export { isHostMatching } from './acls/hosts.ts'
export { superUsersIn } from './acls/super-users.ts'
export { keptCopyNotices } from './autopilot/kept-copies.ts'
export { standbyResource } from './autopilot/standby-marks.ts'
export { AutopilotReadiness, autopilotStatus } from './autopilot/status.ts'
export {
  autopilotFeature,
  autopilotResource,
  fsyncFeature,
  storedAutopilot,
} from './autopilot/stored.ts'
export { isPlacedByUser } from './autopilot/topic-policy.ts'
export { isAclMatching } from './controller/acls.ts'
export { firstRecords } from './controller/bootstrap.ts'
export { assignBrokerId } from './controller/broker-ids.ts'
export { maxClientIdLength } from './controller/client-quotas.ts'
export { maxClockSkewMs } from './controller/clock-readings.ts'
export { Controller } from './controller/controller.ts'
export {
  type DeclarationChange,
  markOf,
  type PasswordMark,
  readMark,
  storedDeclaration,
} from './controller/declared-users.ts'
export {
  type ControllerOptions,
  defaultControllerOptions,
  type Predecessor,
  type Resumption,
} from './controller/options.ts'
export { repeated } from './controller/state.ts'
export { advanceTiers, type TierChange } from './controller/tiers.ts'
export {
  auditTopic,
  isInternalTopic,
  problemWithTopicName,
  schemasTopic,
  shareStateTopic,
  transactionsTopic,
} from './controller/topic-names.ts'
export type * from './controller/types.ts'
export { AclsImage } from './image/acls.ts'
export { changesBetween, type MetadataChanges } from './image/changes.ts'
export { clockSkews, storedClockSkews } from './image/clock-skews.ts'
export type { BrokerImage } from './image/cluster.ts'
export { imageAfter, imageFromSnapshot, MetadataDelta } from './image/delta.ts'
export { demotionReport } from './image/demotion-report.ts'
export { awaitedByShutdown, demotedBrokers } from './image/demotions.ts'
export {
  brokerLayers,
  clusterLayers,
} from './image/effective-config.ts'
export { type LogPosition, MetadataImage } from './image/image.ts'
export {
  type LocalPartition,
  localChanges,
} from './image/local-changes.ts'
export { isReassigning, type PartitionImage } from './image/partition.ts'
export { upgradeWarning } from './image/pending-upgrade.ts'
export { QuotasImage } from './image/quotas.ts'
export type { TopicImage } from './image/topics.ts'
export { type ScramProfile, type UserCredential, UsersImage } from './image/users.ts'
export {
  type Acl,
  type AclOperation,
  type AclResourceType,
  aclOperations,
  aclPatternTypes,
  aclPermissions,
  aclResourceTypes,
  anyName,
  clusterResource,
} from './records/acl.ts'
export {
  hasRequiredLevels,
  missingLevels,
  supportedFeatures,
} from './records/features.ts'
export type * from './records/records.ts'
export { noLeader, quotaEntityTypes, scramMechanisms } from './records/records.ts'
export {
  batchFromPlain,
  batchToPlain,
} from './records/registry.ts'
