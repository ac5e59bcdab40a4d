// Bounds the memory held by responses that clients have not yet read. Fetches return less data as
// slow readers use up this memory, and no data when memory use is far over the limit.

import { assert } from '@klamm/base'
import type { Clock } from '@klamm/base/env'

/**
 * When memory is freed, not all waiting fetches are woken at once. Each woken fetch is assumed to
 * need this many bytes.
 */
const bytesPerWaiter = 1024 * 1024

/**
 * Tracks how much memory unsent responses use, and limits fetches accordingly. It counts:
 * - data in a stream whose `write` returned false
 * - responses that are queued behind an earlier response
 * - records that were read from the log in this event loop iteration
 *
 * Data below a stream's high-water mark is not counted, because the stream does not report when it
 * has been sent.
 *
 * The total determines how much a fetch returns:
 * - Below `limitBytes`, a fetch may use the remaining memory, and returns at least one batch.
 * - From `limitBytes` on, a fetch returns only one batch, so that consumers still make progress
 *   (KIP-74). A few clients that stop reading could keep all consumers this slow, so
 *   `BrokerListener` disconnects such clients.
 * - From twice `limitBytes` on, a fetch reads nothing and waits. Fetched data therefore never
 *   exceeds twice the limit plus one batch.
 *
 * Other APIs are limited by `Connection` instead. Once a few responses are queued on a connection,
 * the broker processes no more of its requests until the client has read them.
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
   * The number of bytes that the next fetch may read. Even if this is 0, the fetch may return one
   * batch, so that its consumer makes progress. Undefined means that the fetch must wait.
   */
  get availableBytes(): number | undefined {
    const { takenBytes } = this
    if (takenBytes >= 2 * this.#limitBytes) return undefined
    return Math.max(0, this.#limitBytes - takenBytes)
  }

  /**
   * Adds bytes that a fetch has just read from the log to the memory in use. This covers the short
   * time until the response is queued on the client's connection, which then reports the bytes
   * itself.
   */
  read(bytes: number): void {
    if (bytes === 0) return
    if (this.#justReadBytes === 0) {
      // By the next event loop iteration, the responses are queued on their connections and are
      // included in `#queuedBytes`. Reset `#justReadBytes` then, so that they are not counted
      // twice.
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
