// Extracts the topics from a consumer's otherwise opaque subscription. They are the first field in
// all versions of the format (ConsumerProtocolSubscription).

/** The protocol type of Kafka consumers. The metadata of other types is not parsed. */
export const consumerProtocolType = 'consumer'

/** Returns undefined if the bytes are not a subscription: clients may send arbitrary metadata. */
export function subscribedTopics(metadata: Uint8Array): readonly string[] | undefined {
  const view = new DataView(metadata.buffer, metadata.byteOffset, metadata.byteLength)
  if (view.byteLength < 6) return undefined
  const count = view.getInt32(2)
  // Each topic takes at least two bytes, so a count above half of the remaining bytes is invalid
  // and is rejected without looping.
  if (count < 0 || count > (view.byteLength - 6) / 2) return undefined
  const topics: string[] = []
  let at = 6
  for (let i = 0; i < count; i++) {
    if (at + 2 > view.byteLength) return undefined
    const length = view.getInt16(at)
    at += 2
    if (length < 0 || at + length > view.byteLength) return undefined
    topics.push(asciiText(metadata.subarray(at, at + length)))
    at += length
  }
  return topics
}

/** Topic names are ASCII. Other bytes yield a name that matches no topic, which is harmless. */
function asciiText(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += String.fromCharCode(byte)
  return text
}
