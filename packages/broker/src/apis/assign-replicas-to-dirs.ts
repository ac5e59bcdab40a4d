// AssignReplicasToDirs (73, KIP-858): a broker reports the log directories of its replicas.
// Inter-broker only. A Klamm broker has a single directory, so it uses this API only to report a
// lost log, by assigning the replica to the reserved directory `oneUuid`.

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
  async handle(
    { controller }: Needs,
    _context,
    { brokerId, brokerEpoch, directories }: AssignReplicasToDirsRequest,
  ): Promise<AssignReplicasToDirsResponse> {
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
  refuse: (_request, errorCode) => ({ throttleTimeMs: 0, errorCode, directories: [] }),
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
