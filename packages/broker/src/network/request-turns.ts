// Limits the time spent on client requests per event loop iteration (a turn). A chunk of a few KiB
// can hold thousands of requests that take milliseconds each; handling them in one go would starve
// heartbeats, followers and other clients.

import { type Clock, NextTurn } from '@klamm/base/env'
import { clientTimeSliceMs } from '../limits.ts'

/**
 * Client requests may use only `clientTimeSliceMs` of processing time per event loop iteration. For
 * every this many bytes in a request, 1 ms of its processing time is not counted. This discount is
 * safe because a large request takes time to arrive, and other connections are served meanwhile.
 * Appending records takes far less time than the discount, so producers never reach the limit.
 */
const bytesPerUncountedMs = 100 * 1024

/**
 * `#workedMs` adds up the time spent on client requests. Once it reaches this many ms, a callback
 * is scheduled that resets it to 0 in the next event loop iteration. A smaller total is not reset
 * and carries over to later iterations.
 */
const countedMs = 1

/**
 * Shared by all client connections. Under ordinary load, requests start as they arrive. Once the
 * time limit of an event loop iteration is used up, connections with further requests are queued,
 * and later iterations serve them round-robin, one request at a time. Every connection makes
 * progress, and the busiest connection waits longest.
 *
 * Only the synchronous part of a handler counts toward the limit, minus an allowance that depends
 * on the request size (see `bytesPerUncountedMs`). Encoding the response is not counted, although
 * it can take as long as the handler.
 *
 * Invariant: while the queue is not empty, a callback is scheduled for the next iteration.
 */
export class RequestTurns {
  readonly #nextTurn: NextTurn
  /** Resume callbacks of the queued connections, in arrival order. */
  readonly #queue = new Set<() => void>()
  /** The resume callback of the connection that may start one request now. */
  #permitted: (() => void) | undefined
  #workedMs = 0

  constructor(clock: Clock) {
    this.#nextTurn = new NextTurn(clock, () => this.#turn())
  }

  /**
   * Whether the connection may start another request. If not, `resume` is called in a later event
   * loop iteration, and `resume` must then call this method again. Each callback is queued at most
   * once.
   */
  mayBegin(resume: () => void): boolean {
    if (this.#permitted === resume) {
      this.#permitted = undefined
      return true
    }
    if (this.#queue.size === 0 && !this.#isTimeUsedUp) return true
    this.#queue.add(resume)
    return false
  }

  /** Counts the event loop time that a request of `requestBytes` used. */
  worked(requestBytes: number, durationMs: number): void {
    this.#workedMs += Math.max(0, durationMs - requestBytes / bytesPerUncountedMs)
    if (this.#workedMs >= countedMs) this.#nextTurn.schedule()
  }

  get #isTimeUsedUp(): boolean {
    return this.#workedMs >= clientTimeSliceMs
  }

  #turn(): void {
    this.#workedMs = 0
    // A connection with more requests rejoins the end of the queue, so this loop reaches that
    // connection again.
    for (const resume of this.#queue) {
      if (this.#isTimeUsedUp) break
      this.#queue.delete(resume)
      this.#permitted = resume
      resume()
      this.#permitted = undefined
    }
    if (this.#queue.size > 0) this.#nextTurn.schedule()
  }
}
