// One end of a simulated connection. As with TCP, bytes arrive in order or the connection closes.
// Latency, packet loss or a blocked network link stalls the stream. If the link stays blocked for
// too long, the connection breaks.

import { Buffer } from 'node:buffer'
import { concatBytes, present, totalBytes } from '@klamm/base'
import { type ByteStream, lendChunk, NetworkError, type StreamHandlers } from '@klamm/base/env'
import type { Gate } from './gate.ts'
import type { Link, Plane } from './links.ts'
import type { Scheduler } from './scheduler.ts'
import type { Trace } from './trace.ts'

/**
 * Backpressure limits for the bytes that were written but that the peer has not read yet. `write`
 * returns false at the high mark, and `onDrain` is called once the amount falls below the low mark.
 */
const highMarkBytes = 1 << 20
const lowMarkBytes = 1 << 18

/** A simulated TCP segment: data, an orderly close (FIN) or a reset (RST). */
type Segment =
  | { readonly kind: 'data'; readonly sentMs: number; arrivesMs: number; parts: Uint8Array[] }
  | { readonly kind: 'end'; arrivesMs: number }
  | { readonly kind: 'reset'; arrivesMs: number }

interface Closing {
  readonly error: Error | undefined
}

export interface StreamEndOptions {
  readonly scheduler: Scheduler
  readonly trace: Trace
  /** The node that owns this end. */
  readonly node: string
  readonly otherNode: string
  readonly gate: Gate
  readonly plane: Plane
  readonly remoteAddress: string
  /** The link from this end to the other. */
  readonly link: Link
  /** Identifies the connection in the trace. */
  readonly connection: string
  /** If the link stays blocked longer than this, in ms, the sending end's connection breaks. */
  readonly stallLimitMs: number
  readonly onClosed: (stream: SimStream) => void
}

export class SimStream implements ByteStream {
  readonly remoteAddress: string
  readonly #options: StreamEndOptions
  #other: SimStream | undefined
  #handlers: StreamHandlers | undefined
  #isPaused = false
  /** `ending`: `end` was called, but data is still being sent. `closed`: the final state. */
  #state: 'open' | 'ending' | 'closed' = 'open'

  // Outgoing state.
  #inFlight: Segment[] = []
  #isArrivalScheduled = false
  #lastArrivalMs = 0
  #stalledSinceMs: number | undefined
  #queuedBytes = 0
  #mustDrain = false

  // Received data that has not been delivered yet.
  #inbox: Uint8Array[] = []
  /** Set when the peer has closed. This end closes once it has delivered all data. */
  #closing: Closing | undefined
  /** Set when this end has closed and `onClose` has not been called yet. */
  #unreportedClose: Closing | undefined
  #closeError: Error | undefined

  constructor(options: StreamEndOptions) {
    this.#options = options
    this.remoteAddress = options.remoteAddress
    this.#lastArrivalMs = options.scheduler.nowMs
  }

  /**
   * Joins the two ends of a connection. Data from `b` does not arrive before `readyMs`, the time at
   * which `a` becomes connected.
   */
  static join(a: SimStream, b: SimStream, readyMs: number): void {
    a.#other = b
    b.#other = a
    b.#lastArrivalMs = readyMs
  }

  get node(): string {
    return this.#options.node
  }

  get #peer(): SimStream {
    return present(this.#other, 'the stream has no other end: join() was not called')
  }

