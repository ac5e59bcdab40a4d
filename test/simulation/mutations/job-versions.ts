// Bugs of versions, builds and debouncing, which the simulations of job stores look for.

import { ClaimRequests } from '../../../packages/broker/src/jobs/serving/claim-requests.ts'
import { Workers } from '../../../packages/broker/src/jobs/state/workers.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { simulateFailedReplay, simulateHeldJobs } from '../jobs/held-jobs.ts'
import { simulateUnknownNames } from '../jobs/unknown-names.ts'
import { bug } from './job-stores.ts'
import { type Mutation, method, violationOf } from './mutation.ts'

/** The leader takes each worker for one of this build. */
function buildBug(name: string, what: string, build: number | undefined): Mutation {
  return {
    name,
    what,
    hunt: seed => simulateUnknownNames(seed).then(() => undefined, violationOf),
    apply: () =>
      method(ClaimRequests.prototype, 'handle', original => {
        return function (request, signal) {
          return original.call(this, { ...request, build }, signal)
        }
      }),
  }
}

export const jobVersionMutations: readonly Mutation[] = [
  buildBug('job-unknown-name-polls', 'a job without a handler is claimed every 5 s', undefined),
  buildBug('job-unknown-name-stays', 'no build gets a job that one has declined', 1),
  {
    name: 'job-held-stays',
    what: 'a new worker does not get a held job',
    hunt: seed => simulateHeldJobs(seed).then(() => undefined, violationOf),
    apply: () =>
      method(ClaimRequests.prototype, 'handle', original => {
        return function (request, signal) {
          return original.call(this, { ...request, since: 1 }, signal)
        }
      }),
  },
  {
    name: 'job-held-never-retried',
    what: 'a job whose replay has failed stays held after the outage',
    hunt: seed => simulateFailedReplay(seed).then(() => undefined, violationOf),
    apply: () =>
      method(Rows.prototype, 'get', original => {
        return function (key) {
          return original.call(this, key)?.replace('holdRetry', 'forgotten')
        }
      }),
  },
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
