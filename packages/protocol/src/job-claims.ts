// The body of ClaimJobs: the outcomes that a worker reports, and the jobs that it gets.

import type {
  Base64,
  Claim,
  FlowNode,
  JobData,
  JobPayload,
  JobRefusal,
  JobRules,
  JobState,
} from './job-fields.ts'
import type { StepHold } from './job-holds.ts'
import type { WrittenOutput } from './job-output.ts'
import type { JobStep, Overtaking, StepUndo, StepWait } from './job-steps.ts'

/** A job for the store of any queue. The fields are those of `FlowNode`. */
export type EnqueuedJob = Pick<FlowNode, 'topic' | 'partition' | 'partitions' | 'job'>

/** The new state of a job's key. Null deletes it. */
export interface StateChange {
  readonly value: Base64 | null
  readonly ttlMs?: number | undefined
}

export interface StoredState {
  readonly key: string
  readonly value: Base64
  readonly updatedAt: number
  readonly expiresAt?: number | undefined
}

/** The order key of a record whose key is not text is this, and its bytes in hexadecimal. */
export const binaryKeyPrefix = 'hex:'

export type JobOutcome = { readonly claim: Claim } & (
  | {
      readonly is: 'completed'
      readonly result?: Base64 | undefined
      /** Why the result is missing. It is the `error` of the completed job and of its event. */
      readonly error?: string | undefined
      /** These two take effect in the commit that completes the job. They need level 5. */
      readonly state?: StateChange | undefined
      readonly enqueued?: readonly EnqueuedJob[] | undefined
    }
  | {
      readonly is: 'failed'
      readonly error: string
      readonly stack?: string | undefined
      /** From level 6: as in `StepFailure`, for the parent of a job that dies. */
      readonly thrown?: string | undefined
      readonly passed?: ClaimedJob['passed']
      /** No further attempt. */
      readonly isFinal?: boolean | undefined
      /** From level 8: a schema has rejected the job, which waits this long for another one. */
      readonly schemaWaitMs?: number | undefined
      /** From level 7: replaces the back-off before the next attempt. */
      readonly retryAfterMs?: number | undefined
      /** The `order` of each failed step that a retry repeats. */
      readonly repeats?: readonly number[] | undefined
    }
  /** The job returns to the queue without using an attempt. */
  | {
      readonly is: 'released'
      /** The handler was never called, so the claim does not count towards rate limits. */
      readonly isUnstarted?: boolean | undefined
      /**
       * The job is delayed for this long, and others pass it unless they have its order key.
       * Without `isUnstarted` and `held`, its handler has asked for that.
       */
      readonly delayMs?: number | undefined
      /** With a delay that the handler has asked for: as for `failed`. */
      readonly repeats?: readonly number[] | undefined
      /**
       * Why no worker with this `build` can run the job: it has no `handler` for its name. The
       * job waits for another build, and `delayMs` applies only if the store cannot record that.
       */
      readonly lacks?: 'handler' | undefined
      /** Like `lacks`, but the job waits for another worker of any build. Needs `since`. */
      readonly held?: StepHold | undefined
      readonly passed?: ClaimedJob['passed']
    }
  /** The job is waiting again as soon as one of `waits` has ended. */
  | { readonly is: 'suspended'; readonly waits: readonly StepWait[] }
)

/**
 * Reports outcomes, renews all of the worker's claims, and claims jobs. A request ends the wait of
 * the worker's previous one. A worker that is silent for `lockMs`, or for 5 s after its connection
 * has closed, loses its claims. A new leader grants a full `lockMs`, until it learns that the
 * worker's process has ended.
 */
export interface ClaimJobsBody {
  /** Unique for the life of the worker. */
  readonly worker: string
  /** Higher in each request, repeated ones too. A request that was overtaken does nothing. */
  readonly sequence: number
  /** Shown with the worker's jobs. */
  readonly label?: string | undefined
  /** The highest `JobRules.version` that it takes, the same in each request. Default: 0. */
  readonly version?: number | undefined
  /**
   * A 32-bit hash of all that decides which jobs it declines with `lacks`. It gets no job that a
   * worker with the same hash has declined.
   */
  readonly build?: number | undefined
  /**
   * When the worker started, in µs, which also tells it from the others. Only a worker that sends
   * it gets marked jobs.
   */
  readonly since?: number | undefined
  /** Repeating an outcome is safe. */
  readonly outcomes?: readonly JobOutcome[] | undefined
  /** The leader adds claims until the worker has this many in the partition. */
  readonly capacity: number
  /** Jobs with a higher suspicion are left for other workers. Default: no limit. */
  readonly maxSuspicion?: number | undefined
  /**
   * How long to wait if there is nothing to respond with. If it exceeds `outcomeWaitMs`, the
   * confirmation of outcomes that have waited for a commit may wait that long for a job.
   */
  readonly waitMs?: number | undefined
  /**
   * How long completions may wait for another commit of the broker.
   * Without it, they may wait `waitMs` for a commit of their partition, if its jobs overlap.
   */
  readonly outcomeWaitMs?: number | undefined
  /**
   * All claims of the worker in this partition, apart from `outcomes`. The leader releases the
   * others, whose responses were lost. Give it in every request that waits or follows a failed one,
   * but only if no other request of the worker is outstanding.
   */
  readonly held?: readonly Claim[] | undefined
  /**
   * Only in a queue with state. Each job comes with the state of its key, and with up to this many
   * `followers`, which may exceed the capacity.
   */
  readonly followers?: number | undefined
  /** Whether it knows `ClaimedJob.undo` and `stopping`. */
  readonly canUndo?: boolean | undefined
  /** Whether the worker wants `skipped`. */
  readonly wantsSkipped?: boolean | undefined
  /** The worker's last request: all its remaining claims are released. */
  readonly leaves?: boolean | undefined
}

