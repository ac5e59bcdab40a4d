// The public client of a schema registry's REST API.

import type { Clock } from '@klamm/base/env'
import { invalid } from '../errors.ts'
import { checkOptions, refusal } from '../option-checks.ts'
import { SchemaRegistryError } from './errors.ts'
import {
  bodyOf,
  deletedQuery,
  listIn,
  lookup,
  objectIn,
  register,
  type Send,
  schemaById,
  segment,
  subjectPath,
  versionOf,
  versionPath,
} from './operations.ts'
import type { SchemaRegistryOptions } from './options.ts'
import { Requests } from './requests.ts'
import { SchemaCache } from './schema-cache.ts'
import type {
  CompatibilityLevel,
  CompatibilityResult,
  RegisteredSchema,
  SchemaInput,
  SchemaLookupOptions,
  SubjectVersion,
} from './types.ts'

/** Names what the serdes and the decoder of one registry share. */
export const shared = Symbol('shared')

/** The codes for an unknown subject and an unknown version. */
const noVersionCodes: readonly unknown[] = [40401, 40402]

/**
 * A client of any schema registry with Confluent's REST API. It needs no closing. Its methods
 * reject with a `SchemaRegistryError`, and always ask the registry; only serdes use a cache.
 */
export class SchemaRegistry {
  /** The registry's URLs, without credentials. */
  readonly urls: readonly string[]
  /** @private */
  readonly [shared]: { readonly cache: SchemaCache; readonly clock: Clock }
  readonly #send: Send

  /** Does not connect. Throws ERR_INVALID_ARGUMENT if an option is invalid. */
  constructor(options: SchemaRegistryOptions) {
    const requests = new Requests(options)
    const cache = new SchemaCache((method, path, body) => requests.once(method, path, body))
    this.urls = requests.endpoints.map(({ url }) => url)
    this[shared] = { cache, clock: requests.env.clock }
    this.#send = (method, path, body) => requests.retried(method, path, body)
  }

  /** Lists the names of the subjects. */
  async subjects(options: SchemaLookupOptions = {}): Promise<string[]> {
    checkOptions('registry.subjects', options)
    const { deleted } = options
    return listIn(await this.#send('GET', `/subjects${deletedQuery(deleted)}`))
  }

  /** Lists the version numbers of a subject. */
  async versions(subject: string, options: SchemaLookupOptions = {}): Promise<number[]> {
    checkOptions('registry.versions', options)
    const { deleted } = options
    const path = `${subjectPath(subject)}/versions${deletedQuery(deleted)}`
    return listIn(await this.#send('GET', path))
  }

  /** Returns one version of a subject. */
  version(
    subject: string,
    version: number | 'latest' = 'latest',
    options: SchemaLookupOptions = {},
  ): Promise<SubjectVersion> {
    return (
      refusal('registry.version', options) ??
      versionOf(this.#send, subject, version, options.deleted)
    )
  }

  /** Returns the schema with an id. */
  schemaById(id: number): Promise<RegisteredSchema> {
    return schemaById(this.#send, id)
  }

  /** Adds a version unless the subject has this schema already, and resolves with its id. */
  register(subject: string, schema: SchemaInput): Promise<number> {
    return refusal('a schema', schema) ?? register(this.#send, subject, schema)
  }

  /** Finds the version of a subject that has this schema. */
  lookup(subject: string, schema: SchemaInput): Promise<SubjectVersion> {
    return refusal('a schema', schema) ?? lookup(this.#send, subject, schema)
  }

  /** Whether `register` would accept the schema. A subject without versions accepts any. */
  async check(subject: string, schema: SchemaInput): Promise<CompatibilityResult> {
    checkOptions('a schema', schema)
    const path = `/compatibility${subjectPath(subject)}/versions?verbose=true`
    try {
      const { is_compatible, messages } = objectIn(await this.#send('POST', path, bodyOf(schema)))
      const reasons = listIn<string>(messages ?? [])
      const [first = ''] = reasons
      // With `verbose`, the registry reports an invalid schema as an incompatible one.
      if (String(first).startsWith('Invalid schema: ')) {
        throw new SchemaRegistryError(first, { status: 422, errorCode: 42201 })
      }
      return { isCompatible: is_compatible === true, messages: reasons }
    } catch (error) {
      const isNew = error instanceof SchemaRegistryError && noVersionCodes.includes(error.errorCode)
      if (isNew) return { isCompatible: true, messages: [] }
      throw error
    }
  }

  /** The level that applies to a subject, or without a subject the registry's default. */
  async compatibility(subject?: string): Promise<CompatibilityLevel> {
    const path =
      subject === undefined ? '/config' : `/config/${segment(subject)}?defaultToGlobal=true`
    const { compatibilityLevel } = objectIn(await this.#send('GET', path))
    if (compatibilityLevel === undefined && subject !== undefined) return await this.compatibility()
    return compatibilityLevel as CompatibilityLevel
  }

  /** Sets the level of a subject, or without a subject the registry's default. */
  async setCompatibility(level: CompatibilityLevel, subject?: string): Promise<void> {
    const path = subject === undefined ? '/config' : `/config/${segment(subject)}`
    await this.#send('PUT', path, { compatibility: level })
  }

  /**
   * Deletes a subject, or one of its versions, and resolves with the deleted version numbers. After
   * a soft deletion, records can still be read. Only what is soft-deleted can be deleted with
   * `permanent`.
   */
  async delete(
    subject: string,
    options: { readonly version?: number | undefined; readonly permanent?: boolean } = {},
  ): Promise<number[]> {
    checkOptions('registry.delete', options)
    const { version, permanent } = options
    const path = version === undefined ? subjectPath(subject) : versionPath(subject, version)
    const answer = await this.#send('DELETE', permanent === true ? `${path}?permanent=true` : path)
    return [answer as number | number[]].flat()
  }

  /** Sends any other request, and resolves with its JSON answer. `path` must be percent-encoded. */
  async request(method: string, path: string, body?: unknown): Promise<unknown> {
    if (!/^[A-Z]+$/.test(method) || !/^\/[!-~]*$/.test(path)) {
      throw invalid(`a request needs a method and an encoded path, got ${method} ${path}`)
    }
    return await this.#send(method, path, body)
  }
}
