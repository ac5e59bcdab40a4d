// The ids of jobs, and the serialization of their data, results and progress.

import { Buffer } from 'node:buffer'
import type { Random } from '@klamm/base'
import { KafkaError } from '../../errors.ts'
import { incidentalJson, json, queueContext } from '../../serde/json.ts'
import { withoutText } from '../../serde/json-syntax.ts'
import { loneSurrogate, returnsNewBytes, utf8Of } from '../../serde/owned.ts'
import { type Preparing, prepareDeserializer, prepareSerializer } from '../../serde/prepare.ts'
import type { Serde, SerdeContext } from '../../serde/serde.ts'
import { maxPayloadBytes } from '../common/limits.ts'
import { forBrowser } from '../definitions/definitions.ts'
import { asError } from '../errors/thrown.ts'

export function randomId(random: Random, length: number): string {
  return Array.from({ length }, () => random.below(36).toString(36)).join('')
}

/** Returns the time encoded in an automatically generated job id; undefined for other ids. */
export function timeOfId(id: string): number | undefined {
  const time = /^([0-9a-z]{1,9})\.[0-9a-z]{10}_[0-9a-z]+$/.exec(id)?.[1]
  return time === undefined ? undefined : Number.parseInt(time, 36)
}

export function textOf(bytes: Uint8Array): string
export function textOf(bytes: Uint8Array | null | undefined): string | undefined
export function textOf(bytes: Uint8Array | null | undefined): string | undefined {
  if (bytes === null || bytes === undefined) return undefined
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString()
}

const noBytes = new Uint8Array(0)
const incidental: readonly string[] = ['result', 'step value', 'progress']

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
    this.#serde = serde ?? (incidental.includes(what) ? (incidentalJson as Serde<T>) : json())
    this.#isDefault = serde === undefined
    this.#context = queueContext(topic)
  }

  get preparesEncoding(): boolean {
    return this.#serde.prepareSerialize !== undefined
  }

  get preparesDecoding(): boolean {
    return this.#serde.prepareDeserialize !== undefined
  }

  /** The JSON value, and the types that `readOutput` restores. */
  readonly forBrowser = (given: unknown): { value: unknown; types?: unknown } => {
    const stored = Reflect.get(this.#serde, forBrowser)?.(given)
    if (stored?.['klamm.types'] === undefined) return { value: given }
    const { 'klamm.types': types, ...members } = stored
    return { value: members['klamm.value'] ?? members, types }
  }

  readonly prepareEncoding = (): Preparing => prepareSerializer(this.#serde, this.#context)

  prepareDecoding(bytes: Uint8Array | null): Preparing {
    return prepareDeserializer(this.#serde, bytes ?? noBytes, this.#context)
  }

  /**
   * For a listing, which reports a payload that cannot be decoded instead of failing. Tries once,
   * and never rejects.
   */
  async prepareListed(all: readonly (Uint8Array | null)[]): Promise<void> {
    if (!this.preparesDecoding) return
    await Promise.allSettled(all.map(bytes => this.prepareDecoding(bytes)))
  }

  /**
   * The bytes are not those of the caller or of its serializer. Throws ERR_SERIALIZATION or
   * MESSAGE_TOO_LARGE.
   */
  encode(value: T, job: string, maxBytes: number = maxPayloadBytes): Uint8Array {
    if (value === undefined && this.#isDefault) return noBytes
    let bytes: Uint8Array | undefined
    try {
      const data = this.#serde.serialize(value, this.#context)
      if (typeof data === 'string') bytes = utf8Of(data)
      else bytes = returnsNewBytes(this.#serde) ? data : Buffer.from(data)
      if (bytes === undefined) throw new TypeError(`it is ${loneSurrogate}`)
    } catch (cause) {
      if (KafkaError.is(cause) && cause.code === 'MESSAGE_TOO_LARGE') throw cause
      throw this.#failed(job, 'serialized', cause)
    }
    if (bytes.length <= maxBytes) return bytes
    const size = `is ${bytes.length} bytes, but the limit is ${maxBytes}`
    const message = `${this.#subject(job)} ${size}; store it elsewhere and pass a reference`
    throw new KafkaError('MESSAGE_TOO_LARGE', message, { topic: this.#context.topic })
  }

  /** Throws ERR_SERIALIZATION. */
  decode(bytes: Uint8Array | null, job: string, serde: Serde<T> = this.#serde): T {
    if (this.#isDefault && (bytes === null || bytes.length === 0)) return undefined as T
    try {
      return serde.deserialize(bytes ?? noBytes, this.#context)
    } catch (cause) {
      throw this.#failed(job, 'deserialized', withoutText(cause))
    }
  }

  /** State belongs to a key, which its callers pass in place of a job. */
  #subject(owner: string): string {
    return `the ${this.#what} of ${this.#what === 'state' ? 'key' : 'job'} ${owner}`
  }

  #failed(job: string, verb: string, cause: unknown): KafkaError {
    const message = `${this.#subject(job)} cannot be ${verb}: ${asError(cause).message}`
    return new KafkaError('ERR_SERIALIZATION', message, { topic: this.#context.topic, cause })
  }
}

/** Prefixed to scheduler ids so that they cannot collide with job ids. */
export const schedulerPrefix = 'scheduler:'
