// Errors of the HTTP API. A route throws an ApiError or lets a KafkaError propagate.

import { ConfigError } from '@klamm/base/env'
import { KafkaError } from '@klamm/client'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import type { ConsoleErrorCode, ErrorResponse } from '../api/common.ts'

const statuses: Readonly<Record<ConsoleErrorCode, ContentfulStatusCode>> = {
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
}

export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly code: ConsoleErrorCode

  constructor(code: ConsoleErrorCode, message: string) {
    super(message)
    this.code = code
  }
}

export interface Failure extends ErrorResponse {
  readonly status: ContentfulStatusCode
}

export function failureOf(thrown: unknown): Failure {
  if (thrown instanceof ApiError) return failure(statuses[thrown.code], thrown.code, thrown.message)
  if (thrown instanceof ConfigError) return failure(409, 'CONFLICT', thrown.message)
  if (KafkaError.is(thrown)) return failure(kafkaStatus(thrown), thrown.code, thrown.message)
  return failure(500, 'INTERNAL', 'the console failed unexpectedly; see its log for the error')
}

/** Whether ACLs denied the call. */
export function isDenied(error: unknown): boolean {
  return KafkaError.is(error) && error.code.endsWith('_AUTHORIZATION_FAILED')
}

/**
 * A `catch` handler for optional data. Turns a KafkaError into undefined, so that the page is shown
 * without that data. Rethrows other errors, and the Kafka errors listed in `endsRequest`.
 */
export function ignoreKafkaError(error: unknown): undefined {
  const isEnded = KafkaError.is(error) && endsRequest.includes(error.code)
  if (!KafkaError.is(error) || isEnded) throw error
  return undefined
}

const endsRequest = ['SASL_AUTHENTICATION_FAILED', 'ERR_CLOSED', 'ERR_ABORTED']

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
