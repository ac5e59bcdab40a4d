// The request memory shared by a broker's client connections (Kafka's queued.max.request.bytes).
// When it is exhausted, connections with large requests are paused and queued. A connection that
// holds memory without making progress while others wait is closed.

import { assert } from '@klamm/base'
import type { Clock, Timer } from '@klamm/base/env'
import { freeRequestBytesPerConnection, preallocatedRequestBytes } from '../limits.ts'

/** A connection that uses request memory. */
export interface RequestHolder {
  /** Resumes reading. */
  resumeReading(): void
  /** Closes the connection. Its request memory must be released before this method returns. */
  evict(reason: string): void
}

/** The memory that one connection holds. Only RequestMemory may change the fields. */
export interface RequestClaim {
  readonly holder: RequestHolder
  /** Bytes received for a partial frame. */
  receivingBytes: number
  /** Bytes of requests being processed. */
  inProgressBytes: number
  /** When bytes of a large partial frame last arrived. */
  lastBytesMs: number
  /** Size of the partial frame if its buffer was preallocated, otherwise 0. */
  preallocatedBytes: number
}

interface Turn {
  readonly claim: RequestClaim
  /** Bytes received since the last check for slow senders. */
  bytes: number
  checks: number
  /**
   * Whether the connection has received the whole frame for which it may exceed the request memory
   * limit. Only one connection at a time has that permission. The permission passes to the next
   * queued connection once this flag is set and the broker finishes any request of this connection.
   */
  isComplete: boolean
}

export interface RequestMemoryOptions {
  readonly limitBytes: number
  readonly clock: Clock
}

/**
 * While connections are waiting for request memory, the broker checks at this interval, in ms, for
 * clients that hold memory but send their requests too slowly.
 */
const checkMs = 2_000

/**
 * While request memory is exhausted, one connection may exceed the limit to finish its frame. That
 * connection is closed if it receives fewer than this many bytes per `checkMs` (256 KiB/s).
 */
const minTurnBytes = 512 * 1024

/**
 * The maximum number of check intervals (`checkMs`) for which a connection may exceed the request
 * memory limit. This allows 30 s for one request and its response.
 */
const maxTurnChecks = 15

/**
 * A connection whose large partial frame makes no progress for this many ms is closed if other
 * connections are waiting for memory.
 */
const stalledMs = 10_000

/**
 * Limits the memory that client requests use. It counts the bytes actually received, not the frame
 * lengths that clients announce. So thousands of connections that announce 50 MiB and send one byte
 * per second hold only a few bytes each.
 *
 * When the memory is exhausted, connections are paused and queued, first come, first served. A
 * connection that holds at most `freeRequestBytesPerConnection` is exempt, so ordinary requests
 * never queue behind large ones.
 *
 * Liveness: requests in progress finish or time out, but partial frames could fill the memory and
 * cause a deadlock. So the first queued connection with a partial frame gets a "turn": it may
 * exceed the limit to finish that frame. The turn ends once the frame is complete and the broker
 * has finished any one request of that connection.
 *
 * Invariant: memory use is at most the sum of:
 * - `limitBytes`;
 * - one frame, for the connection that has the turn;
 * - a few MiB of preallocated buffers (see `reserveBuffer`);
 * - for each connection, `freeRequestBytesPerConnection` and one stream chunk, which has already
 *   arrived when the connection is paused.
 *
 * Slow senders are disconnected in three cases:
 * - A connection is closed if its turn lasts more than 30 s, or if its client sends less than
 *   256 KiB/s during the turn.
 * - If that connection's frame was incomplete, other slow senders probably hold memory too, and
 *   giving hundreds of them a turn each would take minutes. So the connections with the oldest
 *   large partial frames are closed, until such frames hold at most half of the memory.
 * - While any connection is queued, a connection that is not queued is closed if its large partial
 *   frame has made no progress for 10 s.
 */
