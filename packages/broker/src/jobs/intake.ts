// Reads what Kafka producers have appended to a store's partition, and makes jobs of it. The
// records of a transaction become jobs at its commit marker, so an open one delays no other job.

import {
  isControlBatch,
  isTransactionalBatch,
  openRecords,
  RecordsError,
  readBatchHeader,
} from '@klamm/protocol'
import type { Partition } from '../partition/partition.ts'
import { batchAt, batchesFrom } from '../schedule/log-reads.ts'
import { digits, end, kinds, numberAt } from './core/keys.ts'
import { hasRoom, type Store } from './core/store.ts'
import { addProducedJob } from './produced-jobs.ts'
import { isAnnouncement } from './state-batches.ts'

const batchesPerStep = 2_000

/** Returns true if it has reached the log end. */
export function takeIn(store: Store, partition: Partition): boolean {
  const { meta, rows } = store
  const { logStartOffset, logEndOffset } = partition.log
  meta.intakeOffset = Math.max(meta.intakeOffset, logStartOffset)
  for (let count = 0; meta.intakeOffset < logEndOffset; count++) {
    if (count === batchesPerStep || !hasRoom(store)) return false
    const batch = batchAt(partition, meta.intakeOffset)
    let next = batch === undefined ? logEndOffset : batch.lastOffset + 1
    if (batch === undefined || isAnnouncement(batch)) meta.intakeOffset = next
    else if (batch.marker !== undefined) {
      if (!endTransaction(store, partition, batch.producerId, batch.marker.isCommit)) return false
    } else if (isTransactionalBatch(batch)) {
      rows.set(transactionPrefix(batch.producerId) + digits(meta.intakeOffset), '1')
    } else if (!isControlBatch(batch))
      next = addRecords(store, partition, meta.intakeOffset) ?? next
    meta.intakeOffset = next
  }
  return true
}

/** The first offset of a record that has not become a job yet. */
export function firstNeededOffset({ rows, meta }: Store): number {
  let offset = meta.intakeOffset
  for (let row = rows.first(kinds.transaction); row !== undefined; ) {
    offset = Math.min(offset, numberAt(row[0]))
    row = rows.first(kinds.transaction, row[0].slice(0, row[0].indexOf(' ') + 1) + end)
  }
  return offset
}

function transactionPrefix(producerId: number): string {
  return `${kinds.transaction}${producerId} `
}

/** Returns false if some of the transaction's batches are left. */
function endTransaction(
  store: Store,
  partition: Partition,
  producerId: number,
  isCommit: boolean,
): boolean {
  const { rows } = store
  const prefix = transactionPrefix(producerId)
  for (let row = rows.first(prefix); row !== undefined; row = rows.first(prefix)) {
    if (!hasRoom(store)) return false
    const offset = numberAt(row[0])
    rows.delete(row[0])
    const isInLog = offset >= partition.log.logStartOffset
    const rest = isCommit && isInLog ? addRecords(store, partition, offset) : undefined
    if (rest !== undefined) rows.set(prefix + digits(rest), '1')
  }
  return true
}

/** Adds the records of one batch from `fromOffset` on. Returns the next offset if some are left. */
function addRecords(store: Store, partition: Partition, fromOffset: number): number | undefined {
  const [batch] = batchesFrom(partition, fromOffset, 0)
  if (batch === undefined) return undefined
  const header = readBatchHeader(batch)
  const { topicName, partitionIndex } = partition
  try {
    const cursor = openRecords(batch, header)
    while (cursor.next()) {
      const offset = header.baseOffset + cursor.offsetDelta
      if (offset < fromOffset) continue
      if (offset > fromOffset && !hasRoom(store)) return offset
      const { key, value, timestamp } = cursor
      const positionId = `${topicName}-${partitionIndex}-${offset}`
      addProducedJob(store, { positionId, key, value, timestamp, headers: cursor.headers() })
    }
  } catch (error) {
    // Only a topic that does not validate records can hold such a batch.
    if (!(error instanceof RecordsError)) throw error
    const positionId = `${topicName}-${partitionIndex}-${fromOffset}`
    const record = { positionId, key: null, value: batch, timestamp: -1, headers: [] }
    addProducedJob(store, record, `the record batch cannot be read: ${error.message}`)
  }
  return undefined
}
