// The decisions of a registration: whether the subject has the schema already, which versions it
// must be compatible with, and which id and version it gets.

import { invalidSchema, RegistryError } from './errors.ts'
import { missingReference } from './reads.ts'
import type { SchemaTable, Version } from './schema-table.ts'
import { demandWritable, effectiveConfig, effectiveMode } from './settings.ts'
import { type Definition, maxNumber, type RegistryRecord, type SchemaRecord } from './types.ts'

/** A parsed schema, with the text to store. */
export interface Candidate extends Definition {
  readonly fingerprint: string
}

/** The id and version that a request asks for. */
export interface Given {
  readonly id: number | undefined
  readonly version: number | undefined
}

/** Replaces version -1 in the references with the latest. Throws if one does not exist. */
export function withPinnedReferences(
  table: SchemaTable,
  definition: Definition,
  withDeleted: boolean,
): Definition {
  const references = definition.references.map(({ name, subject, version }) => {
    const found = version === -1 ? table.latest(subject, false) : table.version(subject, version)
    if (found === undefined || (found.deleted && !withDeleted)) {
      throw missingReference(subject, version)
    }
    return { name, subject, version: found.version }
  })
  return { ...definition, references }
}

/** A candidate without metadata or rules also matches a version that has some. */
export function matchingVersion(
  table: SchemaTable,
  subject: string,
  { fingerprint, annotations }: Candidate,
  isWanted: (version: Version) => boolean,
): Version | undefined {
  if (table.withFingerprint(fingerprint).length === 0) return undefined
  return table.versionsOf(subject, true).findLast(each => {
    const { schema } = each
    if (schema.fingerprint !== fingerprint || !isWanted(each)) return false
    return annotations === undefined || annotations === schema.annotations
  })
}

/** The version that makes a registration unnecessary. */
export function registeredVersion(
  table: SchemaTable,
  subject: string,
  candidate: Candidate,
  given: Given,
): Version | undefined {
  return matchingVersion(
    table,
    subject,
    candidate,
    ({ deleted, version, schema: { id } }) =>
      !deleted && (given.id ?? id) === id && (given.version ?? version) === version,
  )
}

/** The versions that the subject's level compares a new schema with, newest first. */
export function versionsToCompare(table: SchemaTable, subject: string): readonly Version[] {
  const { compatibilityLevel: level } = effectiveConfig(table, subject)
  if (level.endsWith('_TRANSITIVE')) return table.versionsOf(subject, false).toReversed()
  const latest = table.latest(subject, false)
  return level === 'NONE' || latest === undefined ? [] : [latest]
}

/** The record of a new version. Throws if the mode or the given numbers do not allow it. */
export function newVersion(
  table: SchemaTable,
  subject: string,
  candidate: Candidate,
  given: Given,
): RegistryRecord & { readonly kind: 'schema'; readonly value: SchemaRecord } {
  demandWritable(table, subject)
  const next = (table.latest(subject, true)?.version ?? 0) + 1
  const { version = next } = given
  const isImport = effectiveMode(table, subject) === 'IMPORT'
  const id = isImport
    ? importedId(table, subject, candidate, given)
    : assignedId(table, subject, candidate, given)
  if (!isImport && version !== next) {
    throw invalidSchema(`the version must be ${next}, one more than the last, got ${version}`)
  }
  if (id > maxNumber || version > maxNumber) {
    throw new RegistryError('notPermitted', 'The highest possible id or version is in use')
  }
  const taken = table.version(subject, version)?.schema.id ?? id
  if (taken !== id) {
    const problem = `Version ${version} of subject ${subject} has the id ${taken}, not ${id}`
    throw new RegistryError('idMismatch', problem)
  }
  // Every record of an id has the same text, whichever of them outlives compaction (REG-1).
  const { schemaType, schema, references, annotations } = table.schemas.get(id) ?? candidate
  const definition = { schemaType, schema, references, annotations }
  const { fingerprint } = candidate
  const value = { ...definition, id, fingerprint, deleted: false, unknownFields: undefined }
  return { kind: 'schema', subject, version, value }
}

function assignedId(table: SchemaTable, subject: string, candidate: Candidate, given: Given) {
  if (given.id !== undefined) {
    throw new RegistryError('notPermitted', `Subject ${subject} is not in import mode`)
  }
  // After an import a schema can have several ids. Take the lowest, whatever the order of the log.
  let id = table.highestId + 1
  for (const same of table.withFingerprint(candidate.fingerprint)) {
    if (same.annotations === candidate.annotations) id = Math.min(id, same.id)
  }
  return id
}

function importedId(table: SchemaTable, subject: string, candidate: Candidate, { id }: Given) {
  if (id === undefined) {
    const problem = `Subject ${subject} is in import mode, so a schema needs an id`
    throw new RegistryError('notPermitted', problem)
  }
  const { fingerprint, annotations } = table.schemas.get(id) ?? candidate
  if (fingerprint === candidate.fingerprint && annotations === candidate.annotations) return id
  throw new RegistryError('notPermitted', `Overwrite new schema with id ${id} is not permitted.`)
}
