// Produces the events in a store's outbox to `Q.job-events`, and ends its notes in `Q.later`.

import { Buffer } from 'node:buffer'
import {
  type ErrorName,
  jobHeaders,
  type NewRecord,
  scheduleTopicOf,
  storeEventHeader,
  textHeader,
} from '@klamm/protocol'
import { addedHeader } from '@klamm/protocol/jobs'
import { keepWindowHeader } from '../../schedule/inbox-records.ts'
import { type EndedNote, notesTarget } from '../rules/scheduled.ts'
import type { SenderServices } from '../serving/outbox-sender.ts'
import type { Outgoing, Target } from '../state/outbox.ts'
import type { Store } from '../state/store.ts'
import { eventsTarget, eventTypeHeader, type TopicEvent } from './core/events.ts'

/** Resolves with the number of events that are done. A leader change can repeat one. */
export async function sendEvents(
  services: SenderServices,
  { address, nowMs }: Store,
  { partition }: Target,
  messages: readonly Outgoing[],
  signal: AbortSignal,
): Promise<number | ErrorName> {
  if (partition === notesTarget.partition) {
    return await deleteNotes(services, scheduleTopicOf(address.topic), messages, signal)
  }
  // A stored outbox may still hold cancellations for `Q.job-control`, which no worker reads.
  if (partition !== eventsTarget.partition) return messages.length
  const topic = `${address.topic}.job-events`
  if (services.image().topics.byName(topic) === undefined) return messages.length
  const produce = (some: readonly Outgoing[]): Promise<ErrorName> => {
    const records = some.map(({ message }) => eventRecord(message, nowMs))
    return services.producer.produce({ topic, partition: 0, records }, signal)
  }
  let error = await produce(messages)
  if (error !== 'MESSAGE_TOO_LARGE') return error === 'NONE' ? messages.length : error
  const [first] = messages as [Outgoing]
  error = await produce([first])
  if (error === 'MESSAGE_TOO_LARGE') {
    const cut = { value: undefined, error: `its result exceeds max.message.bytes of ${topic}` }
    const message = JSON.stringify({ ...JSON.parse(first.message), ...cut })
    error = await produce([{ ...first, message }])
  }
  return error === 'NONE' || error === 'MESSAGE_TOO_LARGE' ? 1 : error
}

function eventRecord(message: string, timestamp: number): NewRecord {
  const { type, id, addedAt, value, error } = JSON.parse(message) as TopicEvent
  const headers = [textHeader(eventTypeHeader, type), textHeader(addedHeader, addedAt)]
  headers.push(textHeader(storeEventHeader, ''))
  if (error !== undefined) headers.push(textHeader(jobHeaders.error, error))
  const bytes = value === undefined ? null : Buffer.from(value, 'base64')
  return { key: Buffer.from(id), value: bytes, headers, timestamp }
}

/** Deletes the first notes that share a partition, unless a producer has used their keys again. */
async function deleteNotes(
  { image, producer }: SenderServices,
  topic: string,
  messages: readonly Outgoing[],
  signal: AbortSignal,
): Promise<number | ErrorName> {
  const notes = messages.map(({ message }) => JSON.parse(message) as EndedNote)
  const partition = notes[0]?.[1] ?? 0
  const other = notes.findIndex(note => note[1] !== partition)
  const records = notes
    .slice(0, other < 0 ? undefined : other)
    .map(([key, , offset, keepsWindow]) => {
      const headers = [textHeader(jobHeaders.ifOffset, offset)]
      if (keepsWindow) headers.push(textHeader(keepWindowHeader, ''))
      return { key: Buffer.from(key), value: null, headers, timestamp: 0 }
    })
  if (image().topics.byName(topic)?.partitions[partition] === undefined) return records.length
  const error = await producer.produce({ topic, partition, records }, signal)
  return error === 'NONE' || error === 'INVALID_RECORD' ? records.length : error
}