  get otherNode(): string {
    return this.#options.otherNode
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  handle(handlers: StreamHandlers): void {
    this.#handlers = handlers
    if (this.#state === 'closed') this.#unreportedClose = { error: this.#closeError }
    this.#deliverSoon()
  }

  write(chunks: readonly Uint8Array[]): boolean {
    if (this.#state !== 'open' || !this.#options.gate.isAlive) return false
    const bytes = totalBytes(chunks)
    if (bytes > 0) {
      this.#queuedBytes += bytes
      this.#sendData(Buffer.concat(chunks, bytes))
    }
    if (this.#queuedBytes < highMarkBytes) return true
    this.#mustDrain = true
    return false
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#deliverSoon()
  }

  end(): void {
    if (this.#state !== 'open' || !this.#options.gate.isAlive) return
    this.#state = 'ending'
    // Discard unread data, and count it as consumed so that the peer does not wait for it.
    for (const chunk of this.#inbox.splice(0)) this.#peer.#consumed(chunk.length)
    this.#send({ kind: 'end', arrivesMs: 0 })
    this.#deliverSoon()
  }

  destroy(error?: Error): void {
    if (this.#state === 'closed' || !this.#options.gate.isAlive) return
    this.#send({ kind: 'reset', arrivesMs: 0 })
    this.#close(error)
  }

  /** The number of simulated TCP segments that this end has sent and that have not arrived yet. */
  get segmentsInFlight(): number {
    return this.#inFlight.length
  }

  /**
   * Handles the death of this end's process. The first `keepSegments` in-flight TCP segments may
   * still arrive. The peer receives a reset after `noticeMs`.
   */
  processDied(keepSegments: number, noticeMs: number): void {
    if (this.#state === 'closed') return
    this.#inFlight.length = Math.min(this.#inFlight.length, keepSegments)
    const noticedAtMs = this.#options.scheduler.nowMs + noticeMs
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, noticedAtMs)
    this.#send({ kind: 'reset', arrivesMs: 0 })
    this.#close(undefined)
  }

  /** Breaks the connection. This end notices after `noticeMs`. */
  break(reason: string, noticeMs: number): void {
    this.#options.scheduler.after(noticeMs, () => {
      if (this.#state !== 'closed') this.#close(new NetworkError('closed', reason))
    })
  }

  #sendData(bytes: Uint8Array): void {
    const nowMs = this.#options.scheduler.nowMs
    const last = this.#inFlight.at(-1)
    // Writes at the same instant are coalesced, as they would be in a socket buffer.
    if (last?.kind === 'data' && last.sentMs === nowMs) {
      last.parts.push(bytes)
      last.arrivesMs += this.#options.link.transferMs(bytes.length)
      this.#lastArrivalMs = last.arrivesMs
      return
    }
    this.#send({ kind: 'data', sentMs: nowMs, arrivesMs: 0, parts: [bytes] })
  }

  #send(segment: Segment): void {
    const { scheduler, link } = this.#options
    // Preserve order: a TCP segment arrives only after the previous one has fully arrived.
    segment.arrivesMs = Math.max(this.#lastArrivalMs, scheduler.nowMs + link.delayMs())
    if (segment.kind === 'data') segment.arrivesMs += link.transferMs(totalBytes(segment.parts))
    this.#lastArrivalMs = segment.arrivesMs
    this.#inFlight.push(segment)
    this.#scheduleNextArrival()
  }

  #scheduleNextArrival(): void {
    const first = this.#inFlight[0]
    if (this.#isArrivalScheduled || first === undefined) return
    this.#isArrivalScheduled = true
    this.#options.scheduler.at(first.arrivesMs, () => {
      this.#isArrivalScheduled = false
      this.#arrive()
    })
  }

  /**
   * Delivers every TCP segment whose arrival time has come. If the network link is blocked or
   * stalled, delivery waits until the link reopens.
   */
  #arrive(): void {
    const { link, plane, scheduler } = this.#options
    if (this.#inFlight.length === 0) return
    if (!link.isOpen(plane)) {
      this.#stall()
      return
    }
    this.#stalledSinceMs = undefined
    if (this.#inFlight[0]?.kind === 'data' && link.resets()) {
      this.#breakBoth('the connection was reset')
      return
    }
    for (;;) {
      const segment = this.#inFlight[0]
      if (segment === undefined || segment.arrivesMs > scheduler.nowMs) break
      this.#inFlight.shift()
      this.#peer.#receive(segment, link)
    }
    this.#scheduleNextArrival()
  }

  #stall(): void {
    const { link, plane, scheduler, stallLimitMs } = this.#options
    this.#isArrivalScheduled = true
    link.whenOpen(plane, () => {
      this.#isArrivalScheduled = false
      this.#arrive()
    })
    if (this.#stalledSinceMs !== undefined) return
    this.#stalledSinceMs = scheduler.nowMs
    this.#breakAfter(stallLimitMs, scheduler.nowMs)
  }

  /**
   * Breaks the connection if it is still stalled after `delayMs` (no data has been delivered since
   * `sinceMs`) and the network link is blocked. If the link is only delaying traffic (see
   * `Link.clog`), checks again after another `delayMs`.
   */
  #breakAfter(delayMs: number, sinceMs: number): void {
    const { link, plane, scheduler } = this.#options
    scheduler.after(delayMs, () => {
      if (this.#stalledSinceMs !== sinceMs || this.#state === 'closed') return
      if (!link.isBlocked(plane)) {
        this.#breakAfter(delayMs, sinceMs)
        return
      }
      // Drop the undelivered segments and queue a reset. The link is still blocked, so the peer
      // will not see the reset until the link reopens.
      this.#inFlight = []
      this.#send({ kind: 'reset', arrivesMs: 0 })
      this.#close(new NetworkError('closed', 'connection timed out: the link is blocked'))
    })
  }

  #breakBoth(reason: string): void {
    this.#inFlight = []
    this.break(reason, 0)
    this.#peer.break(reason, 0)
  }

  #receive(segment: Segment, link: Link): void {
    if (this.#state === 'closed') {
      // This side of the connection is closed, so it never acknowledges the data. The sender
      // therefore gets a timeout, unless the sender closes its own side first.
      const { stallLimitMs } = this.#options
      if (segment.kind === 'data')
        this.#peer.break('connection timed out: the peer is closed', stallLimitMs)
      return
    }
    this.#record(segment)
    if (segment.kind === 'reset') {
      // Unlike an orderly close, a reset discards unread data.
      this.#inbox = []
      this.#closing = { error: new NetworkError('closed', 'connection reset by peer') }
    } else if (segment.kind === 'end') {
      this.#closing ??= { error: undefined }
    } else if (this.#state === 'ending') {
      for (const part of segment.parts) this.#peer.#consumed(part.length)
    } else {
      this.#inbox.push(...split(segment.parts, link))
    }
    this.#options.gate.enter(() => this.#deliver())
  }

  #record(segment: Segment): void {
    const { trace, scheduler, node, connection } = this.#options
    if (segment.kind === 'data') trace.data(scheduler.nowMs, node, connection, segment.parts)
    else trace.event(scheduler.nowMs, node, segment.kind, connection)
  }

