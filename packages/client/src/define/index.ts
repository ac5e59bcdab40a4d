// `@klamm/client/queue`: definitions of queues and topics, without the client or native code.
// It repeats the queue's types, which the declaration files of its users must be able to name.

export { UnrecoverableError } from '../queue/errors/errors.ts'
export { DelayedError, RetryAfterError } from '../queue/errors/retry-after.ts'
export type { Queue } from '../queue/queue.ts'
export type { SubscriptionInfo } from '../queue/setup/subscriptions.ts'
export type { Duration, DurationIn, WithDurations } from '../queue/types/duration-types.ts'
export type { AddedFlow } from '../queue/types/flow-types.ts'
export type { AsStored, DataOf, ResultOf } from '../queue/types/inferred-types.ts'
export type {
  EraseResult,
  GroupPage,
  JobDetails,
  JobInfo,
  JobPage,
  JobState,
  QueueSummary,
} from '../queue/types/lookup-types.ts'
export type { OutputEntry } from '../queue/types/output-types.ts'
export type { PatchOptions } from '../queue/types/patch-types.ts'
export type { ErrorList, JobHold, ReplayOptions } from '../queue/types/replay-types.ts'
export type {
  SettingInfo,
  SettingName,
  SettingOverrides,
  SettingValue,
} from '../queue/types/setting-types.ts'
export type { StatePage } from '../queue/types/state-types.ts'
export type {
  AddedJob,
  AddOptions,
  BatchJob,
  BatchWorkerOptions,
  DeadLetter,
  DelayedJob,
  Job,
  JobCounts,
  JobHandler,
  JobOptions,
  JobScheduler,
  JobStatus,
  QueueSettings,
  RepeatOptions,
  WaitingJob,
  WaitOptions,
  WorkerOptions,
} from '../queue/types/types.ts'
export type { Worker } from '../queue/working/worker.ts'
export { addFlow, defineQueue } from './define-queue.ts'
export { defineMiddleware } from './handlers.ts'
export { defineTopic } from './topics/define-topic.ts'
export type {
  DeadEvent,
  DefineTopicOptions,
  EventHandlerOf,
  EventOptions,
  FailedEvent,
  PublishedEvent,
  SubscribeOptions,
  TopicDefinition,
  TopicEvent,
  TopicPosition,
  TopicSubscription,
} from './topics/types.ts'
export type {
  AddedBy,
  AnyDefinedJob,
  Defaults,
  DefinedContext,
  DefinedJob,
  DefinedScheduler,
  DefinedSteps,
  DefineQueueOptions,
  ExactSteps,
  FailedJob,
  FailureHandler,
  HandlerOf,
  InputOf,
  JobMiddleware,
  JobOf,
  JobSchemas,
  JobsIn,
  QueueClient,
  QueueDefinition,
  RunOutcome,
  SignalsOf,
  TypeSchema,
} from './types.ts'
export { typed } from './values.ts'
