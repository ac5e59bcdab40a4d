// Types shared by all routes of /api/v1. Bodies are JSON; a request with a body must have the
// header `Content-Type: application/json`. Times are in ms since the epoch. Only GET requests are
// allowed in read-only mode, apart from logging in and out. A route with nothing to return responds
// with `{}`.

/** A 64-bit offset in decimal. */
export type Offset = string

/** The body of every response with a status of 400 or more. */
export interface ErrorResponse {
  readonly error: {
    /** The `code` of an ApiError, such as NOT_FOUND, or of a KafkaError. */
    readonly code: string
    readonly message: string
  }
}

/**
 * The response of a list route. Its query has `search` (text in the name, ignoring case), `sort` (a
 * column, after `-` for descending order), `page` (from 1; one beyond the last returns the last)
 * and `pageSize` (50 by default, up to 500).
 */
export interface Page<T> {
  readonly items: readonly T[]
  /** The total number of items that match `search`, across all pages. */
  readonly total: number
  readonly page: number
  readonly pageSize: number
  /**
   * The number of items whose value in the sorted column is unknown, if there are any. They come
   * last in both directions.
   */
  readonly unsorted?: number
}
