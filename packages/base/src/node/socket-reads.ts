// Reads from a socket directly into the receiver's buffer. By default Node allocates a buffer for
// every 64 KiB received, and joining those buffers copies all data again.

import { Buffer } from 'node:buffer'
import { type OnReadOpts, Socket } from 'node:net'
import { assert } from '../assert.ts'
import { pin, unpin } from '../buffers.ts'
import { lendChunk, type StreamHandlers } from '../env/index.ts'

/**
 * The read buffer used when `StreamHandlers.room` supplies none. All sockets of the thread share
 * this buffer, so idle sockets need no buffer of their own. Sharing is safe because Node reports
 * each read before it starts the next.
 */
const sharedBuffer = Buffer.allocUnsafeSlow(64 * 1024)
/**
 * A small buffer for the read that follows a direct read into the receiver's buffer. The next bytes
 * probably start a new message.
 *
 * The receiver can supply a buffer for a whole message, but only after it has seen the message's
 * header. Any bytes that we read together with the header must later be copied into the receiver's
 * buffer. A small read leaves few bytes to copy.
 */
const peekBuffer = sharedBuffer.subarray(0, 1024)

/**
 * Reads from one socket and delivers the data to a receiver. While delivery is paused, the socket
 * is still read until one chunk arrives, and that chunk is held back. This way a peer that
 * disconnects is still noticed, as with Node's streams.
 */
export class SocketReads {
  /** The `onread` option with which to create the socket. */
  readonly options: OnReadOpts = {
    buffer: () => this.#nextBuffer(),
    callback: (byteLength, room) => {
      assert(this.#held === undefined, 'the socket was read before the last chunk was delivered')
      const filled = room.subarray(0, byteLength)
      this.#wasDirectRead = room !== sharedBuffer && room !== peekBuffer
      const chunk = this.#wasDirectRead ? filled : this.#copyOf(filled)
      if (this.#isPaused) this.#held = chunk
      else this.#deliver(chunk)
      return this.#held === undefined
    },
  }
  /** While there is no receiver, incoming data is discarded. */
  receiver: StreamHandlers | undefined
  #socket: Socket | undefined
  /** Whether the last read went into the receiver's buffer. */
  #wasDirectRead = false
  #isPaused = true
  /** A chunk received while paused. The socket is not read while this field is set. */
  #held: Uint8Array | undefined
  /** The receiver's buffer, from when the kernel may write to it until its bytes are delivered. */
  #pinned: Uint8Array | undefined

  /** Attaches the socket that was created with `options`. Delivery starts paused. */
  attach(socket: Socket): void {
    this.#socket = socket
    socket.on('close', () => this.#unpin())
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    if (this.#held !== undefined) void Promise.resolve().then(this.#release)
  }

  /**
   * Moves the connection of an accepted socket, which must not have started reading, to a new
   * socket that uses `options`, and destroys the original. This needs a private API, because Node's
   * servers cannot create sockets with the `onread` option, and no public API moves a connection
   * (docs/internals/design/runtime.md#hot-paths). Returns undefined, and changes nothing, if this
   * Node version lacks the private API.
   */
  takeOver(accepted: Socket): Socket | undefined {
    const handle: unknown = Reflect.get(accepted, '_handle')
    if (typeof handle !== 'object' || handle === null || !('useUserBuffer' in handle)) {
      return undefined
    }
    const options: object = {
      handle,
      onread: this.options,
      writableHighWaterMark: accepted.writableHighWaterMark,
    }
    Reflect.set(accepted, '_handle', null)
    accepted.destroy()
    return new Socket(options)
  }

  #nextBuffer(): Uint8Array {
    // Do not read into the receiver's own buffer while a chunk that arrived during a pause is still
    // undelivered: that chunk may occupy the same memory.
    const isOpen = this.#held === undefined && this.#socket?.destroyed !== true
    const place = isOpen ? this.receiver?.room?.() : undefined
    if (place !== undefined && pin(place)) this.#pinned = place
    return place ?? (this.#wasDirectRead ? peekBuffer : sharedBuffer)
  }

  #deliver(chunk: Uint8Array): void {
    try {
      if (this.#wasDirectRead) this.receiver?.onData(chunk)
      else if (this.receiver !== undefined) lendChunk(this.receiver, chunk)
      this.#unpin()
    } catch (error) {
      // Destroy the socket, or Node would read into the same buffer again and overwrite the
      // receiver's data.
      this.#socket?.destroy()
      throw error
    }
  }

  #unpin(): void {
    if (this.#pinned !== undefined) unpin(this.#pinned)
    this.#pinned = undefined
  }

  /** Avoids Node's Buffer pool, of which a small copy would keep a whole slab in memory. */
  #copyOf(bytes: Uint8Array): Uint8Array {
    const copy =
      this.receiver?.buffers?.allocate(bytes.length) ?? Buffer.allocUnsafeSlow(bytes.length)
    copy.set(bytes)
    return copy
  }

  readonly #release = (): void => {
    const held = this.#held
    if (held === undefined || this.#isPaused || this.#socket?.destroyed !== false) return
    this.#held = undefined
    this.#deliver(held)
    this.#socket.resume()
  }
}
