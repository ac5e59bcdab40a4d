// A ByteStream over a MessagePort between two threads. Writes in one event loop iteration are
// batched into one message, and a window limits the unacknowledged data.

import type { MessagePort } from 'node:worker_threads'
import { assert } from '../assert.ts'
import { pin, unpin } from '../buffers.ts'
import { totalBytes } from '../bytes.ts'
import { type ByteStream, lendChunk, NetworkError, type StreamHandlers } from '../env/index.ts'
import { setImmediate } from './real-time.ts'

/** Maximum unacknowledged bytes, which bounds the data the other thread has to buffer. */
const windowBytes = 8 << 20

/**
 * `write` returns false once the queued or unacknowledged bytes reach the high-water mark.
 * `onDrain` is called when they fall to the low-water mark.
 */
const highMarkBytes = 1 << 20
const lowMarkBytes = 1 << 18

/**
 * The maximum size of a message. The size is limited so that one stream does not keep the other
 * thread busy for long.
 */
const maxMessageBytes = 1 << 20

/**
 * From this size on, spare buffers go back in a message of their own. If they waited for a response
 * to a write, each thread's memory would swing by all data that is being replicated.
 */
const maxHeldSpareBytes = 1 << 18

interface StreamMessage {
  readonly data?: Uint8Array
  /**
   * Set if the sender's pool wants as much memory back as `data` has taken from it. V8 would
   * answer each swing of a thread's memory with a full collection.
   */
  readonly wantsSpare?: boolean
  /** The memory that is given back. */
  readonly spares?: readonly ArrayBuffer[] | undefined
  /** Bytes delivered to the reader since the last acknowledgement. */
  readonly acked?: number
  /** Unless the sender may be waiting, an acknowledgement goes with the next message. */
  readonly wantsAck?: boolean
  readonly end?: true
}

interface Closing {
  readonly error: Error | undefined
}

export class PortStream implements ByteStream {
  readonly remoteAddress: string
  readonly #port: MessagePort
  #handlers: StreamHandlers | undefined
  /** `ending`: `end` was called, so incoming data is discarded. `closed`: the final state. */
  #state: 'open' | 'ending' | 'closed' = 'open'
  #isPaused = false

  #outbox: Uint8Array[] = []
  /** Bytes of the outbox's first chunk that were already sent. */
  #sentOfFirst = 0
  #outboxBytes = 0
  #unackedBytes = 0
  #isFlushScheduled = false
  #isEndSent = false
  #mustDrain = false

  #inbox: Uint8Array[] = []
  #toAckBytes = 0
  #isAckWanted = false
  /** They go with the next message. */
  #spares: ArrayBuffer[] = []
  #spareBytes = 0
  #closing: Closing | undefined
  #unreportedClose: Closing | undefined

