// Tracks the follower fetches that are waiting for data on this broker, so that they can be ended
// early.
//
// A follower has only one fetch in flight to a leader. Suppose that, during the wait, the follower
// is assigned a new partition or resumes a paused one. It cannot fetch that partition until the
// waiting fetch returns. So the follower sends a separate request that makes the waiting fetch
// respond now.

export class ParkedFetches {
  /** The callbacks that end the waiting fetches, by the follower's broker id. */
  readonly #parked = new Map<number, Set<() => void>>()

  /**
   * Registers a waiting fetch. `release` is called if the follower asks this broker to stop waiting
   * and respond. Returns a function that unregisters the fetch.
   */
  park(replicaId: number, release: () => void): () => void {
    const parked = this.#parked.getOrInsertComputed(replicaId, () => new Set())
    parked.add(release)
    return () => parked.delete(release)
  }

  /** Makes all waiting fetches of this follower respond now, with the data that is available. */
  release(replicaId: number): void {
    for (const release of [...(this.#parked.get(replicaId) ?? [])]) release()
  }
}
