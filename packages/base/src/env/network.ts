// Byte streams between a client and a broker, or between two brokers. Implemented by TCP, Unix
// sockets, MessagePorts between threads, and the simulated network.

import type { BufferPool } from '../buffers.ts'

/**
 * A listener's address. `tcp` is a host and port, and `unix` is a socket path. `peer` identifies a
 * broker on the private inter-broker network, which clients cannot reach.
 */
export type Address =
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number }
  | { readonly kind: 'unix'; readonly path: string }
  | { readonly kind: 'peer'; readonly brokerId: number }

/** A stream's callbacks. All are called from the event loop, never re-entrantly. */
export interface StreamHandlers {
  /** @private If set, the chunks of `onData` may be from this pool, and are only borrowed. */
  readonly buffers?: BufferPool | undefined
  /** Receives the next bytes. The receiver owns the chunk; the stream never reuses it. */
  onData(chunk: Uint8Array): void
  /**
   * Returns a non-empty buffer for the stream to read the next bytes into, or undefined to let the
   * stream allocate a buffer. The stream passes the filled part of the buffer to `onData`. Not
   * every stream calls this method.
   */
  room?(): Uint8Array | undefined
  /** The write queue has fallen below the low-water mark after `write` returned false. */
  onDrain?(): void
  /** The stream has closed, for any reason. Called exactly once, after all other callbacks. */
  onClose(error: Error | undefined): void
}

/** One connection. Bytes are delivered in order, exactly once, or the stream closes. */
export interface ByteStream {
  /** The remote address, for logs and quotas: `127.0.0.1:51234`, `peer:2`. */
  readonly remoteAddress: string
  /**
   * The subject of the peer's verified certificate, in Kafka's RFC 2253 form: `CN=alice,O=Example`.
   * Undefined without TLS, or if the peer presented no certificate.
   */
  readonly certificateName?: string | undefined
  /**
   * The subject of the peer's certificate as OpenSSL prints it, for example
   * `emailAddress=a@b,CN=alice`. Set only if this text differs from `certificateName`, which holds
   * the same subject as Kafka prints it.
   */
  readonly certificateAlias?: string | undefined
  /**
   * Bytes accepted by `write` that are not known to have reached the other side. Unless `write` has
   * returned false, a stream may learn that only with the next response.
   */
  readonly queuedBytes: number
  /**
   * Sets the handlers and starts delivering data. Must be called synchronously after obtaining the
   * stream, before any `await`. A socket reports an earlier close to later handlers too.
   */
  handle(handlers: StreamHandlers): void
  /**
   * Queues the chunks in order, without copying, so the caller must not modify them afterwards.
   * Returns false if the caller should wait for `onDrain` (the chunks are still queued). On a
   * closed stream it does nothing and returns false.
   */
  write(chunks: readonly Uint8Array[]): boolean
  /** Pauses delivery of data. The transport's flow control applies backpressure to the peer. */
  pause(): void
  resume(): void
  /** Sends the queued data, then closes. */
  end(): void
  /** Closes immediately. Queued data may be lost. */
  destroy(error?: Error): void
  /** Like `destroy`, but the other side sees an error (a TCP reset) instead of an orderly end. */
  reset?(): void
  /** @private A socket has this: it no longer keeps the process running. */
  unref?(): void
}

export interface Listener {
  /** The bound address, with the assigned port if port 0 was requested. */
  readonly address: Address
  /** Stops accepting connections. Streams already accepted stay open. */
  close(): Promise<void>
  /** @private As for a stream. */
  unref?(): void
}

export interface Network {
  /** Fails with NetworkError `addressInUse` if the address already has a listener. */
  listen(address: Address, onStream: (stream: ByteStream) => void): Promise<Listener>
  /** Fails with NetworkError `refused`, `unreachable` or `timeout`. */
  connect(address: Address, signal?: AbortSignal): Promise<ByteStream>
}
