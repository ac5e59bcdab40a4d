// Bugs in the client: what it commits and when, what it hands out, how it sends again, how it ends.

import { zeroUuid } from '@klamm/base'
import { Accumulator } from '../../../packages/client/src/accumulator/accumulator.ts'
import { PartitionQueue } from '../../../packages/client/src/accumulator/partition-queue.ts'
import { Assignment } from '../../../packages/client/src/consumer/assignment.ts'
import { AutoCommit } from '../../../packages/client/src/consumer/auto-commit.ts'
import { Commits } from '../../../packages/client/src/consumer/commits.ts'
import { Group } from '../../../packages/client/src/consumer/group.ts'
import { NewPartitions } from '../../../packages/client/src/consumer/new-partitions.ts'
import { OwnedPartition } from '../../../packages/client/src/consumer/owned-partition.ts'
import { PartitionReader } from '../../../packages/client/src/consumer/partition-reader.ts'
import { Positions } from '../../../packages/client/src/fetching/positions.ts'
import { Membership } from '../../../packages/client/src/membership/membership.ts'
import { type Mutation, method } from './mutation.ts'

export const clientMutations: readonly Mutation[] = [
  {
    name: 'cli-commits-last-offset',
    what: 'the offset of the last message is committed, not the next one to read',
    apply: () =>
      method(Commits.prototype, 'commit', original => {
        return function (offsets, ownerOf) {
          const lower = offsets.map(each => ({ ...each, offset: Math.max(0, each.offset - 1) }))
          return original.call(this, lower, ownerOf)
        }
      }),
  },
  {
    name: 'cli-commits-before-handled',
    what: 'a message is committed when it is handed out, not when it is done',
    apply: () =>
      method(PartitionReader.prototype, 'next', original => {
        return function () {
          const message = original.call(this)
          message?.commit()
          return message
        }
      }),
  },
  {
    name: 'cli-commits-by-topic-name',
    what: 'an offset of a deleted topic is committed for the re-created one',
    apply: () =>
      method(Commits.prototype, 'commit', original => {
        return function (offsets, ownerOf) {
          const byName = offsets.map(each => ({ ...each, topicId: zeroUuid }))
          return original.call(this, byName, ownerOf)
        }
      }),
  },
  {
    name: 'cli-new-partitions-start-at-end',
    what: 'without `fromBeginning` a partition that is added later starts at its end',
    apply: () =>
      method(NewPartitions.prototype, 'has', () => {
        return () => false
      }),
  },
  {
    name: 'cli-keeps-what-is-revoked',
    what: 'a member goes on with partitions that it was told to give up',
    apply: () =>
      method(Assignment.prototype, 'revoke', () => {
        return async () => []
      }),
  },
  {
    name: 'cli-skips-what-failed',
    what: 'a message whose handler threw is passed over',
    apply: () =>
      method(OwnedPartition.prototype, 'rewind', () => {
        return () => {}
      }),
  },
  {
    name: 'cli-begins-anew-each-time',
    what: 'what the group has committed is not used',
    apply: () =>
      method(Positions.prototype, 'committed', original => {
        return function (partition, version) {
          original.call(this, partition, version, -1, -1)
        }
      }),
  },
  {
    name: 'cli-does-not-join-again',
    what: 'who has given up partitions does not join again, so nobody gets them (KIP-429)',
    apply: () =>
      method(Membership.prototype, 'takeEffects', original => {
        return function () {
          return original.call(this).filter(effect => {
            return effect.kind !== 'join' || effect.reason !== 'partitions were revoked'
          })
        }
      }),
  },
  {
    name: 'cli-sends-again-as-new',
    what: 'a batch whose answer was lost is sent again with numbers that no broker knows',
    apply: () =>
      method(PartitionQueue.prototype, 'retry', original => {
        return function (batch, retryAtMs) {
          original.call(this, batch, retryAtMs)
          batch.followsGap = true
          batch.mayBeStored = false
        }
      }),
  },
  {
    name: 'cli-renumbers-unanswered-batch',
    what: 'a sequence error is taken as proof that no earlier attempt of the batch can be stored',
    apply: () =>
      method(Accumulator.prototype, 'answered', original => {
        return function (queue, batch, answer, nowMs) {
          if (answer.error === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && !batch.isAbandoned) {
            for (const each of queue.batches()) each.ambiguity = undefined
          }
          return original.call(this, queue, batch, answer, nowMs)
        }
      }),
  },
  {
    name: 'cli-close-waits-for-brokers',
    what: 'a member that is closed tells its coordinator, however long that takes',
    apply: () =>
      method(Group.prototype, 'leave', original => {
        return function () {
          return original.call(this, new AbortController().signal)
        }
      }),
  },
  {
    name: 'cli-leaves-a-timer',
    what: 'a consumer that was closed goes on to commit every so often',
    apply: () =>
      method(AutoCommit.prototype, 'stop', () => {
        return () => {}
      }),
  },
]
