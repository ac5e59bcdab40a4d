// AssignReplicasToDirs (key 73): requests and responses in every version.

import { apiSchema, array, int16, int32, int64, type Message, uuid } from '../schema.ts'

/**
 * Reports the log directory of a broker's replicas to the controller (KIP-858). The reserved
 * directory id `oneUuid` means that the replica's log is lost.
 */
export const AssignReplicasToDirs = apiSchema({
  name: 'AssignReplicasToDirs',
  versions: [0, 0],
  request: {
    brokerId: int32(),
    /** -1 when unknown. */
    brokerEpoch: int64({ default: -1 }),
    directories: array({
      id: uuid(),
      topics: array({
        topicId: uuid(),
        partitions: array({ partitionIndex: int32() }),
      }),
    }),
  },
  response: {
    /** How long the client is throttled because of a quota violation, in ms. */
    throttleTimeMs: int32(),
    errorCode: int16(),
    directories: array({
      id: uuid(),
      topics: array({
        topicId: uuid(),
        partitions: array({ partitionIndex: int32(), errorCode: int16() }),
      }),
    }),
  },
})

export interface AssignReplicasToDirsRequest extends Message<typeof AssignReplicasToDirs.request> {}
export interface AssignReplicasToDirsResponse
  extends Message<typeof AssignReplicasToDirs.response> {}
