// Reads the schema ids that keys and values start with: byte 0, then a big-endian 32-bit id.

import { int32At } from '@klamm/base'
import { type RecordCursor, RecordsError } from '@klamm/protocol'

const parts = ['key', 'value'] as const

/** Which parts of a record must have an id. */
export type SchemaIdRules = Readonly<Record<(typeof parts)[number], boolean>>

/** The distinct ids of a batch. */
export type SchemaIds = Readonly<Record<(typeof parts)[number], readonly number[]>>

/** Each unknown id costs a request to the registry. */
const maxIdsPerBatch = 200

/** Skips keys and values that are null. Throws RecordsError. */
export function schemaIdsOf(cursor: RecordCursor, rules: SchemaIdRules): SchemaIds {
  const ids = { key: new Set<number>(), value: new Set<number>() }
  for (let index = 0; cursor.next(); index++) {
    for (const part of parts) {
      const bytes = rules[part] ? cursor[part] : null
      if (bytes === null) continue
      if (bytes.length < 5 || bytes[0] !== 0) {
        throw new RecordsError(
          'INVALID_RECORD',
          `the ${part} of record ${index} does not start with a schema id, which ` +
            `confluent.${part}.schema.validation requires; use a schema registry serializer`,
        )
      }
      if (ids[part].add(int32At(bytes, 1)).size <= maxIdsPerBatch) continue
      const limit = `at most ${maxIdsPerBatch} different schema ids`
      throw new RecordsError('INVALID_RECORD', `the ${part}s of a batch must have ${limit}`)
    }
  }
  return { key: [...ids.key], value: [...ids.value] }
}
