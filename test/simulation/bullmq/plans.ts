// What the application has asked for, which the checkers compare with what has happened.

import type { JobsOptions } from 'bullmq'
import { ruleOf } from './calls.ts'
import type { Job } from './history.ts'

export interface Plan {
  /** Unique. It is also the job's data, and its id if it has a parent or children. */
  readonly name: string
  readonly queue: string
  readonly opts: JobsOptions
  readonly parent?: Plan | undefined
  readonly children: Plan[]
  /** `flow` has its children from the start, and `running` adds them in its first attempt. */
  readonly addsChildren?: 'flow' | 'running' | undefined
  /** It stands for all jobs of a scheduler. */
  readonly isRepeated?: boolean
  /** Whether its parent must know of it by now. */
  isAttached?: boolean
  mayBeRemoved?: boolean
  /** Set once the job has been stored. */
  job?: Job
}

export function familyOf(plan: Plan): Plan[] {
  return [plan, ...plan.children.flatMap(familyOf)]
}

export function hasFailedWith({ job, opts }: Plan, rule: ReturnType<typeof ruleOf>): boolean {
  return job?.hasFailed === true && ruleOf(opts) === rule
}

/** A child that has failed without a rule holds up its parent until it is retried or removed. */
export function holdsUpParent({ job, opts }: Plan): boolean {
  if (job === undefined) return true
  if (job.result !== undefined || job.state === 'removed') return false
  return !job.hasFailed || (ruleOf(opts) === undefined && opts.removeOnFail !== true)
}

/** Whether the parent may start before all its children have ended. */
export function isReleasedEarly({ children }: Plan): boolean {
  const rules = ['failParentOnFailure', 'continueParentOnFailure'] as const
  return children.some(child => rules.some(rule => hasFailedWith(child, rule)))
}
