// AddOffsetsToTxn (25, KIP-98): adds a group's partition of __consumer_offsets to a transaction.
// Sent before TxnOffsetCommit by producers that use transaction protocol v1. Request v2 supports
// PRODUCER_FENCED (KIP-588).

import { AddOffsetsToTxn, errorCodes } from '@klamm/protocol'
import { offsetsTopic } from '../coordinator/group/group-config.ts'
import { handler } from '../request/handler.ts'
import { fencedCode } from './fenced-code.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'transactions' | 'groups' | 'metadata' | 'topicsOnDemand'>

export const addOffsetsToTxn = handler({
  schema: AddOffsetsToTxn,
  versions: [0, 4],
  async handle(
    { transactions, groups, metadata, topicsOnDemand }: Needs,
    { apiVersion, connectionId, signal },
    { groupId, ...producer },
  ) {
    if (metadata.image.topics.byName(offsetsTopic) === undefined) {
      topicsOnDemand.ensure(offsetsTopic)
      return { throttleTimeMs: 0, errorCode: errorCodes.COORDINATOR_LOAD_IN_PROGRESS }
    }
    const partitions = new Map([[offsetsTopic, new Set([groups.partitionFor(groupId)])]])
    const request = { ...producer, partitions, connectionId }
    const { error } = await transactions.addPartitions(request, signal)
    return { throttleTimeMs: 0, errorCode: fencedCode(error, apiVersion >= 2) }
  },
})
