// Bugs in how a job store serves Kafka's own clients.

import {
  isControlBatch,
  lastOffsetOf,
  readBatchHeader,
  readRecords,
  splitBatches,
} from '@klamm/protocol'
import { FetchReader } from '../../../packages/broker/src/fetch/fetch-reader.ts'
import { GroupMembers } from '../../../packages/broker/src/jobs/share-consumers/group-members.ts'
import { ShareBridge } from '../../../packages/broker/src/jobs/share-consumers/share-bridge.ts'
import { Connection } from '../../../packages/broker/src/network/connection.ts'
import type { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { simulateKafkaReaders, simulateKafkaWorkers } from '../jobs/kafka-clients.ts'
import { type Mutation, method, type Undo, violationOf } from './mutation.ts'

const workers = (seed: number) => simulateKafkaWorkers(seed).then(() => undefined, violationOf)
const readers = (seed: number) => simulateKafkaReaders(seed).then(() => undefined, violationOf)

function replacePlaceholders(
  by: (partition: Partition, offset: number) => readonly Uint8Array[],
): Undo {
  return method(FetchReader.prototype, 'answer', original => {
    return async function () {
      return (await original.call(this)).map(data => {
        const chunks = data.chunks.flatMap(splitBatches).flatMap(batch => {
          const header = readBatchHeader(batch)
          const [record] = isControlBatch(header) ? readRecords(batch) : []
          if (record?.value?.length !== 0) return [batch]
          return by(data.located.partition!, lastOffsetOf(header))
        })
        return { ...data, chunks }
      })
    }
  })
}

export const kafkaClientMutations: readonly Mutation[] = [
  {
    name: 'job-share-lock-not-extended',
    what: 'the lock of a long job expires although its share consumer is in the group',
    hunt: workers,
    apply: () => method(GroupMembers.prototype, 'mayBeAlive', () => () => false),
  },
  {
    name: 'job-share-lock-outlives-member',
    what: 'a share consumer whose machine has stopped keeps its job',
    hunt: workers,
    apply: () => method(GroupMembers.prototype, 'mayBeAlive', () => () => true),
  },
  {
    name: 'job-share-connection-closed-as-idle',
    what: 'the connection of a share consumer is closed during a long job',
    hunt: workers,
    apply: () => method(Connection.prototype, 'keepAlive', () => () => undefined),
  },
  {
    name: 'job-share-fetch-takes-all',
    what: 'a share consumer with its defaults gets 500 jobs, and runs urgent ones last',
    hunt: workers,
    apply: () =>
      method(ShareBridge.prototype, 'acquire', original => {
        return function (member, client, limits, owner) {
          return original.call(this, member, client, { ...limits, isDefault: false }, owner)
        }
      }),
  },
  {
    name: 'job-rows-reach-consumers',
    what: 'a plain consumer gets the control batches of a job store',
    hunt: readers,
    apply: () =>
      replacePlaceholders((partition, at) => partition.read(at, 1, at + 1, true)!.chunks),
  },
  {
    name: 'job-rows-stop-consumers',
    what: 'the control batches of a job store are omitted without a placeholder',
    hunt: readers,
    apply: () => replacePlaceholders(() => []),
  },
]
