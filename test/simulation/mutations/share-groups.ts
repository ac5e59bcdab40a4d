// Bugs in share partitions, in the share coordinator and in the share consumer.

import { CoordinatorPersister } from '../../../packages/broker/src/coordinator/share/coordinator-persister.ts'
import { ShareStates } from '../../../packages/broker/src/coordinator/share/core/share-states.ts'
import type {
  ShareInputs,
  ShareRules,
} from '../../../packages/broker/src/share/core/share-inputs.ts'
import { SharePartitionState } from '../../../packages/broker/src/share/core/share-partition-state.ts'
import { SharePartition } from '../../../packages/broker/src/share/share-partition.ts'
import { StateStore } from '../../../packages/broker/src/share/state-store.ts'
import { PartitionLocks } from '../../../packages/client/src/share/core/partition-locks.ts'
import { WaitingRetries } from '../../../packages/client/src/share/waiting-retries.ts'
import { type FailingOptions, runFailingRecords } from '../share/failing-records.ts'
import { runLateAcknowledgement } from '../share/late-acknowledgement.ts'
import { runReplacedLeader } from '../share/replaced-leader.ts'
import { type Mutation, method, together, type Undo, violationOf } from './mutation.ts'

/** The share partitions acquire and acknowledge as if the group had these configs. */
export function withRules(change: (rules: ShareRules) => Partial<ShareRules>): Undo {
  const changed = (inputs: ShareInputs): ShareInputs => {
    return { ...inputs, rules: { ...inputs.rules, ...change(inputs.rules) } }
  }
  return together(
    method(SharePartitionState.prototype, 'acquire', original => {
      return function (member, limits, inputs) {
        return original.call(this, member, limits, changed(inputs))
      }
    }),
    method(SharePartitionState.prototype, 'acknowledge', original => {
      return function (member, acknowledgements, inputs) {
        return original.call(this, member, acknowledgements, changed(inputs))
      }
    }),
  )
}

async function replacedLeader(seed: number): Promise<Error | undefined> {
  return (await runReplacedLeader(seed)).failure
}

function failingRecords(options: FailingOptions): NonNullable<Mutation['hunt']> {
  return seed => runFailingRecords(seed, options).then(() => undefined, violationOf)
}

/** Klamm's client gets the rules of other clients. */
function withKafkasRules(): Undo {
  return method(SharePartitionState.prototype, 'acquire', original => {
    return function (member, limits, inputs) {
      return original.call(this, member, limits, { ...inputs, isForKlamm: false })
    }
  })
}

