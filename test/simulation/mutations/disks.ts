// Bugs in how a broker handles a replaced or corrupt disk. The rule that the vote of a broker with
// an empty disk does not count is left to the Raft simulation, which finds a violation within a few
// seeds: `raft-corrupt-snapshot-empty-voter`.

import { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { type Mutation, method, together } from './mutation.ts'

/** Runs a read whose failure is not reported. */
function unreported<Args extends unknown[], Result>(read: (...args: Args) => Result) {
  return function (this: Partition, ...args: Args): Result {
    const undo = method(Partition.prototype, 'corrupted', () => () => {})
    try {
      return read.apply(this, args)
    } finally {
      undo()
    }
  }
}

export const diskMutations: readonly Mutation[] = [
  {
    name: 'sto-damaged-replica-stays',
    what: 'a replica with a corrupt log stays online and returns errors',
    apply: () =>
      together(
        method(Partition.prototype, 'read', unreported),
        method(Partition.prototype, 'readCached', unreported),
      ),
  },
]
