// The requests for schemas that the public class and the serdes share, and the checks of their
// answers.

import { invalid } from '../errors.ts'
import { SchemaRegistryError } from './errors.ts'
import type { RegisteredSchema, SchemaInput, SubjectVersion } from './types.ts'

export type Send = (method: string, path: string, body?: unknown) => Promise<unknown>

export async function schemaById(send: Send, id: number): Promise<RegisteredSchema> {
  if (!Number.isSafeInteger(id)) throw invalid(`a schema id must be an integer, got ${id}`)
  return schemaIn({ ...objectIn(await send('GET', `/schemas/ids/${id}`)), id })
}

export async function versionOf(
  send: Send,
  subject: string,
  version: number | 'latest',
  deleted: boolean | undefined,
): Promise<SubjectVersion> {
  return versionIn(await send('GET', versionPath(subject, version) + deletedQuery(deleted)))
}

export async function register(send: Send, subject: string, schema: SchemaInput): Promise<number> {
  const { id } = objectIn(await send('POST', `${subjectPath(subject)}/versions`, bodyOf(schema)))
  return typeof id === 'number' ? id : malformed('an id')
}

export async function lookup(
  send: Send,
  subject: string,
  schema: SchemaInput,
): Promise<SubjectVersion> {
  return versionIn(await send('POST', subjectPath(subject), bodyOf(schema)))
}

export function segment(subject: string): string {
  if (typeof subject === 'string' && subject !== '') return encodeURIComponent(subject)
  throw invalid(`a subject must be a non-empty string, got ${JSON.stringify(subject)}`)
}

export function subjectPath(subject: string): string {
  return `/subjects/${segment(subject)}`
}

export function versionPath(subject: string, version: number | 'latest'): string {
  if (version === 'latest' || Number.isSafeInteger(version)) {
    return `${subjectPath(subject)}/versions/${version}`
  }
  throw invalid(`a version must be an integer or 'latest', got ${version}`)
}

export function deletedQuery(deleted: boolean | undefined): string {
  return deleted === true ? '?deleted=true' : ''
}

export function textOf(schema: SchemaInput['schema']): string {
  if (typeof schema === 'string') return schema
  if (typeof schema === 'object' && schema !== null) return JSON.stringify(schema)
  throw invalid(`schema must be a string or an object, got ${String(schema)}`)
}

export function bodyOf({ schemaType = 'AVRO', schema, references = [] }: SchemaInput): object {
  return {
    // Registries that know only Avro refuse the other fields.
    schemaType: schemaType === 'AVRO' ? undefined : schemaType,
    schema: textOf(schema),
    references: references.length === 0 ? undefined : references,
  }
}

export function objectIn(answer: unknown): Readonly<Record<string, unknown>> {
  const isObject = typeof answer === 'object' && answer !== null
  return isObject ? (answer as Record<string, unknown>) : malformed('an object')
}

export function listIn<T>(answer: unknown): T[] {
  return Array.isArray(answer) ? answer : malformed('a list')
}

function schemaIn(answer: unknown): RegisteredSchema {
  const { id, schemaType, schema, references } = objectIn(answer) as Partial<RegisteredSchema>
  if (typeof id !== 'number' || typeof schema !== 'string') return malformed('a schema')
  return { id, schemaType: schemaType ?? 'AVRO', schema, references: listIn(references ?? []) }
}

function versionIn(answer: unknown): SubjectVersion {
  const { subject, version } = objectIn(answer)
  if (typeof subject !== 'string' || typeof version !== 'number') return malformed('a version')
  return { subject, version, ...schemaIn(answer) }
}

function malformed(expected: string): never {
  const message = `the schema registry's answer is not ${expected}; check its URL`
  throw new SchemaRegistryError(message, { retriable: true })
}
