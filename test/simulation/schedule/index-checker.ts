// STO-4 for schedule topics: the index of a replica equals a replay of its log.

import {
  headerText,
  isControlBatch,
  isTransactionalBatch,
  readBatchHeader,
  readMarker,
  readRecords,
  type StoredRecord,
  splitBatches,
} from '@klamm/protocol'
import type { Partition } from '../../../packages/broker/src/partition/partition.ts'
import { ScheduleReplica } from '../../../packages/broker/src/schedule/schedule-replica.ts'

/** Describes a difference. Undefined if there is none, or if the index is not at the log end. */
export function indexProblem(partition: Partition): string | undefined {
  const { schedule } = partition.hooks
  if (!(schedule instanceof ScheduleReplica) || !schedule.indexer.isCurrent) return undefined
  const { index } = schedule.indexer
  const { latest, undecided } = replay(partition)
  const expected: string[] = []
  let jobs = 0
  for (const [key, { offset, value, headers }] of latest) {
    if (value === null) continue
    const untilMs = headerText(headers, '__klamm.dedup.until')
    const list = key.startsWith('__klamm.') ? 'move' : untilMs === undefined ? 'waiting' : 'dedup'
    if (list === 'waiting') jobs += 1
    const dueMs = untilMs ?? headerText(headers, 'klamm.at') ?? 0
    if (!undecided.has(key)) expected.push(`${list} ${offset} due ${Number(dueMs)}`)
  }
  const actual = (['waiting', 'blocked', 'dedup', 'move'] as const).flatMap(list =>
    index
      .list(list, Number.POSITIVE_INFINITY)
      .filter(entry => entry.openTransactionRecords === 0)
      .map(
        ({ offset, dueMs }) => `${list === 'blocked' ? 'waiting' : list} ${offset} due ${dueMs}`,
      ),
  )
  const [ofLog, ofIndex] = [new Set(expected), new Set(actual)]
  const missing = expected.filter(entry => !ofIndex.has(entry))
  const extra = actual.filter(entry => !ofLog.has(entry))
  if (missing.length + extra.length === 0 && index.counts.jobs === jobs) return undefined
  const where = `${partition.topicName}-${partition.partitionIndex} on broker ${partition.brokerId}`
  const counts = `counts ${index.counts.jobs} of ${jobs} jobs`
  return `the schedule index of ${where} ${counts}, lacks [${missing}] and has extra [${extra}]`
}

function replay({ log }: Partition) {
  const latest = new Map<string, StoredRecord>()
  const open = new Map<number, StoredRecord[]>()
  const keyOf = ({ key }: StoredRecord) => Buffer.from(key ?? []).toString('latin1')
  const apply = (record: StoredRecord): void => {
    if (record.offset > (latest.get(keyOf(record))?.offset ?? -1)) latest.set(keyOf(record), record)
  }
  const { chunks } = log.read(log.logStartOffset, 2 ** 30, log.logEndOffset, true)
  for (const batch of chunks.flatMap(splitBatches)) {
    const header = readBatchHeader(batch)
    const records = open.get(header.producerId) ?? []
    if (isControlBatch(header)) {
      if (readMarker(batch, header)?.isCommit === true) records.forEach(apply)
      open.delete(header.producerId)
    } else if (isTransactionalBatch(header)) {
      open.set(header.producerId, [...records, ...readRecords(batch)])
    } else for (const record of readRecords(batch)) apply(record)
  }
  return { latest, undecided: new Set([...open.values()].flat().map(keyOf)) }
}
