// Bugs in the leaders and followers of partitions.

import { EpochCache } from '../../../packages/broker/src/log/core/epoch-cache.ts'
import { ChangedReplicas } from '../../../packages/broker/src/partition/changed-replicas.ts'
import { FollowerProgress } from '../../../packages/broker/src/partition/core/follower-progress.ts'
import { PartitionFollower } from '../../../packages/broker/src/partition/core/partition-follower.ts'
import { PartitionLeader } from '../../../packages/broker/src/partition/core/partition-leader.ts'
import { IdleFetches } from '../../../packages/broker/src/partition/idle-fetches.ts'
import { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { PushStream } from '../../../packages/broker/src/replication/core/push-stream.ts'
import { getter, type Mutation, method, together } from './mutation.ts'

export const replicationMutations: readonly Mutation[] = [
  {
    name: 'rep-truncate-to-hw-loses-acked',
    what: 'a new follower truncates its log to its own high watermark (KIP-101)',
    apply: () =>
      method(Partition.prototype, 'follow', original => {
        return function (partition) {
          const { log, highWatermark } = this
          const isNew = (this.leader ?? this.follower)?.leaderEpoch !== partition.leaderEpoch
          if (isNew && highWatermark > log.logStartOffset) void log.truncate(highWatermark)
          return original.call(this, partition)
        }
      }),
  },
  {
    name: 'rep-truncate-to-hw-diverges',
    what: 'a leader does not compare the epochs of a follower’s log with its own (KIP-101)',
    apply: () =>
      method(PartitionLeader.prototype, 'followerFetched', original => {
        return function (fetch) {
          return original.call(this, { ...fetch, lastFetchedEpoch: -1 })
        }
      }),
  },
  {
    name: 'rep-fast-failover-unknown-epoch',
    what: 'the leader treats an unknown epoch as ending at its log end offset (KIP-279)',
    apply: () =>
      method(EpochCache.prototype, 'endOffsetFor', original => {
        return function (epoch, logEndOffset) {
          const isKnown = this.entries.some(entry => entry.epoch === epoch)
          if (isKnown) return original.call(this, epoch, logEndOffset)
          return { leaderEpoch: epoch, endOffset: logEndOffset }
        }
      }),
  },
  {
    name: 'rep-hw-before-truncate',
    what: 'a follower advances its high watermark before truncating a divergent log (KAFKA-14704)',
    apply: () =>
      method(PartitionFollower.prototype, 'fetched', original => {
        return function (fetch, answer) {
          if (answer.divergingEpoch !== undefined) {
            const marks = { ...answer, highWatermark: fetch.fetchOffset }
            original.call(this, fetch, { ...marks, divergingEpoch: undefined, batches: [] })
          }
          return original.call(this, fetch, answer)
        }
      }),
  },
  {
    name: 'rep-hw-regress-new-leader',
    what: 'a new leader returns its stale high watermark to clients (KIP-207)',
    apply: () =>
      method(PartitionLeader.prototype, 'clientHighWatermark', () => {
        return function () {
          return this.highWatermark
        }
      }),
  },
  {
    name: 'rep-hw-without-followers',
    what: 'the high watermark does not wait for followers',
    apply: () =>
      getter(FollowerProgress.prototype, 'logEndOffset', () => {
        return function () {
          return this.hasFetched ? Number.MAX_SAFE_INTEGER : -1
        }
      }),
  },
  {
    name: 'rep-hw-counts-what-was-sent',
    what: 'the leader counts records as replicated as soon as it sends them',
    apply: () =>
      method(FollowerProgress.prototype, 'fetched', original => {
        return function (fetch) {
          original.call(this, { ...fetch, fetchOffset: fetch.leaderEndOffset })
        }
      }),
  },
  {
    name: 'rep-ack-before-hw',
    what: 'acks=all is acknowledged when only the leader has the records',
    apply: () =>
      method(Partition.prototype, 'whenCommitted', () => {
        return function (endOffset, answer) {
          return this.whenDurable(endOffset, answer)
        }
      }),
  },
  {
    name: 'rep-visible-not-durable',
    what: 'a leader counts its own unflushed records toward the high watermark',
    apply: () =>
      together(
        method(Partition.prototype, 'leaderAppended', original => {
          return function (leader) {
            original.call(this, leader)
            leader.durable(leader.logEndOffset)
            this.performLeader(leader)
          }
        }),
        method(PartitionLeader.prototype, 'durable', original => {
          return function (durableEndOffset) {
            original.call(this, Math.max(durableEndOffset, this.durableEndOffset))
          }
        }),
      ),
  },
  {
    name: 'rep-follower-acks-undurable',
    what: 'a follower acknowledges records with its next fetch before flushing them',
    apply: () =>
      together(
        method(PartitionFollower.prototype, 'appended', original => {
          return function (logEndOffset) {
            original.call(this, logEndOffset)
            this.durable(logEndOffset)
          }
        }),
        method(PartitionFollower.prototype, 'durable', original => {
          return function (durableEndOffset) {
            original.call(this, Math.max(durableEndOffset, this.durableEndOffset))
          }
        }),
        method(Partition.prototype, 'whenDurable', original => {
          return function (endOffset, answer) {
            if (this.follower === undefined) return original.call(this, endOffset, answer)
            answer('NONE')
            return () => undefined
          }
        }),
      ),
  },
  {
    name: 'rep-push-acks-undurable',
    what: 'a follower acknowledges all pushed records once the first of them are flushed',
    apply: () =>
      method(PartitionFollower.prototype, 'acknowledgement', () => {
        return function () {
          return { fetchOffset: this.logEndOffset, lastFetchedEpoch: this.leaderEpoch }
        }
      }),
  },
  {
    name: 'rep-push-counts-as-committed',
    what: 'a follower takes pushed records for committed ones',
    apply: () =>
      method(PartitionFollower.prototype, 'pushed', original => {
        return function (fromOffset, _highWatermark, batches) {
          const last = batches.at(-1)
          const endOffset = last ? last.baseOffset + last.lastOffsetDelta + 1 : fromOffset
          return original.call(this, fromOffset, endOffset, batches)
        }
      }),
  },
  {
    name: 'rep-push-withholds-high-watermark',
    what: 'a high watermark is pushed only with the next records of its partition',
    apply: () => getter(PushStream.prototype, 'owesHighWatermark', () => () => false),
  },
  {
    name: 'rep-push-idle-before-commit',
    what: 'a push stream becomes idle while its records wait for another replica',
    apply: () =>
      method(PushStream.prototype, 'review', original => {
        return function () {
          return original.call(this) === 'active' ? 'active' : 'idle'
        }
      }),
  },
  {
    name: 'rep-commits-below-min-isr',
    what: 'min.insync.replicas is ignored',
    apply: () =>
      getter(PartitionLeader.prototype, 'effectiveMinIsr', () => {
        return () => 1
      }),
  },
  {
    name: 'rep-acks-after-losing-leadership',
    what: 'pending produce requests are acknowledged when the broker loses leadership',
    apply: () =>
      method(Partition.prototype, 'whenCommitted', original => {
        return function (endOffset, answer) {
          return original.call(this, endOffset, error => {
            answer(error === 'NOT_LEADER_OR_FOLLOWER' ? 'NONE' : error)
          })
        }
      }),
  },
  {
    name: 'rep-idle-follower-misses-log-start',
    what: 'a follower’s fetch session keeps skipping a partition whose log start offset has moved',
    apply: () =>
      method(PartitionLeader.prototype, 'isFollowerIdle', original => {
        return function (replicaId) {
          const follower = this.followers.get(replicaId)
          const hasAll = follower?.idleFetch && follower.logEndOffset === this.logEndOffset
          return hasAll === true || original.call(this, replicaId)
        }
      }),
  },
  {
    name: 'rep-idle-consumer-not-woken',
    what: 'a consumer’s fetch session keeps skipping a partition whose offsets have changed',
    apply: () => method(IdleFetches.prototype, 'wakeConsumers', () => () => false),
  },
  {
    name: 'rep-idle-leader-not-checked-again',
    what: 'an append does not make an idle leader due for a lag check',
    apply: () =>
      method(ChangedReplicas.prototype, 'add', original => {
        return function (partition) {
          const { leader, log } = partition
          const hasAppended = leader !== undefined && log.durableEndOffset < log.logEndOffset
          if (!hasAppended) original.call(this, partition)
        }
      }),
  },
]
