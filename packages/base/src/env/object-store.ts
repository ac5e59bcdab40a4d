// A store of immutable objects, such as an S3 bucket under a prefix. Keys are relative to that
// prefix: segments of letters, digits, `-`, `_` and `.`, joined by `/`.

export type ObjectStoreErrorCode =
  /** The store is unreachable, slow or failing. A put or delete may have taken effect. */
  | 'unavailable'
  /** The credentials are missing or wrong, the bucket does not exist, or access is forbidden. */
  | 'denied'
  /** There is no such object. */
  | 'missing'
  /** The object is too short, or does not match its checksum. */
  | 'corrupt'
  /** The objects are those of another cluster, or of a newer format. */
  | 'foreign'

/** The message contains no secret. */
export class ObjectStoreError extends Error {
  override readonly name = 'ObjectStoreError'
  readonly code: ObjectStoreErrorCode

  constructor(code: ObjectStoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}

export interface ObjectRange {
  readonly position: number
  /** At least 1. */
  readonly length: number
}

export interface WatchedFolder extends Disposable {
  /** True only if it is certain: a folder that was unmounted or moved still exists elsewhere. */
  isDeleted(): Promise<boolean>
}

/**
 * Every call retries a few times and ends in bounded time. It rejects with ObjectStoreError, or
 * with `signal.reason` as soon as the signal aborts. Reads and lists see every put that has
 * resolved.
 */
export interface ObjectStore {
  /** The URL without secrets, for messages. */
  readonly location: string
  /** Set if the store can look empty to one host while it is intact for others. */
  readonly mayBeUnmounted?: boolean
  /** For such a store: watches a folder that has just been read. Undefined if it cannot. */
  watchFolder?(folder: string): WatchedFolder | undefined
  /**
   * Stores the object whole or not at all. The caller may free the bytes once this has resolved.
   * After a rejection, they may still be in use.
   */
  put(key: string, bytes: Uint8Array, signal: AbortSignal): Promise<void>
  /** Like `put`, but keeps an object that exists. Read the object to learn which one was kept. */
  putIfAbsent(key: string, bytes: Uint8Array, signal: AbortSignal): Promise<void>
  /**
   * False if two calls of `putIfAbsent` that race can both write. A store for which this cannot
   * happen does not have the method.
   */
  hasConditionalWrites?(signal: AbortSignal): Promise<boolean>
  /** Returns the object, or exactly `range` of it. */
  get(key: string, range: ObjectRange | undefined, signal: AbortSignal): Promise<Uint8Array>
  /**
   * Yields the names directly in `folder`, which is empty or ends with `/`, in pages and in any
   * order. The name of a folder ends with `/`. Objects may be deleted during the iteration.
   */
  list(folder: string, signal: AbortSignal): AsyncIterable<readonly string[]>
  /** Does nothing if there is no such object. */
  delete(key: string, signal: AbortSignal): Promise<void>
}