export interface ClaimedJob extends JobPayload<JobData> {
  readonly claim: Claim
  readonly id: string
  readonly name: string
  readonly rules?: JobRules | undefined
  /** When the job was added or, if it was delayed, became due. */
  readonly timestamp: number
  readonly attemptsMade: number
  /** `attemptsMade` at the start of this attempt, if progress has reset that since. */
  readonly attemptsBefore?: number | undefined
  /** One of `suspicions`, unless it is none. */
  readonly suspicion?: number | undefined
  readonly steps?: readonly JobStep[] | undefined
  /** The `order` of its last end. Missing if its ends are not numbered. */
  readonly stepEnds?: number | undefined
  /** Set if its first step was stored in this mode. */
  readonly replay?: 'exact' | undefined
  /** If set, no step may start. The worker undoes these in order, and then reports `completed`. */
  readonly undo?: readonly StepUndo[] | undefined
  /** The steps that have an undo but no result, as after a crash in their functions. */
  readonly interrupted?: readonly string[] | undefined
  /**
   * From level 8, for the undos of an unmarked job: the `order` of the last end after which
   * its handler has called a step or has thrown at once. An outcome sets it.
   */
  readonly passed?: number | undefined
  /** These two are from the `wake` that has led to this claim. */
  readonly patienceMs?: number | undefined
  readonly overtaking?: Overtaking | undefined
  readonly output?: WrittenOutput | undefined
  /** The lines in its log. */
  readonly logLines?: number | undefined
  readonly hasDependencies?: boolean | undefined
  /** The state of its key, if it has any and the worker has given `followers`. */
  readonly state?: Base64 | undefined
  /**
   * Set for a follower: the number of the job before it, which is earlier in the response. It runs
   * after that one, with the state that it leaves. Its outcome is stale unless that has completed.
   */
  readonly follows?: number | undefined
  /** A failure would make the job a dead letter. */
  readonly isLastAttempt?: boolean | undefined
  /** The job is held with an `error`, so another failure of its replay holds it at once. */
  readonly hasFailedReplay?: boolean | undefined
  /** The job runs again after a lost attempt, although its limit is one attempt. */
  readonly hasOneAttempt?: boolean | undefined
  /** The values of `keepValidation`, the oldest first. */
  readonly validations?: readonly Base64[] | undefined
  /** About how many groups took turns, if there were several in one of several partitions. */
  readonly groups?: number | undefined
  /** An event that was passed over, so later ones with its key may have run. */
  readonly isLate?: true | undefined
}

export interface ClaimJobsResult {
  /** For each outcome, the state that it led to; `stale` if its claim was not valid. */
  readonly outcomes: readonly (JobState | 'stale' | 'stopped' | JobRefusal)[]
  readonly jobs: readonly ClaimedJob[]
  /** Claims that the worker has lost. `cancelled` ones count towards `capacity` no longer. */
  readonly revoked: readonly (readonly [...Claim, reason: 'cancelled' | 'lost'])[]
  /** Jobs that had been due, and were cancelled while no worker had them. Each comes once. */
  readonly skipped?: readonly ClaimedJob[] | undefined
  /** The numbers of the worker's jobs of which a wait has ended. This is only a hint. */
  readonly stepped?: readonly number[] | undefined
  /**
   * Claims whose jobs are to be undone. They stay valid only to store the ends of running steps.
   * Any outcome ends one, and gets the answer `stopped` if an undo is left.
   */
  readonly stopping?: readonly Claim[] | undefined
  /** Always true. A worker of the previous release uses `endStep` and `write` only with it. */
  readonly numbersSteps?: boolean | undefined
  /** The worker gets no jobs, because the queue has state and the request had no `followers`. */
  readonly needsState?: boolean | undefined
  /** Whether the jobs of a group run one at a time. */
  readonly isOrdered?: boolean | undefined
  readonly lockMs: number
}
