// Bugs of a test cluster's snapshots, which their checker must find.

import { MemoryEngine } from '@klamm/broker'
import { Retention } from '../../../packages/broker/src/retention/retention-task.ts'
import {
  InlineMemory,
  type SavedMemory,
} from '../../../packages/cluster/src/launch/inline-memory.ts'
import { checkMemory, checkSnapshots } from '../snapshots/checker.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(
  invariant: string,
  name: string,
  what: string,
  apply: () => Undo,
  check = checkSnapshots,
): Mutation {
  const hunt = (seed: number): Promise<Error | undefined> =>
    check(seed).then(
      () => undefined,
      error => (error instanceof Violation && error.invariant === invariant ? error : undefined),
    )
  return { name: `snap-${name}`, what, apply, hunt }
}

function withoutCloning<T>(work: () => T): T {
  const undo = method(MemoryEngine.prototype, 'clone', () => {
    return function () {
      return this
    }
  })
  try {
    return work()
  } finally {
    undo()
  }
}

export const snapshotMutations: readonly Mutation[] = [
  bug('TST-1', 'is-stale', 'a snapshot reuses the copy that the previous one made', () => {
    const copies = new WeakMap<InlineMemory, SavedMemory[]>()
    return method(InlineMemory.prototype, 'save', save => {
      return function (brokerIds) {
        const all = [...(copies.get(this) ?? []), save.call(this, brokerIds)]
        copies.set(this, all)
        return all.at(-2) ?? all[0]!
      }
    })
  }),
  bug('TST-1', 'copies-late', 'a snapshot is copied only when it is used', () =>
    method(InlineMemory.prototype, 'save', save => {
      return function (brokerIds) {
        return withoutCloning(() => save.call(this, brokerIds))
      }
    }),
  ),
  bug('TST-2', 'is-written-to', 'a cluster writes into the snapshot that it started from', () =>
    method(InlineMemory.prototype, 'load', load => {
      return function (saved) {
        withoutCloning(() => load.call(this, saved))
      }
    }),
  ),
  bug('TST-4', 'leaves-timers', 'an ended broker keeps the timer of its retention task', () =>
    method(Retention.prototype, Symbol.asyncDispose, () => async () => {}),
  ),
  bug(
    'TST-4',
    'keeps-old-brokers',
    'the brokers from before a reset stay in memory',
    () => {
      const kept: unknown[] = []
      return method(InlineMemory.prototype, 'load', load => {
        return function (saved) {
          kept.push(this.brokers([...saved.engines.keys()]))
          load.call(this, saved)
        }
      })
    },
    seed => checkMemory(seed, 20, 20),
  ),
]
