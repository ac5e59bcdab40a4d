// Formats one record as one line of output. Pipes and files get the bytes unchanged; for a
// terminal, control characters are escaped.

import { Buffer, isUtf8 } from 'node:buffer'
import type { Message } from '@klamm/client'
import { printable } from '../output.ts'

export interface FormatOptions {
  readonly print: 'value' | 'key' | 'json'
  /** Printed between the key and the value. */
  readonly separator: string
  readonly isTerminal: boolean
}

export interface Printed
  extends Pick<Message, 'topic' | 'partition' | 'offset' | 'timestamp' | 'key' | 'value'> {
  /** Set if the key was decoded to JSON text with this schema. */
  readonly keySchemaId?: number | undefined
  readonly valueSchemaId?: number | undefined
  readonly headers: Iterable<readonly [string, Buffer | null]>
}

const empty = Buffer.alloc(0)

/** The returned function formats a record as a line, without the line ending. */
export function recordFormat(options: FormatOptions): (message: Printed) => Buffer {
  if (options.print === 'json') {
    // The replacer of `jsonText` would take a third of the command's time.
    const indent = options.isTerminal ? 2 : undefined
    return message => Buffer.from(printable(JSON.stringify(jsonOf(message), undefined, indent)))
  }
  const separator = Buffer.from(options.separator)
  const shown = options.isTerminal ? forTerminal : (bytes: Buffer) => bytes
  if (options.print === 'value') return ({ value }) => shown(value ?? empty)
  return ({ key, value }) => Buffer.concat([shown(key ?? empty), separator, shown(value ?? empty)])
}

function forTerminal(bytes: Buffer): Buffer {
  const text = isUtf8(bytes)
    ? bytes.toString()
    : bytes.toString('latin1').replace(/[\x80-\xff]/g, c => `\\x${c.charCodeAt(0).toString(16)}`)
  return Buffer.from(printable(text))
}

/** JSON strings cannot hold invalid UTF-8, so such bytes are base64-encoded and marked as such. */
function jsonOf(message: Printed): object {
  const { topic, partition, offset, timestamp, key, value, headers } = message
  const [keyText, keyEncoding] = encoded(key)
  const [valueText, valueEncoding] = encoded(value)
  return {
    topic,
    partition,
    offset,
    timestamp,
    key: keyText,
    keyEncoding,
    keySchemaId: message.keySchemaId,
    value: valueText,
    valueEncoding,
    valueSchemaId: message.valueSchemaId,
    headers: [...headers].map(([name, header]) => [name, ...encoded(header)]),
  }
}

export function encoded(bytes: Buffer | null): readonly [text: string | null, encoding?: 'base64'] {
  if (bytes === null) return [null]
  return isUtf8(bytes) ? [bytes.toString()] : [bytes.toString('base64'), 'base64']
}
