// Converts Klamm's errors to KafkaJS's error classes. The original error, which has more detail,
// becomes the `cause`.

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

/** Maps current Kafka error names to the former names that KafkaJS still uses. */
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

/**
 * Converts the error that a broker returned for one item of a request, such as a topic. If the
 * error originated in the client instead, it is thrown, which fails the whole operation.
 */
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

/** Converts any thrown value to a KafkaJSError, wrapping the value if necessary. */
export function kafkaJsErrorOf(error: unknown): KafkaJSError {
  const translated = asKafkaJsError(error)
  if (translated instanceof KafkaJSError) return translated
  return new KafkaJSNonRetriableError(String(translated), { cause: translated })
}

/** Awaits `attempt` and converts any error that it throws to the matching KafkaJS error. */
export async function translated<T>(attempt: () => T | Promise<T>): Promise<T> {
  try {
    return await attempt()
  } catch (error) {
    throw asKafkaJsError(error)
  }
}

/**
 * Awaits an operation that does its own retries, and converts any error to the matching KafkaJS
 * error. A retriable error means that the retries ran out, so it is wrapped in
 * KafkaJSNumberOfRetriesExceeded.
 */
export async function translatedAfterRetries<T>(attempt: () => T | Promise<T>): Promise<T> {
  try {
    return await translated(attempt)
  } catch (error) {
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
