// Converts the operating system's socket errors to NetworkError.

import { NetworkError, type NetworkErrorCode } from '../env/index.ts'

const codes: ReadonlyMap<string, NetworkErrorCode> = new Map([
  ['EADDRINUSE', 'addressInUse'],
  ['ECONNREFUSED', 'refused'],
  // The Unix socket path does not exist.
  ['ENOENT', 'refused'],
  ['EACCES', 'permission'],
  ['EPERM', 'permission'],
  ['ETIMEDOUT', 'timeout'],
  ['ECONNRESET', 'closed'],
  ['ECONNABORTED', 'closed'],
  ['EPIPE', 'closed'],
  ['EHOSTUNREACH', 'unreachable'],
  ['ENETUNREACH', 'unreachable'],
  ['EADDRNOTAVAIL', 'unreachable'],
  ['ENOTFOUND', 'unreachable'],
  ['EAI_AGAIN', 'unreachable'],
  // Reported by OpenSSL when the peer does not use TLS, or requires a client certificate.
  ['EPROTO', 'tls'],
  // A path too long for a unix socket, or a malformed address.
  ['EINVAL', 'unreachable'],
])

/** `attempt` describes the failed operation, such as "connecting to 127.0.0.1:9092". */
export function networkError(
  error: unknown,
  attempt: string,
  otherwise: NetworkErrorCode,
): NetworkError {
  if (error instanceof NetworkError) return error
  const code = systemCode(error)
  const text = opensslText(error) ?? (error instanceof Error ? error.message : `${error}`)
  const kind = kindOf(code) ?? otherwise
  return new NetworkError(kind, `${attempt}: ${text || code}`, { cause: error })
}

/**
 * An OpenSSL error's reason, without memory addresses and source lines; undefined for other errors.
 */
function opensslText(error: unknown): string | undefined {
  const isOurs = error instanceof Error && 'reason' in error && 'library' in error
  if (!isOurs || typeof error.reason !== 'string') return undefined
  // Both reasons mean that the peer speaks plaintext. "alert unexpected message" comes from Klamm's
  // plaintext listeners, which reply to a TLS handshake with a hard-coded TLS alert.
  const isPlain = /alert unexpected message|wrong version number/.test(error.reason)
  return isPlain ? 'the peer does not use TLS' : error.reason
}

/**
 * Matches the codes of certificate and TLS errors. It needs several patterns because X.509 error
 * codes have no common prefix: CERT_HAS_EXPIRED, UNABLE_TO_GET_ISSUER_CERT.
 */
const certificateCodes =
  /CERT|_LEAF_|^ERR_(?:SSL|TLS)_|^HOSTNAME_MISMATCH$|^INVALID_(?:CA|PURPOSE)$/

function kindOf(code: string | undefined): NetworkErrorCode | undefined {
  if (code === undefined) return undefined
  return codes.get(code) ?? (certificateCodes.test(code) ? 'tls' : undefined)
}

/** The error's system code, such as `ECONNREFUSED`, or undefined if it has none. */
export function systemCode(error: unknown): string | undefined {
  if (!(error instanceof Error) || !('code' in error)) return undefined
  return typeof error.code === 'string' ? error.code : undefined
}
