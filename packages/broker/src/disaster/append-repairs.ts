// Appends the repairs of a recovery to the logs of a stopped broker.

import { present } from '@klamm/base'
import type { Clock } from '@klamm/base/env'
import { BatchBuilder, markerBatch, patchBatchStart, readBatchHeader } from '@klamm/protocol'
import { groupCodec } from '../coordinator/group/group-codec.ts'
import type { ShardLogRecord } from '../coordinator/runtime/shard-log.ts'
import { finishedCountOf } from '../coordinator/share/core/share-state.ts'
import { encodeRanges, stateCodec } from '../coordinator/share/state-codec.ts'
import { transactionCodec } from '../coordinator/transaction/transaction-codec.ts'
import { ReplicaLog } from '../log/replica-log.ts'
import type { MetadataImage } from '../metadata/index.ts'
import { logIdOf } from '../partition/replica-id.ts'
import type { SegmentStore } from '../storage/segments/segment-store.ts'
import type { Repair } from './core/coordinator-state.ts'

/** The batches get the leader epochs of `image`. Resolves with their logs when they are durable. */
export async function appendRepairs(
  store: SegmentStore,
  repairs: readonly Repair[],
  image: MetadataImage,
  clock: Clock,
  timestamp: number = clock.wallMs(),
): Promise<ReplicaLog[]> {
  const logs: ReplicaLog[] = []
  const byLog = Map.groupBy(repairs, ({ topic, partition }) =>
    logIdOf({ topicId: topic.id, partitionIndex: partition }),
  )
  for (const [id, ofLog] of byLog) {
    const stored = store.log(id)
    const log = new ReplicaLog(stored, clock)
    for (const repair of ofLog) {
      const partition = image.topics.partition(repair.topic.id, repair.partition)
      const { leaderEpoch } = present(partition, 'a repair must be for an existing partition')
      const batch = batchOf(repair, log, timestamp)
      patchBatchStart(batch, log.logEndOffset, leaderEpoch)
      log.append(batch, readBatchHeader(batch))
    }
    await stored.whenDurable(log.logEndOffset)
    logs.push(log)
  }
  return logs
}

function batchOf(repair: Repair, log: ReplicaLog, timestamp: number): Uint8Array {
  if (repair.kind === 'abort') {
    const { producer } = repair
    const coordinatorEpoch = Math.max(0, log.producers.coordinatorEpochOf(producer.producerId))
    return markerBatch({ ...producer, isCommit: false, coordinatorEpoch, timestamp })
  }
  const builder = new BatchBuilder()
  builder.append({ ...recordOf(repair), headers: [], timestamp })
  return builder.build({ compression: 'none' })
}

function recordOf(repair: Exclude<Repair, { kind: 'abort' }>): ShardLogRecord {
  if (repair.kind === 'offset') return groupCodec.encode(repair.record)
  if (repair.kind === 'forget') {
    const { transactionalId } = repair
    return transactionCodec.encode({ transactionalId, transaction: undefined })
  }
  const { stored, state } = present(repair.record.value, 'a rewound share state has a value')
  const value = {
    ...stored,
    startOffset: state.startOffset,
    finishedCount: finishedCountOf(state),
    ranges: encodeRanges(state),
  }
  return stateCodec.encode({ ...repair.record, kind: 'partition', value })
}
