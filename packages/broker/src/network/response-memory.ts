// Bounds the memory held by responses that clients have not yet read. Fetches return less data as
// slow readers use up this memory, and no data when memory use is far over the limit.

import { assert } from '@klamm/base'
import type { Clock } from '@klamm/base/env'

/** When memory becomes available, one waiting callback is called per this many free bytes. */
const bytesPerWaiter = 1024 * 1024

/**
 * Counts unsent response bytes and compares them with a limit, `limitBytes`. It counts the bytes in
 * a stream whose `write` returned false, those queued behind an earlier response, and those read
 * from the log in this event loop iteration. Bytes below a stream's high-water mark are not
 * counted, because a stream does not report when they are sent.
 *
 * How much a fetch returns depends on the count:
 * - Below the limit, a fetch may use the remaining memory, and returns at least one batch.
 * - At or above the limit, a fetch returns only one batch (KIP-74: consumers must make progress).
 *   This slows down all consumers until memory is freed, so BrokerListener disconnects the clients
 *   that have stopped reading their responses.
 * - At twice the limit, a fetch reads nothing and waits. Fetched data therefore never exceeds twice
 *   the limit plus one batch.
 *
 * Responses of other APIs are bounded per connection: after a few of them are queued, the client
 * must read them before any more of its requests are processed (see Connection).
 */
export class ResponseMemory {
  readonly #limitBytes: number
  readonly #clock: Clock
  #queuedBytes = 0
  #justReadBytes = 0
  readonly #waiting = new Set<() => void>()

  constructor(limitBytes: number, clock: Clock) {
    assert(limitBytes > 0, 'the response memory limit must be positive')
    this.#limitBytes = limitBytes
    this.#clock = clock
  }

  get takenBytes(): number {
    return this.#queuedBytes + this.#justReadBytes
  }

  /** Whether the responses that clients have not read yet use all of the allowed memory. */
  get isExhausted(): boolean {
    return this.takenBytes >= this.#limitBytes
  }

  /**
   * Bytes available for the next response. If 0, the response may hold one batch; if undefined, the
   * fetch must wait.
   */
  get availableBytes(): number | undefined {
    const { takenBytes } = this
    if (takenBytes >= 2 * this.#limitBytes) return undefined
    return Math.max(0, this.#limitBytes - takenBytes)
  }

  /**
   * Counts bytes that were just read from the log for a fetch response, until that response is
   * queued on the client's connection.
   */
  read(bytes: number): void {
    if (bytes === 0) return
    if (this.#justReadBytes === 0) {
      // By the next event loop iteration, the connections have reported these bytes through
      // `changed`, so they must no longer be counted here.
      this.#clock.setTimer(0, () => {
        this.#justReadBytes = 0
        this.#wake()
      })
    }
    this.#justReadBytes += bytes
  }

  /** Call after a change in the number of bytes queued on one connection. */
  changed(deltaBytes: number): void {
    this.#queuedBytes += deltaBytes
    assert(this.#queuedBytes >= 0, 'queued response bytes must not be negative')
    if (deltaBytes < 0) this.#wake()
  }

  /** Calls `run` once when memory may be available again. Returns a cancel function. */
  whenAvailable(run: () => void): () => void {
    // Wrapped so that the same callback can be registered twice.
    const waiting = (): void => run()
    this.#waiting.add(waiting)
    return () => this.#waiting.delete(waiting)
  }

  #wake(): void {
    if (this.#waiting.size === 0) return
    let freeBytes = 2 * this.#limitBytes - this.takenBytes
    for (const run of this.#waiting) {
      if (freeBytes <= 0) return
      freeBytes -= bytesPerWaiter
      this.#waiting.delete(run)
      run()
    }
  }
}
