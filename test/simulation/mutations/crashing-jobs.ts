// Bugs around lost workers and instances, and the jobs that may have killed them.

import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import { Workers } from '../../../packages/broker/src/jobs/state/workers.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { PeerContacts } from '../../../packages/broker/src/quorum/peer-contacts.ts'
import { Quorum } from '../../../packages/broker/src/quorum/quorum.ts'
import { Attempt } from '../../../packages/client/src/queue/working/attempt.ts'
import { JobRun } from '../../../packages/client/src/queue/working/job-run.ts'
import { RevokedRuns } from '../../../packages/client/src/queue/working/revoked-runs.ts'
import { type Crashes, simulateCrashingJob, simulateRestarts } from '../elastic/crashing-jobs.ts'
import { simulateLostMachine } from '../elastic/lost-machines.ts'
import { simulateUnheardWorker } from '../jobs/unheard-workers.ts'
import { runIgnoredAborts } from '../queue/ignored-aborts.ts'
import { runPoisonJobs } from '../share/poison-jobs.ts'
import { Violation } from '../violation.ts'
import { getter, type Mutation, method, violationOf } from './mutation.ts'

async function hunt(seed: number, given?: Partial<Crashes>): Promise<Error | undefined> {
  const usual = { instances: 3, bystanders: 0, exits: false }
  const failure = await simulateCrashingJob(seed, { ...usual, ...given })
  return failure instanceof Violation && failure.invariant === 'JOB-30' ? failure : undefined
}

function failureOf(run: Promise<unknown>): Promise<Error | undefined> {
  return run.then(() => undefined, violationOf)
}

const seesNoClose = () => method(Quorum.prototype, 'connectionClosed', () => () => {})

export const crashingJobMutations: readonly Mutation[] = [
  {
    name: 'job-kills-a-second-instance',
    what: 'a store does not know which workers share a process with a broker',
    hunt,
    apply: () =>
      method(Workers.prototype, 'open', original => {
        return function (...args) {
          return Object.assign(original.apply(this, args), { instance: undefined })
        }
      }),
  },
  {
    name: 'job-keeps-lock-of-ended-process',
    what: 'a new leader keeps the full lock of an instance that has restarted',
    hunt: seed =>
      simulateRestarts(seed, 1).then(
        () => undefined,
        error => (error instanceof Violation ? error : undefined),
      ),
    apply: () => method(Workers.prototype, 'expirePredecessors', () => () => false),
  },
  {
    name: 'job-crash-passes-for-silence',
    what: 'a container that has crashed with its disk and its address counts as a lost machine',
    hunt: seed => hunt(seed, { losesAddress: true, keepsDisks: false, replaceAfterMs: 45_000 }),
    apply: seesNoClose,
  },
  {
    name: 'job-crash-passes-for-silence-with-disks',
    what: 'the same for a container that comes back with its disk',
    hunt: seed => hunt(seed, { losesAddress: true, keepsDisks: true, replaceAfterMs: 45_000 }),
    apply: seesNoClose,
  },
  {
    name: 'job-exit-passes-for-a-close',
    what: 'a process that exits just after a job has thrown counts as one that has closed its worker',
    hunt: seed => hunt(seed, { exits: true, throwsFirst: true, replaceAfterMs: 45_000 }),
    apply: () =>
      method(Rows.prototype, 'read', original => {
        return function <T>(this: Rows, key: string) {
          const row = original.call(this, key) as T
          const closed = [1, 2, 3].map(id => [id, Number.MAX_SAFE_INTEGER])
          return key === kinds.meta && row ? { ...row, closed } : row
        }
      }),
  },
  {
    name: 'job-waits-for-a-lost-machine',
    what: 'the jobs of a machine that has fallen silent are held as after a crash',
    hunt: seed => failureOf(simulateLostMachine(seed, { how: 'powerCut' })),
    apply: () => method(PeerContacts.prototype, 'isLeftOpen', () => () => false),
  },
  {
    name: 'job-goes-on-when-cut-off',
    what: 'an instance that is cut off keeps its handlers running while their jobs start elsewhere',
    hunt: seed => failureOf(simulateLostMachine(seed, { how: 'cutOff' })),
    apply: () => method(Quorum.prototype, 'onCutOff', () => () => {}),
  },
  {
    name: 'job-lock-begins-anew-with-each-leader',
    what: 'each new leader grants a dead worker a full lock',
    hunt: seed => failureOf(simulateUnheardWorker(seed, { firstAfterMs: 0, everyMs: 20_000 })),
    apply: () =>
      method(Rows.prototype, 'read', original => {
        return function <T>(this: Rows, key: string) {
          const row = original.call(this, key) as T
          return key === kinds.meta && row ? { ...row, unheard: undefined } : row
        }
      }),
  },
  {
    name: 'job-blamed-for-a-crash-after-a-failure',
    what: 'a job runs alone just after a suspect has thrown, whose promise then kills the process',
    hunt: seed =>
      failureOf(
        runPoisonJobs(seed, {
          attempts: [3, 1],
          concurrency: 1,
          poison: [0],
          backoffMs: 5_500,
          killAfterMs: 900,
          isStore: true,
          throwsFirst: true,
        }),
      ),
    apply: () => getter(Attempt.prototype, 'hasFailed', () => () => false),
  },
  {
    name: 'job-cancellation-frees-its-key',
    what: 'a worker reports that a cancelled handler has stopped although it goes on',
    hunt: seed =>
      failureOf(runIgnoredAborts(seed, { abort: 'cancel', workers: 2, concurrency: 1 })),
    apply: () => method(RevokedRuns.prototype, 'whenStopped', () => (_, listener) => listener()),
  },
  {
    name: 'job-frees-its-key-while-it-runs',
    what: 'an attempt ends at its timeout although the handler goes on',
    hunt: seed =>
      failureOf(runIgnoredAborts(seed, { abort: 'timeout', workers: 2, concurrency: 1 })),
    apply: () =>
      method(JobRun.prototype, 'abort', original => {
        return function (...args) {
          original.apply(this, args)
          this.skipGracePeriod()
        }
      }),
  },
]
