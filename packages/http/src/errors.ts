// Errors of a JSON API. A route throws an ApiError or lets a KafkaError propagate.

import { ConfigError } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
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
