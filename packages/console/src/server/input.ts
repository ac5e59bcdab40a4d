// Reads and validates the query and the body of a request. Invalid input is rejected with the error
// code INVALID_REQUEST.

import { Buffer } from 'node:buffer'
import type { Context } from 'hono'
import { z } from 'zod'
import { ApiError } from './errors.ts'
import { maxBodyBytes } from './limits.ts'

/** A query parameter with a decimal integer. */
export function integerParameter(min: number, max = Number.MAX_SAFE_INTEGER) {
  const error = `must be an integer from ${min} to ${max}`
  return z
    .string()
    .refine(text => /^\d+$/.test(text) && Number(text) >= min && Number(text) <= max, { error })
    .transform(Number)
}

/** A query parameter that is `true` or `false`, and false if omitted. */
export const flagParameter = z
  .enum(['true', 'false'])
  .optional()
  .transform(text => text === 'true')

/** An empty parameter counts as omitted. */
export function queryOf<S extends z.ZodType>(c: Context, schema: S): z.output<S> {
  const given = Object.entries(c.req.query()).filter(([, value]) => value !== '')
  return checked(schema, Object.fromEntries(given), 'the query')
}

export async function bodyOf<S extends z.ZodType>(
  c: Context,
  schema: S,
  maxBytes = maxBodyBytes,
): Promise<z.output<S>> {
  const what = 'the request body'
  const chunks: Uint8Array[] = []
  let bytes = 0
  // Use `preventCancel`, because cancelling the stream of an oversized body would close the
  // connection before the error response is sent.
  for await (const chunk of c.req.raw.body?.values({ preventCancel: true }) ?? []) {
    bytes += chunk.length
    if (bytes > maxBytes) {
      throw new ApiError('BODY_TOO_LARGE', `${what} must be at most ${maxBytes} bytes`)
    }
    chunks.push(chunk)
  }
  return checked(schema, parseJson(Buffer.concat(chunks).toString(), what), what)
}

export function parseJson(text: string, what: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    // Omit the parser's error message: it quotes the input, which may contain a password.
    throw new ApiError('INVALID_REQUEST', `${what} must be valid JSON`)
  }
}

export function checked<S extends z.ZodType>(schema: S, input: unknown, what: string): z.output<S> {
  const { data, error } = schema.safeParse(input, { reportInput: true })
  if (error === undefined) return data
  const [issue] = error.issues
  const name = issue?.path.join('.') || what
  const isShown = typeof issue?.input !== 'object' && !/password|token/.test(name)
  const got = isShown ? `, got ${JSON.stringify(issue?.input)?.slice(0, 100) ?? 'nothing'}` : ''
  throw new ApiError('INVALID_REQUEST', `${name}: ${issue?.message}${got}`)
}
