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

/** The query parameters of every list route. `Key` is the union of the sortable column names. */
export interface PageQuery<Key extends string = string> {
  /** Returns only the items whose name contains this text, ignoring case. */
  readonly search?: string
  /** The column to sort by. A leading `-`, as in `-name`, sorts in descending order. */
  readonly sort?: Key | `-${Key}`
  /** The page number, starting at 1. A number beyond the last page returns the last page. */
  readonly page?: number
  /** The number of items per page. Default: 50; maximum: 500. */
  readonly pageSize?: number
}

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
