// The public types of `checkDeploy` and `saveDeploySample`.

import type { Kafka } from '@klamm/client'
import type { Duration, ErrorList } from '@klamm/client/queue'

/**
 * The workers of a service. An entry is `[queue, handlers, options]`, or `[topic, subscriptions]`
 * with `handlers` or `[handlers, options]` under the name of each subscription.
 */
export type DeployBuild = readonly (readonly [
  definition: { readonly name: string },
  handlers: object | string,
  options?: {
    /** What the middleware adds to a handler's context, because no middleware runs. */
    readonly context?: object | undefined
    /** The worker's option `errors`. */
    readonly errors?: ErrorList | undefined
    /** The handlers are those of `batchWorker`. */
    readonly batch?: boolean | undefined
  },
])[]

/** Options of `checkDeploy`. */
export interface CheckDeployOptions {
  /** A client of the cluster, or a file of `saveDeploySample`. */
  readonly against: Kafka | string | URL
  /** Fails for work that can be checked only in part. */
  readonly strict?: boolean | undefined
  /**
   * The queues and subscriptions (`topic:name`) of other services. Work in any further queue
   * outside the build fails the check.
   */
  readonly otherQueues?: readonly (string | RegExp)[] | undefined
  /** Returns true for a finding that must not fail the check. It stays in the report. */
  readonly allow?: ((finding: DeployFinding) => boolean) | undefined
  /** Called for each job or event of a finding, because the report has only their first ids. */
  readonly onJob?: ((id: string, finding: DeployFinding) => void) | undefined
  /**
   * How long one job may take before it counts as hanging. A job in which steps have followed a
   * retried failure gets at least 2 minutes, because its replay may wait for them. Default: 10 s.
   */
  readonly timeout?: number | Duration | undefined
}

/** Options of `saveDeploySample`. */
export interface DeploySampleOptions {
  /** A client of the cluster. */
  readonly from: Kafka
  /** The file, which is replaced. It gets the data of users' jobs. */
  readonly to: string | URL
  /** The jobs to keep of each name, state, path of steps and shape of data. Default: 3. */
  readonly perPath?: number | undefined
}

/** One effect of a deploy on one queue or subscription. */
export interface DeployFinding {
  /** For a subscription: `topic:name`. Empty if it concerns no queue of the build. */
  readonly queue: string
  /** All but `change` and `note` fail the check. */
  readonly outcome: 'held' | 'rejected' | 'failed' | 'skipped' | 'unchecked' | 'change' | 'note'
  readonly message: string
  /** The jobs, events or keys that it concerns; 0 if it concerns the whole queue. */
  readonly count: number
  /** The first ten of them. */
  readonly ids: readonly string[]
}

/** The result of `checkDeploy`, and the property `report` of its error. */
export interface DeployReport {
  /** The number of jobs and events that were read. */
  readonly jobs: number
  readonly findings: readonly DeployFinding[]
  /** The work that has no finding, but was checked only in part. `strict` adds it to `findings`. */
  readonly partlyChecked: readonly DeployFinding[]
  /** A line for each entry of both lists, and a summary. */
  readonly text: string
}