  #deliverSoon(): void {
    this.#options.gate.after(0, () => this.#deliver())
  }

  #deliver(): void {
    const handlers = this.#handlers
    if (handlers === undefined) return
    while (this.#state === 'open' && !this.#isPaused) {
      const chunk = this.#inbox.shift()
      if (chunk === undefined) break
      this.#peer.#consumed(chunk.length)
      const { buffers } = handlers
      lendChunk(handlers, buffers ? concatBytes([chunk], buffers.allocate(chunk.length)) : chunk)
    }
    const closing = this.#closing
    if (this.#state !== 'closed' && closing !== undefined && this.#inbox.length === 0) {
      // Respond to an orderly close with an orderly close.
      if (closing.error === undefined && this.#state === 'open') {
        this.#send({ kind: 'end', arrivesMs: 0 })
      }
      this.#close(closing.error)
    }
    const unreportedClose = this.#unreportedClose
    if (unreportedClose === undefined) return
    this.#unreportedClose = undefined
    handlers.onClose(unreportedClose.error)
  }

  /** Records that the peer has consumed `bytes`. */
  #consumed(bytes: number): void {
    this.#queuedBytes -= bytes
    if (!this.#mustDrain || this.#queuedBytes >= lowMarkBytes) return
    this.#mustDrain = false
    this.#options.gate.after(0, () => {
      if (this.#state === 'open') this.#handlers?.onDrain?.()
    })
  }

  #close(error: Error | undefined): void {
    this.#state = 'closed'
    this.#inbox = []
    this.#closeError = error
    this.#unreportedClose = { error }
    this.#options.onClosed(this)
    this.#deliverSoon()
  }
}

function split(parts: readonly Uint8Array[], link: Link): readonly Uint8Array[] {
  const first = parts[0]
  const cutAt = first === undefined ? 0 : link.splitAt(first.length)
  if (first === undefined || cutAt === 0) return parts
  return [first.subarray(0, cutAt), first.subarray(cutAt), ...parts.slice(1)]
}
