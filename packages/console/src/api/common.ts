// Types shared by all routes of /api/v1. Bodies are JSON; a request with a body must have the
// header `Content-Type: application/json`. Times are in ms since the epoch. Only GET requests are
// allowed in read-only mode, apart from logging in and out. A request without a result gets `{}`.

/** A 64-bit offset in decimal. */
export type Offset = string

/** The body of every response with a status of 400 or more. */
export interface ErrorResponse {
  readonly error: {
    /** A `ConsoleErrorCode`, or the `code` of a KafkaError such as TOPIC_AUTHORIZATION_FAILED. */
    readonly code: string
    readonly message: string
  }
}

export type ConsoleErrorCode =
  | 'INVALID_REQUEST'
  | 'TOKEN_REQUIRED'
  | 'LOGIN_REQUIRED'
  | 'LOGIN_FAILED'
  | 'FORBIDDEN'
  | 'READ_ONLY'
  | 'NOT_FOUND'
  | 'CONFLICT'
  | 'BODY_TOO_LARGE'
  | 'TOO_MANY_REQUESTS'
  | 'CLOSED'
  | 'INTERNAL'

/** The query parameters of every list. `Key` is the names of the columns that it can sort by. */
export interface PageQuery<Key extends string = string> {
  /** A substring of the name, in any case. */
  readonly search?: string
  /** `-name` sorts in descending order. */
  readonly sort?: Key | `-${Key}`
  /** Starts at 1. A page after the last one returns the last one. */
  readonly page?: number
  /** Default: 50. At most 500. */
  readonly pageSize?: number
}

export interface Page<T> {
  readonly items: readonly T[]
  /** The number of items on all pages that match `search`. */
  readonly total: number
  readonly page: number
  readonly pageSize: number
}
