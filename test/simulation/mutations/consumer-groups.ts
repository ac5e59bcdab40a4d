// Bugs in the KIP-848 group protocol, in the coordinator and in the client.

import { Draft } from '../../../packages/broker/src/coordinator/group/core/consumer/draft.ts'
import { ConsumerGroup } from '../../../packages/broker/src/coordinator/group/core/consumer/group.ts'
import { ConsumerGroupHandle } from '../../../packages/broker/src/coordinator/group/core/consumer/handle.ts'
import { Violation } from '../../../packages/broker/src/coordinator/testing/simulation/checkers.ts'
import { Simulation } from '../../../packages/broker/src/coordinator/testing/simulation/simulation.ts'
import { ConsumerMembership } from '../../../packages/client/src/consumer/group/consumer/core/consumer-membership.ts'
import { Reconciliation } from '../../../packages/client/src/consumer/group/consumer/core/reconciliation.ts'
import { getter, type Mutation, method } from './mutation.ts'

export const consumerGroupMutations: readonly Mutation[] = [
  {
    name: 'grp-848-assigns-before-revoked',
    what: 'a partition goes to its new owner before the old one has acknowledged the revocation',
    apply: () =>
      method(ConsumerGroup.prototype, 'holderCount', () => {
        return () => 0
      }),
  },
  {
    name: 'grp-848-stale-epoch-commits',
    what: 'a commit with an old member epoch is accepted for a partition that has moved',
    // The cluster simulation has such a commit in fewer than one seed in a thousand.
    async hunt(seed) {
      try {
        new Simulation('consumer', { seed }).run()
        return undefined
      } catch (error) {
        if (error instanceof Violation) return error
        throw error
      }
    },
    apply: () =>
      method(ConsumerGroupHandle.prototype, 'validateCommit', original => {
        return function (request) {
          const error = original.call(this, request)
          return error === 'STALE_MEMBER_EPOCH' ? 'NONE' : error
        }
      }),
  },
  {
    name: 'grp-848-keeps-dead-members',
    what: 'a member whose session has expired keeps its partitions',
    apply: () =>
      method(ConsumerGroupHandle.prototype, 'decide', original => {
        return function (operation, effects) {
          if (operation.kind !== 'sessionExpired') original.call(this, operation, effects)
        }
      }),
  },
  {
    name: 'grp-848-upgrade-drops-assignments',
    what: 'converting a running classic group forgets which partitions its members hold',
    apply: () =>
      method(Draft.prototype, 'write', original => {
        return function (written) {
          const isUpgrade = this.group.epoch.epoch === 0 && written.kind === 'memberAssignment'
          if (!isUpgrade || written.value === undefined) return original.call(this, written)
          original.call(this, { ...written, value: { ...written.value, assigned: new Map() } })
        }
      }),
  },
  {
    name: 'cli-848-acks-before-revoked',
    what: 'a member acknowledges a revocation while its handlers still run',
    apply: () =>
      method(ConsumerMembership.prototype, 'takeEffects', original => {
        return function () {
          const effects = original.call(this)
          for (const effect of effects) {
            if (effect.kind === 'revoke') this.revoked(effect.token, this.nextDeadlineMs() ?? 0)
          }
          return effects
        }
      }),
  },
  {
    name: 'cli-848-lists-no-partitions',
    what: 'a member reports that it owns nothing, so the coordinator gives its partitions away',
    apply: () =>
      getter(Reconciliation.prototype, 'ownedById', () => {
        return () => []
      }),
  },
  {
    name: 'cli-848-fenced-keeps-partitions',
    what: 'a fenced member rejoins without dropping its partitions',
    apply: () =>
      method(Reconciliation.prototype, 'lose', original => {
        return function () {
          original.call(this)
          return new Map()
        }
      }),
  },
]
