// @klamm/client/internal: parts of the client that other packages of this repository build on.
// It is not an entry point of the built packages.

export { apiNameOf } from '@klamm/protocol'
export { newestLevel } from '@klamm/protocol/levels'
export { parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
export { Admin } from './admin/admin.ts'
export { describeFeatures } from './admin/features.ts'
export { requestLeaders } from './admin/leaders.ts'
export { errorOf } from './admin/results.ts'
export { settleMany } from './admin/retry-loop.ts'
export { startOffsetMetadata } from './consumer/commit/auto-commit.ts'
export {
  type FetchedBatch,
  type FetchedRecords,
  fetchedRecords,
  isAbortMarker,
} from './consumer/fetch/core/fetched-batches.ts'
export { fetchWithoutSession } from './consumer/fetch/sessionless-fetch.ts'
export type { ClientCore } from './core.ts'
export { handlerOf } from './define/handlers.ts'
export type { JobKind } from './define/job-kind.ts'
export { fromStored, toStored } from './define/stored-values.ts'
export { diagnostics, type ProcessEvent } from './diagnostics.ts'
export type { TopicInfo } from './metadata/topic-info.ts'
export { pause } from './network/retry.ts'
export { storedBefore } from './producer/send-call.ts'
export type {
  ChangeStep,
  JobTally,
  Listing,
  SelectedPage,
  Selection,
} from './queue/backend/selector.ts'
export { readPage, requestLeader } from './queue/cluster/log-reader.ts'
export { describeSharePartition } from './queue/cluster/share-partition.ts'
export {
  exists,
  readableConfigs,
  type TopicRole,
  topicStates,
} from './queue/cluster/stored-queue.ts'
export { checkQueueName, queueNameOf, topicsOf } from './queue/common/topics.ts'
export {
  definedOf,
  linkOf,
  queueLink,
  runLink,
} from './queue/definitions/definitions.ts'
export { checkNames } from './queue/options/options.ts'
export {
  checkReplayOptions,
  replayLink,
  replayOptionNames,
  withErrors,
} from './queue/options/replay-options.ts'
export { QueueInspector } from './queue/queue-inspector.ts'
export { needsMigration } from './queue/setup/migration/migration.ts'
export { overridable } from './queue/setup/overrides.ts'
export { listQueues, locate as locateQueue } from './queue/setup/setup.ts'
export {
  deleteSubscription,
  describeSubscription,
  listSubscriptions,
  positionOf as subscriptionPositionAt,
  redriveWarning,
  replaySubscription,
  type SubscriptionInfo,
  type SubscriptionStart,
  settlePassedOver,
} from './queue/setup/subscriptions.ts'
export type { FailedTry, StepRequest } from './queue/steps/step-host.ts'
export { runOf } from './queue/working/job-run.ts'
export { typedJson } from './serde/foreign-json.ts'
export { stringify as exactJson } from './serde/json.ts'
export { parseText } from './serde/json-syntax.ts'
