// Request and response headers. The API key and version determine the layout: request header v1 has
// a client id, and v2 (for flexible versions) adds tagged fields.

import { isFlexible } from './api-keys.ts'
import { DecodeError } from './decode-error.ts'
import { Reader } from './reader.ts'
import type { ApiSchema } from './schema.ts'
import type { Writer } from './writer.ts'

export interface RequestHeader {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | null
  /** Where the body begins in the frame. */
  readonly bodyOffset: number
}

const controlledShutdownKey = 7
const apiVersionsKey = 18

/**
 * The version of a request's header: 0 only for ControlledShutdown v0, 2 for flexible requests, and
 * 1 for all others, including unknown API keys.
 */
export function requestHeaderVersion(apiKey: number, apiVersion: number): 0 | 1 | 2 {
  if (apiKey === controlledShutdownKey && apiVersion === 0) return 0
  return isFlexible(apiKey, apiVersion) ? 2 : 1
}

/**
 * The version of a response's header. Always 0 for ApiVersions, whose response must be readable by
 * a client that does not yet know which versions the broker supports (KIP-511).
 */
export function responseHeaderVersion(schema: ApiSchema, apiVersion: number): 0 | 1 {
  return schema.key !== apiVersionsKey && apiVersion >= schema.flexibleSince ? 1 : 0
}

/** Reads the header of a request frame (without length prefix), even for an unsupported API. */
export function peekRequestHeader(frame: Uint8Array): RequestHeader {
  const reader = new Reader(frame)
  const apiKey = reader.int16()
  const apiVersion = reader.int16()
  const correlationId = reader.int32()
  const headerVersion = requestHeaderVersion(apiKey, apiVersion)
  // The client id has a 16-bit length even in flexible versions, so that any broker can read it.
  const clientId = headerVersion === 0 ? null : readClientId(reader)
  if (headerVersion === 2) skipTagged(reader)
  return { apiKey, apiVersion, correlationId, clientId, bodyOffset: reader.offset }
}

export function writeRequestHeader(
  writer: Writer,
  schema: ApiSchema,
  apiVersion: number,
  correlationId: number,
  clientId: string | null,
): void {
  writer.int16(schema.key)
  writer.int16(apiVersion)
  writer.int32(correlationId)
  if (clientId === null) writer.int16(-1)
  else writer.string(clientId, false)
  if (apiVersion >= schema.flexibleSince) writer.uvarint(0)
}

export function writeResponseHeader(
  writer: Writer,
  schema: ApiSchema,
  apiVersion: number,
  correlationId: number,
): void {
  writer.int32(correlationId)
  if (responseHeaderVersion(schema, apiVersion) === 1) writer.uvarint(0)
}

/**
 * Reads a response header and returns its correlation id. The reader is left at the start of the
 * body.
 */
export function readResponseHeader(reader: Reader, schema: ApiSchema, apiVersion: number): number {
  const correlationId = reader.int32()
  if (responseHeaderVersion(schema, apiVersion) === 1) skipTagged(reader)
  return correlationId
}

function readClientId(reader: Reader): string | null {
  const length = reader.int16()
  if (length >= 0) return reader.utf8(length)
  if (length === -1) return null
  throw new DecodeError(`invalid clientId length ${length}`, reader.offset)
}

function skipTagged(reader: Reader): void {
  for (let count = reader.uvarint(); count > 0; count--) {
    reader.uvarint()
    reader.skip(reader.uvarint())
  }
}
