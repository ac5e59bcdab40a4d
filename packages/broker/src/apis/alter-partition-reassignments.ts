// AlterPartitionReassignments (45, KIP-455): starts or cancels partition reassignments. Runs on the
// active controller; the data moves by normal replication.
//
// v1 lets the client disallow changes of the replication factor (KIP-860).

import { AlterPartitionReassignments, errorCodes } from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const alterPartitionReassignments = handler({
  schema: AlterPartitionReassignments,
  versions: [0, 1],
  runsOn: 'controller',
  async handle({ controller }: Needs, _context, request) {
    const { topics, allowReplicationFactorChange } = request
    const reassignments = topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, replicas }) => ({
        topicName: name,
        partitionIndex,
        replicas: replicas ?? undefined,
      })),
    )
    const reassigned = await controller.run(active =>
      active.alterPartitionReassignments(reassignments, allowReplicationFactorChange),
    )
    const results = reassigned.values()
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes.NONE,
      errorMessage: null,
      allowReplicationFactorChange,
      responses: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex }) => {
          const { error, message } = results.next().value ?? { error: 'NONE', message: undefined }
          return { partitionIndex, errorCode: errorCodes[error], errorMessage: message ?? null }
        }),
      })),
    }
  },
})
