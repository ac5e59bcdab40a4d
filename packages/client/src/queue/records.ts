// How a job is stored in a record: its id, its headers and its payload.

import { Buffer } from 'node:buffer'
import type { Random } from '@klamm/base'
import { headerInteger, headerText, jobHeaders, type RecordHeader } from '@klamm/protocol'
import { KafkaError } from '../errors.ts'
import { json } from '../serde/json.ts'
import type { Serde, SerdeContext } from '../serde/serde.ts'
import { asError } from './errors.ts'
import { maxPayloadBytes } from './limits.ts'
import type { JobPriority, StoredJob } from './types.ts'

/**
 * The record header that holds the time when a job was added. It is set on redriven jobs and on
 * jobs with a `jobId`, because such jobs can reuse the id of an earlier job. The time keeps the
 * earlier job's cancellation or result from applying to the new job.
 */
export const addedHeader = 'klamm.added'

/**
 * Generates job ids of the form `time.instance_counter`, with each field in base 36.
 *
 * `timeOfId` reads the time back from any id of this form. The separators are unusual so that it
 * does not read a false time from an id that a user chose, such as `transfer-1234567890-1`.
 */
export class JobIds {
  readonly #instance: string
  #count = 0

  constructor(random: Random) {
    this.#instance = Array.from({ length: 10 }, () => random.below(36).toString(36)).join('')
  }

  next(wallMs: number): string {
    return `${wallMs.toString(36)}.${this.#instance}_${(this.#count++).toString(36)}`
  }
}

/** Returns the time encoded in an automatically generated job id; undefined for other ids. */
export function timeOfId(id: string): number | undefined {
  const time = /^([0-9a-z]{1,9})\.[0-9a-z]{10}_[0-9a-z]+$/.exec(id)?.[1]
  return time === undefined ? undefined : Number.parseInt(time, 36)
}

const identityPrefix = 'klamm.job:'

/**
 * Builds a record key that holds a job's id and name, for queues that run on Apache Kafka. When
 * Apache Kafka copies a record to the dead letter topic, it keeps the key but drops the headers.
 *
 * The id cannot contain the colon that separates it from the name. On Apache Kafka, the client
 * generates all job ids, and never puts a colon in them.
 */
export function identityKey(id: string, name: string): string {
  return `${identityPrefix}${id}:${name}`
}

export function identityIn(
  key: Uint8Array | null | undefined,
): { id: string; name: string } | undefined {
  const text = textOf(key)
  if (!text?.startsWith(identityPrefix)) return undefined
  const [id = '', ...name] = text.slice(identityPrefix.length).split(':')
  return { id, name: name.join(':') }
}

export function orderKeyIn(key: Uint8Array | null | undefined): string | undefined {
  const text = textOf(key)
  return text?.startsWith(identityPrefix) ? undefined : text
}

/** The job id for a record that was produced without an id. */
export function positionId(topic: string, partition: unknown, offset: unknown): string {
  return `${topic}-${partition}-${offset}`
}

export function textOf(bytes: Uint8Array): string
export function textOf(bytes: Uint8Array | null | undefined): string | undefined
export function textOf(bytes: Uint8Array | null | undefined): string | undefined {
  if (bytes === null || bytes === undefined) return undefined
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}

/**
 * Reads a header as an integer. Any producer can set headers, so the value may be malformed; it is
 * then treated as absent.
 */
export function numberHeader(headers: readonly RecordHeader[], key: string): number | undefined {
  const value = headerInteger(headers, key)
  return Number.isNaN(value) ? undefined : value
}

/**
 * Builds the record headers that hold a job's priority and ordering key. When the job is due, the
 * broker reads these headers to choose the job's topic and partition.
 */
export function routeHeaders<Key>(
  priority: JobPriority | undefined,
  key: Key | null | undefined,
): [string, string | Key][] {
  const headers: [string, string | Key][] = []
  if (priority !== undefined && priority !== 'normal') headers.push([jobHeaders.priority, priority])
  if (key !== undefined && key !== null) headers.push([jobHeaders.key, key])
  return headers
}

const noBytes = new Uint8Array(0)

/**
 * Serializes and deserializes job data, results or progress. With the default JSON format,
 * `undefined` is stored as zero bytes.
 */
export class Payloads<T> {
  readonly #what: string
  readonly #serde: Serde<T>
  readonly #isDefault: boolean
  readonly #context: SerdeContext

  constructor(what: string, topic: string, serde: Serde<T> | undefined) {
    this.#what = what
    this.#serde = serde ?? json()
    this.#isDefault = serde === undefined
    this.#context = { topic, field: 'value' }
  }

  /** Throws ERR_SERIALIZATION or MESSAGE_TOO_LARGE. */
  encode(value: T, job: string): Uint8Array {
    if (value === undefined && this.#isDefault) return noBytes
    let bytes: Uint8Array
    try {
      const data = this.#serde.serialize(value, this.#context)
      bytes = data instanceof Uint8Array ? data : Buffer.from(data)
    } catch (cause) {
      throw this.#failed(job, 'serialized', cause)
    }
    if (bytes.length <= maxPayloadBytes) return bytes
    const size = `is ${bytes.length} bytes, but the limit is ${maxPayloadBytes}`
    const message = `the ${this.#what} of job ${job} ${size}; store it elsewhere and pass a reference`
    throw new KafkaError('MESSAGE_TOO_LARGE', message, { topic: this.#context.topic })
  }

  /** Throws ERR_SERIALIZATION. */
  decode(bytes: Uint8Array | null, job: string): T {
    if (this.#isDefault && (bytes === null || bytes.length === 0)) return undefined as T
    try {
      return this.#serde.deserialize(bytes ?? noBytes, this.#context)
    } catch (cause) {
      throw this.#failed(job, 'deserialized', cause)
    }
  }

  #failed(job: string, verb: string, cause: unknown): KafkaError {
    const message = `the ${this.#what} of job ${job} cannot be ${verb}: ${asError(cause).message}`
    return new KafkaError('ERR_SERIALIZATION', message, { topic: this.#context.topic, cause })
  }
}

interface Listed {
  /** The job id to use if the record has no id header. */
  readonly id: string
  readonly priority: JobPriority
  readonly key: Uint8Array | null | undefined
  readonly value: Uint8Array | null
  readonly headers: readonly RecordHeader[]
}

/** Decodes a job for a listing. A malformed payload must not fail the whole listing. */
export function storedJob<Data>(payloads: Payloads<Data>, listed: Listed): StoredJob<Data> {
  const { priority, key, value, headers } = listed
  const id = headerText(headers, jobHeaders.id) ?? listed.id
  const name = headerText(headers, jobHeaders.name) ?? identityIn(key)?.name ?? ''
  const attemptsMade = numberHeader(headers, jobHeaders.attempts) ?? 0
  const job = { id, name, key: orderKeyIn(key), priority, attemptsMade }
  try {
    return { ...job, data: payloads.decode(value, id), dataError: undefined }
  } catch (error) {
    return { ...job, data: undefined, dataError: asError(error).message }
  }
}
