// Bugs in the cleanup of old records: deletion from the start of a log, and compaction.

import { inlineCleaner } from '../../../packages/broker/src/compaction/cleaner.ts'
import { KeyOffsets } from '../../../packages/broker/src/compaction/key-offsets.ts'
import { ReplicaLog } from '../../../packages/broker/src/log/replica-log.ts'
import { PartitionFollower } from '../../../packages/broker/src/partition/core/partition-follower.ts'
import { PartitionLeader } from '../../../packages/broker/src/partition/core/partition-leader.ts'
import { StoredLog } from '../../../packages/broker/src/storage/segments/stored-log.ts'
import { runCutAfterDeletion } from '../storage/cut-after-deletion.ts'
import { getter, type Mutation, method, violationOf } from './mutation.ts'

export const cleanupMutations: readonly Mutation[] = [
  {
    name: 'ret-too-young',
    what: 'retention treats records as an hour older than they are',
    apply: () =>
      method(ReplicaLog.prototype, 'batches', original => {
        return function* (from, to) {
          for (const batch of original.call(this, from, to)) {
            yield { ...batch, maxTimestamp: batch.maxTimestamp - 3_600_000 }
          }
        }
      }),
  },
  {
    name: 'ret-answered-before-followers',
    what: 'DeleteRecords succeeds when only the leader has deleted the records (KIP-107)',
    apply: () =>
      method(PartitionLeader.prototype, 'lowWatermark', () => {
        return function () {
          return this.logStartOffset
        }
      }),
  },
  {
    name: 'ret-answered-before-durable',
    what: 'DeleteRecords succeeds before the new log start offset is durable',
    hunt: seed => runCutAfterDeletion(seed).then(() => undefined, violationOf),
    apply: () =>
      getter(ReplicaLog.prototype, 'durableStartOffset', () => {
        return function () {
          return this.logStartOffset
        }
      }),
  },
  {
    name: 'ret-kept-by-followers',
    what: 'followers report the leader’s log start offset but keep the records below it',
    apply: () =>
      method(PartitionFollower.prototype, 'takeEffects', original => {
        return function () {
          return original.call(this).filter(({ kind }) => kind !== 'logStartAdvanced')
        }
      }),
  },
  {
    name: 'ret-forgets-producers',
    what: 'producer state is lost on restart once its records are deleted (KAFKA-7190)',
    apply: () =>
      method(StoredLog.prototype, 'setLogStartOffset', original => {
        return function (offset) {
          return original.call(this, offset)
        }
      }),
  },
  {
    name: 'cmp-loses-last-record',
    what: 'compaction also removes the latest record of a key whose last byte is even',
    apply: () =>
      method(KeyOffsets.prototype, 'latest', original => {
        return function (key) {
          const latest = original.call(this, key)
          return latest === undefined || (key.at(-1) ?? 0) % 2 === 1 ? latest : latest + 1
        }
      }),
  },
  {
    name: 'cmp-forgets-producers',
    what: 'compaction drops batch headers needed for producer state or epochs (KAFKA-14055)',
    apply: () =>
      method(ReplicaLog.prototype, 'neededHeaders', () => {
        return () => new Set()
      }),
  },
  {
    name: 'cmp-tombstones-go-at-once',
    what: 'tombstones are removed before every consumer can have read them (KAFKA-13111)',
    apply: () =>
      method(inlineCleaner, 'clean', original => {
        return function (task) {
          return original.call(this, { ...task, deleteRetentionMs: 0 })
        }
      }),
  },
]
