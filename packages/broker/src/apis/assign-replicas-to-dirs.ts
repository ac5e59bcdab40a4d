// AssignReplicasToDirs (73, KIP-858): a broker reports which log directory holds each of its
// replicas. Only brokers may send this request.
//
// A Klamm broker has just one directory, so it sends this request only to report that it has lost a
// replica's log. The reserved directory id `oneUuid` means "lost".

import { oneUuid } from '@klamm/base'
import {
  AssignReplicasToDirs,
  type AssignReplicasToDirsRequest,
  type AssignReplicasToDirsResponse,
  errorCodes,
} from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>
type Directory = AssignReplicasToDirsRequest['directories'][number]
type DirectoryResponse = AssignReplicasToDirsResponse['directories'][number]

export const assignReplicasToDirs = handler({
  schema: AssignReplicasToDirs,
  versions: [0, 0],
  runsOn: 'controller',
  allowedCallers: 'peer',
  async handle({ controller }: Needs, _context, { brokerId, brokerEpoch, directories }) {
    const lost = directories.filter(({ id }) => id === oneUuid)
    const topics = lost.flatMap(directory =>
      directory.topics.map(({ topicId, partitions }) => ({
        topicId,
        partitionIndexes: partitions.map(({ partitionIndex }) => partitionIndex),
      })),
    )
    const reply = await controller.run(active =>
      active.lostReplicas({ brokerId, brokerEpoch, topics }),
    )
    const answered = reply.topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex, error }) => ({
        partitionIndex,
        errorCode: errorCodes[error],
      })),
    }))
    const others = directories.filter(({ id }) => id !== oneUuid).map(refused)
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes[reply.error],
      directories: reply.error === 'NONE' ? [{ id: oneUuid, topics: answered }, ...others] : [],
    }
  },
})

function refused({ id, topics }: Directory): DirectoryResponse {
  const errorCode = errorCodes.INVALID_REQUEST
  return {
    id,
    topics: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  }
}
