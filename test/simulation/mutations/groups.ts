// Bugs in the group coordinator, and in the cleanup after a topic is deleted.

import { KafkaError } from '@klamm/protocol'
import { Groups } from '../../../packages/broker/src/coordinator/group/core/groups.ts'
import { groupCodec } from '../../../packages/broker/src/coordinator/group/group-codec.ts'
import { GroupPublisher } from '../../../packages/broker/src/coordinator/group/group-publisher.ts'
import { GroupService } from '../../../packages/broker/src/coordinator/group/group-service.ts'
import { CoordinatorRuntime } from '../../../packages/broker/src/coordinator/runtime/coordinator-runtime.ts'
import { PartitionShardLog } from '../../../packages/broker/src/coordinator/runtime/partition-shard-log.ts'
import { Registration } from '../../../packages/broker/src/quorum/registration.ts'
import { runMemoryFailover } from '../groups/memory-failover.ts'
import { type Mutation, method, together } from './mutation.ts'

/** The errors returned to a member that no longer belongs to the group. */
const ofThePast: ReadonlySet<string> = new Set([
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'FENCED_INSTANCE_ID',
])

export const groupMutations: readonly Mutation[] = [
  {
    name: 'grp-no-memory-kept-for-failover',
    what: 'each coordinator fills its whole memory limit, and has none left to take over a shard',
    hunt: seed =>
      runMemoryFailover(seed).then(
        () => undefined,
        (error: Error) => error,
      ),
    apply: () =>
      method(CoordinatorRuntime.prototype, 'memory', original => {
        return function (limit, bytesOf) {
          const { usedBytes, limitBytes } = original.call(this, limit, bytesOf)
          return { usedBytes, limitBytes: 3 * limitBytes }
        }
      }),
  },
  {
    name: 'grp-commit-answered-before-hw',
    what: 'an offset commit is acknowledged as soon as the coordinator has appended it',
    apply: () =>
      method(PartitionShardLog.prototype, 'whenCommitted', () => {
        return async () => {}
      }),
  },
  {
    name: 'grp-serves-before-load',
    what: 'a new coordinator serves requests without loading the stored state (KAFKA-16147)',
    apply: () =>
      method(groupCodec, 'decodeBatch', () => {
        return () => []
      }),
  },
  {
    name: 'grp-tells-when-cut-off',
    what: 'an isolated broker keeps returning committed offsets and end offsets',
    apply: () =>
      method(Registration.prototype, 'confirmNotFenced', () => {
        return async () => true
      }),
  },
  {
    name: 'grp-double-owner',
    what: 'every member receives the assignment of the first member to send SyncGroup',
    apply: () => {
      const first = new Map<string, Uint8Array>()
      return method(GroupService.prototype, 'syncGroup', original => {
        return async function (request, signal) {
          const reply = await original.call(this, request, signal)
          const key = `${request.groupId}/${request.generationId}`
          const assignment = first.get(key) ?? reply.assignment
          first.set(key, assignment)
          return { ...reply, assignment }
        }
      })
    },
  },
  {
    name: 'grp-zombie-commits',
    what: 'offset commits from unknown, fenced or stale members are acknowledged',
    apply: () =>
      method(GroupService.prototype, 'commitOffsets', original => {
        return async function (request, signal) {
          try {
            return await original.call(this, request, signal)
          } catch (error) {
            if (!(error instanceof KafkaError) || !ofThePast.has(error.errorName)) throw error
            const topics = request.topics.map(({ topic, partitions }) => ({
              topic,
              partitions: partitions.map(({ partition }) => ({
                partition,
                error: 'NONE' as const,
              })),
            }))
            return { topics }
          }
        }
      }),
  },
  {
    name: 'grp-forgets-in-memory-only',
    what: 'offsets of a deleted topic are removed from memory but remain in the log',
    apply: () =>
      method(groupCodec, 'encode', original => {
        return record => {
          if (record.kind !== 'offsetTombstone') return original.call(groupCodec, record)
          const value = {
            offset: 1,
            leaderEpoch: -1,
            metadata: '',
            commitWallMs: 0,
            expireWallMs: undefined,
            topicId: undefined,
          }
          return original.call(groupCodec, { ...record, kind: 'offsetCommit', value })
        }
      }),
  },
  {
    name: 'grp-leave-in-memory-only',
    what: 'LeaveGroup is acknowledged but not stored, so a failover restores the member',
    apply: () =>
      method(Groups.prototype, 'decide', original => {
        return function (operation, at) {
          const outcome = original.call(this, operation, at)
          if (operation.kind !== 'leave') return outcome
          const records = outcome.records.filter(record => {
            return record.kind !== 'groupMetadata' || record.members.length === 0
          })
          return { ...outcome, records }
        }
      }),
  },
  {
    name: 'topic-recreate-finds-offsets',
    what: 'a re-created topic inherits the committed offsets of the deleted one',
    apply: () =>
      together(
        method(GroupPublisher.prototype, 'publish', () => {
          return () => {}
        }),
        method(GroupService.prototype, 'fetchOffsets', original => {
          return function (request, signal) {
            const topics = request.topics?.map(topic => ({ ...topic, topicId: undefined }))
            return original.call(this, { ...request, topics }, signal)
          }
        }),
      ),
  },
]
