// Detects and reports a connection on which only one side uses TLS. If such a connection were
// closed silently, the client would see an ordinary lost connection and retry.

/**
 * A fatal `unexpected_message` alert (RFC 8446, section 6). Even a plaintext peer can recognize it.
 */
export const tlsMismatchAlert: Uint8Array = Uint8Array.of(21, 3, 3, 0, 2, 2, 10)

/**
 * Whether a stream starts with a TLS handshake or alert. These bytes cannot start a Kafka frame,
 * because Kafka would read them as a frame size that is too large.
 */
export function beginsWithTls([type, major]: Uint8Array): boolean {
  return (type === 21 || type === 22) && major === 3
}
