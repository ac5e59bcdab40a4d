// Limits the time spent on client requests per event loop iteration (a turn). A chunk of a few KiB
// can hold thousands of requests that take milliseconds each; handling them in one go would starve
// heartbeats, followers and other clients.

import { type Clock, NextTurn } from '@klamm/base/env'
import { clientTimeSliceMs } from '../limits.ts'

/**
 * Large requests get some free processing time, which does not count toward `clientTimeSliceMs`. A
 * request gets 1 ms for each multiple of this size. This is safe because a large request takes time
 * to arrive, and the broker serves other connections meanwhile. Appending records needs far less
 * than the free time, so producers do not use up the time slice.
 */
const bytesPerUncountedMs = 100 * 1024

/**
 * The minimum time spent on client requests, in ms, that triggers a reset of `#workedMs` in the
 * next event loop iteration. Each reset needs a scheduled callback, so smaller amounts are left to
 * accumulate.
 */
const countedMs = 1

/**
 * Shares the event loop among all client connections. In each event loop iteration, client requests
 * may run for `clientTimeSliceMs`. Under ordinary load, they start as they arrive. Once the time is
 * used up, connections that have more requests must wait in a queue. Later iterations serve the
 * queue round-robin, one request at a time. Every connection makes progress, and the busiest
 * connection waits longest.
 *
 * Only the synchronous part of a handler is timed. Encoding the response is not timed, although it
 * can take as long as the handler. Large requests get some extra time (see `bytesPerUncountedMs`).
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
   * Identifies the connection that has just been taken from the queue, by its callback. That
   * connection's next call to `mayBegin` returns true.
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