export class RequestMemory {
  readonly #limitBytes: number
  /**
   * Paused connections resume only when memory use falls to this level, so that they are not woken
   * after every response.
   */
  readonly #lowBytes: number
  readonly #clock: Clock
  /** The queue of paused connections, in arrival order. */
  readonly #queue = new Set<RequestClaim>()
  /** The connections whose partial frame exceeds `freeRequestBytesPerConnection`, oldest first. */
  readonly #large = new Set<RequestClaim>()
  #largeBytes = 0
  #preallocatedBytes = 0
  #takenBytes = 0
  #isExhausted = false
  #turn: Turn | undefined
  #timer: Timer | undefined

  constructor({ limitBytes, clock }: RequestMemoryOptions) {
    assert(limitBytes > 0, 'the request memory limit must be positive')
    this.#limitBytes = limitBytes
    this.#lowBytes = limitBytes - Math.floor(limitBytes / 8)
    this.#clock = clock
  }

  get takenBytes(): number {
    return this.#takenBytes
  }

  /** Number of connections paused because the memory is exhausted. */
  get waiters(): number {
    return this.#queue.size
  }

  claim(holder: RequestHolder): RequestClaim {
    return { holder, receivingBytes: 0, inProgressBytes: 0, lastBytesMs: 0, preallocatedBytes: 0 }
  }

