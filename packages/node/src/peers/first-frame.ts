// The frames that open a connection on the peer port: JSON with a length prefix, one in each
// direction.

import { Buffer } from 'node:buffer'
import { type ByteStream, beginsWithTls, type Clock, NetworkError } from '@klamm/base/env'
import { DecodeError, FrameReader } from '@klamm/protocol'

/** The maximum size of such a frame. It is small because the other side is not yet identified. */
const maxFrameBytes = 4 * 1024

/** How long to wait for the frame, in ms. */
const timeoutMs = 5_000

const usesTls = 'the remote broker uses peers.secret or peers.tls, but this broker uses neither'

export function jsonFrame(value: object): Uint8Array {
  const text = JSON.stringify(value)
  const frame = Buffer.allocUnsafe(4 + Buffer.byteLength(text))
  frame.writeUInt32BE(frame.length - 4)
  frame.write(text, 4)
  return frame
}

/**
 * Reads the first frame, after which the other side waits for a response. `read` gets the parsed
 * JSON, or undefined, and throws DecodeError if that is invalid. Rejects with NetworkError.
 */
export function receiveFirstFrame<T>(
  stream: ByteStream,
  read: (value: unknown) => T,
  clock: Pick<Clock, 'setTimer'>,
  signal?: AbortSignal,
): Promise<T> {
  const frames = new FrameReader({ maxFrameBytes })
  const { promise, resolve, reject } = Promise.withResolvers<T>()
  const from = stream.remoteAddress
  const timer = clock.setTimer(timeoutMs, () => {
    reject(new NetworkError('timeout', `timed out waiting for the handshake from ${from}`))
  })
  const onAbort = (): void => reject(signal?.reason)
  signal?.addEventListener('abort', onAbort, { once: true })
  const onData = (chunk: Uint8Array): void => {
    try {
      frames.push(chunk)
      const frame = frames.next()
      if (frame !== undefined) resolve(read(parse(frame)))
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      const problem = beginsWithTls(chunk) ? usesTls : error.message
      reject(new NetworkError('unreachable', `${from}: ${problem}`, { cause: error }))
    }
  }
  stream.handle({
    onData,
    onClose: cause =>
      reject(new NetworkError('closed', `${from} closed the connection`, { cause })),
  })
  return promise.finally(() => {
    timer.cancel()
    signal?.removeEventListener('abort', onAbort)
  })
}

function parse(frame: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(frame).toString('utf8'))
  } catch {
    return undefined
  }
}
