// Converts native errors to KafkaJS's classes. The native error, with more detail, is the `cause`.

import { KafkaError } from '../errors.ts'
import {
  KafkaJSConnectionError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSNumberOfRetriesExceeded,
  KafkaJSProtocolError,
  KafkaJSRequestTimeoutError,
  KafkaJSSASLAuthenticationError,
  KafkaJSServerDoesNotSupportApiKey,
} from './errors.ts'
import { detailsOf, requestOf } from './network-events.ts'

/** KafkaJS uses the former names of these errors. */
const olderNames: ReadonlyMap<string, string> = new Map([
  ['UNKNOWN_SERVER_ERROR', 'UNKNOWN'],
  ['NOT_LEADER_OR_FOLLOWER', 'NOT_LEADER_FOR_PARTITION'],
  ['COORDINATOR_LOAD_IN_PROGRESS', 'GROUP_LOAD_IN_PROGRESS'],
  ['COORDINATOR_NOT_AVAILABLE', 'GROUP_COORDINATOR_NOT_AVAILABLE'],
  ['NOT_COORDINATOR', 'NOT_COORDINATOR_FOR_GROUP'],
])

/** The fields of a KafkaJSProtocolError. */
export interface ProtocolErrorDetails {
  readonly message: string
  readonly type: string
  readonly code: number
  readonly retriable: boolean
}

/** Converts one item's broker error. A client-side error is thrown, failing the whole call. */
export function brokerErrorOf(error: KafkaError): ProtocolErrorDetails {
  const said = protocolDetailsOf(error)
  if (said === undefined) throw translate(error)
  return said
}

function protocolDetailsOf(error: KafkaError): ProtocolErrorDetails | undefined {
  const { message, code, errno, retriable } = error
  if (errno === undefined) return undefined
  return { message, type: olderNames.get(code) ?? code, code: errno, retriable }
}

/** Converts a KafkaError and returns any other value unchanged. */
export function asKafkaJsError(error: unknown): unknown {
  return KafkaError.is(error) ? translate(error) : error
}

/** Like `asKafkaJsError`, but also wraps other values in a KafkaJSError. */
export function kafkaJsErrorOf(error: unknown): KafkaJSError {
  const translated = asKafkaJsError(error)
  if (translated instanceof KafkaJSError) return translated
  return new KafkaJSNonRetriableError(String(translated), { cause: translated })
}

/** Awaits `attempt` and converts its error to KafkaJS's class. */
export async function translated<T>(attempt: () => T | Promise<T>): Promise<T> {
  try {
    return await attempt()
  } catch (error) {
    throw asKafkaJsError(error)
  }
}

/**
 * Like `translated`, for calls that KafkaJS retries: a retriable error is wrapped in
 * KafkaJSNumberOfRetriesExceeded, because the retries have run out.
 */
export async function translatedAfterRetries<T>(attempt: () => T | Promise<T>): Promise<T> {
  try {
    return await attempt()
  } catch (thrown) {
    const error = asKafkaJsError(thrown)
    const isExhausted = error instanceof KafkaJSError && error.retriable
    throw isExhausted ? new KafkaJSNumberOfRetriesExceeded(error) : error
  }
}

function translate(error: KafkaError): KafkaJSError {
  const { message, code, retriable } = error
  const metadata = { retriable, cause: error }
  if (code.includes('SASL_')) {
    return new KafkaJSSASLAuthenticationError(message, metadata)
  }
  const said = protocolDetailsOf(error)
  if (said !== undefined) return new KafkaJSProtocolError(said, metadata)
  const request = requestOf(error)
  const details = request === undefined ? {} : detailsOf(request)
  switch (code) {
    case 'ERR_CONNECTION':
      return new KafkaJSConnectionError(message, {
        ...metadata,
        ...details,
        ...systemCodeOf(error),
      })
    case 'ERR_REQUEST_TIMEOUT':
      return new KafkaJSRequestTimeoutError(message, { ...metadata, ...details })
    case 'ERR_DELIVERY_TIMEOUT':
      return new KafkaJSNumberOfRetriesExceeded(lastOf(error))
    case 'ERR_UNSUPPORTED_VERSION':
      return new KafkaJSServerDoesNotSupportApiKey(message, {
        ...metadata,
        apiKey: request?.apiKey ?? -1,
        apiName: request?.api ?? '',
      })
    default:
      return retriable
        ? new KafkaJSError(message, metadata)
        : new KafkaJSNonRetriableError(message, metadata)
  }
}

/** Returns the error of the last attempt. */
function lastOf(error: KafkaError): KafkaJSError {
  const { cause } = error
  return KafkaError.is(cause) ? translate(cause) : new KafkaJSError(error.message, { cause: error })
}

/** Finds a system error code, such as `ECONNREFUSED`, in the chain of causes. */
function systemCodeOf(error: unknown): { readonly code?: string } {
  if (!(error instanceof Error)) return {}
  const { code } = error as { readonly code?: unknown }
  const isSystem = typeof code === 'string' && /^E[A-Z]+$/.test(code)
  return isSystem ? { code } : systemCodeOf(error.cause)
}
