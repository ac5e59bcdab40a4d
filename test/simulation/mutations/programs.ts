// Bugs that make the run of a user's program depend on more than its seed. They show in running
// a seed twice.

import { SimWorld } from '@klamm/sim'
import { ReplayGuard } from '../../../packages/testing/src/simulation/replay-guard.ts'
import { RunFaults } from '../../../packages/testing/src/simulation/run-faults.ts'
import { replayLineProblem } from '../aim/shop.ts'
import { replayProblem as hunt } from '../programs/timed-program.ts'
import { type Mutation, method } from './mutation.ts'

export const programMutations: readonly Mutation[] = [
  {
    name: 'sim-random-is-not-seeded',
    what: 'a program’s Math.random differs between two runs of a seed',
    hunt,
    apply() {
      let runs = 0
      return method(SimWorld.prototype, 'random', original => {
        return function (name) {
          return original.call(this, name.startsWith('globals/') ? `${name}/${runs++}` : name)
        }
      })
    },
  },
  {
    name: 'sim-real-results-race',
    what: 'the results of concurrent real() calls reach a program in the order in which they end',
    hunt,
    apply: () =>
      method(ReplayGuard.prototype, 'start', original => {
        return function (node, who) {
          const process = original.call(this, node, who)
          const ended: unknown[] = []
          const real = async <T>(work: Promise<T> | (() => Promise<T>)): Promise<T> => {
            const started = async () =>
              ended.push(await (typeof work === 'function' ? work() : work))
            await process.real(started)
            return ended.shift() as T
          }
          return { ...process, real }
        }
      }),
  },
  {
    name: 'sim-replay-omits-aimed-faults',
    what: 'the replay line of a failure lacks the faults that earlier seeds have led to',
    hunt: replayLineProblem,
    apply: () =>
      method(RunFaults.prototype, 'at', original => {
        return function (...args) {
          const result = original.apply(this, args)
          if (result.kind !== undefined) this.injected.pop()
          return result
        }
      }),
  },
]
