// Bugs in how a broker handles a replaced or corrupt disk. The rule that the vote of a broker with
// an empty disk does not count is left to the Raft simulation, which finds a violation within a few
// seeds: `raft-corrupt-snapshot-empty-voter`.

import { StorageError } from '@klamm/base/env'
import { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { type Mutation, method } from './mutation.ts'

export const diskMutations: readonly Mutation[] = [
  {
    name: 'sto-damaged-replica-stays',
    what: 'a replica with a corrupt log stays online and returns errors',
    apply: () =>
      method(Partition.prototype, 'read', () => {
        return function (...args) {
          try {
            return this.log.read(...args)
          } catch (error) {
            if (!(error instanceof StorageError)) throw error
            return undefined
          }
        }
      }),
  },
]
