// AlterPartition (56, KIP-497): a partition leader proposes new ISRs to the active controller.
// Inter-broker only. v3 adds the broker epochs of the ISR members (KIP-903); a v2 request lacks
// those epochs and therefore cannot expand an ISR.

import { AlterPartition, type AlterPartitionRequest, errorCodes } from '@klamm/protocol'
import type { AlteredPartition, LeaderRecoveryState, ProposedPartition } from '../metadata/index.ts'
import { handler } from '../request/handler.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'controller'>
type Partition = AlterPartitionRequest['topics'][number]['partitions'][number]

export const alterPartition = handler({
  schema: AlterPartition,
  versions: [2, 3],
  runsOn: 'controller',
  allowedCallers: 'peer',
  async handle({ controller }: Needs, { apiVersion }, { brokerId, brokerEpoch, topics }) {
    const proposal = {
      brokerId,
      brokerEpoch,
      topics: topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(partition => proposed(partition, apiVersion)),
      })),
    }
    const reply = await controller.run(active => active.alterPartition(proposal))
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes[reply.error],
      topics: reply.topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(partitionResponse),
      })),
    }
  },
})

const recoveryStates: readonly LeaderRecoveryState[] = ['recovered', 'recovering']

function proposed(partition: Partition, apiVersion: number): ProposedPartition {
  return {
    partitionIndex: partition.partitionIndex,
    leaderEpoch: partition.leaderEpoch,
    partitionEpoch: partition.partitionEpoch,
    newIsr:
      apiVersion >= 3
        ? partition.newIsrWithEpochs
        : partition.newIsr.map(brokerId => ({ brokerId, brokerEpoch: -1 })),
    leaderRecoveryState: recoveryStates[partition.leaderRecoveryState] ?? 'recovering',
  }
}

function partitionResponse({ error, leaderRecoveryState, ...state }: AlteredPartition) {
  return {
    ...state,
    errorCode: errorCodes[error],
    leaderRecoveryState: recoveryStates.indexOf(leaderRecoveryState),
  }
}
