// The results that the console's page also knows. It imports no types of Node.

import type { PassedOver } from '@klamm/protocol/subscriptions'

/** Errors that differ only in ids, numbers and addresses, for which `pattern` has a `*`. */
export interface ErrorCount {
  readonly id: string
  readonly pattern: string
  readonly count: number
  readonly lastAt: number
}

export interface LastFailure {
  /** The start of the error; null if the worker sent none, or the user may not read the queue. */
  readonly error: string | null
  /** Null if it is not known. */
  readonly time: number | null
  /** The attempts that are known to have failed since the last job succeeded. */
  readonly inARow: number
}

/** `unknown`: the record is behind an open transaction, and the end of its own was not found. */
export type TransactionMark = 'open' | 'aborted' | 'unknown'

/** A job of a flow. */
export interface FlowJob {
  readonly ref: string
  readonly queue: string
  readonly id: string
  /** Null if the job could not be read; `note` then says why. */
  readonly name: string | null
  /** Null if it is not known. Otherwise one of the states of a job. */
  readonly state: string | null
  readonly note: string | null
  /** The `ref` of each job that it depends on. */
  readonly dependsOn: readonly string[]
  /** The length of the longest chain of dependencies that leads to it. */
  readonly depth: number
}

/** The counted jobs that other jobs depend on, or have invoked and wait for. */
export interface NeededJobs {
  readonly jobs: number
  /** At most ten of those other jobs. */
  readonly by: readonly { readonly queue: string; readonly id: string }[]
}

/** As the client's `SubscriptionInfo`. If it could not be read, it has `error` and no figures. */
export interface SubscriptionState {
  readonly topic: string
  readonly name: string
  readonly queue: string
  readonly events?: readonly string[] | undefined
  readonly lag?: number
  readonly unread?: number
  readonly missed?: number
  readonly passedOver?: PassedOver | undefined
  readonly isFull?: boolean
  readonly deadLetters?: number
  readonly workers?: number
  readonly error?: string
}
