// Reads and validates the query and the body of a request. Invalid input is rejected with the error
// code INVALID_REQUEST.

import { ApiError, parseJson, readBody } from '@klamm/cluster/http/json-api'
import type { Context } from 'hono'
import { z } from 'zod'
import { keyParameter } from './sessions.ts'

/** A query parameter with a decimal integer. */
export function integerParameter(min: number, max = Number.MAX_SAFE_INTEGER) {
  const error = `must be an integer from ${min} to ${max}`
  return z
    .string()
    .refine(text => /^\d+$/.test(text) && Number(text) >= min && Number(text) <= max, { error })
    .transform(Number)
}

/** A query parameter with integers that are separated by commas, such as partition numbers. */
export const integerList = z
  .string()
  .transform(text => text.split(','))
  .pipe(z.array(integerParameter(0)))

/** A query parameter that is `true` or `false`, and false if omitted. */
export const flagParameter = z
  .enum(['true', 'false'])
  .optional()
  .transform(text => text === 'true')

/** A flag that is on unless it is `false`. */
export const defaultFlagParameter = z
  .enum(['true', 'false'])
  .optional()
  .transform(text => text !== 'false')

/** An empty parameter counts as omitted. */
export function queryOf<S extends z.ZodType>(c: Context, schema: S): z.output<S> {
  const given = Object.entries(c.req.query()).filter(
    ([name, value]) => value !== '' && name !== keyParameter,
  )
  return checked(schema, Object.fromEntries(given), 'the query')
}

export async function bodyOf<S extends z.ZodType>(
  c: Context,
  schema: S,
  maxBytes?: number,
): Promise<z.output<S>> {
  const what = 'the request body'
  return checked(schema, parseJson(await readBody(c, maxBytes), what), what)
}

/** The limits that a person can exceed in a form. Undefined leaves the message to Zod. */
function plainLimit(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code !== 'too_big' && issue.code !== 'too_small') return undefined
  const limit = issue.code === 'too_big' ? `at most ${issue.maximum}` : `at least ${issue.minimum}`
  if (issue.origin === 'string')
    return `must have ${limit} characters`.replace(/ 1 characters/, ' 1 character')
  return typeof issue.input === 'number' && issue.inclusive ? `must be ${limit}` : undefined
}

export function checked<S extends z.ZodType>(schema: S, input: unknown, what: string): z.output<S> {
  const { data, error } = schema.safeParse(input, { reportInput: true, error: plainLimit })
  if (error === undefined) return data
  const [issue] = error.issues
  const name = issue?.path.join('.') || what
  const isShown = typeof issue?.input !== 'object' && !/password|token/.test(name)
  const got = isShown ? `, got ${JSON.stringify(issue?.input)?.slice(0, 100) ?? 'nothing'}` : ''
  throw new ApiError('INVALID_REQUEST', `${name}: ${issue?.message}${got}`)
}

export function int32(min: number) {
  const max = 2 ** 31 - 1
  return z.int().min(min).max(max)
}
