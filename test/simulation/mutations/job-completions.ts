// Bugs of completions that wait for a commit.

import { ClaimRequests } from '../../../packages/broker/src/jobs/serving/claim-requests.ts'
import { SharedCommits } from '../../../packages/broker/src/jobs/serving/core/shared-commits.ts'
import { simulateCompletions } from '../jobs/completions.ts'
import { type Mutation, method, violationOf } from './mutation.ts'

const hunt: Mutation['hunt'] = seed => simulateCompletions(seed).then(() => undefined, violationOf)

export const jobCompletionMutations: readonly Mutation[] = [
  {
    name: 'job-completion-commits-alone',
    what: "a completion does not share another queue's commit",
    hunt,
    apply: () => method(SharedCommits.prototype, 'join', () => () => undefined),
  },
  {
    name: 'job-completion-commits-late',
    what: 'a completion waits as long as its confirmation may',
    hunt,
    apply: () =>
      method(ClaimRequests.prototype, 'handle', original => {
        return function (request, signal) {
          return original.call(this, { ...request, outcomeWaitMs: request.waitMs }, signal)
        }
      }),
  },
]
