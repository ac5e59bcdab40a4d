// Appends a transaction's commit or abort marker on the leader, unless its producer epoch or
// coordinator epoch is fenced.

import { markerBatch } from '@klamm/protocol'
import type { MarkerToAppend } from '../log/core/producer-state.ts'
import type { Partition } from '../partition/partition.ts'
import { type AppendOutcome, appendProduced, notLeader, refused } from './append.ts'

/** A marker that is sent twice is appended twice; the duplicate has no effect. */
export function appendMarker(
  partition: Partition,
  marker: MarkerToAppend,
  wallMs: number,
): AppendOutcome {
  if (partition.leader === undefined) return notLeader
  const error = partition.log.producers.checkMarker(marker)
  if (error !== 'NONE') {
    const { producerId, producerEpoch, coordinatorEpoch } = marker
    const epochs = `epoch ${producerEpoch}, coordinator epoch ${coordinatorEpoch}`
    return refused(error, `rejected the transaction marker of producer ${producerId}, ${epochs}`)
  }
  return appendProduced(partition, markerBatch({ ...marker, timestamp: wallMs }), {
    acks: -1,
    origin: 'coordinator',
    zstdIsAllowed: true,
    wallMs,
  })
}
