// Finds subjects, versions and schemas, and gives them the form of the REST API.

import { invalidSchema, RegistryError, subjectNotFound, versionNotFound } from './errors.ts'
import type { Query } from './inputs.ts'
import { mayRead, type Permissions } from './permissions.ts'
import type { Schema, SchemaTable, Version } from './schema-table.ts'
import type { Definition, SchemaType } from './types.ts'

/** Limits the texts in one list of schemas, in characters. */
const maxListedCharacters = 8 * 1024 * 1024

/** Limits on the references of one schema, direct and indirect. */
const maxReferenceDepth = 50
const maxReferencedSchemas = 2_000

/** A schema with the texts of its references. */
export interface Source {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly { readonly name: string; readonly source: Source }[]
}

/** Throws if the subject or version does not exist. Version -1 is the latest. */
export function foundVersion(
  table: SchemaTable,
  subject: string,
  version: number,
  withDeleted: boolean,
): Version {
  const latest = table.latest(subject, withDeleted)
  if (latest === undefined) throw subjectNotFound(subject)
  const found = version === -1 ? latest : table.version(subject, version)
  if (found === undefined || (found.deleted && !withDeleted)) throw versionNotFound(version)
  return found
}

/** The latest version whose metadata has each `key` of the query, with the `value` in its place. */
export function latestWithMetadata(table: SchemaTable, subject: string, query: Query): Version {
  const versions = table.versionsOf(subject, query.flag('deleted'))
  if (versions.length === 0) throw subjectNotFound(subject)
  const [keys, values] = [query.all('key'), query.all('value')]
  const found = versions.findLast(({ schema }) => {
    const properties = JSON.parse(schema.annotations ?? '{}').metadata?.properties ?? {}
    return keys.every((key, i) => properties[key] === (values[i] ?? ''))
  })
  if (found !== undefined) return found
  throw new RegistryError('schemaNotFound', 'Schema not found')
}

/** A schema that is referenced twice becomes one object. */
export function sourceOf(table: SchemaTable, root: Definition): Source {
  const resolved = new Map<Definition, Source>()
  const resolve = (definition: Definition, depth: number): Source => {
    const known = resolved.get(definition)
    if (known !== undefined) return known
    if (depth > maxReferenceDepth || resolved.size >= maxReferencedSchemas) {
      const limits = `${maxReferencedSchemas} schemas or ${maxReferenceDepth} levels`
      throw invalidSchema(`its references lead to more than ${limits}`)
    }
    const references = definition.references.map(({ name, subject, version }) => {
      const target = table.version(subject, version)
      if (target === undefined) throw missingReference(subject, version)
      return { name, source: resolve(target.schema, depth + 1) }
    })
    const source = { schemaType: definition.schemaType, schema: definition.schema, references }
    resolved.set(definition, source)
    return source
  }
  return resolve(root, 0)
}

export function missingReference(subject: string, version: number): RegistryError {
  return invalidSchema(
    `No schema reference found for subject "${subject}" and version ${version}; register it first`,
  )
}

/** Like Confluent's registry, omits the type of an Avro schema and an empty list of references. */
export function schemaBody({ schemaType, references, annotations, schema }: Definition): object {
  return {
    ...(schemaType !== 'AVRO' && { schemaType }),
    ...(references.length > 0 && { references }),
    ...(annotations !== undefined && JSON.parse(annotations)),
    schema,
  }
}

export function versionBody({ subject, version, schema, deleted }: Version): object {
  return { subject, version, id: schema.id, ...schemaBody(schema), ...(deleted && { deleted }) }
}

function isListed(query: Query): (each: { readonly deleted: boolean }) => boolean {
  if (query.flag('deletedOnly')) return ({ deleted }) => deleted
  return query.flag('deleted') ? () => true : ({ deleted }) => !deleted
}

function matchingSubjects(table: SchemaTable, permissions: Permissions, query: Query): string[] {
  // `:*:` stands for all of Confluent's contexts, and `:.:` for the default one.
  const prefix = (query.text('subjectPrefix') ?? '').replace(/^:[*.]:/, '')
  return [...table.subjects.keys()]
    .filter(subject => subject.startsWith(prefix) && mayRead(permissions, subject))
    .sort()
}

export function listSubjects(table: SchemaTable, permissions: Permissions, query: Query) {
  const matches = isListed(query)
  const subjects = matchingSubjects(table, permissions, query)
  return query.page(subjects.filter(name => matches({ deleted: !table.latest(name, false) })))
}

export function listVersions(table: SchemaTable, subject: string, query: Query) {
  const found = table.versionsOf(subject, true).filter(isListed(query))
  if (found.length === 0) throw subjectNotFound(subject)
  return query.page(found).map(({ version }) => version)
}

export function listSchemas(table: SchemaTable, permissions: Permissions, query: Query) {
  const matches = isListed(query)
  const first = query.flag('latestOnly') ? -1 : 0
  const found = query.page(
    matchingSubjects(table, permissions, query).flatMap(subject =>
      table.versionsOf(subject, true).filter(matches).slice(first),
    ),
  )
  let characters = 0
  for (const { subject, schema } of found) {
    characters += 50 + subject.length + schema.schema.length + (schema.annotations?.length ?? 0)
    for (const each of schema.references) characters += each.name.length + each.subject.length
  }
  if (characters <= maxListedCharacters) return found.map(versionBody)
  throw new RegistryError(
    'badRequest',
    `The ${found.length} schemas are too large for one response; set offset and limit`,
  )
}

/** The versions that have the schema, in a stable order. */
export function usesOf(schema: Schema, permissions: Permissions, query: Query): Version[] {
  return [...schema.uses]
    .filter(isListed(query))
    .filter(({ subject }) => mayRead(permissions, subject))
    .sort(
      (a, b) =>
        Number(a.subject > b.subject) - Number(a.subject < b.subject) || a.version - b.version,
    )
}

/** The ids of the schemas that refer to the version and are not deleted. */
export function referrerIds(
  table: SchemaTable,
  version: Version,
  isVisible: (use: Version) => boolean,
): number[] {
  return table
    .referrersOf(version)
    .filter(({ uses }) => [...uses].some(use => !use.deleted && isVisible(use)))
    .map(({ id }) => id)
    .sort((a, b) => a - b)
}
