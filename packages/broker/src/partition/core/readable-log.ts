// A partition as its readers see it.

/** The state of one partition's log on this broker, leader or follower (KIP-392). */
export interface ReadableLog {
  readonly isLeader: boolean
  readonly leaderEpoch: number
  readonly logStartOffset: number
  readonly lastStableOffset: number
  readonly highWatermark: number
  readonly logEndOffset: number
}

/** A consumer is expected to fetch again within this time after its last response. */
const consumerReturnsMs = 5_000

/**
 * Whether a partition is likely to be read soon. `unreadMs`: time since the last consumer fetch.
 */
export function expectsConsumers(parkedFetches: number, unreadMs: number): boolean {
  return parkedFetches > 0 || unreadMs < consumerReturnsMs
}
