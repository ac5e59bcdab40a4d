// Bugs in the routing and deduplication of the records that Kafka producers send to a queue.

import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import { uncheckedIds } from '../../../packages/broker/src/jobs/state/outbox.ts'
import { digits } from '../../../packages/broker/src/jobs/table/core/key-parts.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { simulateRecords } from '../jobs/records.ts'
import { Violation } from '../violation.ts'
import { bug } from './job-stores.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function recordBug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const { failure } = await simulateRecords(seed)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `job-record-${name}`, what, apply, hunt }
}

export const jobRecordMutations: readonly Mutation[] = [
  bug('JOB-45', 'record-stays', 'a job stays in the partition that its producer has chosen', () =>
    method(StoreLeader.prototype, 'step', original => {
      return function (this: StoreLeader, hasTurn) {
        const { rules } = this.store
        this.store.rules = { ...rules, partitionCount: 1 }
        original.call(this, hasTurn)
        this.store.rules = rules
      }
    }),
  ),
  recordBug('JOB-45', 'overtakes', 'a record passes one whose id is being checked', () =>
    method(Rows.prototype, 'first', original => {
      const unchecked = `${kinds.outbox}""${digits(uncheckedIds.partition)}`
      return function (prefix, from) {
        return prefix === unchecked ? undefined : original.call(this, prefix, from)
      }
    }),
  ),
  recordBug('JOB-10', 'keeps-intent', 'two partitions admit an id that both have contested', () =>
    method(Rows.prototype, 'delete', original => {
      return function (key) {
        if (!key.startsWith(`${kinds.fact}i`)) original.call(this, key)
      }
    }),
  ),
]
