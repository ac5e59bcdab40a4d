// Puts the verdict that a queue is stuck into words, which the console and the CLI share.

import {
  type CrashHold,
  holdText,
  type Stuck,
  type StuckReason,
  stuckAfterMs,
} from '@klamm/protocol/job-holds'
import { counted } from './counts.ts'

/** The verdict that jobs of a queue wait until somebody acts. */
export interface StuckQueue extends Stuck {
  /** Two or three words for the reason. */
  readonly label: string
  /** Sentences. The first may quote the name of a tenant or key. */
  readonly text: string
  readonly remedy: string
  /** For `quorum`: the first of the jobs. */
  readonly heldAfterCrash?: readonly CrashHold[]
}

const long = `${stuckAfterMs / 60_000} minutes`
/** The first jobs of a name have nothing to be compared with, so they may only be slow. */
const overdue = `for over ${long} without a sign of progress, and their names are not known to take so long`
const ifSlow = 'If they are only slow, let them finish; job.updateProgress shows that they work.'

/** `group` names the tenant or key. */
const texts: Readonly<
  Record<
    StuckReason,
    (group: string, stuck: Stuck) => readonly [label: string, cause: string, remedy: string]
  >
> = {
  paused: () => ['paused', 'the queue is paused', 'Resume the queue.'],
  no_workers: () => ['no workers', 'no worker is connected', 'Start a worker.'],
  state: () => [
    'workers lack state',
    'the queue has state, and no worker has that option',
    'Deploy a worker whose queue has the option state.',
  ],
  full_disk: () => [
    'disk full',
    'the disk has no room for the jobs that their handlers have enqueued or invoked',
    'Free disk space. Leave the workers running, or these handlers run again.',
  ],
  quorum: () => [
    'held after a crash',
    'a job that may have killed an instance must not run on one that the cluster needs',
    'Start an instance in place of the lost one. To run such a job at once, promote it; `klamm queue release` promotes them all.',
  ],
  outbox: () => [
    'outbox full',
    'too many enqueued jobs have not reached their queues',
    "Check the cluster's health: those queues must be writable.",
  ],
  hanging: () => [
    'no progress',
    `all active jobs have run ${overdue}`,
    `If the handlers hang, find out what they wait for, restart the workers, and set a timeout. ${ifSlow}`,
  ],
  unclaimed: () => [
    'workers idle',
    `the workers have taken no job for over ${long}`,
    'Check whether the workers are paused or blocked.',
  ],
  version: () => [
    'workers too old',
    'no worker has a version that is high enough',
    'Deploy a worker of a higher version.',
  ],
  group_hanging: group => [
    'tenant or key without progress',
    `the active jobs of ${group} have run ${overdue}`,
    `If their handlers hang, cancel those jobs, and set a timeout. ${ifSlow}`,
  ],
  group_failing: group => [
    'key blocked',
    `the first job of ${group} has been failing for over ${long}`,
    'Fix the cause of its error, or cancel that job.',
  ],
  group_paused: group => ['tenant or key paused', `${group} is paused`, 'Resume it.'],
  replay: (_, { steps = [] }) => [
    'held in replay',
    steps.map(each => `in ${JSON.stringify(each.name)}, ${holdText(each).cause}`).join('; ') ||
      'the workers cannot replay the stored steps',
    [...new Set(steps.map(each => holdText(each).remedy))].join(' ') ||
      'A user who may read the queue sees the steps.',
  ],
  no_handler: (_, stuck) => [
    'no handler',
    `no worker has a handler for ${namesText(stuck)}`,
    'Deploy a worker whose definition has these names, or remove the jobs and any scheduler that adds them.',
  ],
}

function namesText({ jobs, names = [] }: Stuck): string {
  if (names.length === 0) return jobs === 1 ? 'its name' : 'their names'
  const isAll = names.reduce((sum, each) => sum + each.jobs, 0) === jobs
  const listed = names.map(
    each => JSON.stringify(each.name) + (each.jobs < jobs ? ` (${counted(each.jobs, 'job')})` : ''),
  )
  return `${listed.join(', ')}${isAll ? '' : ' and other names'}`
}

export function describeStuck(stuck: Stuck, heldAfterCrash: readonly CrashHold[] = []): StuckQueue {
  const { reason, jobs, group, jobId } = stuck
  const [label, cause, remedy] = texts[reason](
    group === undefined ? 'a tenant or key' : JSON.stringify(group),
    stuck,
  )
  const verb = reason === 'full_disk' ? 'complete' : 'start'
  const oldest = jobId === undefined ? '' : ` Job ${JSON.stringify(jobId)} is waiting.`
  const text = `${counted(jobs, 'job')} cannot ${verb}: ${cause}.${oldest}`
  if (reason !== 'quorum' || heldAfterCrash.length === 0) return { ...stuck, label, text, remedy }
  const named = heldAfterCrash.map(
    ({ id, name }) => `${JSON.stringify(id)} (${JSON.stringify(name)})`,
  )
  const held = `Held: ${named.join(', ')}${jobs > named.length ? ', and others' : ''}.`
  return { ...stuck, label, text: `${text} ${held}`, remedy, heldAfterCrash }
}

/** Active jobs that seem to hang, whether or not other jobs wait for them. */
export type OverdueJobs = Pick<StuckQueue, 'jobs' | 'label' | 'text' | 'remedy'>

/** Undefined if there are none, or if the verdict `stuck` is already about them all. */
export function describeOverdue(summary: {
  readonly overdue?: number | undefined
  readonly stuck?: Stuck | undefined
}): OverdueJobs | undefined {
  const { overdue: jobs = 0, stuck } = summary
  if (jobs === 0 || stuck?.reason === 'hanging') return undefined
  return {
    jobs,
    label: `${counted(jobs, 'job')} without progress`,
    text: `${counted(jobs, 'active job')} ${jobs === 1 ? 'has' : 'have'} shown no progress for over ${long}, and such jobs are not known to take so long.`,
    remedy: `If the handlers hang, cancel those jobs or restart their workers, and set a timeout. ${ifSlow}`,
  }
}
