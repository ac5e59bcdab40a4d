// Job events and the Kafka records that store them. The record's key is the job id, and its
// `klamm.event` header holds the event type. To save records, several jobs that complete without a
// result are reported in one record, whose value is a JSON array.

import { headerText, jobHeaders, type StoredRecord } from '@klamm/protocol'
import { addedHeader } from '@klamm/protocol/jobs'
import type { ProducerMessage } from '../../../producer/messages.ts'
import { textOf } from '../../payloads/records.ts'
import { deadLetterFields } from '../dead-letter-record.ts'
import { numberHeader } from '../records.ts'

const typeHeader = 'klamm.event'
const manyCompleted = 'completed-many'
const writtenTypes = ['progress', 'completed', 'cancelled', 'redriven'] as const

/**
 * A `dead` event is derived from a record in the dead letter topic. Events of all other types are
 * written by clients.
 */
type EventType = (typeof writtenTypes)[number] | 'dead'

export interface NewEvent {
  readonly type: EventType
  readonly id: string
  /**
   * When the job was added (its `klamm.added` header), if known. For a `cancelled` event: the time
   * of the cancellation.
   */
  readonly addedAt: number | undefined
  /**
   * For a `completed` event, the job's result. For a `progress` event, the job's progress. For a
   * `redriven` event, the offset of the dead letter that was redriven.
   */
  readonly value?: Uint8Array | undefined
  /** For a dead-lettered job, why it failed. For a completed job, why its result is missing. */
  readonly error?: string | undefined
}

export interface JobEvent extends NewEvent {
  readonly offset: number
  readonly attemptsMade?: number
}

/** The latest event of each type for one job id. */
export type JobEvents = Partial<Record<EventType, JobEvent>>

/** A job id. If the job has a `klamm.added` header, the id is paired with the header's time. */
export type CompletedJob = string | readonly [id: string, addedAt: number]

export function eventMessage(event: NewEvent, partition = 0): ProducerMessage {
  const headers = {
    [typeHeader]: event.type,
    [addedHeader]: event.addedAt?.toString(),
    [jobHeaders.error]: event.error,
  }
  return { key: event.id, value: event.value ?? null, headers, partition }
}

export function completedMessage(jobs: readonly CompletedJob[]): ProducerMessage {
  return { value: JSON.stringify(jobs), headers: { [typeHeader]: manyCompleted }, partition: 0 }
}

/** Decodes the job events in a record. Ignores malformed records and unknown event types. */
export function eventsIn({ offset, key, value, headers }: StoredRecord): JobEvent[] {
  const typeText = headerText(headers, typeHeader)
  if (typeText === manyCompleted) return completedIn(value, offset)
  const type = writtenTypes.find(each => each === typeText)
  if (type === undefined || key === null) return []
  const addedAt = numberHeader(headers, addedHeader)
  const error = headerText(headers, jobHeaders.error)
  // Copy the value, because a view would keep the whole fetch response in memory.
  const own = value === null ? undefined : Uint8Array.from(value)
  return [{ type, id: textOf(key), addedAt, offset, value: own, error }]
}

function completedIn(value: Uint8Array | null, offset: number): JobEvent[] {
  try {
    return (JSON.parse(textOf(value) ?? '') as CompletedJob[]).map(job => {
      const [id, addedAt] = typeof job === 'string' ? [job] : job
      return { type: 'completed', id: `${id}`, addedAt, offset }
    })
  } catch {
    return [] // Not an event of Klamm, so no call waits for it.
  }
}

export function eventsOfDeadLetter(record: StoredRecord): JobEvent[] {
  const { id, error, attemptsMade } = deadLetterFields(record)
  const addedAt = numberHeader(record.headers, addedHeader)
  return [{ type: 'dead', id, addedAt, offset: record.offset, error, attemptsMade }]
}

/**
 * Whether a cancellation applies to a job that was added at `addedAt` (its `klamm.added` header).
 */
export function cancels(event: JobEvent | undefined, addedAt: number | undefined): boolean {
  return event !== undefined && (addedAt ?? 0) <= (event.addedAt ?? 0)
}

export interface CurrentEvents {
  /** The event that finished the job; undefined while the job is not finished. */
  readonly final: JobEvent | undefined
  readonly progress: JobEvent | undefined
}

/**
 * Selects the events of the job that was added at `addedAt`, or of a later job with the same id.
 * Without `addedAt`, selects the events of the most recent job that has run under this id.
 */
export function currentEvents(events: JobEvents, addedAt: number | undefined): CurrentEvents {
  const { completed, dead, progress, cancelled, redriven } = events
  const since = addedAt ?? Math.max(...[completed, dead, progress].map(e => e?.addedAt ?? 0))
  const own = (event: JobEvent | undefined) =>
    (event?.addedAt ?? since) >= since ? event : undefined
  const isRedriven = Number(textOf(redriven?.value) ?? -1) >= (dead?.offset ?? 0)
  const cancellation = cancels(cancelled, redriven?.addedAt) ? own(cancelled) : undefined
  const final = own(completed) ?? (isRedriven ? undefined : own(dead)) ?? cancellation
  return { final, progress: own(progress) }
}
