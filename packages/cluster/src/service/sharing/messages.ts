// The messages between the process that runs a host's broker (the owner) and the other processes
// that use it. During a reload the two may be of different releases, so each ignores what it does
// not know.

import { Buffer } from 'node:buffer'
import type { ByteStream } from '@klamm/base/env'
import { FrameReader } from '@klamm/protocol'
import type { BrokerStatus, ServiceHealth } from '../member.ts'
import type { SettingsDigest } from './settings-digest.ts'

export type ToOwner =
  /**
   * The first message. The token proves that the sender can read the data directory. Without
   * `intent`, an owner of 0.9.0 would open its private port to all users of the host.
   */
  | { readonly kind: 'hello'; readonly token: string; readonly intent: 'use' }
  | { readonly kind: 'health' | 'metrics' }
  /** The sender is shutting down, and needs the broker only until its clients have closed. */
  | { readonly kind: 'closing' }

export type FromOwner =
  /** The response to `hello`. */
  | { readonly kind: 'welcome'; readonly settings: SettingsDigest; readonly status: BrokerStatus }
  | { readonly kind: 'status'; readonly status: BrokerStatus }
  | { readonly kind: 'health'; readonly value: ServiceHealth }
  | { readonly kind: 'metrics'; readonly value: string }

export function send(stream: ByteStream, message: ToOwner | FromOwner): void {
  const text = Buffer.from(JSON.stringify(message))
  const length = Buffer.allocUnsafe(4)
  length.writeUInt32BE(text.length)
  stream.write([length, text])
}

/** Destroys the stream if it carries anything but messages of at most `maxFrameBytes`. */
export function receive<Message>(
  stream: ByteStream,
  maxFrameBytes: number,
  handlers: { readonly onMessage: (message: Message) => void; readonly onClose: () => void },
): void {
  const frames = new FrameReader({ maxFrameBytes })
  const messagesIn = (chunk: Uint8Array): Message[] => {
    const messages: Message[] = []
    try {
      frames.push(chunk)
      for (let frame = frames.next(); frame !== undefined; frame = frames.next())
        messages.push(Object(JSON.parse(Buffer.from(frame).toString('utf8'))))
    } catch {
      stream.destroy()
    }
    return messages
  }
  stream.handle({
    onData: chunk => messagesIn(chunk).forEach(handlers.onMessage),
    onClose: handlers.onClose,
  })
}