export const shareGroupMutations: readonly Mutation[] = [
  {
    name: 'shr-accepted-is-available-again',
    what: 'a record that is accepted while an earlier one is unfinished is released instead',
    needsLoad: 'shares',
    apply: () =>
      method(SharePartitionState.prototype, 'acknowledge', original => {
        return function (member, acknowledgements, inputs) {
          const changed = acknowledgements.map(each => {
            const isAhead = each.type === 'accept' && each.first > this.startOffset
            return isAhead ? { ...each, type: 'release' as const } : each
          })
          return original.call(this, member, changed, inputs)
        }
      }),
  },
  {
    name: 'shr-session-end-releases-others',
    what: 'the end of one share session releases the locks of all members',
    needsLoad: 'shares',
    apply: () =>
      method(SharePartitionState.prototype, 'release', original => {
        return function (_member, inputs) {
          const members = this.ranges.flatMap(({ member }) => member ?? [])
          return members.map(member => original.call(this, member, inputs)).includes(true)
        }
      }),
  },
  {
    name: 'shr-anyone-acknowledges',
    what: 'a member whose lock has expired can acknowledge the record of its new holder',
    hunt: async seed => (await runLateAcknowledgement(seed)).failure,
    apply: () =>
      method(SharePartitionState.prototype, 'acknowledge', original => {
        return function (member, acknowledgements, inputs) {
          const offset = acknowledgements[0]?.first ?? -1
          const range = this.ranges.find(({ first, end }) => first <= offset && offset < end)
          return original.call(this, range?.member ?? member, acknowledgements, inputs)
        }
      }),
  },
  {
    name: 'shr-no-delivery-limit',
    what: 'a record is delivered again after it has reached the delivery limit',
    hunt: failingRecords({ trouble: 'throws', hasDeadLetterTopic: true, troubleMs: 60_000 }),
    apply: () => withRules(({ deliveryLimit }) => ({ deliveryLimit: deliveryLimit + 1 })),
  },
  {
    name: 'shr-outage-discards-records',
    what: 'a record whose handler keeps failing is discarded at the delivery limit',
    hunt: failingRecords({ trouble: 'outage' }),
    apply: withKafkasRules,
  },
  {
    name: 'shr-crashes-discard-records',
    what: 'a record whose process keeps crashing is discarded at the delivery limit',
    hunt: failingRecords({ trouble: 'kills' }),
    apply: withKafkasRules,
  },
  {
    name: 'cli-share-releases-on-kafka',
    what: 'the share consumer releases a failed record to Apache Kafka, which then discards it',
    hunt: failingRecords({ trouble: 'outage', onApacheKafka: true }),
    apply: () => method(WaitingRetries.prototype, 'failed', () => () => ({ type: 'release' })),
  },
  {
    name: 'shr-locks-last-longer',
    what: 'a lock does not expire after share.record.lock.duration.ms',
    needsLoad: 'shares',
    apply: () => withRules(({ lockDurationMs }) => ({ lockDurationMs: 10 * lockDurationMs })),
  },
  {
    name: 'shr-confirms-before-stored',
    what: 'an acknowledgement is confirmed before the share coordinator has stored it',
    needsLoad: 'shares',
    apply: () =>
      method(SharePartition.prototype, 'acknowledge', original => {
        return function (member, acknowledgements) {
          const result = original.call(this, member, acknowledgements)
          return result instanceof Promise ? undefined : result
        }
      }),
  },
  {
    name: 'shr-coordinator-does-not-fence',
    what: 'the share coordinator stores the write of a leader whose successor has loaded the state',
    needsLoad: 'shares',
    apply: () =>
      method(ShareStates.prototype, 'decide', original => {
        return function (operation, at) {
          if (operation.kind === 'purge') return original.call(this, operation, at)
          const { request } = operation
          const partitions = request.partitions.map(asked => {
            const stored = this.table.get(request.groupId, asked)
            if (stored === undefined || stored.stateEpoch === asked.stateEpoch) return asked
            return { ...asked, stateEpoch: stored.stateEpoch, sequence: stored.sequence + 1 }
          })
          return original.call(this, { ...operation, request: { ...request, partitions } }, at)
        }
      }),
  },
  {
    name: 'shr-delivers-without-lease',
    what: 'a leader that was replaced delivers records until it notices',
    hunt: replacedLeader,
    apply: () => method(StateStore.prototype, 'mayDeliver', () => () => true),
  },
  {
    name: 'shr-new-leader-ignores-lease',
    what: 'a new leader delivers records before the lease of the old leader has ended',
    hunt: replacedLeader,
    apply: () =>
      method(CoordinatorPersister.prototype, 'load', original => {
        return async function (key, leaderEpoch) {
          return { ...(await original.call(this, key, leaderEpoch)), leaseMs: 0 }
        }
      }),
  },
  {
    name: 'shr-coordinator-drops-ranges',
    what: 'the share coordinator keeps only the start offset of a stored state',
    needsLoad: 'shares',
    apply: () =>
      method(ShareStates.prototype, 'replay', original => {
        return function (record) {
          if (record.kind === 'epoch' || record.value === undefined)
            return original.call(this, record)
          return original.call(this, {
            ...record,
            value: { ...record.value, ranges: new Uint8Array(0) },
          })
        }
      }),
  },
  {
    name: 'shr-delivers-aborted',
    what: 'a read_committed share group gets the records of aborted transactions',
    needsLoad: 'queues',
    apply: () => withRules(() => ({ isReadCommitted: false })),
  },
  {
    name: 'cli-share-accepts-across-holes',
    what: 'the share consumer merges acknowledgements across records that are still running',
    needsLoad: 'shares',
    apply: () =>
      method(PartitionLocks.prototype, 'take', original => {
        return function () {
          const ranges = original.call(this)
          for (const [i, range] of ranges.entries()) {
            range.lastOffset = (ranges[i + 1]?.firstOffset ?? range.lastOffset + 1) - 1
          }
          return ranges
        }
      }),
  },
]
