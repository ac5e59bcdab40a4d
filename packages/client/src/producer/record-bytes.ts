// Converts keys, values and headers to bytes, and estimates a record's size in a batch.

import { Buffer } from 'node:buffer'
import type { RecordHeader } from '@klamm/protocol'
import { KafkaError } from '../errors.ts'
import { serialized } from '../serde/apply.ts'
import { loneSurrogate, returnsNewBytes, utf8Of } from '../serde/owned.ts'
import type { SerdeContext, Serializer } from '../serde/serde.ts'
import type { HeaderValue, ProducerHeaders, RawData } from './messages.ts'

/** Maximum per-record overhead: length, attributes, two deltas and three length fields. */
const maxOverheadBytes = 5 + 1 + 8 + 5 + 5 + 5 + 5
const maxHeaderOverheadBytes = 5 + 5

/**
 * Converts a key or value to bytes, or to null if it is absent. Bytes may still belong to the
 * caller or the serializer, and `onBorrowed` then returns the ones to use. Throws
 * ERR_SERIALIZATION.
 */
export function fieldBytes<T>(
  value: T | null | undefined,
  serializer: Serializer<T> | undefined,
  context: SerdeContext,
  onBorrowed: (bytes: Uint8Array, isScratch: boolean) => Uint8Array,
): Uint8Array | null {
  if (value === null || value === undefined) return null
  const data = serializer === undefined ? value : serialized(serializer, value, context)
  const encoded = typeof data === 'string' ? utf8Of(data) : undefined
  if (encoded !== undefined) return encoded
  if (data instanceof Uint8Array) {
    if (serializer !== undefined && returnsNewBytes(serializer)) return data
    return onBorrowed(data, !Object.is(data, value))
  }
  const { topic, field } = context
  const problem =
    typeof data === 'string'
      ? loneSurrogate
      : `${kindOf(data)}: the producer needs a ${field} serializer to send it`
  const message = `the ${field} of a record for ${topic} is ${problem}`
  throw new KafkaError('ERR_SERIALIZATION', message, { topic })
}

/** Converts headers to a list; undefined if there are none. Throws ERR_INVALID_ARGUMENT. */
export function headerList(
  headers: ProducerHeaders | undefined,
  topic: string,
): readonly RecordHeader[] | undefined {
  if (headers === undefined || headers === null) return undefined
  const list: RecordHeader[] = []
  if (isIterable(headers)) {
    for (const [name, value] of headers) addHeader(list, name, value, topic)
  } else {
    for (const name of Object.keys(headers)) {
      const value = headers[name]
      if (Array.isArray(value)) for (const one of value) addHeader(list, name, one, topic)
      else addHeader(list, name, value as HeaderValue, topic)
    }
  }
  return list.length === 0 ? undefined : list
}

/** An upper bound on a record's uncompressed size in a batch. */
export function recordBytesBound(
  key: Uint8Array | null,
  value: Uint8Array | null,
  headers: readonly RecordHeader[] | undefined,
): number {
  let bytes = maxOverheadBytes
  if (key !== null) bytes += key.length
  if (value !== null) bytes += value.length
  if (headers === undefined) return bytes
  for (const header of headers) {
    bytes += maxHeaderOverheadBytes + Buffer.byteLength(header.key) + (header.value?.length ?? 0)
  }
  return bytes
}

function addHeader(
  list: RecordHeader[],
  key: unknown,
  value: RawData | null | undefined,
  topic: string,
): void {
  if (value === undefined) return
  if (typeof key !== 'string' || !key.isWellFormed()) {
    throw new KafkaError(
      'ERR_INVALID_ARGUMENT',
      `header names for ${topic} must be well-formed strings`,
      {
        topic,
      },
    )
  }
  if (value === null) list.push({ key, value })
  // Headers are small, so they are copied at once.
  else if (value instanceof Uint8Array || (typeof value === 'string' && value.isWellFormed())) {
    list.push({ key, value: Buffer.from(value) })
  } else {
    const problem = `the header ${key} of a record for ${topic} is ${kindOf(value)}`
    throw new KafkaError('ERR_INVALID_ARGUMENT', `${problem}; it must be a string or bytes`, {
      topic,
    })
  }
}

function isIterable(headers: ProducerHeaders): headers is Iterable<readonly [string, HeaderValue]> {
  return Symbol.iterator in headers
}

function kindOf(value: unknown): string {
  if (typeof value === 'string') return loneSurrogate
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`
}
