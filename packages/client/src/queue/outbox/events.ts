// Turns the events of a topic into rows of the outbox table, and writes those rows to the topic. A
// topic cannot drop a row that is sent again, so its record has a token by which subscriptions do.

import { Buffer } from 'node:buffer'
import { eventHeader, onceHeader } from '@klamm/protocol/subscriptions'
import type { ClientCore } from '../../core.ts'
import type { SendEvent } from '../../diagnostics.ts'
import { invalid } from '../../errors.ts'
import type { ProducerMessage } from '../../producer/messages.ts'
import type { Producer } from '../../producer/producer.ts'
import type { EventRecord } from '../definitions/events.ts'
import { hasCode } from '../errors/errors.ts'
import type { AddOptions } from '../types/types.ts'
import { tableOfCall } from './jobs.ts'
import { type NewRow, queueOfTopic, type Row } from './table.ts'

/** The errors that are about one event, and not about its topic. */
const refusals = [
  'ERR_INVALID_ARGUMENT',
  'ERR_SERIALIZATION',
  'MESSAGE_TOO_LARGE',
  'INVALID_RECORD',
] as const

export async function insertEvents(
  { clientId, diagnostics }: ClientCore,
  to: { readonly topic: string; readonly table: string | undefined },
  events: readonly EventRecord[],
  options: AddOptions,
): Promise<void> {
  const table = tableOfCall(to.table, options, 'the event would be published')
  const traced: SendEvent = { clientId, topic: to.topic, messages: events.length, headers: {} }
  const rowOf = ({ key, value, headers }: EventRecord): NewRow => ({
    jobId: `${headers[eventHeader]} ${key ?? ''}`.trim(),
    job: JSON.stringify({ key, headers: { ...traced.headers, ...headers } }),
    data: Buffer.from(value).toString('base64'),
  })
  const insert = (): Promise<void> => table.insert(queueOfTopic(to.topic), events.map(rowOf))
  await diagnostics.producerSend.tracePromise(insert, traced)
}

/** The result has the error of each row that was refused. Rejects if the topic is not available. */
export async function sendEvents(
  { core, producer }: { readonly core: ClientCore; readonly producer: Producer },
  topic: string,
  rows: readonly Row[],
  dedupMs: number,
): Promise<(Error | undefined)[]> {
  const { partitions } = await core.metadata.topic(topic, {})
  // A producer may store a record after an earlier one has timed out, so a key has one at a time.
  const latest = new Map<unknown, Promise<unknown>>()
  const send = async (row: Row, index: number): Promise<Error | undefined> => {
    try {
      const message = messageOf(row, partitions.length, `${row.token} ${dedupMs} ${topic}`)
      const key = message.key ?? index
      const sent = Promise.resolve(latest.get(key))
        .then(() => producer.send({ topic, messages: [message] }))
        .then(() => undefined, asRefusal)
      latest.set(key, sent)
      return await sent
    } catch (error) {
      return asRefusal(error)
    }
  }
  const sent = rows.map(send)
  await Promise.allSettled(sent)
  return await Promise.all(sent)
}

function asRefusal(error: unknown): Error {
  if (hasCode(error, ...refusals)) return error
  throw error
}

function messageOf({ job, data, token }: Row, partitions: number, once: string): ProducerMessage {
  try {
    const { key, headers }: Omit<EventRecord, 'value'> = JSON.parse(job)
    return {
      key,
      value: Buffer.from(data ?? '', 'base64'),
      headers: { ...headers, [onceHeader]: once },
      // A row that is sent again must reach the same partition.
      partition: key === undefined ? Number.parseInt(token, 16) % partitions : undefined,
    }
  } catch {
    throw invalid('the column job is not an event in JSON')
  }
}
