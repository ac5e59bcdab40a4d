// Bugs of holding jobs that may have killed an instance.

import { Workers } from '../../../packages/broker/src/jobs/state/workers.ts'
import { simulateCrashingJob, simulateRestarts } from '../elastic/crashing-jobs.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method } from './mutation.ts'

async function hunt(seed: number): Promise<Error | undefined> {
  const failure = await simulateCrashingJob(seed, { instances: 3, bystanders: 0 })
  return failure instanceof Violation && failure.invariant === 'JOB-30' ? failure : undefined
}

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
]
