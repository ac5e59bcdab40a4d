// An immutable map: an update returns a new map that shares all untouched buckets. This keeps the
// cost of a new image proportional to the change rather than to the cluster size.

import { present } from '@klamm/base'

/** The number of buckets doubles when the average bucket exceeds this many entries. */
const entriesPerBucket = 16

const minBucketCount = 16

type Bucket<V> = ReadonlyMap<string, V>

/**
 * The difference between two maps at one key. `before` or `after` is undefined if that map does not
 * contain the key.
 */
export interface MapDifference<V> {
  readonly key: string
  readonly before: V | undefined
  readonly after: V | undefined
}

/**
 * A value must not be undefined, because undefined represents an absent key. The iteration order is
 * unspecified.
 */
export class PersistentMap<V> {
  readonly #buckets: readonly Bucket<V>[]
  readonly #bytesOf: (value: V) => number
  readonly size: number
  /** The estimated memory of all values. */
  readonly bytes: number

  private constructor(
    buckets: readonly Bucket<V>[],
    size: number,
    bytes: number,
    bytesOf: (value: V) => number,
  ) {
    this.#bytesOf = bytesOf
    this.bytes = bytes
    this.#buckets = buckets
    this.size = size
  }

  static empty<V>(bytesOf: (value: V) => number = () => 0): PersistentMap<V> {
    return new PersistentMap<V>(emptyBuckets(minBucketCount), 0, 0, bytesOf)
  }

  get(key: string): V | undefined {
    return this.#bucket(key).get(key)
  }

  has(key: string): boolean {
    return this.#bucket(key).has(key)
  }

  /** Returns the map with `changes` applied; an undefined value removes its key. */
  with(changes: ReadonlyMap<string, V | undefined>): PersistentMap<V> {
    if (changes.size === 0) return this
    const buckets = this.#grown(this.size + changes.size)
    const own = new Set<number>()
    let { size, bytes } = this
    for (const [key, value] of changes) {
      const index = bucketOf(key, buckets.length)
      let bucket = present(buckets[index], 'hash bucket index is out of range')
      if (!own.has(index)) {
        bucket = new Map(bucket)
        buckets[index] = bucket
        own.add(index)
      }
      const before = bucket.get(key)
      if (before !== undefined) bytes -= this.#bytesOf(before)
      if (value !== undefined) bytes += this.#bytesOf(value)
      size -= bucket.size
      if (value === undefined) bucket.delete(key)
      else bucket.set(key, value)
      size += bucket.size
    }
    return new PersistentMap<V>(buckets, size, bytes, this.#bytesOf)
  }

  *[Symbol.iterator](): Generator<readonly [string, V]> {
    for (const bucket of this.#buckets) yield* bucket
  }

  *values(): Generator<V> {
    for (const bucket of this.#buckets) yield* bucket.values()
  }

  /** The keys, sorted by their UTF-16 units, so that equal maps return the same order. */
  sortedKeys(): string[] {
    const keys: string[] = []
    for (const bucket of this.#buckets) for (const key of bucket.keys()) keys.push(key)
    return keys.sort()
  }

  /** In the order of their keys. */
  sortedValues(): V[] {
    return this.sortedKeys().map(key => present(this.get(key), 'a key of the map has no value'))
  }

  /**
   * Returns the keys whose values differ between this map and `after`. Values are compared by
   * object identity, and buckets that both maps share are skipped.
   */
  differences(after: PersistentMap<V>): MapDifference<V>[] {
    const found: MapDifference<V>[] = []
    if (this === after) return found
    if (this.#buckets.length !== after.#buckets.length) {
      for (const [key, value] of this) compare(key, value, after.get(key), found)
      for (const [key, value] of after) if (!this.has(key)) compare(key, undefined, value, found)
      return found
    }
    for (let i = 0; i < this.#buckets.length; i++) {
      const old = present(this.#buckets[i], 'hash bucket index is out of range')
      const now = present(after.#buckets[i], 'both maps must have the same bucket count')
      if (old === now) continue
      for (const [key, value] of old) compare(key, value, now.get(key), found)
      for (const [key, value] of now) if (!old.has(key)) compare(key, undefined, value, found)
    }
    return found
  }

  #bucket(key: string): Bucket<V> {
    return present(this.#buckets[bucketOf(key, this.#buckets.length)], 'hash bucket is missing')
  }

  /** Returns a copy of the bucket list, with more buckets if `size` entries need them. */
  #grown(size: number): Map<string, V>[] {
    let count = this.#buckets.length
    // The cast is safe: a bucket is modified only after it has been copied; see `with`.
    if (size <= count * entriesPerBucket) return this.#buckets.slice() as Map<string, V>[]
    while (size > count * entriesPerBucket) count *= 2
    const buckets = emptyBuckets<V>(count)
    for (const [key, value] of this) {
      present(buckets[bucketOf(key, count)], 'hash bucket index is out of range').set(key, value)
    }
    return buckets
  }
}

function emptyBuckets<V>(count: number): Map<string, V>[] {
  return Array.from({ length: count }, () => new Map<string, V>())
}

function compare<V>(
  key: string,
  before: V | undefined,
  after: V | undefined,
  found: MapDifference<V>[],
): void {
  if (before !== after) found.push({ key, before, after })
}

/**
 * Returns the bucket index for `key`, using an FNV-1a hash of its UTF-16 code units. The bucket
 * count must be a power of two.
 */
function bucketOf(key: string, count: number): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
  return (hash ^ (hash >>> 15)) & (count - 1)
}
