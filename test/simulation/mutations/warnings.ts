// Bugs in what clients log.

import { LastingProblem } from '../../../packages/client/src/lasting-problem.ts'
import { runWithFault, runWithoutFaults } from '../warnings/warnings.ts'
import { type Mutation, method, violationOf } from './mutation.ts'

export const warningMutations: readonly Mutation[] = [
  {
    name: 'cli-warning-misses-error-codes',
    what: 'any response counts as a success, so a client that is refused retries in silence',
    hunt: seed => runWithFault(seed).then(() => undefined, violationOf),
    apply: () =>
      method(LastingProblem.prototype, 'answered', original => {
        return function (_error, part) {
          original.call(this, 'NONE', part)
        }
      }),
  },
  {
    name: 'cli-warning-at-first-failure',
    what: 'a client warns of the failures that every change of a leader causes',
    hunt: seed => runWithoutFaults(seed).then(() => undefined, violationOf),
    apply: () =>
      method(LastingProblem.prototype, 'failed', original => {
        return function (cause, part) {
          original.call(this, cause, part, 60_000)
        }
      }),
  },
]
