// KafkaJS's message types, in which offsets and timestamps are strings and headers are an object.

import type { Buffer } from 'node:buffer'
import type { Batch as OurBatch, Message as OurMessage } from '../consumer/message.ts'
import type { Headers } from '../headers.ts'
import { maxDecodedHeaders } from '../limits.ts'

/** A repeated header name has an array of values. */
export interface IHeaders {
  [name: string]: Buffer | string | (Buffer | string)[] | undefined
}

/** A message to send. */
export interface Message {
  key?: Buffer | string | null
  /** Null is a tombstone. */
  value: Buffer | string | null
  partition?: number
  headers?: IHeaders
  /** In ms since the epoch. */
  timestamp?: string
}

interface Received {
  key: Buffer | null
  value: Buffer | null
  /** In ms since the epoch. */
  timestamp: string
  attributes: number
  offset: string
}

/**
 * Messages always have `headers`. The variant with `size` exists only because KafkaJS's types have
 * it for very old brokers.
 */
export type KafkaMessage =
  (Received & { headers: IHeaders; size?: never }) | (Received & { headers?: never; size: number })

/** Messages that were fetched together from one partition. */
export interface Batch {
  topic: string
  partition: number
  highWatermark: string
  messages: KafkaMessage[]
  isEmpty(): boolean
  firstOffset(): string | null
  lastOffset(): string
  /** Number of messages between the batch's last message and the high watermark. */
  offsetLag(): string
  /** Number of messages between the batch's first message and the high watermark. */
  offsetLagLow(): string
}

function kafkaMessage(message: OurMessage): KafkaMessage {
  const received = {
    key: message.key,
    value: message.value,
    timestamp: `${message.timestamp}`,
    attributes: 0,
    offset: `${message.offset}`,
    headers: {},
  }
  const { headers } = message
  if (headers.size > maxDecodedHeaders) return withHeadersOnDemand(received, headers)
  if (headers.size > 0) received.headers = headersOf(headers)
  return received
}

/**
 * Decodes `headers` only when the application reads them, because decoding a huge number of headers
 * may need gigabytes of memory.
 */
function withHeadersOnDemand(received: Received, headers: Headers): KafkaMessage {
  let decoded: IHeaders | undefined
  return {
    ...received,
    get headers() {
      decoded ??= headersOf(headers)
      return decoded
    },
    set headers(replacement) {
      decoded = replacement
    },
  }
}

export function kafkaBatch(batch: OurBatch): Batch {
  const { topic, partition, highWatermark, firstOffset, lastOffset } = batch
  return {
    topic,
    partition,
    highWatermark: `${highWatermark}`,
    messages: batch.messages.map(kafkaMessage),
    isEmpty: () => batch.length === 0,
    firstOffset: () => (batch.length === 0 ? null : `${firstOffset}`),
    lastOffset: () => `${lastOffset}`,
    offsetLag: () => `${highWatermark - 1 - lastOffset}`,
    offsetLagLow: () => (batch.length === 0 ? '0' : `${highWatermark - 1 - firstOffset}`),
  }
}

function headersOf(headers: Headers): IHeaders {
  const byName = new Map<string, Buffer | Buffer[]>()
  for (const [name, value] of headers) {
    // KafkaJS passes null header values through, although its types do not allow them.
    const given = value as Buffer
    const known = byName.get(name)
    if (known === undefined) byName.set(name, given)
    else if (Array.isArray(known)) known.push(given)
    else byName.set(name, [known, given])
  }
  return Object.fromEntries(byName)
}
