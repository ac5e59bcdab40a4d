// A ByteStream over a Node socket: TCP, Unix, or TLS over either. While writes come in bursts,
// those of one event loop iteration are batched into one system call.

import { Socket } from 'node:net'
import { pin, unpin } from '../buffers.ts'
import { type ByteStream, lendChunk, type StreamHandlers } from '../env/index.ts'
import { clearTimeout, performance, setImmediate, setTimeout, type Timeout } from './real-time.ts'
import { networkError } from './socket-errors.ts'
import type { SocketReads } from './socket-reads.ts'
import { verifiedSubject } from './tls-listener.ts'

/**
 * The writable high-water mark of outgoing connections: `write` returns false at this many bytes.
 */
export const highMarkBytes = 256 * 1024

/** How long the other side may take to close after `end`, in ms. */
const lingerMs = 10_000

/** After two writes within `gapMs`, writes are batched for `forMs`. */
const burst = { gapMs: 0.2, forMs: 100 }

export class SocketStream implements ByteStream {
  readonly remoteAddress: string
  readonly certificateName: string | undefined
  readonly certificateAlias: string | undefined
  readonly #socket: Socket
  readonly #reads: SocketReads | undefined
  /** The source of incoming data: the `SocketReads` if there is one, otherwise the socket. */
  readonly #source: Pick<SocketReads, 'pause' | 'resume'>
  #handlers: StreamHandlers | undefined
  #isCorked = false
  #writtenMs = Number.NEGATIVE_INFINITY
  #batchesUntilMs = 0
  #mustDrain = false
  #isEnding = false
  #isPaused = false
  #error: Error | undefined
  #isClosed = false
  #isCloseReported = false
  #linger: Timeout | undefined

  /**
   * Takes ownership of `socket`, which must be connected.
   *
   * A `SocketReads` object receives data through the socket's `onread` option instead of 'data'
   * events. If the socket was created with such an object, pass that object as `reads`.
   */
  constructor(socket: Socket, remoteAddress: string, reads?: SocketReads) {
    this.#socket = socket
    this.#reads = reads
    this.remoteAddress = remoteAddress
    const subject = verifiedSubject(socket)
    this.certificateName = subject?.name
    this.certificateAlias = subject?.alias
    reads?.attach(socket)
    this.#source = reads ?? socket
    // A socket from a custom factory may not implement all of `net.Socket`.
    if ('setNoDelay' in socket) socket.setNoDelay(true)
    socket.on('drain', () => this.#onDrain())
    socket.on('error', (error: Error) => {
      this.#error ??= networkError(error, `connection with ${remoteAddress}`, 'closed')
    })
    // After the peer ends the connection, Node waits for our queued writes before closing the
    // socket. With TLS, Node may wait forever, so destroy the socket at once. The peer has
    // disconnected and would not read the queued data anyway.
    if ('encrypted' in socket) socket.on('end', () => socket.destroy())
    socket.on('close', () => {
      clearTimeout(this.#linger)
      this.#isClosed = true
      this.#reportClose()
    })
  }

  get queuedBytes(): number {
    return this.#socket.writableLength
  }

  handle(handlers: StreamHandlers): void {
    const isFirst = this.#handlers === undefined
    this.#handlers = handlers
    if (this.#reads !== undefined) this.#reads.receiver = handlers
    // The socket may have closed before `handle` was called, or during a handshake.
    this.#isCloseReported = false
    if (this.#isClosed) setImmediate(() => this.#reportClose())
    if (!isFirst) return
    if (this.#reads === undefined) {
      this.#socket.on('data', (chunk: Uint8Array) => {
        const receiver = this.#isEnding ? undefined : this.#handlers
        const isWhole = receiver?.buffers !== undefined && chunk.length === chunk.buffer.byteLength
        if (isWhole) lendChunk(receiver, chunk)
        else receiver?.onData(chunk)
      })
    }
    if (this.#isPaused) this.#source.pause()
    else this.#source.resume()
  }

  write(chunks: readonly Uint8Array[]): boolean {
    const socket = this.#socket
    if (this.#isEnding || socket.destroyed) return false
    const isAlone = !this.#isCorked && !this.#isBurst()
    if (!this.#isCorked && !(isAlone && chunks.length === 1)) {
      this.#isCorked = true
      socket.cork()
      if (!isAlone) setImmediate(this.#uncork)
    }
    let isBelowMark = true
    for (const chunk of chunks) {
      // Node calls back when the kernel has the bytes, or the socket is closed.
      isBelowMark = pin(chunk) ? socket.write(chunk, () => unpin(chunk)) : socket.write(chunk)
    }
    if (!isBelowMark) this.#mustDrain = true
    if (isAlone) {
      this.#uncork()
      this.#writtenMs = performance.now()
    }
    return isBelowMark
  }

  pause(): void {
    this.#isPaused = true
    if (this.#handlers !== undefined && !this.#isEnding) this.#source.pause()
  }

  resume(): void {
    this.#isPaused = false
    if (this.#handlers !== undefined) this.#source.resume()
  }

  end(): void {
    if (this.#isEnding || this.#socket.destroyed) return
    this.#isEnding = true
    if (this.#reads !== undefined) this.#reads.receiver = undefined
    this.#uncork()
    this.#socket.end()
    // Further input is discarded, but must still be read in order to detect that the peer closes.
    this.#source.resume()
    this.#linger = setTimeout(() => this.#socket.destroy(), lingerMs)
    this.#linger.unref()
  }

  destroy(error?: Error): void {
    if (this.#socket.destroyed) return
    this.#isEnding = true
    this.#error ??= error
    // Do not pass the caller's error to the socket, because it is not a socket error.
    this.#socket.destroy()
  }

  reset(): void {
    // Node can reset only a TCP socket, and has no public way to reach the one below TLS.
    const below: unknown = Reflect.get(this.#socket, '_parent')
    const socket = below instanceof Socket ? below : this.#socket
    const isTcp = socket.remotePort !== undefined && !('encrypted' in socket)
    if (isTcp && !socket.destroyed && !this.#isEnding) socket.resetAndDestroy()
    this.#isEnding = true
    this.destroy()
  }

  unref(): void {
    this.#socket.unref()
  }

  #isBurst(): boolean {
    const nowMs = performance.now()
    if (nowMs - this.#writtenMs < burst.gapMs) this.#batchesUntilMs = nowMs + burst.forMs
    return nowMs < this.#batchesUntilMs
  }

  readonly #uncork = (): void => {
    if (!this.#isCorked) return
    this.#isCorked = false
    this.#socket.uncork()
  }

  #onDrain(): void {
    if (!this.#mustDrain || this.#isEnding) return
    this.#mustDrain = false
    this.#handlers?.onDrain?.()
  }

  #reportClose(): void {
    if (this.#isCloseReported || this.#handlers === undefined) return
    this.#isCloseReported = true
    this.#handlers.onClose(this.#error)
  }
}
