// Bugs of fault injection. Each must be found by the checker of its own invariant.

import { Connection } from '../../../packages/broker/src/network/connection.ts'
import { InterceptedRequest } from '../../../packages/broker/src/request/intercepted-request.ts'
import { ActiveRule } from '../../../packages/cluster/src/faults/active-rule.ts'
import { Tally } from '../../../packages/cluster/src/faults/core/tally.ts'
import { Faults } from '../../../packages/cluster/src/faults/faults.ts'
import { checkInjection } from '../injection/rounds.ts'
import { Violation } from '../violation.ts'
import { type Mutation, method, type Undo } from './mutation.ts'

function bug(invariant: string, name: string, what: string, apply: () => Undo): Mutation {
  const hunt = (seed: number): Promise<Error | undefined> =>
    checkInjection(seed).then(
      () => undefined,
      (error: unknown) =>
        error instanceof Violation && error.invariant === invariant ? error : undefined,
    )
  return { name: `tst-${name}`, what, apply, hunt }
}

export const injectionMutations: readonly Mutation[] = [
  bug('TST-3', 'counts-on-one-broker', '`skip` and `count` hold only on the first broker', () =>
    method(Tally.prototype, 'select', original => {
      const firstBrokers = new WeakMap<Tally, number>()
      return function (brokerId) {
        if (!firstBrokers.has(this)) firstBrokers.set(this, brokerId)
        return firstBrokers.get(this) !== brokerId || original.call(this, brokerId)
      }
    }),
  ),
  bug('TST-3', 'fails-all-partitions', 'an error for one partition fails the whole request', () =>
    method(InterceptedRequest.prototype, 'refuse', original => {
      return function (error) {
        return original.call(this, error)
      }
    }),
  ),
  bug(
    'TST-3',
    'verdict-is-overtaken',
    'a request starts while an earlier one awaits its verdict',
    () =>
      method(Connection.prototype, 'suspend', original => {
        return function (how) {
          return how === 'briefly' ? { [Symbol.dispose]() {} } : original.call(this, how)
        }
      }),
  ),
  bug('TST-4', 'heal-keeps-requests', 'a request that is held stays so when its rule is gone', () =>
    method(ActiveRule.prototype, 'end', () => () => {}),
  ),
  bug('TST-4', 'close-keeps-faults', 'closing the cluster does not release what is held', () =>
    method(Faults.prototype, 'close', () => () => {}),
  ),
]
