// The registry's state: the result of replaying its topic, with indexes.

import type { Config, Mode, RegistryRecord, SchemaRecord, Scope } from './types.ts'

/** An id with its definition. It exists while a version, even a soft-deleted one, uses it. */
export interface Schema extends Omit<SchemaRecord, 'deleted' | 'unknownFields' | 'fingerprint'> {
  fingerprint: string | undefined
  readonly uses: Set<Version>
}

export interface Version {
  readonly subject: string
  readonly version: number
  readonly schema: Schema
  readonly unknownFields: string | undefined
  deleted: boolean
}

/** The heap that an entry takes besides its texts, in bytes. */
const overheadBytes = { schema: 700, reference: 400, version: 350, setting: 200 } as const

const none: readonly never[] = []

export class SchemaTable {
  /** An estimate of the heap in use. */
  bytes = 0
  highestId = 0
  readonly configs = new Map<Scope, Config>()
  readonly modes = new Map<Scope, Mode>()
  /** The versions of each subject in ascending order, including soft-deleted ones. Never empty. */
  readonly subjects = new Map<string, Version[]>()
  readonly schemas = new Map<number, Schema>()
  /** The schemas without a fingerprint. */
  readonly unidentified = new Set<Schema>()
  /** By key: records of another registry that compaction would keep after they are deleted. */
  readonly leftovers = new Map<string, RegistryRecord>()
  readonly #byFingerprint = new Map<string, Schema[]>()
  readonly #referrers = new Map<string, Schema[]>()

  versionsOf(subject: string, withDeleted: boolean): readonly Version[] {
    const all = this.subjects.get(subject) ?? none
    return withDeleted ? all : all.filter(({ deleted }) => !deleted)
  }

  version(subject: string, version: number): Version | undefined {
    const all = this.versionsOf(subject, true)
    const found = all[positionOf(all, version)]
    return found?.version === version ? found : undefined
  }

  latest(subject: string, withDeleted: boolean): Version | undefined {
    return this.subjects.get(subject)?.findLast(({ deleted }) => withDeleted || !deleted)
  }

  withFingerprint(fingerprint: string): readonly Schema[] {
    return this.#byFingerprint.get(fingerprint) ?? none
  }

  referrersOf({ subject, version }: Version): readonly Schema[] {
    return this.#referrers.get(`${version} ${subject}`) ?? none
  }

  identify(schema: Schema, fingerprint: string): void {
    if (!this.unidentified.delete(schema)) return
    schema.fingerprint = fingerprint
    addTo(this.#byFingerprint, fingerprint, schema)
  }

  replay(record: RegistryRecord): void {
    if (record.foreignKey !== undefined && record.kind !== 'deleteSubject') {
      if (record.value === undefined) this.leftovers.delete(record.foreignKey)
      else this.leftovers.set(record.foreignKey, record)
    }
    if (record.kind === 'schema') {
      this.#setVersion(record.subject, record.version, record.value)
      const isForeignTombstone = record.foreignKey !== undefined && record.value === undefined
      if (isForeignTombstone) this.#needTombstone(record.subject, record.version)
    } else if (record.kind === 'config') this.#set(this.configs, record.subject, record.value)
    else if (record.kind === 'mode') this.#set(this.modes, record.subject, record.value)
    else if (record.value === undefined) return
    else if (record.kind === 'highestId') this.highestId = Math.max(this.highestId, record.value)
    else if (record.kind === 'clearSubject') this.#clear(record.subject)
    else {
      for (const each of this.versionsOf(record.subject, true)) {
        if (each.version <= record.value) each.deleted = true
      }
    }
  }

  #set<T>(settings: Map<Scope, T>, scope: Scope, value: T | undefined): void {
    if (settings.delete(scope)) this.bytes -= settingBytes(scope)
    if (value === undefined) return
    settings.set(scope, value)
    this.bytes += settingBytes(scope)
  }

