// Bugs in reclaiming the log of a job store. A seed counts only if the checker of the given
// invariant fails.

import { CommitCleaner } from '../../../packages/broker/src/jobs/serving/commit-cleaner.ts'
import { ReclaimPolicy } from '../../../packages/broker/src/jobs/serving/core/reclaim-policy.ts'
import { ReaderRetention } from '../../../packages/broker/src/jobs/serving/reader-retention.ts'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import { digits } from '../../../packages/broker/src/jobs/table/core/key-parts.ts'
import { PageTree } from '../../../packages/broker/src/jobs/table/core/page-tree.ts'
import { simulateAging } from '../jobs/aging.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateAging(seed)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `job-log-${name}`, what, apply, hunt }
}

export const jobReclaimingMutations: readonly Mutation[] = [
  bug('JOB-1', 'cleans-live-rows', 'cleaning passes over some rows that are current', () =>
    method(PageTree.prototype, 'match', original => {
      return function (...args) {
        const row = original.apply(this, args)
        return row?.[0][0] === kinds.id ? undefined : row
      }
    }),
  ),
  bug('JOB-15', 'cleans-live-data', 'cleaning copies a row without its data', () =>
    method(CommitCleaner.prototype, 'clean', original => {
      return function (store, ...limits) {
        const left = original.call(this, store, ...limits)
        for (const number of store.unloggedPayloads.keys()) {
          const key = kinds.payload + digits(number)
          store.rows.set(key, store.rows.get(key) as string)
        }
        store.unloggedPayloads.clear()
        return left
      }
    }),
  ),
  bug('JOB-26', 'grows', 'the live size is counted twice', () =>
    method(ReclaimPolicy.prototype, 'isDue', original => {
      return function (usage, isCleaning) {
        return original.call(this, { ...usage, liveBytes: 2 * usage.liveBytes }, isCleaning)
      }
    }),
  ),
  bug('JOB-27', 'copies-history', 'all that is live is copied', () =>
    method(ReclaimPolicy.prototype, 'methodFor', () => () => 'rewrite'),
  ),
  bug('JOB-28', 'ignores-retention', 'the retention keeps nothing', () =>
    method(ReaderRetention.prototype, 'retainedFrom', () => () => Number.POSITIVE_INFINITY),
  ),
]
