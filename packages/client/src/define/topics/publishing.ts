// The methods of a topic's definition that validate events and publish them.

import { Buffer } from 'node:buffer'
import { untilAborted } from '@klamm/base/env'
import { eventHeader, eventVersionHeader } from '@klamm/protocol/subscriptions'
import { abortedError, invalid, KafkaError } from '../../errors.ts'
import { formatKind, mustBe } from '../../option-checks.ts'
import { maxPayloadBytes } from '../../queue/common/limits.ts'
import type { EventRecord } from '../../queue/definitions/events.ts'
import { checkLabel } from '../../queue/options/options.ts'
import type { SendLimit } from '../../queue/options/send-timeout.ts'
import { checkHeaders } from '../../queue/payloads/job-headers.ts'
import type { OpenTopic } from '../../queue/topics/open-topics.ts'
import type { AddOptions } from '../../queue/types/types.ts'
import { inCallOrder } from '../call-order.ts'
import { checkOptionNames, type DefinedTopic } from './defined-topic.ts'
import { splitTypes, typesHeader } from './event-types.ts'
import type { AnyTopic, EventOptions, PublishedEvent } from './types.ts'

type NewEvent = EventOptions & { readonly name: string; readonly data?: unknown }

const callOptionNames = ['transaction', 'db', 'autocommit', 'signal']
const singleOptionNames = ['key', 'headers', ...callOptionNames]
const eventMembers = ['name', 'data', 'key', 'headers']

export function publishingOf(topic: DefinedTopic): Pick<AnyTopic, 'publish' | 'publishBulk'> {
  return {
    async publish(name: string, data?: unknown, options: EventOptions & AddOptions = {}) {
      checkOptionNames('publish', options, singleOptionNames)
      const { key, headers } = options
      const [published] = await publish(topic, [{ name, data, key, headers }], options)
      return published as PublishedEvent
    },
    async publishBulk(events, options = {}) {
      if (!Array.isArray(events))
        throw invalid(`the events of publishBulk must be an array, got ${formatKind(events)}`)
      checkOptionNames('publishBulk', options, callOptionNames)
      for (const event of events) checkOptionNames('an event in publishBulk', event, eventMembers)
      return await publish(topic, events, options)
    },
  }
}

async function publish(
  topic: DefinedTopic,
  events: readonly NewEvent[],
  options: AddOptions,
): Promise<PublishedEvent[]> {
  const { transaction, signal } = options
  if (transaction !== undefined && typeof transaction?.send !== 'function')
    throw mustBe(
      'transaction',
      'the tx object from producer.transaction(async tx => …)',
      transaction,
    )
  if (signal?.aborted) throw abortedError(signal)
  const all = events.map(event => recordOf(topic, event))
  const isAsync = all.some(each => each instanceof Promise)
  const prepare = async (limit: SendLimit): Promise<[EventRecord[], OpenTopic]> => {
    const records = await inCallOrder(isAsync ? Promise.all(all) : (all as EventRecord[]))
    const open = await topic.open(options.db !== undefined, limit)
    return [topic.serde ? await open.serialize(topic.serde, records, signal) : records, open]
  }
  const send = async (limit: SendLimit): Promise<PublishedEvent[]> => {
    const [records, open] = await topic.whileOpen(prepare(limit))
    const stored = await limit.sending(open).publish(records, options, topic.options.outboxTable)
    return records.map((_, i) => ({ partition: stored[i]?.partition, offset: stored[i]?.offset }))
  }
  // Around the whole call: a further promise on the way would let calls without a signal overtake.
  return await untilAborted(topic.timed(send, options), signal, ({ reason: cause }) => {
    const message = `publishing to ${topic.name} was aborted`
    return new KafkaError('ERR_ABORTED', message, { cause, mayBeStored: true })
  })
}

function recordOf(topic: DefinedTopic, event: NewEvent): EventRecord | Promise<EventRecord> {
  const { name, key } = event
  const values = topic.event(name)
  if (key !== undefined) checkLabel('key', key)
  if (event.headers !== undefined) checkHeaders(event.headers)
  const version = topic.options.version?.toString()
  const headers = { [eventHeader]: name, ...event.headers, [eventVersionHeader]: version }
  const withValue = (text: string): EventRecord => {
    const bytes = Buffer.byteLength(text)
    const { value, types } = topic.serde ? { value: text || 'null' } : splitTypes(text)
    if (bytes <= maxPayloadBytes)
      return { key, value, headers: { ...headers, [typesHeader]: types } }
    const problem = `${values.subject} is ${bytes} bytes, but the limit is ${maxPayloadBytes}`
    throw new KafkaError('MESSAGE_TOO_LARGE', `${problem}; store it elsewhere and pass a reference`)
  }
  const text = values.encode(event.data)
  if (typeof text === 'string') return withValue(text)
  const record = text.then(withValue)
  // A later event may throw before this is awaited.
  record.catch(() => {})
  return record
}
