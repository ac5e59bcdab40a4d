// Follower fetches waiting on this broker for data. A follower has one fetch in flight at a time.
// If it gains partitions meanwhile, or one becomes ready again, it asks for an immediate response
// so that it can send a fetch that includes them.

export class ParkedFetches {
  /** Release callbacks by follower id. */
  readonly #parked = new Map<number, Set<() => void>>()

  /** Calls `release` when the follower asks for its response. Returns a function to unregister. */
  park(replicaId: number, release: () => void): () => void {
    let parked = this.#parked.get(replicaId)
    if (parked === undefined) {
      parked = new Set()
      this.#parked.set(replicaId, parked)
    }
    parked.add(release)
    return () => parked.delete(release)
  }

  /** Completes all parked fetches of this follower with the data available. */
  release(replicaId: number): void {
    for (const release of [...(this.#parked.get(replicaId) ?? [])]) release()
  }
}
