// Where a subscription has passed over events, for lack of a handler. The rows are JSON, so the
// names of the fields are a stored format.
// See docs/internals/design/subscriptions.md#passed-over-events.

export interface EventCounts {
  /** The first names that it has met. A name is listed with all of its events, or not at all. */
  names: { readonly name: string; count: number }[]
  /** The events with further names. */
  others: number
}

export interface OffsetRange {
  readonly partition: number
  readonly from: number
  to: number
  /** The repeated record of an outbox follows it, and must stay outside. */
  isClosed?: true
}

/** The index of a range, and the next offset to read in it. */
export type Cursor = readonly [range: number, offset: number]

/**
 * A time in which the same names were passed over. An event in its ranges has no job if, and only
 * if, its name is not `settled` and it is not behind that name's cursor.
 */
export interface Period {
  readonly number: number
  /** The subscription's generation, and the name of a record without one, at that time. */
  readonly generation: number
  readonly unnamed: string
  /** A build had not declared the names that it knows, as one of 0.6.0, so it may know these. */
  readonly mayBeKnown?: true | undefined
  readonly ranges: OffsetRange[]
  /** The names that were handled or skipped then, or have been delivered or dropped since. */
  readonly settled: string[]
  counts: EventCounts
  /** The names whose delivery was requested or has begun. */
  deliveries: { readonly name: string; cursor: Cursor }[]
  /** Set while `counts` may be too high, and the ranges are read to correct them. */
  recount?: { cursor: Cursor; readonly counts: EventCounts } | undefined
  /** It takes no further events. */
  isClosed?: true
}
