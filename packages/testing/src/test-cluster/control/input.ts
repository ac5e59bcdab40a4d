// Validates the input of an operation, with messages that name the field and suggest a spelling.

import { ApiError } from '@klamm/cluster/http/json-api'
import type { JsonSchema } from '@klamm/node/config/yaml/schema-types'
import { validationError } from '@klamm/node/config/yaml/validation-error'
import { z } from 'zod'

/** Throws INVALID_REQUEST. */
export function checkedInput<S extends z.ZodType>(schema: S, input: unknown): z.output<S> {
  const { data, error } = schema.safeParse(objectOf(input))
  if (error === undefined) return data
  const described = z.toJSONSchema(schema, { io: 'input' }) as JsonSchema
  throw new ApiError('INVALID_REQUEST', validationError(error.issues, input, described).message)
}

export function objectOf(input: unknown): object {
  if (typeof input === 'object' && input !== null && !Array.isArray(input)) return input
  const got = JSON.stringify(input).slice(0, 80)
  throw new ApiError('INVALID_REQUEST', `expected a JSON object, got ${got}`)
}
