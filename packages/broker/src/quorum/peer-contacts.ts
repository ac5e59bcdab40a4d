// Tells a lost machine from a process that has ended. The kernel closes the connections of the
// latter, which is the only sign if its address vanishes with it, as that of a container does.

/** A packet that was sent before its sender's exit can arrive this long after the close, in ms. */
const reorderMs = 1_000

/** Times are monotonic. */
export class PeerContacts {
  readonly #byBroker = new Map<number, { heardMs: number; closedMs: number }>()

  /** Call for each Raft packet. */
  heard(brokerId: number, nowMs: number): void {
    const known = this.#byBroker.get(brokerId)
    if (known !== undefined) known.heardMs = nowMs
    else this.#byBroker.set(brokerId, { heardMs: nowMs, closedMs: Number.NEGATIVE_INFINITY })
  }

  closed(brokerId: number, nowMs: number): void {
    const known = this.#byBroker.get(brokerId)
    if (known !== undefined) known.closedMs = nowMs
    else this.#byBroker.set(brokerId, { heardMs: Number.NEGATIVE_INFINITY, closedMs: nowMs })
  }

  /** Whether the connection has outlasted the broker's last packet. False if that is unknown. */
  isLeftOpen(brokerId: number): boolean {
    const known = this.#byBroker.get(brokerId)
    return known !== undefined && known.closedMs + reorderMs < known.heardMs
  }

  forget(brokerId: number): void {
    this.#byBroker.delete(brokerId)
  }
}
