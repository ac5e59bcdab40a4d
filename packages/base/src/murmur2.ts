// The hash that Kafka's clients use to choose the partition of a keyed record: 32-bit murmur2 with
// Kafka's seed. All clients that use this hash send a given key to the same partition.

const seed = 0x9747b28c
const multiplier = 0x5bd1e995

/** Computes the hash as Kafka's Java client does, as a signed 32-bit integer. */
export function murmur2(bytes: Uint8Array): number {
  const { length } = bytes
  const tailAt = length & ~3
  let hash = seed ^ length
  for (let at = 0; at < tailAt; at += 4) {
    let block = Math.imul(int32At(bytes, at), multiplier)
    block = Math.imul(block ^ (block >>> 24), multiplier)
    hash = Math.imul(hash, multiplier) ^ block
  }
  if (length > tailAt) hash = Math.imul(hash ^ int32At(bytes, tailAt), multiplier)
  hash = Math.imul(hash ^ (hash >>> 13), multiplier)
  return hash ^ (hash >>> 15)
}

/**
 * Computes the hash as KafkaJS 1 does, for topics that were written with that hash. KafkaJS 2
 * offers it as `LegacyPartitioner`. It differs from standard murmur2 in two ways:
 * - Products are not truncated to 32 bits.
 * - An incomplete last block is mixed in twice.
 */
export function legacyMurmur2(bytes: Uint8Array): number {
  const { length } = bytes
  const tailAt = length & ~3
  let hash = seed ^ length
  for (let at = 0; at < length; at += 4) {
    let block = int32At(bytes, at) * multiplier
    block = (block ^ (block >>> 24)) * multiplier
    hash = (hash * multiplier) ^ block
  }
  // Use `*` instead of `Math.imul` to match KafkaJS. The product is a double, so it can lose its
  // low bits.
  let mixed = hash
  if (length > tailAt) mixed = (hash ^ int32At(bytes, tailAt)) * multiplier
  mixed = (mixed ^ (mixed >>> 13)) * multiplier
  return mixed ^ (mixed >>> 15)
}

/** Maps a hash to one of `count` partitions. */
export function partitionOfHash(hash: number, count: number): number {
  return (hash & 0x7fffffff) % count
}

/** Reads four bytes little-endian; bytes past the end count as 0. */
function int32At(bytes: Uint8Array, at: number): number {
  return (
    byteAt(bytes, at) |
    (byteAt(bytes, at + 1) << 8) |
    (byteAt(bytes, at + 2) << 16) |
    (byteAt(bytes, at + 3) << 24)
  )
}

function byteAt(bytes: Uint8Array, at: number): number {
  return at < bytes.length ? (bytes[at] as number) : 0
}