  #clear(scope: Scope): void {
    for (const subject of scope === null ? [...this.subjects.keys()] : [scope]) {
      for (const { version } of this.versionsOf(subject, true).filter(each => each.deleted)) {
        this.#setVersion(subject, version, undefined)
        this.#needTombstone(subject, version)
      }
    }
  }

  #needTombstone(subject: string, version: number): void {
    const record = { kind: 'schema', subject, version, value: undefined } as const
    this.leftovers.set(`cleared ${version} ${subject}`, record)
  }

  #setVersion(subject: string, version: number, value: SchemaRecord | undefined): void {
    const all = this.subjects.get(subject) ?? []
    const position = positionOf(all, version)
    if (this.leftovers.size > 0) this.leftovers.delete(`cleared ${version} ${subject}`)
    const before = all[position]
    if (before?.version === version) {
      all.splice(position, 1)
      this.bytes -= versionBytes(subject, before.unknownFields)
      before.schema.uses.delete(before)
      if (before.schema.uses.size === 0) this.#removeSchema(before.schema)
    }
    if (value !== undefined) {
      const { deleted, unknownFields } = value
      const schema = this.schemas.get(value.id) ?? this.#addSchema(value)
      const added = { subject, version, schema, unknownFields, deleted }
      all.splice(position, 0, added)
      schema.uses.add(added)
      this.bytes += versionBytes(subject, unknownFields)
    }
    if (all.length === 0) this.subjects.delete(subject)
    else this.subjects.set(subject, all)
  }

  #addSchema(value: SchemaRecord): Schema {
    const { id, schemaType, schema, references, annotations, fingerprint } = value
    const uses = new Set<Version>()
    const added = { id, schemaType, schema, references, annotations, fingerprint, uses }
    this.schemas.set(id, added)
    this.highestId = Math.max(this.highestId, id)
    if (fingerprint === undefined) this.unidentified.add(added)
    else addTo(this.#byFingerprint, fingerprint, added)
    for (const key of referenceKeys(added)) addTo(this.#referrers, key, added)
    this.bytes += schemaBytes(added)
    return added
  }

  #removeSchema(schema: Schema): void {
    this.schemas.delete(schema.id)
    if (schema.fingerprint === undefined) this.unidentified.delete(schema)
    else removeFrom(this.#byFingerprint, schema.fingerprint, schema)
    for (const key of referenceKeys(schema)) removeFrom(this.#referrers, key, schema)
    this.bytes -= schemaBytes(schema)
  }

  /** By how many bytes `record` would make the table grow, at most. */
  growthOf(record: RegistryRecord): number {
    if (record.value === undefined) return 0
    if (record.kind === 'config' || record.kind === 'mode') {
      const settings = record.kind === 'config' ? this.configs : this.modes
      const isNew = record.subject !== null && !settings.has(record.subject)
      return isNew ? settingBytes(record.subject) : 0
    }
    if (record.kind !== 'schema' || this.version(record.subject, record.version)) return 0
    const isKnown = this.schemas.has(record.value.id)
    return versionBytes(record.subject, undefined) + (isKnown ? 0 : schemaBytes(record.value))
  }
}

/** The record value that stores a version as it is now. */
export function recordOf({ schema, deleted, unknownFields }: Version): SchemaRecord {
  const { uses: _, ...stored } = schema
  return { ...stored, deleted, unknownFields }
}

function positionOf(versions: readonly Version[], version: number): number {
  let [low, high] = [0, versions.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((versions[middle]?.version ?? 0) < version) low = middle + 1
    else high = middle
  }
  return low
}

function referenceKeys({ references }: Schema): Set<string> {
  return new Set(references.map(({ subject, version }) => `${version} ${subject}`))
}

function addTo(index: Map<string, Schema[]>, key: string, schema: Schema): void {
  const known = index.get(key)
  if (known === undefined) index.set(key, [schema])
  else known.push(schema)
}

function removeFrom(index: Map<string, Schema[]>, key: string, schema: Schema): void {
  const known = index.get(key) ?? []
  known.splice(known.indexOf(schema), 1)
  if (known.length === 0) index.delete(key)
}

function schemaBytes({ schema, annotations = '', references }: SchemaRecord | Schema): number {
  let bytes = overheadBytes.schema + 2 * (schema.length + annotations.length)
  for (const { name, subject } of references) {
    bytes += overheadBytes.reference + 2 * name.length + 4 * subject.length
  }
  return bytes
}

function versionBytes(subject: string, unknownFields = ''): number {
  return overheadBytes.version + 2 * (subject.length + unknownFields.length)
}

function settingBytes(scope: Scope): number {
  return overheadBytes.setting + 2 * (scope?.length ?? 0)
}
