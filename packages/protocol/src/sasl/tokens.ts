// Encodes and decodes the client messages of SASL PLAIN (RFC 4616) and OAUTHBEARER (RFC 7628).

import { Buffer } from 'node:buffer'
import { DecodeError } from '../decode-error.ts'

export interface PlainMessage {
  readonly user: string
  readonly password: string
}

export function plainMessage({ user, password }: PlainMessage): Uint8Array {
  return Buffer.from(`\0${user}\0${password}`)
}

/** Parses a SASL PLAIN message. Throws DecodeError if it is invalid. */
export function readPlainMessage(message: Uint8Array): PlainMessage {
  const parts = textOf(message).split('\0')
  const [authzid, user = '', password = ''] = parts
  if (parts.length !== 3 || user === '') throw new DecodeError('malformed SASL/PLAIN message')
  if (authzid !== '' && authzid !== user)
    throw new DecodeError('the authorization id must be empty or match the user name')
  return { user, password }
}

/**
 * `extensions` are Kafka's SASL extensions (KIP-342). They are unsigned and must not be trusted.
 */
export function bearerMessage(
  token: string,
  extensions: Readonly<Record<string, string>> = {},
): Uint8Array {
  const more = Object.entries(extensions).map(([name, value]) => `${name}=${value}\x01`)
  return Buffer.from(`n,,\x01auth=Bearer ${token}\x01${more.join('')}\x01`)
}

/**
 * Returns the bearer token in an OAUTHBEARER message. Throws DecodeError if the message is invalid.
 */
export function readBearerMessage(message: Uint8Array): string {
  const [header = '', ...pairs] = textOf(message).split('\x01')
  const isWhole = /^n,(?:a=[^,]*)?,$/.test(header) && pairs.slice(-2).join('') === ''
  const [presented = '', ...others] = pairs.filter(pair => /^auth=/i.test(pair))
  const match = /^auth=Bearer +([\w\-.~+/]+=*)$/i.exec(presented)
  if (!isWhole || others.length > 0 || match?.[1] === undefined) {
    throw new DecodeError('malformed SASL/OAUTHBEARER message')
  }
  return match[1]
}

function textOf(message: Uint8Array): string {
  return Buffer.from(message.buffer, message.byteOffset, message.byteLength).toString('utf8')
}
