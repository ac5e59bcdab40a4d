// The bodies and errors of a JSON API. A route throws an ApiError or lets a KafkaError propagate.

import { Buffer } from 'node:buffer'
import { ConfigError } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
import type { Context } from 'hono'
import type { ContentfulStatusCode } from 'hono/utils/http-status'

const statuses = {
  INVALID_REQUEST: 400,
  TOKEN_REQUIRED: 401,
  LOGIN_REQUIRED: 401,
  LOGIN_FAILED: 401,
  FORBIDDEN: 403,
  READ_ONLY: 403,
  NOT_FOUND: 404,
  CONFLICT: 409,
  BODY_TOO_LARGE: 413,
  TOO_MANY_REQUESTS: 429,
  INTERNAL: 500,
  CLOSED: 503,
  UNAVAILABLE: 503,
  TIMEOUT: 504,
} as const

type ApiErrorCode = keyof typeof statuses

export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly code: ApiErrorCode

  constructor(code: ApiErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

export interface Failure {
  readonly status: ContentfulStatusCode
  readonly error: { readonly code: string; readonly message: string }
}

/** `server` names the server in the message of an unexpected error, such as `the console`. */
export function failureOf(thrown: unknown, server: string): Failure {
  if (thrown instanceof ApiError) return failure(statuses[thrown.code], thrown.code, thrown.message)
  if (thrown instanceof ConfigError) return failure(409, 'CONFLICT', thrown.message)
  if (KafkaError.is(thrown)) return failure(kafkaStatus(thrown), thrown.code, thrown.message)
  return failure(500, 'INTERNAL', `${server} failed unexpectedly; see its log for the error`)
}

/** Whether ACLs denied the call. */
export function isDenied(error: unknown): boolean {
  return KafkaError.is(error) && error.code.endsWith('_AUTHORIZATION_FAILED')
}

function kafkaStatus(error: KafkaError): ContentfulStatusCode {
  const { code } = error
  if (isDenied(error)) return 403
  if (/^UNKNOWN_TOPIC_|_NOT_FOUND$/.test(code)) return 404
  if (code === 'TOPIC_ALREADY_EXISTS' || code === 'NON_EMPTY_GROUP') return 409
  if (/_TIMEOUT$|_TIMED_OUT$/.test(code)) return 504
  if (error.retriable || code === 'ERR_CLOSED' || code === 'ERR_ABORTED') return 503
  return code === 'ERR_PROTOCOL' || code === 'UNKNOWN_SERVER_ERROR' ? 502 : 400
}

function failure(status: ContentfulStatusCode, code: string, message: string): Failure {
  return { status, error: { code, message } }
}

/**
 * The maximum size of a request body. It is more than enough for a hex-encoded record of Kafka's
 * default maximum size.
 */
export const maxBodyBytes = 4 * 1024 * 1024

export async function readBody(c: Pick<Context, 'req'>, maxBytes = maxBodyBytes): Promise<string> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  // Use `preventCancel`, because cancelling the stream of an oversized body would close the
  // connection before the error response is sent.
  for await (const chunk of c.req.raw.body?.values({ preventCancel: true }) ?? []) {
    bytes += chunk.length
    if (bytes > maxBytes) {
      throw new ApiError('BODY_TOO_LARGE', `the request body must be at most ${maxBytes} bytes`)
    }
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString()
}

export function parseJson(text: string, what: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    // Omit the parser's error message: it quotes the input, which may contain a password.
    throw new ApiError('INVALID_REQUEST', `${what} must be valid JSON`)
  }
}
