// Bugs of versions and of debouncing, which the job store simulation looks for.

import { Workers } from '../../../packages/broker/src/jobs/state/workers.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { bug } from './job-stores.ts'
import { type Mutation, method } from './mutation.ts'

export const jobVersionMutations: readonly Mutation[] = [
  bug('JOB-20', 'version-ignored', 'a worker without a version gets the jobs of version 1', () =>
    method(Workers.prototype, 'open', original => {
      return function (id, label, expiresMs, version) {
        return original.call(this, id, label, expiresMs, version || 1)
      }
    }),
  ),
  bug('JOB-21', 'debounce-forgets-the-first-add', 'a debounced job can pass its maxWait', () =>
    method(Rows.prototype, 'get', original => {
      return function (key) {
        return original.call(this, key)?.replace(/(?<=debouncedAt\\?":)\d+/, '1e15')
      }
    }),
  ),
]
