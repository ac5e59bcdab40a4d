// Checks the schema ids of a batch against the registry, for a topic that requires them.

import type { SchemaIds } from '../records/schema-ids.ts'

export interface SchemaIdProblem {
  readonly error: 'INVALID_RECORD' | 'REQUEST_TIMED_OUT'
  readonly message: string
}

/** Returns undefined if each id is known to belong to its subject. Otherwise asks the registry. */
export type SchemaIdCheck = (
  wanted: readonly { readonly id: number; readonly subject: string }[],
) => Promise<SchemaIdProblem | undefined> | undefined

export function checkSchemaIds(
  topic: string,
  { key, value }: SchemaIds,
  check: SchemaIdCheck | undefined,
): ReturnType<SchemaIdCheck> {
  if (check === undefined) {
    const message = 'the topic requires schema ids, but this broker has no schemaRegistry option'
    return Promise.resolve({ error: 'INVALID_RECORD', message })
  }
  return check([
    ...key.map(id => ({ id, subject: `${topic}-key` })),
    ...value.map(id => ({ id, subject: `${topic}-value` })),
  ])
}
