// Loads schemas with their references, and keeps the most recently used ones by id.

import { formatOf, type SchemaFormat, type SchemaSource } from '@klamm/schemas'
import { SchemaRegistryError } from './errors.ts'
import { maxCachedLength, maxCachedSchemas, maxReferences } from './limits.ts'
import { type Send, schemaById, versionOf } from './operations.ts'
import type { RegisteredSchema } from './types.ts'

export interface LoadedSchema {
  readonly source: SchemaSource
  readonly format: SchemaFormat
  /** Of all texts, in characters. */
  readonly length: number
}

type Unresolved = Omit<RegisteredSchema, 'id'>

export class SchemaCache {
  /** Tries each URL once, because producers and consumers retry on their own. */
  readonly send: Send
  /** The least recently used comes first. */
  readonly #byId = new Map<number, LoadedSchema>()
  readonly #loading = new Map<number, Promise<LoadedSchema>>()
  #length = 0
  #lastId: number | undefined

  constructor(send: Send) {
    this.send = send
  }

  get(id: number): LoadedSchema | undefined {
    const schema = this.#byId.get(id)
    if (schema === undefined || id === this.#lastId) return schema
    this.#byId.delete(id)
    this.#byId.set(id, schema)
    this.#lastId = id
    return schema
  }

  /** Concurrent calls share one request. A failure is not remembered. */
  load(id: number): Promise<LoadedSchema> {
    const loading = this.#loading.get(id) ?? this.#load(id).finally(() => this.#loading.delete(id))
    this.#loading.set(id, loading)
    return loading
  }

  async resolve(root: Unresolved): Promise<LoadedSchema> {
    // An entry is undefined while its own references are being resolved.
    const known = new Map<string, SchemaSource | undefined>()
    let length = 0
    const sourceOf = async ({ schemaType, schema, references }: Unresolved) => {
      const resolved: { name: string; source: SchemaSource }[] = []
      length += schema.length
      for (const { name, subject, version } of references) {
        const key = `version ${version} of ${subject}`
        let source = known.get(key)
        if (source === undefined) {
          if (known.has(key)) throw new SchemaRegistryError(`${key} refers to itself`)
          if (known.size >= maxReferences || length > maxCachedLength) throw tooLarge()
          known.set(key, undefined)
          source = await sourceOf(await versionOf(this.send, subject, version, true))
          known.set(key, source)
        }
        resolved.push({ name, source })
      }
      return { schemaType, schema, references: resolved }
    }
    const source = await sourceOf(root)
    return { source, format: await formatOf(root.schemaType), length }
  }

  async #load(id: number): Promise<LoadedSchema> {
    const schema = await this.resolve(await schemaById(this.send, id))
    for (const [oldest, { length }] of this.#byId) {
      const fits = this.#length + schema.length <= maxCachedLength
      // A record's key and value need two schemas at once, however large they are.
      if ((fits || this.#byId.size === 1) && this.#byId.size < maxCachedSchemas) break
      this.#byId.delete(oldest)
      this.#length -= length
    }
    this.#byId.set(id, schema)
    this.#length += schema.length
    this.#lastId = id
    return schema
  }
}

function tooLarge(): SchemaRegistryError {
  const limits = `${maxReferences} schemas or ${maxCachedLength} characters`
  return new SchemaRegistryError(`the schema refers to more than ${limits}`)
}
