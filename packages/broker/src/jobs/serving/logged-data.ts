// Reads the data of jobs from the records that their rows refer to.

import { BufferOwner, giveTo } from '@klamm/base'
import { StorageError } from '@klamm/base/env'
import { isJobBytes, jobDataOf, openRecords, readBatchHeader } from '@klamm/protocol'
import type { ClaimedJob, JobData } from '@klamm/protocol/jobs'
import { batchesFrom } from '../../log-index/log-batches.ts'
import type { Partition } from '../../partition/partition.ts'
import { isDataBatch } from '../table/state-batches.ts'
import { isOwnBatch } from './job-records.ts'

const none: readonly (Uint8Array | null)[] = []

/** What is read beyond this before a `release`, as in a search, is left to garbage collection. */
const maxHeldBytes = 16 * 1024 * 1024

/** Call in the change that has claimed the jobs, to use their data after it. */
export function retainData(jobs: readonly ClaimedJob[], owner: BufferOwner | undefined): void {
  for (const { data } of jobs) if (isJobBytes(data)) giveTo(owner, data.bytes)
}

export class LoggedData {
  readonly #partition: Partition
  readonly #owner = new BufferOwner()
  #readBytes = 0
  /** The values of the batch that was read last. Jobs mostly start in the log's order. */
  #values = none
  #baseOffset = 0

  constructor(partition: Partition) {
    this.#partition = partition
  }

  /**
   * The result is valid until `release`.
   *
   * Throws StorageError if the log has no such record, which has the table built again. That drops
   * the jobs whose data is before the log's start. A gap within the log is damage of the replica.
   */
  at(offset: number): JobData {
    return jobDataOf(this.#values[offset - this.#baseOffset] ?? this.#read(offset))
  }

  /** Gives back the buffers of all data that has been read. */
  release(): void {
    this.#values = none
    this.#readBytes = 0
    this.#owner[Symbol.dispose]()
  }

  #read(offset: number): Uint8Array {
    const { log, key } = this.#partition
    const isInLog = offset >= log.logStartOffset && offset < log.logEndOffset
    const owner = this.#readBytes < maxHeldBytes ? this.#owner : undefined
    const [batch] = isInLog ? batchesFrom(this.#partition, offset, 0, undefined, owner) : []
    this.#readBytes += batch?.length ?? 0
    const header = batch && readBatchHeader(batch)
    const values: (Uint8Array | null)[] = []
    if (batch && header && (isOwnBatch(header) || isDataBatch(header))) {
      for (const cursor = openRecords(batch, header); cursor.next();)
        values[cursor.offsetDelta] = cursor.value
      this.#baseOffset = header.baseOffset
    }
    this.#values = values
    const value = values[offset - this.#baseOffset]
    if (value) return value
    const message = `the log ${key} has no data of a job at offset ${offset}`
    const error = new StorageError('corrupt', message)
    if (isInLog) this.#partition.corrupted(error)
    throw error
  }
}
