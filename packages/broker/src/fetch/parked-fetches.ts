// The follower fetches that are parked on this broker, waiting for data. A follower has only one
// fetch in flight at a time. If meanwhile the follower is assigned more partitions, or one of its
// partitions becomes ready to fetch again, it requests an immediate response so that its next fetch
// can include those partitions.

export class ParkedFetches {
  /** The callbacks that end the waiting fetches, by the follower's broker id. */
  readonly #parked = new Map<number, Set<() => void>>()

  /**
   * Registers `release`, to be called when the follower requests an immediate response. Returns a
   * function that unregisters the callback.
   */
  park(replicaId: number, release: () => void): () => void {
    let parked = this.#parked.get(replicaId)
    if (parked === undefined) {
      parked = new Set()
      this.#parked.set(replicaId, parked)
    }
    parked.add(release)
    return () => parked.delete(release)
  }

  /** Makes all waiting fetches of this follower respond now, with the data that is available. */
  release(replicaId: number): void {
    for (const release of [...(this.#parked.get(replicaId) ?? [])]) release()
  }
}
