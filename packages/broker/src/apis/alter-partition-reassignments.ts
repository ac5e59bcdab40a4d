// AlterPartitionReassignments (45, KIP-455): starts or cancels partition reassignments. Runs on the
// active controller; the data moves by normal replication.
//
// v1 lets the client disallow changes of the replication factor (KIP-860).

import {
  AlterPartitionReassignments,
  type AlterPartitionReassignmentsRequest,
  type AlterPartitionReassignmentsResponse,
  errorCodes,
} from '@klamm/protocol'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>

export const alterPartitionReassignments = handler({
  schema: AlterPartitionReassignments,
  versions: [0, 1],
  runsOn: 'controller',
  async handle(
    { controller }: Needs,
    _context,
    request: AlterPartitionReassignmentsRequest,
  ): Promise<AlterPartitionReassignmentsResponse> {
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
      ...topLevelError(errorCodes.NONE),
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
  refuse: (_request, errorCode) => topLevelError(errorCode),
})

function topLevelError(errorCode: number): AlterPartitionReassignmentsResponse {
  return {
    throttleTimeMs: 0,
    allowReplicationFactorChange: true,
    errorCode,
    errorMessage: null,
    responses: [],
  }
}
