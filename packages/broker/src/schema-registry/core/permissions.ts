// Which ACLs apply to a subject, and to the registry as a whole.

import { type AclOperation, type AclResourceType, clusterResource } from '../../metadata/index.ts'
import { RegistryError, schemaNotFound } from './errors.ts'
import type { Schema, SchemaTable } from './schema-table.ts'
import type { Scope } from './types.ts'

/** The part of `Access` that the registry uses. */
export interface Permissions {
  may(operation: AclOperation, type: AclResourceType, name: string): boolean
}

/** The subjects `T-key` and `T-value` belong to topic T, and any other to the topic of its name. */
function topicOf(subject: string): string {
  return subject.replace(/(?<=.)-(?:key|value)$/s, '')
}

export function mayRead(permissions: Permissions, subject: string): boolean {
  return permissions.may('describe', 'topic', topicOf(subject))
}

export function demand(permissions: Permissions, operation: AclOperation, scope: Scope): void {
  const name = scope === null ? clusterResource : topicOf(scope)
  if (permissions.may(operation, scope === null ? 'cluster' : 'topic', name)) return
  const needed = `${operation.charAt(0).toUpperCase()}${operation.slice(1)}`
  const resource = scope === null ? 'the cluster' : `the topic '${name}'`
  throw new RegistryError('forbidden', `Not authorized: this needs ${needed} on ${resource}`)
}

/** Ids can be guessed, so a schema can be read only by those who may read one of its subjects. */
export function readableSchema(table: SchemaTable, permissions: Permissions, id: string): Schema {
  const schema = /^\d{1,10}$/.test(id) ? table.schemas.get(Number(id)) : undefined
  if (schema === undefined) throw schemaNotFound(id.slice(0, 20))
  for (const { subject } of schema.uses) if (mayRead(permissions, subject)) return schema
  const needed = 'Describe on the topic of one of its subjects'
  throw new RegistryError('forbidden', `Not authorized: schema ${schema.id} needs ${needed}`)
}
