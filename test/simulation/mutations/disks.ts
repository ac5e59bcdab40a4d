// Bugs in what a broker does when its disk is not what it was. That the vote of one with an empty
// disk does not count is for the simulation of consensus, where it takes few seeds to show the
// opposite: `raft-corrupt-snapshot-empty-voter`.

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
