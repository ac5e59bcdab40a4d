// Encodes the JSON that a user has typed with a registered schema.

import {
  encoderOf,
  InvalidData,
  InvalidSchema,
  type RecordEncoder,
  type SchemaChoice,
} from '@klamm/client/internal/schema-registry'
import { ApiError } from '@klamm/cluster/http/json-api'
import type { SchemaPayloadInput } from '../../api/messages.ts'
import type { RequestContext } from '../context.ts'
import { asApiError, requiredRegistry } from '../registry.ts'
import { withTimeLimit } from './time-limit.ts'

export function openEncoder(context: RequestContext, choice: SchemaChoice): Promise<RecordEncoder> {
  return encoderOf(requiredRegistry(context), choice).catch((error: unknown) => {
    if (!(error instanceof InvalidSchema)) return asApiError(error)
    throw new ApiError('INVALID_REQUEST', `${choice.subject} cannot be used: ${error.message}`)
  })
}

export async function encodeWithSchema(
  context: RequestContext,
  input: SchemaPayloadInput,
  part: 'key' | 'value',
): Promise<Uint8Array> {
  const encoder = await openEncoder(context, input)
  const schema = `version ${encoder.schema.version} of ${input.subject}`
  try {
    const encode = (): Uint8Array => encoder.encode(input.text)
    // Only a `pattern` of a JSON Schema can take for ever.
    if (encoder.schema.schemaType !== 'JSON') return encode()
    const bytes = await withTimeLimit(context.clock, encode, context.call.signal)
    if (bytes !== undefined) return bytes
    const problem = `Checking against ${schema} took too long`
    throw new ApiError('INVALID_REQUEST', `${problem}; use klamm produce, or simplify its patterns`)
  } catch (error) {
    if (!(error instanceof InvalidData)) throw error
    throw new ApiError('INVALID_REQUEST', `The ${part} does not fit ${schema}. ${error.message}`)
  }
}

/** Null if the schema has none of a reasonable size. */
export function exampleOf(encoder: RecordEncoder): string | null {
  try {
    return encoder.example()
  } catch (error) {
    if (error instanceof InvalidData) return null
    throw error
  }
}
