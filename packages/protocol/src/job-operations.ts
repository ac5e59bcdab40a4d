// The body of AlterJobs: each operation with its arguments and its result.

import type { BullmqCommand } from './bullmq.ts'
import type { Declarer, SchedulerChange, SchedulerProblem } from './declarations.ts'
import type { EraseProgress, EraseRequest } from './job-erasure.ts'
import type {
  Base64,
  Claim,
  FlowNode,
  GroupRules,
  JobAction,
  JobRefusal,
  JobRules,
  JobSelection,
  JobState,
  NewJob,
  SchedulerDefinition,
  Tagged,
} from './job-fields.ts'
import type { OutputWrite } from './job-output.ts'
import type { LocatedJob } from './job-queries.ts'
import type { JobStep, Overtaking, StepFailure, StepStart, StepWait } from './job-steps.ts'
import type { EventHandlers, TopicPosition } from './subscriptions.ts'

/** The operations of AlterJobs, and their results. */
export interface JobOperations {
  /**
   * False for a duplicate. `partitions` is the count from which the client has computed this
   * partition; if the topic has more, the job is refused with INVALID_PARTITIONS. With
   * `intent`, the result is null, and nothing is added, unless the id still has that intent.
   */
  add: [
    {
      readonly job: NewJob
      readonly partitions?: number | undefined
      readonly intent?: string | undefined
    },
    boolean | null,
  ]
  /**
   * Announces that a job with the id is about to be added to this partition. Returns the id's
   * intent, which is `token` unless it has one already.
   */
  intend: [{ readonly id: string; readonly token: string }, string]
  /**
   * Ends the intents of the ids, so that no job which this operation has missed is added later.
   * Returns whether each is reserved. Refused with INVALID_PARTITIONS while the partition knows of
   * fewer than `partitions`, because it would accept jobs that were checked in too few. Null stands
   * for an id that is free, but whose latest job is here.
   */
  contest: [
    { readonly ids: readonly string[]; readonly partitions: number },
    readonly (boolean | null)[],
  ]
  /**
   * For each id, the number of the latest unfinished job with it, or 0. Changes nothing. With
   * `orLatest`, the id's latest job counts in any state.
   */
  unfinished: [
    { readonly ids: readonly string[]; readonly orLatest?: boolean | undefined },
    readonly number[],
  ]
  /**
   * The id's latest job, if it is here, and this partition's latest unfinished one. Changes
   * nothing.
   */
  locate: [
    { readonly id: string },
    { readonly latest?: LocatedJob | undefined; readonly unfinished?: LocatedJob | undefined },
  ]
  /** A job in another partition has taken the id from this one. */
  yieldId: [{ readonly id: string; readonly number: number }, true]
  /**
   * Replaces the job with this id and number by one that another partition has got. `at` is the
   * `addedHeader` of that one. It includes `yieldId`, and the earlier jobs with the id.
   */
  replace: [
    { readonly id: string; readonly number: number; readonly at?: number | undefined },
    true,
  ]
  /**
   * Sent to the partition of the id before a job with it is deduplicated and added to the partition
   * `target`. False while another token holds the id for another target. Without `target`, it ends
   * the token's hold; otherwise that ends after 5 minutes. A client that uses intents gives
   * `takesOver`. If that is true, it gets the hold of any other such client.
   */
  hold: [
    {
      readonly id: string
      readonly token: string
      readonly target?: number | undefined
      readonly takesOver?: boolean | undefined
    },
    boolean,
  ]
  /**
   * Sent to the partition of any of its nodes, which stores all of them in one commit. If a node
   * has `partitions`, the result is the partition of each node.
   */
  flow: [{ readonly id: string; readonly nodes: readonly FlowNode[] }, true | readonly number[]]
  /**
   * The state before; null for an unknown id. An active job is cancelled at once, and its worker is
   * told. Also ends the reservation of the id. With `at`, the time by the client's clock, it also
   * cancels the jobs that were added until then and reach the partition later. `children` passes it
   * on to the jobs that the job has invoked, and theirs.
   */
  cancel: [
    {
      readonly id: string
      readonly at?: number | undefined
      readonly children?: boolean | undefined
    },
    JobState | null,
  ]
  /**
   * Deletes a job with its history, and ends the reservation of its id. False if it is unknown or
   * not in the state `only`. Refused for an active job. `addedAt` is the time of a job with the id
   * that the client has added to a transaction or an outbox.
   */
  remove: [
    {
      readonly id: string
      readonly only?: JobState | undefined
      readonly addedAt?: number | undefined
      /** As for `update`. */
      readonly number?: number | undefined
      /** Leaves all but the id's latest job in the queue. */
      readonly ifLatest?: boolean | undefined
    },
    boolean,
  ]
  /**
   * Makes a finished job waiting, with all its attempts. False if it is in another state. Refused
   * if it would wait for a dependency that was deleted. With `from`, it forgets that step and the
   * later ones, and keeps the others; it is refused if the job has no such step.
   */
  retry: [
    {
      readonly id: string
      readonly only?: JobState | undefined
      readonly from?: string | undefined
      /** Skips a failed undo, or goes on after a compensation. */
      readonly force?: boolean | undefined
    },
    boolean,
  ]
  /** Makes a delayed job due now. False if it is in another state. The fields: see `update`. */
  promote: [
    {
      readonly id: string
      readonly number?: number | undefined
      readonly ifLatest?: boolean | undefined
    },
    boolean,
  ]
  /**
   * False for an unknown id. `rules` are merged, but a version is only raised. `runAt` needs a
   * waiting or delayed job.
   */
  update: [
    {
      readonly id: string
      readonly data?: Base64 | undefined
      readonly rules?: Omit<JobRules, 'group'> | undefined
      readonly runAt?: number | undefined
      /** The job that `locate` has found. False if it is gone. */
      readonly number?: number | undefined
      /** False unless the id's latest job is here, and unfinished. */
      readonly ifLatest?: boolean | undefined
    },
    boolean,
  ]
  /**
   * Removes or retries some of the jobs in a state that were added (or, if finished, ended) no
   * later than `until`, which defaults to now. Repeat with the returned `until` and `cursor` while
   * there is a cursor.
   */
  bulk: [
    {
      readonly action: 'remove' | 'retry'
      readonly state: Exclude<JobState, 'active'>
      readonly group?: string | undefined
      readonly until?: number | undefined
      readonly cursor?: string | undefined
      /** Asks for `reason`. */
      readonly explains?: boolean | undefined
    },
    {
      readonly count: number
      readonly until: number
      readonly cursor?: string | undefined
      /** Why the first job that was skipped could not be retried. */
      readonly reason?: string | undefined
    },
  ]
  /**
   * Changes some of the selected jobs, oldest first. Repeat while there is a cursor. `failed`
   * counts the refusals, and `reason` is the first. A job that the action does not fit is skipped.
   */
  change: [
    {
      readonly action: JobAction
      readonly selection: JobSelection
      readonly cursor?: string | undefined
    },
    {
      readonly done: number
      readonly failed: number
      readonly reason?: string | undefined
      readonly cursor?: string | undefined
    },
  ]
  /**
   * Deletes some of the jobs, in any state, with their schedulers, rules and state. Repeat while
   * there is a cursor.
   */
  erase: [EraseRequest, EraseProgress]
  /** Deletes rows of the query `related`, whose jobs are gone. */
  forgetRelated: [{ readonly keys: readonly string[] }, true]
  /** Has the log deleted below the offset. Returns the queue's dead letter topic. */
  reclaim: [{ readonly offset: number }, { readonly deadLetterTopic?: string | undefined }]
  /**
   * Declares a build's handlers to partition 0 of a subscription's queue. False if the subscription
   * is new and `from` is missing. This one and the next are refused with INVALID_PARTITIONS if the
   * leader knows the topic with another id or partition count.
   */
  subscribe: [
    {
      readonly handlers: EventHandlers
      readonly from?: TopicPosition | undefined
      /** It only completes the declaration of a known build. */
      readonly amends?: boolean | undefined
    },
    boolean,
  ]
  /** Moves a subscription in its topic. False if the queue is none. */
  replay: [{ readonly from: TopicPosition }, boolean]
  /** Without `events`, it delivers all that have a handler, or drops all. */
  passedOver: [
    { readonly action: 'deliver' | 'drop'; readonly events?: readonly string[] | undefined },
    { readonly count: number },
  ]
  pause: [{ readonly isPaused: boolean }, true]
  /** Replaces the group's rules, apart from those in `keeps`. */
  setGroup: [
    {
      readonly group: string
      readonly rules: GroupRules
      readonly keeps?: readonly (keyof GroupRules)[] | undefined
    },
    true,
  ]
  setScheduler: [{ readonly scheduler: SchedulerDefinition }, true]
  /**
   * Sent to partition 0, which has the scheduler set in the partition of its group or id, and
   * removed from all others. Returns the sequence for the query `delivered`; 0 if that is done.
   */
  placeScheduler: [{ readonly scheduler: SchedulerDefinition }, number]
  /** A declared scheduler needs `force`. */
  removeScheduler: [{ readonly id: string; readonly force?: boolean | undefined }, boolean]
  /** Sent to partition 0. Replaces the declared schedulers, if `mayReplace` allows it. */
  declareSchedulers: [
    {
      readonly by: Declarer
      /** Missing if the definition has no such option. */
      readonly schedulers?: readonly SchedulerDefinition[] | undefined
      /** Further ones, which the client could not encode. They stay unchanged. */
      readonly invalid?: readonly SchedulerProblem[] | undefined
      /** The ids that have a scheduler outside partition 0. */
      readonly elsewhere?: readonly string[] | undefined
      readonly hasWorker?: boolean | undefined
    },
    {
      readonly changes: readonly SchedulerChange[]
      readonly problems: readonly SchedulerProblem[]
    },
  ]
  /** Sent to partition 0, and then to that of the scheduler. Resuming also undoes `force`. */
  pauseScheduler: [{ readonly id: string; readonly isPaused: boolean }, true]
  /** Adds the scheduler's job now. False if the partition has no such scheduler. */
  runScheduler: [{ readonly id: string; readonly jobId: string }, boolean]
  /**
   * False if the job is unknown or finished, or has a signal of that name already. With `at`, as
   * for `cancel`, it is kept for a job that comes later; the result is `kept` if the id is unknown.
   */
  signal: [
    {
      readonly id: string
      readonly name: string
      readonly value: Base64
      readonly at?: number | undefined
      /** Its name may have been used before. Unique, to recognize its kept copies. */
      readonly repeat?: string | undefined
    },
    boolean | 'kept',
  ]
  /** This one and the next two are false if the claim is not valid any more. */
  progress: [{ readonly claim: Claim; readonly value: Base64 }, boolean]
  /**
   * Stores what a worker's schema has made of a value, for `ClaimedJob.validations`. `index` counts
   * those of the claim.
   */
  keepValidation: [
    { readonly claim: Claim; readonly index: number; readonly value: Base64 },
    boolean,
  ]
  log: [{ readonly claim: Claim; readonly text: string }, boolean]
  /** Appends to the job's output. False as for `log`. */
  write: [OutputWrite & { readonly claim: Claim }, boolean]
  /** Saves the result of `step.run`. A saved step never changes. */
  step: [
    {
      readonly claim: Claim
      readonly name: string
      readonly value: Base64
      readonly startedAt: number
    },
    boolean,
  ]
  /**
   * Like `step`, but it also stores failures, and returns the number of the end. This one and the
   * next two are false if the claim is not valid any more.
   */
  endStep: [
    StepStart & {
      readonly claim: Claim
      readonly kind: JobStep['kind']
      readonly startedAt: number
      readonly value?: Base64 | undefined
      readonly failure?: StepFailure | undefined
    },
    (
      | {
          readonly order?: number | undefined
          readonly retryInMs?: number | undefined
          /** See `ClaimJobsResult.stopping`. */
          readonly isStopping?: boolean | undefined
        }
      | false
    ),
  ]
  /**
   * Precedes each call of the function of a step that has an undo. This one and the next are false
   * if the claim is not valid for them.
   */
  registerUndo: [{ readonly claim: Claim } & Pick<StepStart, 'name' | 'replay'>, boolean]
  /** The undo of the step has succeeded. */
  endUndo: [{ readonly claim: Claim; readonly name: string }, boolean]
  /**
   * Starts waits while the attempt goes on, and ends those that are due. Returns the number of the
   * job's last end, the time until a wait may be due next, and the first few of the waits that it
   * has ended, each with the number of its end.
   */
  startWaits: [
    { readonly claim: Claim; readonly waits: readonly StepWait[] },
    (
      | {
          readonly ends: number
          readonly dueInMs?: number | undefined
          readonly due?: readonly (readonly [name: string, order: number])[] | undefined
          /** Set if the disk is too full for new jobs. Only the other waits have started. */
          readonly noSpace?: JobRefusal | undefined
        }
      | false
    ),
  ]
  /** The handler went on after this claim had suspended or held its job, which must run again. */
  wake: [{ readonly claim: Claim; readonly patienceMs: number; overtaking?: Overtaking }, boolean]
  /**
   * Adds a dead letter from before the queue was a store as a dead job. False if one with this or a
   * higher offset of the `source` was added before.
   */
  importDead: [
    {
      readonly source: string
      readonly offset: number
      readonly job: NewJob
      readonly attemptsMade: number
      readonly failedAt: number
      readonly error: string
      readonly stack?: string | undefined
    },
    boolean,
  ]
  /**
   * Adds a job that had ended `at` that time, before the queue was a store. False if the id belongs
   * to a job that is unfinished or has ended since, and after `endMigration`.
   */
  importEnded: [
    {
      readonly id: string
      readonly state: 'completed' | 'cancelled'
      readonly at: number
      readonly result?: string | undefined
      /** Why the result is missing. */
      readonly error?: string | undefined
      readonly progress?: string | undefined
    },
    boolean,
  ]
  /** Records that the partition has all jobs from before the queue was a store. */
  endMigration: [Record<never, never>, true]
  /** Only in a BullMQ queue. The result is a `BullmqResult` or a `BullmqDenial`. */
  bullmq: [{ readonly command: BullmqCommand }, object]
  /** Between brokers: records of one of the queue's other topics. Returns the next offset. */
  feed: [{ readonly source: string; readonly message: string }, number | null]
  /** Between brokers: an entry of another partition's outbox. */
  deliver: [{ readonly source: string; readonly sequence: number; readonly message: string }, true]
}

export type JobOperation<N extends keyof JobOperations = keyof JobOperations> = Tagged<
  JobOperations,
  N
>

export interface AlterJobsBody {
  /**
   * A session has one request in flight to a partition, each with a higher sequence. The leader
   * answers a repeated one with the stored results, for 15 minutes.
   */
  readonly session?: string | undefined
  readonly sequence?: number | undefined
  /** They take effect in order, and in one commit. */
  readonly operations: readonly JobOperation[]
}

/**
 * The results in the order of the operations. There may be fewer, but at least one: the others were
 * not applied, and are to be sent in the next request.
 */
export type AlterJobsResult = readonly (JobOperations[keyof JobOperations][1] | JobRefusal)[]

/** Whether this is a later request of a bulk action, which the leader runs as background work. */
export function continuesBulkAction(operation: JobOperation): boolean {
  if (operation.op === 'erase') return operation.cursor !== undefined
  if (operation.op === 'bulk' || operation.op === 'change') return operation.cursor !== undefined
  if (operation.op !== 'bullmq') return false
  return operation.command.do === 'clean' && operation.command.cursor !== undefined
}
