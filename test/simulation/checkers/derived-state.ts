// STO-4, IDEM-2: the state that a broker derives from a log and holds in memory must match the log:
// the start offsets of leader epochs, each producer's next sequence, and the committed offsets of
// groups. The log may retain the headers of deleted batches.

import type { Broker } from '@klamm/broker'
import { isControlBatch, isTransactionalBatch, readBatchHeader, readMarker } from '@klamm/protocol'
import { Groups } from '../../../packages/broker/src/coordinator/group/core/groups.ts'
import { defaultGroupConfig } from '../../../packages/broker/src/coordinator/group/core/types.ts'
import { groupCodec } from '../../../packages/broker/src/coordinator/group/group-codec.ts'
import { ImageContext } from '../../../packages/broker/src/coordinator/group/group-context.ts'
import { groupReports } from '../../../packages/broker/src/coordinator/group/group-reports.ts'
import { EpochCache, epochCacheOf } from '../../../packages/broker/src/log/core/epoch-cache.ts'
import type { ProducerEntry } from '../../../packages/broker/src/log/core/producer-record.ts'
import { ProducerStates } from '../../../packages/broker/src/log/core/producer-state.ts'
import { demand } from '../violation.ts'
import { batchesOf, type Replica } from './log-reading.ts'

export function checkDerivedState(
  who: string,
  { log, topicName, partitionIndex }: Replica,
  expiredProducerIds: ReadonlySet<number>,
): void {
  const where = `${who}, ${topicName}-${partitionIndex}`
  const batches = [...log.batches(log.logStartOffset, log.logEndOffset)]
  const epochs = epochCacheOf(batches, log.logStartOffset)
  // Ignore cached epochs whose records have all been deleted from the start of the log.
  const known = log.epochs.entries.filter(({ epoch }) => epoch >= (epochs.entries[0]?.epoch ?? 0))
  demand('STO-4', new EpochCache(known).equals(epochs), () => {
    const found = `live ${describe(log.epochs)}, log ${describe(epochs)}`
    return `${where}: the epoch cache differs from the log, from ${log.logStartOffset}: ${found}`
  })
  const producers = new ProducerStates()
  for (const batch of [...log.retainedHeaders(), ...batches]) {
    const { marker, producerId, baseOffset: offset } = batch
    if (marker !== undefined)
      producers.appliedMarker({ ...batch, ...marker, offset, timestamp: 0 }, 0)
    else if (producerId >= 0) producers.applied({ ...batch, isTransactional: false }, 0)
  }
  const expected = producers.producers().flatMap(entry => {
    const isExpired = expiredProducerIds.has(entry.producerId)
    if (!isExpired && !hasGap(entry)) return [entry]
    // Batches from before the expiry are in the log, but need not be in memory. Nor need a batch
    // that is among the last five only because compaction removed a later one: it is not retried.
    const count = log.producers.producer(entry.producerId)?.batches.length ?? 0
    if (count === 0) return isExpired ? [] : [entry]
    return [{ ...entry, batches: entry.batches.slice(-count) }]
  })
  const [live, rebuilt] = [textOf(log.producers.producers()), textOf(expected)]
  demand('STO-4', live === rebuilt, () => {
    return `${where}: the producer state differs from the log\nlive ${live}\nlog  ${rebuilt}`
  })
}

/**
 * Compares the offsets and groups that this broker serves with those that it would load
 * from its logs. Returns undefined if they are the same.
 */
export function groupDifference(broker: Broker): string | undefined {
  const context = new ImageContext(() => broker.quorum.image, undefined)
  const logged = [...broker.partitions].flatMap(replica => {
    if (replica.topicName !== '__consumer_offsets' || replica.leader === undefined) return []
    const groups = new Groups(defaultGroupConfig, context)
    for (const { bytes } of batchesOf(replica, replica.log.logStartOffset, replica.highWatermark)) {
      load(groups, bytes)
    }
    return groupReports(groups)
  })
  const [ofLog, ofLive] = [summaryOf(logged), summaryOf(broker.report().groups)]
  if (ofLive === ofLog) return undefined
  return `broker ${broker.brokerId} serves ${ofLive}; its log contains ${ofLog}`
}

function load(groups: Groups, batch: Uint8Array): void {
  const header = readBatchHeader(batch)
  const producer = isTransactionalBatch(header) ? header : undefined
  for (const record of groupCodec.decodeBatch(batch)) {
    groups.replay(record, producer)
    groups.committed(record, { nowMs: 0, wallMs: 0 }, producer)
  }
  const marker =
    isControlBatch(header) && header.recordCount > 0 ? readMarker(batch, header) : undefined
  if (marker === undefined) return
  groups.offsets.replayMarker(header.producerId, marker.isCommit)
  groups.offsets.committedMarker()
}

/** The members of a classic group are stored only with an assignment, so they are omitted. */
function summaryOf(reports: Readonly<ReturnType<typeof groupReports>>): string {
  const lines = reports.flatMap(({ groupId, type, state, members, offsets }) => [
    ...(type !== 'classic' ? [`${groupId}: ${state} with ${members} members`] : []),
    ...offsets.map(({ topic, partition, offset }) => `${groupId}: ${topic}-${partition}@${offset}`),
  ])
  return lines.sort().join(', ')
}

function hasGap({ batches }: ProducerEntry): boolean {
  return batches.some(({ lastSequence }, i) => {
    const next = batches[i + 1]
    return next !== undefined && next.firstSequence !== (lastSequence + 1) % 2 ** 31
  })
}

function describe({ entries }: EpochCache): string {
  return entries.map(({ epoch, startOffset }) => `${epoch}@${startOffset}`).join(' ')
}

/** Omits timestamps, because compaction may remove the newest record of a batch like any other. */
function textOf(producers: readonly ProducerEntry[]): string {
  const entries = producers.map(({ producerId, producerEpoch, batches }) => {
    const sequences = batches.map(batch => {
      return `${batch.firstSequence}-${batch.lastSequence}@${batch.baseOffset}`
    })
    return `${producerId}/${producerEpoch}: ${sequences.join(' ')}`
  })
  return entries.join('; ')
}
