// All that the queue's rules ask of the adapters, which they do not import. `Store` is a type
// parameter only because the store refers to these interfaces.

import type {
  AlterJobsResult,
  DescribedJob,
  JobOperation,
  JobOperations,
  JobPart,
  JobQuery,
  JobRules,
  NewJob,
  StoreSummary,
} from '@klamm/protocol/jobs'
import type { CompactExtras, Ending, Job } from './job.ts'

export type OperationResult = AlterJobsResult[number]

/**
 * What differs between a queue of Klamm's own (`rules/klamm-queue.ts`) and one of BullMQ
 * (`bullmq/core/bullmq-queue.ts`). A store has one kind for its whole life.
 */
export interface QueueKind<Store> extends CompactExtras {
  /**
   * Whether the kind has workers of its own, which lock each job and tell by their clock what is
   * due. The store then hands out no job, ends no lease and makes no delayed job waiting.
   */
  readonly hasOwnWorkers: boolean
  /** Whether a job with this id must be dropped, even without a reservation. */
  isIdTaken(store: Store, id: string): boolean
  /** What is left of a job's options when it is added, and when it becomes waiting. */
  rulesWhenAdded(rules: JobRules | undefined): JobRules | undefined
  rulesWhenWaiting(rules: JobRules | undefined): JobRules | undefined
  /** A job with a priority other than 0 has entered or left the waiting list. */
  countPriority(store: Store, priority: number, step: 1 | -1): void

  /** These four may do the work in place of the rules. Undefined leaves it to them. */
  apply(store: Store, operation: JobOperation): OperationResult | undefined
  remove(store: Store, job: Job): boolean | undefined
  retry(store: Store, job: Job): true | undefined
  answer(store: Store, query: JobQuery): unknown

  /** These three complete a response. `results` are in the form in which a session keeps them. */
  respond(store: Store, results: AlterJobsResult, operations: readonly unknown[]): AlterJobsResult
  summarize(store: Store, summary: StoreSummary): StoreSummary
  describe(store: Store, job: Job, parts: readonly JobPart[], described: DescribedJob): DescribedJob

  /** For a kind with parents of its own, which get the results of their children. */
  parentOf?(job: Job): { readonly topic: string; readonly id: string } | undefined
  /** A message of the kind's own has arrived, or its target does not exist. */
  receive(store: Store, message: unknown): void
  bounce(store: Store, message: unknown): void
  /** A timer for one of its own rows is due. */
  runTimer(store: Store, key: string): void
  clockWentBack(store: Store, ms: number): void
  /** A repair is about to list all jobs anew. */
  resetCounts(store: Store): void
}

/** A record that a Kafka producer has sent, as a job. */
export interface ProducedJob {
  readonly job: NewJob
  readonly offset: number
  readonly attemptsMade: number
  /** -1 if the record has none. */
  readonly timestamp: number
  /** Why the record cannot be a job. */
  readonly error: string | undefined
  /** Which of its headers were ignored, and why. */
  readonly warning?: string | undefined
  /** In place of the job's `runAt`, from when a store first reads the record. */
  readonly delayMs?: number | undefined
  /** It was sent to `Q.later`, so it gets its record in the queue's topic when it is due. */
  readonly isScheduled?: boolean | undefined
  /** It had been due before its queue became a store, and `runAt` ends its back-off. */
  readonly isRetry?: boolean | undefined
  /**
   * Whether it has an id and no options, as from a program that may await it in `Q.job-events`.
   * Outbox messages store it under this name.
   */
  readonly isFromOldClient: boolean
  /** The count from which its producer has computed the partition, if it has said so. */
  readonly partitions?: number | undefined
  /** Set if it is a run of a cron record of `Q.later`. */
  readonly run?: { readonly schedule: string; readonly missed: 'once' | 'skip' } | undefined
}

/** Connects a store with its queue's other topics (`forwarding/core/other-topics.ts`). */
export interface OtherTopics<Store> {
  /** Returns the job to add for a record; undefined if it was finished before the migration. */
  arriving(store: Store, source: string, produced: ProducedJob): ProducedJob | undefined
  /** Whether the cancellation of a produced job has overtaken it. */
  isCancelled(store: Store, job: Job): boolean
  /** A cancellation has found no unfinished job. */
  cancellationMissed(store: Store, id: string): void
  /** A job is due for the first time, or is being replaced. */
  delayEnded(store: Store, job: Job, why: 'due' | 'replaced'): void
  progressed(store: Store, job: Job, value: string): void
  ended(store: Store, job: Job, ending: Ending): void
  /** Does a bounded amount of work. Returns true if some is left. */
  upkeep(store: Store): boolean
  /** The operation `feed`. */
  applyForwarded(store: Store, given: JobOperations['feed'][0]): JobOperations['feed'][1]
  readonly migration: {
    importDead(store: Store, given: JobOperations['importDead'][0]): boolean
    importEnded(store: Store, given: JobOperations['importEnded'][0]): boolean
    endMigration(store: Store): true
    isMigrated(store: Store): boolean
  }
}
