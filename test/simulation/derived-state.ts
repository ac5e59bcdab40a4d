// STO-4, IDEM-2: what a broker keeps in memory about a log is what the log says: where its leader
// epochs begin, what each producer may send next, and what groups have committed. Of deleted
// batches the headers may be kept.

import type { Broker } from '@klamm/broker'
import { Offsets } from '../../packages/broker/src/coordinator/group/core/offsets.ts'
import { groupCodec } from '../../packages/broker/src/coordinator/group/group-codec.ts'
import { EpochCache, epochCacheOf } from '../../packages/broker/src/log/core/epoch-cache.ts'
import type { ProducerEntry } from '../../packages/broker/src/log/core/producer-record.ts'
import { ProducerStates } from '../../packages/broker/src/log/core/producer-state.ts'
import { batchesOf, type Replica } from './log-reading.ts'
import { demand } from './violation.ts'

export function checkDerivedState(
  who: string,
  { log, topicName, partitionIndex }: Replica,
  expiredProducerIds: ReadonlySet<number>,
): void {
  const where = `${who}, ${topicName}-${partitionIndex}`
  const batches = [...log.batches(log.logStartOffset, log.logEndOffset)]
  const epochs = epochCacheOf(batches, log.logStartOffset)
  // An epoch may have had no other records left than those that were deleted at the start.
  const known = log.epochs.entries.filter(({ epoch }) => epoch >= (epochs.entries[0]?.epoch ?? 0))
  demand('STO-4', new EpochCache(known).equals(epochs), () => {
    const found = `live ${describe(log.epochs)}, log ${describe(epochs)}`
    return `${where}: the epoch cache is not that of the log, from ${log.logStartOffset}: ${found}`
  })
  const producers = new ProducerStates()
  for (const batch of [...log.retainedHeaders(), ...batches]) {
    if (batch.producerId >= 0) producers.applied({ ...batch, isTransactional: false }, 0)
  }
  const expected = producers.producers().flatMap(entry => {
    if (!expiredProducerIds.has(entry.producerId)) return [entry]
    // Batches from before the expiry are in the log, but need not be in memory.
    const count = log.producers.producer(entry.producerId)?.batches.length ?? 0
    return count === 0 ? [] : [{ ...entry, batches: entry.batches.slice(-count) }]
  })
  const [live, rebuilt] = [textOf(log.producers.producers()), textOf(expected)]
  demand('STO-4', live === rebuilt, () => {
    return `${where}: the producers are not those of the log\nlive ${live}\nlog  ${rebuilt}`
  })
}

/**
 * What coordinators here serve of the offsets of their groups, and what they would after loading
 * them again; undefined when that is the same.
 */
export function groupDifference(broker: Broker): string | undefined {
  const rebuilt = new Offsets()
  for (const replica of broker.partitions) {
    if (replica.topicName !== '__consumer_offsets' || replica.leader === undefined) continue
    for (const { bytes } of batchesOf(replica, replica.log.logStartOffset, replica.highWatermark)) {
      for (const record of groupCodec.decodeBatch(bytes)) {
        if (record.kind !== 'offsetCommit' && record.kind !== 'offsetTombstone') continue
        rebuilt.replay(record)
        rebuilt.committed(record)
      }
    }
  }
  const log = [...rebuilt.groupIds()].flatMap(groupId => {
    const lines: string[] = []
    rebuilt.visit('committed', groupId, (topic, partition, { offset }) => {
      lines.push(`${groupId}: ${topic}-${partition}@${offset}`)
      return true
    })
    return lines
  })
  const live = broker.report().groups.flatMap(({ groupId, offsets }) => {
    return offsets.map(({ topic, partition, offset }) => {
      return `${groupId}: ${topic}-${partition}@${offset}`
    })
  })
  const [ofLog, ofLive] = [log.sort().join(', '), live.sort().join(', ')]
  if (ofLive === ofLog) return undefined
  return `broker ${broker.brokerId} serves ${ofLive}; its log says ${ofLog}`
}

function describe({ entries }: EpochCache): string {
  return entries.map(({ epoch, startOffset }) => `${epoch}@${startOffset}`).join(' ')
}

/** Without times: compaction takes away the newest record of a batch like any other. */
function textOf(producers: readonly ProducerEntry[]): string {
  const entries = producers.map(({ producerId, producerEpoch, batches }) => {
    const sequences = batches.map(batch => {
      return `${batch.firstSequence}-${batch.lastSequence}@${batch.baseOffset}`
    })
    return `${producerId}/${producerEpoch}: ${sequences.join(' ')}`
  })
  return entries.join('; ')
}
