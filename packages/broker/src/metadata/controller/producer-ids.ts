// Allocates blocks of producer ids to brokers (KIP-730). The start of the next block is stored in
// the metadata, so no id is allocated twice, even after a controller failover.

import type { ControllerState } from './state.ts'
import type { AllocateProducerIdsReply, Outcome } from './types.ts'

export function allocateProducerIds(
  { image, options }: ControllerState,
  brokerId: number,
  brokerEpoch: number,
): Outcome<AllocateProducerIdsReply> {
  if (image.cluster.broker(brokerId)?.epoch !== brokerEpoch) {
    const reply = { error: 'STALE_BROKER_EPOCH', producerIdStart: 0, producerIdCount: 0 } as const
    return { records: [], reply }
  }
  const { firstProducerId = 0 } = options.resumption ?? {}
  const producerIdStart = Math.max(image.producerIds.nextProducerId, firstProducerId)
  const producerIdCount = options.producerIdBlockSize
  const nextProducerId = producerIdStart + producerIdCount
  if (!Number.isSafeInteger(nextProducerId)) {
    const reply = { error: 'UNKNOWN_SERVER_ERROR', producerIdStart: 0, producerIdCount: 0 } as const
    return { records: [], reply }
  }
  return {
    records: [{ kind: 'producerIds', brokerId, brokerEpoch, nextProducerId }],
    reply: { error: 'NONE', producerIdStart, producerIdCount },
  }
}
