// Reads what Kafka producers have appended to a store's partition, and makes jobs of it. The
// records of a transaction become jobs at its commit marker, so an open one delays no other job.

import { assert, BufferOwner } from '@klamm/base'
import {
  isControlBatch,
  isTransactionalBatch,
  openRecords,
  RecordsError,
  readBatchHeader,
} from '@klamm/protocol'
import { batchAt, batchesFrom } from '../../log-index/log-batches.ts'
import type { Partition } from '../../partition/partition.ts'
import { addProduced, ownLog } from '../rules/arrivals.ts'
import { kinds } from '../state/keys.ts'
import { hasRoom, type Store } from '../state/store.ts'
import { digits, end, numberAt } from '../table/core/key-parts.ts'
import { isOwnBatch } from './job-records.ts'
import { type ProducedRecord, producedJobOf, unreadableBatch } from './produced-jobs.ts'

const batchesPerStep = 2_000

/** Returns true if it has reached the log end. */
export function takeIn(store: Store, partition: Partition): boolean {
  const { meta, rows } = store
  const { logStartOffset, logEndOffset } = partition.log
  if (meta.upgrade === 'state') return true
  meta.intakeOffset = Math.max(meta.intakeOffset, logStartOffset)
  for (let count = 0; meta.intakeOffset < logEndOffset; count++) {
    if (count === batchesPerStep || !hasRoom(store)) return false
    const batch = batchAt(partition, meta.intakeOffset)
    let next = batch === undefined ? logEndOffset : batch.lastOffset + 1
    if (batch === undefined || isOwnBatch(batch)) meta.intakeOffset = next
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

/** Reads the log again from `offset`, for the records from before a migration. */
export function restartIntake({ meta }: Store, offset: number): void {
  meta.intakeOffset = offset
}

/** Passes over the batches that the leader itself appends, which end before `endOffset`. */
export function skipOwnBatches({ meta }: Store, endOffset: number): void {
  assert(endOffset > meta.intakeOffset, 'the intake must only move forward')
  meta.intakeOffset = endOffset
}

/** The first offset of a record that has not become a job yet. */
export function firstNeededOffset({ rows, meta }: Store): number {
  let offset = meta.intakeOffset
  for (let row = rows.first(kinds.transaction); row !== undefined;) {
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
  using owner = new BufferOwner()
  const [batch] = batchesFrom(partition, fromOffset, 0, undefined, owner)
  if (batch === undefined) return undefined
  const header = readBatchHeader(batch)
  const add = (record: ProducedRecord): void => {
    const job = producedJobOf(partition, record, store.rules)
    // Current clients send the jobs of a transaction as records too.
    const isFromOldClient = job.isFromOldClient && !isTransactionalBatch(header)
    addProduced(store, ownLog, { ...job, isFromOldClient })
  }
  try {
    const cursor = openRecords(batch, header)
    while (cursor.next()) {
      const offset = header.baseOffset + cursor.offsetDelta
      if (offset < fromOffset) continue
      if (offset > fromOffset && !hasRoom(store)) return offset
      const { key, value, timestamp } = cursor
      add({ offset, key, value, timestamp, headers: cursor.headers() })
    }
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
    add(unreadableBatch(batch, fromOffset, error))
  }
  return undefined
}