  /** Updates the bytes that the connection holds. */
  setHeldBytes(claim: RequestClaim, receivingBytes: number, inProgressBytes: number): void {
    const received = receivingBytes - claim.receivingBytes
    const begun = inProgressBytes - claim.inProgressBytes
    if (received === 0 && begun === 0) return
    this.#trackLargeFrame(claim, receivingBytes)
    claim.receivingBytes = receivingBytes
    claim.inProgressBytes = inProgressBytes
    this.#takenBytes += received + begun
    this.#noteTurn(claim, received, begun)
    if (this.#takenBytes >= this.#limitBytes) this.#isExhausted = true
    else if (this.#isExhausted && this.#takenBytes <= this.#lowBytes) this.#resumeAll()
  }

  /**
   * Whether the connection may read from its socket now. If not, the connection is queued, and its
   * `resumeReading` is called once it may read again.
   */
  mayRead(claim: RequestClaim): boolean {
    const turn = this.#turn
    if (turn?.claim === claim) return !turn.isComplete
    const heldBytes = claim.receivingBytes + claim.inProgressBytes
    if (!this.#isExhausted || heldBytes <= freeRequestBytesPerConnection) {
      this.#queue.delete(claim)
      return true
    }
    this.#queue.add(claim)
    this.#giveTurn()
    this.#scheduleCheck()
    return this.#turn?.claim === claim
  }

  /**
   * Reserves memory to preallocate a buffer for the whole frame, until `releaseBuffer` is called.
   * If this returns false, the frame is read in chunks that are joined afterwards. A client could
   * use up all reservations by announcing large frames and never sending them. That does little
   * harm: other clients' requests are then read in chunks, which is only a little slower.
   */
  reserveBuffer(claim: RequestClaim, frameBytes: number): boolean {
    if (claim.preallocatedBytes > 0) return true
    const { each, all } = preallocatedRequestBytes
    if (this.#isExhausted || frameBytes > Math.min(each, all - this.#preallocatedBytes))
      return false
    claim.preallocatedBytes = frameBytes
    this.#preallocatedBytes += frameBytes
    return true
  }

  /**
   * Releases the memory that `reserveBuffer` reserved, once the frame is complete or its buffer is
   * no longer referenced.
   */
  releaseBuffer(claim: RequestClaim): void {
    this.#preallocatedBytes -= claim.preallocatedBytes
    claim.preallocatedBytes = 0
  }

  /** Dequeues a connection that has paused for a reason other than a lack of request memory. */
  leave(claim: RequestClaim): void {
    this.#queue.delete(claim)
    const turn = this.#turn
    // Only one connection at a time may exceed the request memory limit. If this connection has
    // that permission and has received its whole frame, it keeps the permission until the broker
    // has finished one of its requests. Otherwise many connections in turn could each add a whole
    // frame beyond the limit.
    if (turn?.claim !== claim || turn.isComplete) return
    this.#turn = undefined
    this.#giveTurn()
  }

  /**
   * Releases the memory of a closed connection's partial frame. The connection must still report
   * its in-flight requests through `setHeldBytes`.
   */
  end(claim: RequestClaim): void {
    this.leave(claim)
    this.setHeldBytes(claim, 0, claim.inProgressBytes)
  }

  #trackLargeFrame(claim: RequestClaim, receivingBytes: number): void {
    const before = this.#large.has(claim) ? claim.receivingBytes : 0
    if (receivingBytes <= freeRequestBytesPerConnection) {
      if (before > 0) this.#large.delete(claim)
      this.#largeBytes -= before
      return
    }
    this.#large.add(claim)
    this.#largeBytes += receivingBytes - before
    if (receivingBytes > claim.receivingBytes) claim.lastBytesMs = this.#clock.monotonicMs()
  }

  #noteTurn(claim: RequestClaim, received: number, begun: number): void {
    const turn = this.#turn
    if (turn?.claim !== claim) return
    if (received > 0) turn.bytes += received
    if (begun > 0) turn.isComplete = true
    if (!turn.isComplete || begun >= 0) return
    this.#turn = undefined
    this.#giveTurn()
  }

  #giveTurn(): void {
    if (this.#turn !== undefined || !this.#isExhausted) return
    for (const claim of this.#queue) {
      // Skip a connection without a partial frame: it is only waiting for its own responses.
      if (claim.receivingBytes === 0) continue
      this.#queue.delete(claim)
      this.#turn = { claim, bytes: 0, checks: 0, isComplete: false }
      claim.holder.resumeReading()
      return
    }
  }

  /** Memory is available again: resumes all queued connections. */
  #resumeAll(): void {
    this.#isExhausted = false
    const waiting = [...this.#queue]
    // Also resume the one connection that was allowed to exceed the request memory limit. That
    // permission covers only one frame, so `mayRead` may have paused the connection after the
    // frame, without adding it to `#queue`.
    if (this.#turn !== undefined) waiting.unshift(this.#turn.claim)
    this.#turn = undefined
    this.#queue.clear()
    for (const { holder } of waiting) holder.resumeReading()
  }

  #scheduleCheck(): void {
    this.#timer ??= this.#clock.setTimer(checkMs, () => {
      this.#timer = undefined
      this.#check()
      if (this.#queue.size > 0) this.#scheduleCheck()
    })
  }

  /** Closes slow senders that keep other connections waiting. */
  #check(): void {
    const nowMs = this.#clock.monotonicMs()
    const turn = this.#turn
    if (turn !== undefined) {
      turn.checks += 1
      const isSlow = !turn.isComplete && turn.bytes < minTurnBytes
      turn.bytes = 0
      if (isSlow || turn.checks >= maxTurnChecks) this.#evictSlowSenders(turn)
    }
    if (this.#queue.size === 0) return
    for (const claim of this.#large) {
      if (this.#queue.has(claim) || this.#turn?.claim === claim) continue
      if (nowMs - claim.lastBytesMs < stalledMs) continue
      claim.holder.evict('large request stalled while the broker is out of request memory')
    }
  }

  #evictSlowSenders({ claim: slow, isComplete }: Turn): void {
    slow.holder.evict('large request arrived too slowly while the broker is out of request memory')
    if (isComplete) return
    for (const claim of this.#large) {
      if (this.#largeBytes <= this.#limitBytes / 2) return
      if (claim === this.#turn?.claim) continue
      claim.holder.evict('incomplete large request evicted to free request memory')
    }
  }
}
