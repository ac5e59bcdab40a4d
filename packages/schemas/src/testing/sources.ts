// Short ways to write schemas in tests.

import type { SchemaSource, SchemaType } from '../format.ts'

/** `schema` is text, or a value to write as JSON. */
export function sourceOf(
  schemaType: SchemaType,
  schema: unknown,
  references: Readonly<Record<string, SchemaSource>> = {},
): SchemaSource {
  return {
    schemaType,
    schema: typeof schema === 'string' ? schema : JSON.stringify(schema),
    references: Object.entries(references).map(([name, source]) => ({ name, source })),
  }
}
