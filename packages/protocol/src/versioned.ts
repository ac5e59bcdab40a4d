// Messages with a two-byte version prefix, such as the subscriptions inside JoinGroup and the
// records of internal topics.

import { Buffer } from 'node:buffer'
import { assert } from '@klamm/base'
import { codecOf } from './compile.ts'
import { DecodeError } from './decode-error.ts'
import { Reader } from './reader.ts'
import type { DataSchema, Fields, Message } from './schema.ts'
import { Writer } from './writer.ts'

/** Encodes the version and the message into one byte array. */
export function encodeVersioned<F extends Fields>(
  schema: DataSchema<F>,
  version: number,
  message: Message<F>,
): Uint8Array {
  const [first, last] = schema.versions
  assert(version >= first && version <= last, 'cannot encode an unsupported version', () => {
    return `${schema.name} v${version}`
  })
  const writer = new Writer()
  writer.int16(version)
  codecOf(schema.fields, version, version >= schema.flexibleSince).write(writer, message)
  const chunks = writer.finish()
  const only = chunks[0]
  return chunks.length === 1 && only !== undefined ? only : Buffer.concat(chunks)
}

/**
 * How to treat a version newer than the schema: `refuse` rejects it, and `asLast` reads it as the
 * latest known version, for formats in which new versions only append fields.
 */
export type NewerVersion = 'refuse' | 'asLast'

/**
 * Decodes a message with a version prefix, ignoring any trailing bytes. Throws DecodeError if the
 * message is malformed or its version is not accepted.
 */
export function decodeVersioned<F extends Fields>(
  schema: DataSchema<F>,
  bytes: Uint8Array,
  newer: NewerVersion,
): Message<F> {
  const reader = new Reader(bytes)
  try {
    const [first, last] = schema.versions
    const declared = reader.int16()
    const version = newer === 'asLast' ? Math.min(declared, last) : declared
    if (version < first || version > last)
      throw new DecodeError(
        `unknown version ${declared}; the supported versions are ${first} to ${last}`,
        0,
      )
    return codecOf(schema.fields, version, version >= schema.flexibleSince).read(reader)
  } catch (error) {
    throw error instanceof DecodeError ? error.within(schema.name) : error
  }
}
