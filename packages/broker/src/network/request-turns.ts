// Limits the time spent on client requests per event loop iteration (a turn). A chunk of a few KiB
// can hold thousands of requests that take milliseconds each; handling them in one go would starve
// heartbeats, followers and other clients.

import { type Clock, NextTurn } from '@klamm/base/env'
import { clientTimeSliceMs } from '../limits.ts'

/**
 * The broker deducts 1 ms from a request's measured processing time for every 100 KiB of request
 * size. Only the rest counts toward `clientTimeSliceMs`. This is safe because a large request takes
 * time to arrive, and the broker serves other connections meanwhile. Appending records takes far
 * less than 1 ms per 100 KiB, so producers do not use up the time slice.
 */
const bytesPerUncountedMs = 100 * 1024

/**
 * The broker adds up the time spent on client requests, and a callback resets the total in the next
 * event loop iteration. That callback is scheduled only once the total reaches this many ms. This
 * avoids scheduling a callback in every iteration under light load.
 */
const countedMs = 1

/**
 * Shares the event loop among all client connections. Client requests may run for a total of
 * `clientTimeSliceMs` in each event loop iteration. Until that limit is reached, each request
 * starts as soon as it arrives. After that, connections with more requests wait in a queue. Later
 * iterations serve the queue round-robin, one request at a time. Every connection makes progress,
 * and the busiest connection waits longest.
 *
 * Only the synchronous part of a handler counts toward the limit. Encoding the response does not
 * count, although it can take as long as the handler. For a large request, part of the handler's
 * time does not count either (see `bytesPerUncountedMs`).
 *
 * Invariant: while the queue is not empty, a callback is scheduled for the next iteration.
 */
export class RequestTurns {
  readonly #nextTurn: NextTurn
  /**
   * The connections that are waiting to start a request, in arrival order. Each is represented by
   * the callback that it passed to `mayBegin`.
   */
  readonly #queue = new Set<() => void>()
  /**
   * The `resume` callback of the connection that has just left the queue. The next call to
   * `mayBegin` with this callback returns true.
   */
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

  /**
   * Adds a request's processing time to the total for this event loop iteration, minus an allowance
   * that grows with the size of the request.
   */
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
