// Collects details for `klamm explain` about the few partitions whose sampled offsets indicate a
// problem. Looks up the record at which a group is stuck, the transaction that blocks a last stable
// offset, and the keys of a hot partition.

import { Buffer, isUtf8 } from 'node:buffer'
import { readPage } from '@klamm/client/internal'
import {
  backlogOf,
  first,
  hotPartition,
  isBlockedByTransaction,
  isUnmoved,
  last,
  produced,
} from './core/measures.ts'
import type { KeySample, ObservedPartition, Transaction } from './core/observations.ts'
import { maxProbedPartitions, maxProbeFetches, maxQuotedLength } from './limits.ts'
import { type Observer, truncatedFirstLine } from './observer.ts'

export async function probe(
  observer: Observer,
  partitions: readonly ObservedPartition[],
): Promise<ObservedPartition[]> {
  const unmoved = largest(partitions.filter(isUnmoved), backlogOf)
  const byTopic = [...Map.groupBy(partitions, ({ topic }) => topic).values()]
  const hot = largest(
    byTopic.flatMap(ofTopic => hotPartition(ofTopic) ?? []),
    produced,
  )
  const held = partitions.filter(isBlockedByTransaction).slice(0, maxProbedPartitions)
  const each = async <T>(
    what: string,
    chosen: readonly ObservedPartition[],
    read: (observer: Observer, partition: ObservedPartition) => Promise<T>,
  ): Promise<Map<ObservedPartition, T | undefined>> => {
    const results = await Promise.all(
      chosen.map(at => observer.check(what, () => read(observer, at))),
    )
    return new Map(chosen.map((at, i) => [at, results[i]]))
  }
  const [records, keys, transactions] = await Promise.all([
    each("the record at the group's position", unmoved, readNextRecord),
    each('the keys of the busiest partition', hot, sampleKeys),
    each('which transaction is open', held, findTransaction),
  ])
  return partitions.map(at => ({
    ...at,
    nextRecord: records.get(at),
    keys: keys.get(at),
    transaction: transactions.get(at),
  }))
}

function largest(
  partitions: readonly ObservedPartition[],
  size: (partition: ObservedPartition) => number,
): ObservedPartition[] {
  return partitions.toSorted((a, b) => size(b) - size(a)).slice(0, maxProbedPartitions)
}

async function readNextRecord(
  { core, signal }: Observer,
  at: ObservedPartition,
): Promise<ObservedPartition['nextRecord']> {
  const { progress, lastStable, logStart } = first(at.samples)
  let offset = Math.max(progress?.position ?? 0, logStart)
  // Only a read_uncommitted group can be beyond the last stable offset, and the read_committed
  // fetch below cannot read there.
  if (offset > lastStable) return undefined
  for (let fetches = 0; offset < lastStable; fetches++) {
    if (fetches === maxProbeFetches) return undefined
    const { records, nextOffset } = await readPage(core, at, offset, 0, signal)
    const [record] = records
    if (record !== undefined) {
      return record.offset < lastStable
        ? { offset: record.offset, timestamp: record.timestamp }
        : null
    }
    offset = nextOffset
  }
  return null
}

async function sampleKeys({ core, signal }: Observer, at: ObservedPartition): Promise<KeySample> {
  const from = Math.max(first(at.samples).high, last(at.samples).logStart)
  const { records } = await readPage(core, at, from, 0, signal)
  const keys = records.flatMap(({ key }) => (key === null ? [] : Buffer.from(key)))
  const [top] = [...Map.groupBy(keys, key => key.toString('latin1')).values()].sort(
    (a, b) => b.length - a.length,
  )
  return { records: records.length, top: top && { key: keyText(first(top)), records: top.length } }
}

function keyText(key: Buffer): string {
  return truncatedFirstLine(
    isUtf8(key) ? key.toString() : `0x${key.toString('hex', 0, maxQuotedLength)}`,
  )
}

async function findTransaction(
  { admin }: Observer,
  { topic, partition, samples }: ObservedPartition,
): Promise<Transaction | undefined> {
  const [found] = await admin.describeProducers([{ topic, partition }])
  const { lastStable } = last(samples)
  // The open transaction normally starts exactly at the last stable offset. But if its first
  // records were deleted, the broker reports the log start offset as the last stable offset. The
  // transaction then starts earlier, which is why the comparison is `<=`.
  const producer = found?.producers.find(
    ({ currentTxnStartOffset: start }) => start >= 0 && start <= lastStable,
  )
  if (producer === undefined) return undefined
  const { producerId } = producer
  const listed = await admin.listTransactions({ producerIds: [producerId] })
  const described = await admin.describeTransactions(listed.map(each => each.transactionalId))
  const open = described.find(({ partitions }) =>
    partitions.some(each => each.topic === topic && each.partition === partition),
  )
  if (open === undefined) return { producerId }
  const { transactionalId, startTimeMs: startMs, timeoutMs } = open
  return { producerId, coordinated: { transactionalId, startMs, timeoutMs } }
}
