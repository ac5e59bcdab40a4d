// Flattens the references of a schema, within the limits on their number and size.

import { InvalidSchema, type SchemaSource } from './format.ts'
import { limits } from './limits.ts'

export type Reference = SchemaSource['references'][number]

/** Everything that `root` refers to, once each, and each after what it refers to itself. */
export function referencesOf(root: SchemaSource): Reference[] {
  const seen = new Map<string, Set<string>>()
  const found: Reference[] = []
  let count = 0
  let length = 0
  const visit = ({ schema, references }: SchemaSource): void => {
    length += schema.length
    withinLength(schema)
    if (length > limits.totalLength) {
      throw tooLarge('has too many characters with its references', limits.totalLength)
    }
    for (const reference of references) {
      const { name, source } = reference
      const texts = seen.get(name) ?? new Set<string>()
      if (texts.has(source.schema)) continue
      seen.set(name, texts.add(source.schema))
      if (++count > limits.references) throw tooLarge('has too many references', limits.references)
      if (source.schemaType !== root.schemaType) {
        throw new InvalidSchema(
          `The reference ${name} is ${source.schemaType}, but the schema is ${root.schemaType}.`,
        )
      }
      visit(source)
      found.push(reference)
    }
  }
  visit(root)
  return found
}

/** A printed schema is checked too: it can be longer than its source, and is parsed again. */
export function withinLength(schema: string): string {
  if (schema.length <= limits.schemaLength) return schema
  throw tooLarge(`has ${schema.length} characters`, limits.schemaLength)
}

/** Runs `parse`, and names the reference in its error. */
export function inReference<T>(name: string, parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    throw new InvalidSchema(`In the reference ${name}: ${error.message}`)
  }
}

function tooLarge(what: string, limit: number): InvalidSchema {
  return new InvalidSchema(`The schema ${what}; the limit is ${limit}.`)
}
