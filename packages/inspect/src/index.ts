// @klamm/inspect: the state of a cluster, read through the client, and what is wrong with it.

export type { ExplainKind, Explanation, Finding } from './explain/core/explanation.ts'
export { explain } from './explain/explain.ts'
export { defaultWindowMs, maxWindowMs, minWindowMs } from './explain/limits.ts'
export {
  isKlammCluster,
  noSettings,
  readHealthFacts,
  readReplicaSettings,
} from './health/read-health.ts'
export {
  changeJobs,
  countJobs,
  countParts,
  exportJobs,
  type JobCount,
  type Selection,
} from './state/bulk-jobs.ts'
export { describeStuck, type StuckQueue } from './state/core/stuck-text.ts'
export { readFlow } from './state/flow.ts'
export {
  type AnyGroup,
  fetchPositions,
  findGroup,
} from './state/groups.ts'
export { refusalText, searchJobs, timeOfState } from './state/job-search.ts'
export { type PartitionLag, readLags, totalLag } from './state/lag.ts'
export { readLastFailure } from './state/last-failure.ts'
export { checkGroupChange, checkTopicChange } from './state/managed-topics.ts'
export { readQueueState } from './state/queue-state.ts'
export { QueueTopics } from './state/queue-topics.ts'
export { countHeldBack, heldBackText } from './state/record-counts.ts'
export { abortOpenTransaction } from './state/transactions.ts'
export type { FlowJob } from './state/types.ts'
export { limitedViewText, readVisibility } from './state/visibility.ts'
