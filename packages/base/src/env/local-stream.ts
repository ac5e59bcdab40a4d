// One end of an in-memory connection whose two ends run in the same event loop. See
// local-network.ts.

import { present } from '../assert.ts'
import { concatBytes, totalBytes } from '../bytes.ts'
import type { Clock } from './clock.ts'
import { NetworkError } from './errors.ts'
import { lendChunk } from './lend-chunk.ts'
import type { ByteStream, StreamHandlers } from './network.ts'
import { NextTurn } from './next-turn.ts'

/**
 * `write` returns false once the unread bytes reach the high-water mark. `onDrain` is called when
 * they fall below the low-water mark.
 */
const highMarkBytes = 1 << 20
const lowMarkBytes = 1 << 18

interface Closing {
  readonly error: Error | undefined
}

export class LocalStream implements ByteStream {
  readonly remoteAddress: string
  readonly #nextTurn: NextTurn
  #other: LocalStream | undefined
  #handlers: StreamHandlers | undefined
  #isPaused = false
  /** `ending`: `end` was called, so incoming data is discarded. `closed`: the final state. */
  #state: 'open' | 'ending' | 'closed' = 'open'
  #inbox: Uint8Array[] = []
  /** Bytes written but not yet delivered at the other end. */
  #queuedBytes = 0
  #mustDrain = false
  #drains = false
  /**
   * Set when the other end has closed. This end closes once it has delivered all the data it has
   * received.
   */
  #closing: Closing | undefined
  /** Set when this end has closed and `onClose` has not been called yet. */
  #unreportedClose: Closing | undefined

  private constructor(clock: Clock, remoteAddress: string) {
    this.#nextTurn = new NextTurn(clock, () => this.#deliverQueued())
    this.remoteAddress = remoteAddress
  }

  /**
   * Creates both ends of a connection. `near` is the connecting end, and its remote address is
   * `address`. `far` is the accepting end, and its remote address is `connector`.
   */
  static pair(
    clock: Clock,
    address: string,
    connector: string,
  ): { readonly near: LocalStream; readonly far: LocalStream } {
    const near = new LocalStream(clock, address)
    const far = new LocalStream(clock, connector)
    near.#other = far
    far.#other = near
    return { near, far }
  }

  get queuedBytes(): number {
    return this.#queuedBytes
  }

  handle(handlers: StreamHandlers): void {
    this.#handlers = handlers
    this.#nextTurn.schedule()
  }

  write(chunks: readonly Uint8Array[]): boolean {
    if (this.#state !== 'open') return false
    const bytes = totalBytes(chunks)
    if (bytes > 0) {
      this.#queuedBytes += bytes
      // Copy, because the receiver may modify the chunk.
      const peer = this.#peer
      peer.#receive(concatBytes(chunks, peer.#handlers?.buffers?.allocate(bytes)))
    }
    if (this.#queuedBytes < highMarkBytes) return true
    this.#mustDrain = true
    return false
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#nextTurn.schedule()
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ending'
    this.#discardInbox()
    this.#peer.#closedByPeer(undefined)
    this.#nextTurn.schedule()
  }

  destroy(error?: Error): void {
    if (this.#state === 'closed') return
    this.#discardInbox()
    this.#peer.#closedByPeer(new NetworkError('closed', 'connection reset by peer'))
    this.#close(error)
  }

  get #peer(): LocalStream {
    return present(this.#other, 'the local stream is not connected to its other end')
  }

  #receive(chunk: Uint8Array): void {
    if (this.#state !== 'open') {
      this.#peer.#consumed(chunk.length)
      return
    }
    this.#inbox.push(chunk)
    this.#nextTurn.schedule()
  }

  #closedByPeer(error: Error | undefined): void {
    if (this.#state === 'closed') return
    if (error !== undefined) this.#discardInbox()
    this.#closing ??= { error }
    this.#nextTurn.schedule()
  }

  /**
   * Delivers the queued chunks. Chunks that arrive meanwhile wait for the next event loop
   * iteration, so other streams do not starve.
   */
  #deliverQueued(): void {
    const handlers = this.#handlers
    if (handlers === undefined) return
    this.#deliver(handlers)
    if (this.#drains && this.#state === 'open') {
      this.#drains = false
      handlers.onDrain?.()
    }
    const closing = this.#closing
    if (this.#state !== 'closed' && closing !== undefined && this.#inbox.length === 0) {
      if (closing.error === undefined) this.#peer.#closedByPeer(undefined)
      this.#close(closing.error)
    }
    const unreportedClose = this.#unreportedClose
    if (unreportedClose === undefined) return
    this.#unreportedClose = undefined
    handlers.onClose(unreportedClose.error)
  }

  #deliver(handlers: StreamHandlers): void {
    for (let count = this.#inbox.length; count > 0; count--) {
      if (this.#state !== 'open' || this.#isPaused) return
      const chunk = this.#inbox.shift()
      if (chunk === undefined) return
      this.#peer.#consumed(chunk.length)
      lendChunk(handlers, chunk)
    }
    if (this.#inbox.length > 0) this.#nextTurn.schedule()
  }

  #discardInbox(): void {
    for (const chunk of this.#inbox.splice(0)) this.#peer.#consumed(chunk.length)
  }

  #consumed(bytes: number): void {
    this.#queuedBytes -= bytes
    if (!this.#mustDrain || this.#queuedBytes >= lowMarkBytes) return
    this.#mustDrain = false
    this.#drains = true
    this.#nextTurn.schedule()
  }

  #close(error: Error | undefined): void {
    this.#state = 'closed'
    this.#unreportedClose = { error }
    this.#nextTurn.schedule()
  }
}
