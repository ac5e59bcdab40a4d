// Decides which records of a queue's other topics are copies of erased jobs.

import { Buffer } from 'node:buffer'
import {
  copyGroupHeader,
  headerInteger,
  headerText,
  jobHeaders,
  reservedSchedulePrefix,
  type StoredRecord,
  storeCopyHeader,
} from '@klamm/protocol'
import type { Erased } from '@klamm/protocol/job-erasure'
import { givenIdHeader } from '@klamm/protocol/jobs'
import { inboxRecordsOf } from '../../schedule/inbox-records.ts'
import { inboxMoveId, moveOf } from '../../schedule/schedule-records.ts'

/** A record that does not say whose it is names its job. It is erased unless the store has that. */
export type JobName =
  { readonly id: string } | { readonly partition: number; readonly number: number }

type Content = Pick<StoredRecord, 'key' | 'headers'>

export class ErasedRecords {
  readonly #queue: string
  readonly #by: Erased['by']
  readonly #values: ReadonlySet<string | undefined>

  constructor(queue: string, { by, values }: Erased) {
    this.#queue = queue
    this.#by = by
    this.#values = new Set(values)
  }

  hasDeadLetter(record: Content): boolean | JobName {
    const { headers } = record
    const queue = this.#queue
    const topic = headerText(headers, '__dlq.errors.topic') ?? ''
    // Other queues and producers may share a dead letter topic.
    if (![queue, `${queue}.high`, `${queue}.low`].includes(topic)) return false
    const partition = headerInteger(headers, '__dlq.errors.partition') || 0
    const number = headerInteger(headers, '__dlq.errors.offset') || 0
    if (headerText(headers, storeCopyHeader) === undefined) {
      return this.#hasJob(record, `${topic}-${partition}-${number}`)
    }
    if (this.#by === 'key' && this.#values.has(textOf(record.key))) return true
    if (this.#by === 'id' && this.#values.has(headerText(headers, givenIdHeader))) return true
    const owner = headerText(headers, this.#by === 'id' ? jobHeaders.id : copyGroupHeader)
    return owner === undefined ? { partition, number } : this.#values.has(owner)
  }

  /** In `Q.job-events`, which has results and progress under the ids of their jobs. */
  hasEvent({ key }: Content): boolean | JobName {
    const id = textOf(key)
    return this.#by === 'id' || !id ? this.#values.has(id) : { id }
  }

  /** In `Q.job-control`, which has only ids. */
  hasCancellation({ key }: Content): boolean {
    return this.#by === 'id' && this.#values.has(textOf(key))
  }

  /** In `Q.later`. A move record has many jobs. */
  hasScheduled(record: StoredRecord & { readonly key: Uint8Array }): boolean {
    const { key, headers } = record
    if (textOf(key) === inboxMoveId) {
      return inboxRecordsOf(record).some(each => this.hasScheduled(each.record))
    }
    if (textOf(key)?.startsWith(reservedSchedulePrefix) === true) {
      const jobs = moveOf(record)?.jobs ?? []
      return jobs.some(job => this.#hasJob({ key: job.key, headers: job.headers ?? [] }))
    }
    const jobKey = headers.findLast(header => header.key === jobHeaders.key)?.value ?? null
    return this.#hasJob({ key: jobKey, headers }, textOf(key))
  }

  /** For the record of a job, as a producer sends it. */
  #hasJob({ key, headers }: Content, defaultId?: string): boolean {
    const values = this.#values
    const options = namesIn(headerText(headers, jobHeaders.options))
    if (this.#by === 'id') {
      return values.has(options.jobId ?? headerText(headers, jobHeaders.id) ?? defaultId)
    }
    if (this.#by === 'key' && values.has(textOf(key))) return true
    const { group } = namesIn(headerText(headers, jobHeaders.rules))
    return values.has(options.group ?? options.key ?? group ?? textOf(key))
  }
}

function namesIn(json = '{}'): Partial<Record<'jobId' | 'group' | 'key', string>> {
  try {
    return JSON.parse(json) ?? {}
  } catch {
    return {}
  }
}

function textOf(bytes: Uint8Array | null): string | undefined {
  return bytes === null ? undefined : Buffer.from(bytes).toString()
}
