// Reading, searching, tailing and producing the records of a topic.

import type { TransactionMark } from '@klamm/inspect/state/types'
import type { ErrorResponse, Offset } from './common.ts'

export type Format = 'json' | 'text' | 'msgpack' | 'hex'

/** The formats that only `auto` finds: by a schema id, or in __consumer_offsets. */
export type DecodedFormat = 'avro' | 'protobuf' | 'json-schema' | 'group-record'

/** A key, a value or a header value, as text. */
export interface Payload {
  /** `hex` if the bytes are not valid in the requested format; `problem` then gives the reason. */
  readonly format: Format | DecodedFormat
  /**
   * JSON is shown exactly as produced, and the other formats but text and hex are converted to
   * JSON. Hex is lower case without spaces.
   */
  readonly text: string
  readonly sizeBytes: number
  /**
   * Whether the text was truncated. The limit is 4,096 characters in a list of messages, and
   * 1,048,576 characters when a single message is requested.
   */
  readonly isTruncated: boolean
  readonly problem?: string
  readonly schemaId?: number
  /** Set if a Protobuf record may be another message: its name and value. */
  readonly ambiguity?: string
}

export interface Message {
  /** Absent if the record is committed, or in no transaction. */
  readonly transaction?: TransactionMark | undefined
  readonly partition: number
  readonly offset: Offset
  readonly timestamp: number
  readonly key: Payload | null
  /** Null for a tombstone. */
  readonly value: Payload | null
  /** The first 100 headers, in the order produced. A name can repeat. */
  readonly headers: readonly { readonly name: string; readonly value: Payload | null }[]
  readonly headerCount: number
}

/**
 * A condition on a record, as plain data: expressions and regular expressions are not supported.
 */
export interface Filter {
  readonly field: 'key' | 'value' | 'header'
  /**
   * If `field` is 'header', this is the name of the header. Otherwise it is a path into the key or
   * value as JSON, such as `items.0.price`.
   */
  readonly path?: string
  /**
   * How to test the field. `contains` ignores case. `lt` and `gt` compare numbers, and ISO
   * 8601 dates and times as ms. A tombstone has
   * no value, so its value fails the `exists` test.
   */
  readonly op: 'contains' | 'equals' | 'startsWith' | 'lt' | 'gt' | 'exists'
  /** The text to compare with, at most 256 characters long. Required unless `op` is 'exists'. */
  readonly value?: string
  readonly not?: boolean
}

/**
 * GET /api/v1/topics/:topic/messages?from=&offset=&time=&limit=&cursor=
 *
 * `from=newest`, the default, reads backwards; `oldest`, `offset` and `time` read forwards. These
 * parameters also apply to the tail:
 * - `partition`, `search` (in keys, values and headers, ignoring case), and `filters`, a JSON array
 *   of up to ten `Filter`s that must all match
 * - `uncommitted`, which also shows records of open and aborted transactions
 * - `keyFormat` and `valueFormat`: by default `auto`, which tries a schema, JSON, text, msgpack and
 *   hex, in that order
 */
export interface Messages {
  readonly items: readonly Message[]
  /**
   * Why reading stopped. `bytes` and `time` mean that the search reached its byte or time limit;
   * pass `cursor` to continue the search.
   */
  readonly stoppedBy: 'end' | 'limit' | 'bytes' | 'time'
  /** Continues the query in a further request; valid for ten minutes. Null if nothing is left. */
  readonly cursor: string | null
  readonly scanned: Scanned
  /** Partitions that could not be read and are left out, such as those without a leader. */
  readonly warnings: readonly string[]
  /** Says how many records an open transaction hides from this query, if any. */
  readonly heldBack?: string | undefined
}

export interface Scanned {
  readonly records: number
  readonly bytes: number
}

/**
 * GET /api/v1/topics/:topic/tail: the data of each server-sent event, by event name. After `end` or
 * `failure`, the client must close the EventSource.
 */
export interface TailEvents {
  /**
   * New records, oldest first. The first event has no items and means that the tail has started; an
   * idle tail sends an empty event every few seconds. `skipped` is the total number of offsets that
   * were skipped because records arrived faster than the tail sends them.
   */
  readonly messages: {
    readonly items: readonly Message[]
    readonly scanned: Scanned
    readonly skipped: number
    /** As in `Messages`. It is updated every few seconds. */
    readonly heldBack?: string | undefined
    /** As the query's `resume`, it starts a tail after this event. Missing if it is too long. */
    readonly resume?: string | undefined
  }
  readonly end: { readonly stoppedBy: 'bytes' | 'time' }
  /**
   * Sent when the live tail of a topic fails. A failure to start the tail is reported by this event
   * too, because an EventSource cannot read an HTTP error response.
   */
  readonly failure: ErrorResponse
}

// GET /api/v1/topics/:topic/messages/:partition/:offset with the formats returns one `Message`.
// GET /api/v1/topics/:topic/messages/:partition/:offset/key and .../value download the raw bytes.

/**
 * GET /api/v1/topics/:topic/export with the same query downloads all its results, one of these
 * on each line. If records may be missing, the last line is `{ "incomplete": [reasons] }`.
 */
export interface ExportedRecord {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly transaction: TransactionMark | undefined
  /** A string in the formats `text` and `hex`, and otherwise the JSON itself. */
  readonly key: unknown
  /** Undefined if there is no key. */
  readonly keyFormat: Payload['format'] | undefined
  readonly keySchemaId: number | undefined
  readonly keyProblem: string | undefined
  readonly value: unknown
  readonly valueFormat: Payload['format'] | undefined
  readonly valueSchemaId: number | undefined
  readonly valueProblem: string | undefined
  readonly headers: readonly {
    readonly name: string
    readonly value: string | null
    readonly format: Payload['format'] | undefined
  }[]
}

export type PayloadInput = PlainPayloadInput | SchemaPayloadInput

export interface PlainPayloadInput {
  /**
   * `json` text is validated and sent unchanged. `msgpack` converts JSON text to msgpack. Hex may
   * contain spaces.
   */
  readonly format: Format
  readonly text: string
}

/** JSON in the form in which such a record is shown. It is sent in Confluent's wire format. */
export interface SchemaPayloadInput {
  readonly format: 'schema'
  readonly text: string
  readonly subject: string
  /** Default: the latest. */
  readonly version?: number | undefined
  /** The Protobuf message. Default: the first. */
  readonly messageName?: string | undefined
}

/** POST /api/v1/topics/:topic/messages. Responds with status 201 and `Produced`. */
export interface ProduceRequest {
  /** By default, the partition is chosen from the key, as Kafka's Java producer does. */
  readonly partition?: number
  readonly key?: PayloadInput | null
  /** Null for a tombstone. */
  readonly value: PayloadInput | null
  readonly headers?: readonly { readonly name: string; readonly value: string }[]
}

export interface Produced {
  readonly partition: number
  readonly offset: Offset
}

export type { TransactionMark }
