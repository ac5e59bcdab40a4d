// Job events and the Kafka records that store them. The record's key is the job id, and its
// `klamm.event` header holds the event type. To save records, several jobs that complete without a
// result are reported in one record, whose value is a JSON array.

import { headerText, jobHeaders, type StoredRecord } from '@klamm/protocol'
import type { ProducerMessage } from '../../producer/messages.ts'
import { textOf } from '../payloads/records.ts'
import { deadLetterFields } from './dead-letter-record.ts'

const typeHeader = 'klamm.event'
const manyCompleted = 'completed-many'
const writtenTypes = ['progress', 'completed', 'cancelled'] as const

/**
 * A `dead` event is derived from a record in the dead letter topic. Events of all other types are
 * written by clients.
 */
type EventType = (typeof writtenTypes)[number] | 'dead'

export interface NewEvent {
  readonly type: EventType
  readonly id: string
  /** For a `completed` event, the job's result. For a `progress` event, the job's progress. */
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

export function eventMessage(event: NewEvent, partition = 0): ProducerMessage {
  const headers = {
    [typeHeader]: event.type,
    [jobHeaders.error]: event.error,
  }
  return { key: event.id, value: event.value ?? null, headers, partition }
}

export function completedMessage(ids: readonly string[]): ProducerMessage {
  return { value: JSON.stringify(ids), headers: { [typeHeader]: manyCompleted }, partition: 0 }
}

/** Decodes the job events in a record. Ignores malformed records and unknown event types. */
export function eventsIn({ offset, key, value, headers }: StoredRecord): JobEvent[] {
  const typeText = headerText(headers, typeHeader)
  if (typeText === manyCompleted) return completedIn(value, offset)
  const type = writtenTypes.find(each => each === typeText)
  if (type === undefined || key === null) return []
  const error = headerText(headers, jobHeaders.error)
  // Copy the value, because a view would keep the whole fetch response in memory.
  const own = value === null ? undefined : Uint8Array.from(value)
  return [{ type, id: textOf(key), offset, value: own, error }]
}

function completedIn(value: Uint8Array | null, offset: number): JobEvent[] {
  try {
    // A queue that Klamm ran as a share group has stored some ids as `[id, time]`.
    const jobs = JSON.parse(textOf(value) ?? '') as (string | readonly [id: string])[]
    return jobs.map(job => ({
      type: 'completed',
      id: `${typeof job === 'string' ? job : job[0]}`,
      offset,
    }))
  } catch {
    return [] // Not an event of Klamm, so no call waits for it.
  }
}

export function eventsOfDeadLetter(record: StoredRecord): JobEvent[] {
  const { id, error, attemptsMade } = deadLetterFields(record)
  return [{ type: 'dead', id, offset: record.offset, error, attemptsMade }]
}

/** The event that finished the job. A cancellation does not affect a job that has ended. */
export function finalEvent({ completed, dead, cancelled }: JobEvents): JobEvent | undefined {
  return completed ?? dead ?? cancelled
}
