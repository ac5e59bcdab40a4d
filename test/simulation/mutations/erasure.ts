// Bugs of erasing a tenant.

import { ErasedRecords } from '../../../packages/broker/src/jobs/erasure/erased-records.ts'
import { Purges } from '../../../packages/broker/src/jobs/erasure/purges.ts'
import { JobStores } from '../../../packages/broker/src/jobs/job-stores.ts'
import { simulateErasure } from '../jobs/erasure.ts'
import { simulateErasureAcrossQueues } from '../jobs/erasure-across-queues.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method } from './mutation.ts'

function hunt(
  invariant: string,
  simulate = simulateErasure,
): (seed: number) => Promise<Error | undefined> {
  return async seed => {
    const { failure } = await simulate(seed, 2_000)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
}

export const erasureMutations: readonly Mutation[] = [
  {
    name: 'job-erasure-ignores-senders',
    what: 'an erasure leaves a job in the log of the queue that has sent it',
    hunt: hunt('ERASE-1', simulateErasureAcrossQueues),
    apply: () =>
      method(Purges.prototype, 'links', () => async () => ({
        linked: [],
        pending: [],
        silent: [],
        isSubscription: false,
      })),
  },
  {
    name: 'job-erasure-keeps-free-pages',
    what: 'an erasure deletes rows, but keeps the file of the job tables',
    hunt: hunt('ERASE-1'),
    apply: () => method(JobStores.prototype, 'rewriteFile', () => async () => true),
  },
  {
    name: 'job-erasure-keeps-inner-keys',
    what: 'an erasure leaves the name of a tenant in the inner pages of a job table',
    hunt: hunt('ERASE-1'),
    apply: () => method(JobStores.prototype, 'dropDeletedKeys', () => async () => true),
  },
  {
    name: 'job-erasure-drops-all-dead-letters',
    what: 'an erasure removes the dead letters of other tenants too',
    hunt: hunt('ERASE-2'),
    apply: () => method(ErasedRecords.prototype, 'hasDeadLetter', () => () => true),
  },
]
