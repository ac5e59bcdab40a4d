// Bugs that lose or repeat work which is left alone for weeks.

import { RetentionHolds } from '../../../packages/broker/src/jobs/retention-holds.ts'
import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import type { Store } from '../../../packages/broker/src/jobs/state/store.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { dayMs, simulateKeeping } from '../keeping/simulation.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    // Even seeds have one broker, and cost least.
    const { failure } = await simulateKeeping(2 * seed)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `keeping-${name}`, what, apply, hunt }
}

function inEachChange(harm: (store: Store) => void): Undo {
  return method(StoreLeader.prototype, 'change', original => {
    return function (work) {
      harm(this.store)
      return original.call(this, work)
    }
  })
}

export const keepingMutations: readonly Mutation[] = [
  bug('JOB-60', 'id-expires', 'The id of an unfinished job is free after its window.', () =>
    inEachChange(({ rows, nowMs }) => {
      for (const [key, text] of rows.under(`${kinds.id}"order`)) {
        const [number, window, sinceMs] = JSON.parse(text)
        if (sinceMs + window < nowMs) rows.write(key, [number])
      }
    }),
  ),
  bug('JOB-61', 'result-leaves', 'A result leaves the history before its dependents run.', () =>
    method(Rows.prototype, 'write', original => {
      return function (key, value) {
        return key[0] === kinds.reader ? 0 : original.call(this, key, value)
      }
    }),
  ),
  bug('JOB-62', 'dead-letter-expires', 'A dead letter is deleted after 14 days.', () =>
    inEachChange(store => {
      if (store.rules.deadMs !== 14 * dayMs) store.rules = { ...store.rules, deadMs: 14 * dayMs }
    }),
  ),
  bug('JOB-63', 'runs-pile-up', 'A scheduler adds its runs although none can start.', () =>
    method(Rows.prototype, 'write', original => {
      return function (key, value) {
        return original.call(
          this,
          key,
          key[0] === kinds.scheduler ? { ...Object(value), job: 0 } : value,
        )
      }
    }),
  ),
  bug('JOB-64', 'rate-rounded-up', 'Each partition may start a job at the same time.', () =>
    inEachChange(store => {
      const { rate } = store.rules
      if (rate?.turn) store.rules = { ...store.rules, rate: { ...rate, turn: undefined } }
    }),
  ),
  bug('SUB-7', 'retention-ignores-subscriber', 'The default retention deletes unread events.', () =>
    method(RetentionHolds.prototype, 'neededFrom', () => async (_partition, offset) => offset),
  ),
]
