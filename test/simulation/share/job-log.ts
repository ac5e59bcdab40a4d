// Reads the jobs out of the committed logs of a queue's topics, including those that the brokers
// have since deleted.

import { Buffer } from 'node:buffer'
import {
  headerInteger,
  headerText,
  isControlBatch,
  isTransactionalBatch,
  jobHeaders,
  readMarker,
  readRecords,
} from '@klamm/protocol'
import type { Checkers } from '../checkers/checkers.ts'
import { jobName } from './job-ghost.ts'
import type { RecordPlace } from './lock-checker.ts'

export interface LoggedJob extends RecordPlace {
  readonly name: string
  readonly id: string
  readonly key: string | undefined
  /**
   * The attempts made before this copy. Above 0 if the job was enqueued again after a long
   * back-off.
   */
  readonly earlierAttempts: number
  readonly timestamp: number
  /** The time for which it was scheduled; 0 if it was not. */
  readonly dueMs: number
  /** The delivery count of a dead letter; 0 for other records. */
  readonly deliveryCount: number
  /**
   * Whether a leader that never had the original has stored a retry of it
   * (docs/internals/design/replication.md#unknown-producers).
   */
  readonly isStoredAgain: boolean
  transaction: 'committed' | 'open' | 'aborted'
}

export class JobLog {
  readonly topic: string
  readonly partition: number
  readonly jobs: LoggedJob[] = []
  readonly #checkers: Checkers
  /** The jobs in open transactions, by producer id. */
  readonly #open = new Map<number, LoggedJob[]>()
  #readBatches = 0

  constructor(checkers: Checkers, topic: string, partition: number) {
    this.#checkers = checkers
    this.topic = topic
    this.partition = partition
  }

  /** Reads the batches that were committed since the last call. */
  update(): void {
    const { topic, partition } = this
    const batches = this.#checkers.committedBatches(topic, partition)
    for (const batch of batches.slice(this.#readBatches)) {
      const { bytes, header } = batch
      const open = this.#open.get(header.producerId) ?? []
      this.#open.set(header.producerId, open)
      if (isControlBatch(header)) {
        const transaction = readMarker(bytes, header)?.isCommit ? 'committed' : 'aborted'
        for (const job of open.splice(0)) job.transaction = transaction
        continue
      }
      const isStoredAgain = this.#checkers.isRetryOfSkippedBatch(topic, partition, batch)
      for (const { offset, timestamp, key, value, headers } of readRecords(bytes, header)) {
        const id = headerText(headers, jobHeaders.id) ?? ''
        const job: LoggedJob = {
          topic,
          partition,
          offset,
          name: jobName(id, value === null ? '' : JSON.parse(Buffer.from(value).toString())),
          id,
          key: key === null ? undefined : Buffer.from(key).toString(),
          earlierAttempts: headerInteger(headers, jobHeaders.attempts) ?? 0,
          timestamp,
          dueMs: headerInteger(headers, jobHeaders.at) ?? 0,
          deliveryCount: headerInteger(headers, '__dlq.errors.delivery.count') ?? 0,
          isStoredAgain,
          transaction: isTransactionalBatch(header) ? 'open' : 'committed',
        }
        this.jobs.push(job)
        if (job.transaction === 'open') open.push(job)
      }
    }
    this.#readBatches = batches.length
  }
}
