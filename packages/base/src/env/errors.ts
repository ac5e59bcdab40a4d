// Errors from the network, disks, timeouts and configuration. Callers use an error's class to
// decide whether to retry.

export type NetworkErrorCode =
  | 'addressInUse'
  | 'refused'
  | 'unreachable'
  | 'closed'
  | 'timeout'
  | 'permission'
  /** TLS failed: a certificate is not trusted, or one side does not use TLS. */
  | 'tls'

/** A connection failed or was lost. This is expected, and the connection's owner retries. */
export class NetworkError extends Error {
  override readonly name = 'NetworkError'
  readonly code: NetworkErrorCode

  constructor(code: NetworkErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}

export type StorageErrorCode = 'io' | 'full' | 'corrupt' | 'closed' | 'inUse' | 'foreign' | 'busy'

/**
 * A disk failed or its data cannot be trusted. Never retried: the store is taken offline. The
 * exception is `busy`, a read that found no free file descriptor.
 */
export class StorageError extends Error {
  override readonly name = 'StorageError'
  readonly code: StorageErrorCode

  constructor(code: StorageErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}

/** A deadline passed. */
export class TimeoutError extends Error {
  override readonly name = 'TimeoutError'
}

/** As in `user:password@host`, but not in `https://user@host` or the voters `1@a:9192,2@b:9192`. */
const passwordInAddress = /:(?!\d+,)[^\s'"/:]{1,256}@/g

/** Invalid configuration from the operator. Reported as one readable sentence, with exit code 1. */
export class ConfigError extends Error {
  override readonly name: string = 'ConfigError'

  /** Messages quote the value received, and any address in one may have a password. */
  constructor(message: string, options?: ErrorOptions) {
    super(message.replaceAll(passwordInAddress, ':***@'), options)
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
