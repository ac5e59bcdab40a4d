// Bugs in how a topic feeds a subscription.

import { PassingOver } from '../../../packages/broker/src/jobs/rules/passing-over.ts'
import { StoreLeader } from '../../../packages/broker/src/jobs/serving/store-leader.ts'
import { kinds } from '../../../packages/broker/src/jobs/state/keys.ts'
import type { Meta } from '../../../packages/broker/src/jobs/state/meta.ts'
import type { Store } from '../../../packages/broker/src/jobs/state/store.ts'
import {
  saveBuilds,
  subscribedBuilds,
} from '../../../packages/broker/src/jobs/state/subscription.ts'
import { TopicRequests } from '../../../packages/broker/src/jobs/subscriptions/topic-requests.ts'
import { Rows } from '../../../packages/broker/src/jobs/table/core/rows.ts'
import { waitForSchema } from '../../../packages/client/src/queue/definitions/definitions.ts'
import { Worker } from '../../../packages/client/src/queue/working/worker.ts'
import { simulateSubscriptions } from '../subscriptions/simulation.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = async (seed: number): Promise<Error | undefined> => {
    const needsDeploys = invariant === 'SUB-5' || invariant === 'SUB-6'
    const { failure } = await simulateSubscriptions(needsDeploys ? 3 * seed : seed)
    return failure instanceof Violation && failure.invariant === invariant ? failure : undefined
  }
  return { name: `subscription-${name}`, what, apply, hunt }
}

function inEachChange(harm: (store: Store) => void): Undo {
  return method(StoreLeader.prototype, 'change', original => {
    return function (work) {
      if (this.store.meta.subscription !== undefined) harm(this.store)
      return original.call(this, work)
    }
  })
}

export const subscriptionMutations: readonly Mutation[] = [
  bug('SUB-1', 'offsets-lag', 'The offsets are stored only at every tenth event.', () =>
    method(Rows.prototype, 'write', original => {
      return function (key, value) {
        const own = key === kinds.meta ? (value as Meta).subscription : undefined
        if (own === undefined) return original.call(this, key, value)
        const offsets = own.offsets.map(offset => offset - (offset % 10))
        return original.call(this, key, { ...(value as Meta), subscription: { ...own, offsets } })
      }
    }),
  ),
  bug('SUB-1', 'reads-aborted', 'The events of an aborted transaction become jobs.', () =>
    method(TopicRequests.prototype, 'fetch', original => {
      return async function (...given) {
        const all = await original.apply(this, given)
        return all.map(each => ({ ...each, abortedTransactions: [] }))
      }
    }),
  ),
  bug('SUB-2', 'key-ignored', "An event's key does not order its job.", () =>
    inEachChange(store => {
      store.rules = { ...store.rules, isOrdered: false }
    }),
  ),
  bug('SUB-3', 'last-build-wins', 'Only the handlers of the last process to start count.', () =>
    inEachChange(store => saveBuilds(store, subscribedBuilds(store).slice(-1))),
  ),
  bug('SUB-4', 'bound-per-commit', 'The limit counts only the jobs of one commit.', () =>
    inEachChange(({ meta }) => void Object.assign(meta.subscription ?? {}, { jobs: 0 })),
  ),
  bug('SUB-5', 'range-ends-early', 'The last passed-over event is outside its range.', () =>
    method(PassingOver.prototype, 'passed', original => {
      return function (name, partition, offset) {
        original.call(this, name, partition, Math.max(0, offset - 1))
      }
    }),
  ),
  bug('SUB-6', 'first-schema-decides', 'A rejected event is not offered to other builds.', () =>
    method(Worker.prototype, waitForSchema, () => () => {}),
  ),
]