  /** Takes ownership of `port`. */
  constructor(port: MessagePort, remoteAddress: string) {
    this.#port = port
    this.remoteAddress = remoteAddress
    port.on('message', (message: StreamMessage) => this.#onMessage(message))
    port.on('messageerror', (error: Error) => this.destroy(error))
    port.on('close', () => this.#onPortClosed())
  }

  get queuedBytes(): number {
    return this.#outboxBytes + this.#unackedBytes
  }

  handle(handlers: StreamHandlers): void {
    this.#handlers = handlers
    setImmediate(() => this.#deliver())
  }

  write(chunks: readonly Uint8Array[]): boolean {
    if (this.#state !== 'open') return false
    for (const chunk of chunks) {
      pin(chunk)
      if (chunk.length > 0) this.#outbox.push(chunk)
      else unpin(chunk)
    }
    this.#outboxBytes += totalBytes(chunks)
    this.#scheduleFlush()
    if (this.queuedBytes < highMarkBytes) return true
    this.#mustDrain = true
    return false
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    setImmediate(() => this.#deliver())
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ending'
    for (const chunk of this.#inbox.splice(0)) this.#toAckBytes += chunk.length
    this.#scheduleFlush()
    setImmediate(() => this.#deliver())
  }

  destroy(error?: Error): void {
    if (this.#state === 'closed') return
    this.#close(error)
    setImmediate(() => this.#deliver())
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return
    this.#isFlushScheduled = true
    setImmediate(() => {
      this.#isFlushScheduled = false
      this.#flush()
    })
  }

  #flush(): void {
    if (this.#state === 'closed') return
    while (this.#outboxBytes > 0 && this.#unackedBytes < windowBytes) {
      const room = Math.min(this.#outboxBytes, windowBytes - this.#unackedBytes, maxMessageBytes)
      const data = this.#take(room)
      this.#unackedBytes += room
      const wantsSpare = this.#handlers?.buffers?.reuses(room) === true
      const wantsAck = this.#mustDrain || this.queuedBytes >= highMarkBytes
      this.#post({ data, wantsSpare, wantsAck, acked: this.#takeAck() }, [data.buffer])
    }
    if (this.#state === 'ending' && this.#outboxBytes === 0 && !this.#isEndSent) {
      this.#isEndSent = true
      this.#post({ acked: this.#takeAck(), end: true })
    }
    if (!this.#isAckWanted) return
    if (this.#toAckBytes > 0) this.#post({ acked: this.#takeAck() })
    this.#isAckWanted = this.#inbox.length > 0
  }

  /** Moves the next `count` bytes of the outbox into a transferable buffer. */
  #take(count: number): Uint8Array<ArrayBuffer> {
    // Never use the Buffer pool: the whole ArrayBuffer is transferred to the other thread.
    const data =
      this.#handlers?.buffers?.allocate(count) ??
      new Uint8Array(Buffer.allocUnsafeSlow(count).buffer)
    let filled = 0
    let wholeChunks = 0
    while (filled < count) {
      const chunk = this.#outbox[wholeChunks]
      assert(chunk !== undefined, 'the outbox holds fewer bytes than its byte counter reports')
      const part = chunk.subarray(this.#sentOfFirst, this.#sentOfFirst + count - filled)
      data.set(part, filled)
      filled += part.length
      this.#sentOfFirst += part.length
      if (this.#sentOfFirst < chunk.length) break
      this.#sentOfFirst = 0
      wholeChunks += 1
    }
    for (const chunk of this.#outbox.splice(0, wholeChunks)) unpin(chunk)
    this.#outboxBytes -= count
    return data
  }

  #takeAck(): number {
    const bytes = this.#toAckBytes
    this.#toAckBytes = 0
    return bytes
  }

  #post(message: StreamMessage, transfer: ArrayBuffer[] = []): void {
    const spares = this.#spares
    if (spares.length === 0) this.#port.postMessage(message, transfer)
    else {
      this.#spares = []
      this.#spareBytes = 0
      this.#port.postMessage({ ...message, spares }, [...transfer, ...spares])
    }
  }

  #onMessage(message: StreamMessage): void {
    if (this.#state === 'closed') return
    if (message.acked !== undefined && message.acked > 0) this.#onAck(message.acked)
    const buffers = this.#handlers?.buffers
    if (message.spares !== undefined) for (const spare of message.spares) buffers?.addSpare(spare)
    if (message.data !== undefined) {
      this.#isAckWanted ||= message.wantsAck === true
      if (message.wantsSpare && buffers) this.#giveBack(buffers.allocate(message.data.length))
      if (this.#state === 'open') this.#inbox.push(message.data)
      else this.#ack(message.data.length)
    }
    if (message.end === true) this.#closing ??= { error: undefined }
    this.#deliver()
  }

  #giveBack({ buffer }: Uint8Array<ArrayBuffer>): void {
    this.#spares.push(buffer)
    this.#spareBytes += buffer.byteLength
    if (this.#spareBytes >= maxHeldSpareBytes) this.#post({})
  }

  #onAck(bytes: number): void {
    this.#unackedBytes -= bytes
    if (this.#outboxBytes > 0) this.#scheduleFlush()
    if (!this.#mustDrain || this.queuedBytes >= lowMarkBytes) return
    this.#mustDrain = false
    if (this.#state === 'open') this.#handlers?.onDrain?.()
  }

  #ack(bytes: number): void {
    this.#toAckBytes += bytes
    if (this.#isAckWanted) this.#scheduleFlush()
  }

  #deliver(): void {
    const handlers = this.#handlers
    if (handlers === undefined) return
    while (this.#state === 'open' && !this.#isPaused) {
      const chunk = this.#inbox.shift()
      if (chunk === undefined) break
      this.#ack(chunk.length)
      lendChunk(handlers, chunk)
    }
    if (this.#state !== 'closed' && this.#closing !== undefined && this.#inbox.length === 0) {
      if (!this.#isEndSent) this.#post({ acked: this.#takeAck(), end: true })
      this.#close(undefined)
    }
    const unreportedClose = this.#unreportedClose
    if (unreportedClose === undefined) return
    this.#unreportedClose = undefined
    handlers.onClose(unreportedClose.error)
  }

  /** Handles the peer closing the port. Does nothing if this side closed it. */
  #onPortClosed(): void {
    if (this.#state === 'closed') return
    const { remoteAddress } = this
    // The peer closes the port after sending `end`. So if `end` was received, the close is orderly,
    // even if some data is still unread.
    if (this.#closing === undefined) {
      this.#inbox = []
      this.#closing = { error: new NetworkError('closed', `connection reset by ${remoteAddress}`) }
    }
    if (this.#closing.error !== undefined) this.#close(this.#closing.error)
    this.#deliver()
  }

  /** Messages posted before the close are still delivered to the other side. */
  #close(error: Error | undefined): void {
    this.#state = 'closed'
    this.#inbox = []
    for (const chunk of this.#outbox.splice(0)) unpin(chunk)
    this.#outboxBytes = 0
    this.#unackedBytes = 0
    this.#unreportedClose = { error }
    this.#port.close()
  }
}
