// Bounds the memory held by responses that clients have not yet read. Fetches return less data as
// slow readers use up this memory, and no data when memory use is far over the limit.

import { assert } from '@klamm/base'
import type { Clock } from '@klamm/base/env'

/**
 * The estimated memory that one fetch needs. When memory is freed, the broker wakes one waiting
 * fetch for each such amount that is available, instead of waking all fetches at once.
 */
const bytesPerWaiter = 1024 * 1024

/**
 * Tracks how much memory unsent responses use, and limits fetches accordingly. The total includes:
 * - data in a stream whose `write` returned false
 * - responses that are queued behind an earlier response
 * - records that were read from the log in this event loop iteration
 *
 * If `write` returns true, the data is not counted, because the stream will not report when that
 * data has been sent.
 *
 * The total determines how much a fetch returns:
 * - Below `limitBytes`, a fetch may use the remaining memory, and returns at least one batch.
 * - Between `limitBytes` and twice that, a fetch returns only one batch, so that consumers still
 *   make progress (KIP-74). A few clients that stop reading could slow down all consumers in this
 *   way, so `BrokerListener` disconnects such clients.
 * - At twice `limitBytes` or more, a fetch reads nothing and waits. Fetched data therefore never
 *   exceeds twice the limit plus one batch.
 *
 * This class limits only fetches. For other APIs, `Connection` stops processing a client's requests
 * once a few responses are queued, and continues when the client has read those responses.
 */
export class ResponseMemory {
  #limitBytes: number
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

  /** Whether unsent responses have reached the memory limit. */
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
   * Counts the bytes that a fetch has just read from the log as memory in use. They are counted
   * here only until the next event loop iteration. By then the response is queued on a connection,
   * and the connection has reported its size through `changed`.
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

  /** Gives up `bytes` of the most that responses may use, which is twice the limit. */
  giveUp(bytes: number): void {
    this.#limitBytes -= bytes / 2
    assert(this.#limitBytes > 0, 'the response memory limit must be positive')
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
