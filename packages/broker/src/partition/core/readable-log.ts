// The state of a partition that is needed to serve reads.

/** The state of one partition's log on this broker, leader or follower (KIP-392). */
export interface ReadableLog {
  readonly isLeader: boolean
  readonly leaderEpoch: number
  /** The first offset on disk. */
  readonly logStartOffset: number
  /** The first offset for clients, if a tier makes it differ from `logStartOffset`. */
  readonly tierStartOffset?: number | undefined
  readonly lastStableOffset: number
  readonly highWatermark: number
  readonly logEndOffset: number
}

/** A consumer is expected to fetch again within this time after its last response. */
const expectedRefetchMs = 5_000

/**
 * Whether a consumer is likely to read the partition soon. `parkedFetches` is the number of
 * consumer fetches waiting for records, and `unreadMs` is the time since the last consumer fetch.
 */
export function expectsConsumers(parkedFetches: number, unreadMs: number): boolean {
  return parkedFetches > 0 || unreadMs < expectedRefetchMs
}
