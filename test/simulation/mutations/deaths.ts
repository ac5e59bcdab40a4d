// Bugs in `DelayedError` and `onFailure`.

import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { ClaimSession } from '../../../packages/client/src/queue/store/claim-session.ts'
import { simulateDeaths } from '../deaths/simulation.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const failure = await simulateDeaths(seed)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `job-${name}`, what, apply, hunt }
}

export const deathMutations: readonly Mutation[] = [
  bug('JOB-90', 'delay-uses-an-attempt', 'A DelayedError is reported as a failure.', () =>
    method(ClaimSession.prototype, 'report', original => {
      return function (held, outcome, length) {
        const isDelay = outcome.is === 'released' && outcome.delayMs && !outcome.isUnstarted
        const failed = { claim: outcome.claim, is: 'failed', error: 'DelayedError' } as const
        original.call(this, held, isDelay ? failed : outcome, length)
      }
    }),
  ),
  bug(
    'JOB-91',
    'death-in-a-rollback',
    'A death under a build without onFailure is forgotten.',
    () =>
      method(StoreLeader.prototype, 'change', original => {
        return function (work) {
          const { failures, totals } = this.store.meta
          if (failures !== undefined) failures.deaths = totals.dead
          return original.call(this, work)
        }
      }),
  ),
]
