// Maps each key in a part of a log to the offset of its last record. As in Kafka, keys are
// identified by a 128-bit hash. The table is a typed array that threads can share.

import { hash } from 'node:crypto'
import { assert } from '@klamm/base'

/**
 * The size of a hash table slot in 32-bit words: four for the key's hash and two for the offset.
 */
const slotWords = 6
const slotBytes = slotWords * 4
const offsetWord = 4

/** Above this load factor, probing for a free slot gets slow. */
const maxLoad = 0.75

/**
 * Invariant: a slot is free if both of its offset words are 0. A slot stores the offset plus one,
 * so that offset 0 does not look like a free slot.
 */
export class KeyOffsets {
  readonly #words: Uint32Array
  readonly #slotCount: number

  /** `memory` must be all zeros, or the memory of an existing `KeyOffsets` table. */
  constructor(memory: ArrayBufferLike) {
    this.#words = new Uint32Array(memory)
    this.#slotCount = Math.floor(this.#words.length / slotWords)
  }

  /** The memory needed for `keyCount` keys. */
  static bytesFor(keyCount: number): number {
    return Math.ceil((keyCount + 1) / maxLoad) * slotBytes
  }

  /** The number of keys that fit in `bytes`. */
  static capacityOf(bytes: number): number {
    return Math.max(1, Math.floor(Math.floor(bytes / slotBytes) * maxLoad) - 1)
  }

  /** Records that `key` occurs at `offset`. The highest offset wins. */
  note(key: Uint8Array, offset: number): void {
    const at = this.#find(key, true)
    if (offset + 1 > this.#offsetAt(at)) {
      this.#words[at + offsetWord] = Math.floor((offset + 1) / 0x1_0000_0000)
      this.#words[at + offsetWord + 1] = offset + 1
    }
  }

  /** The highest offset recorded for this key. */
  latest(key: Uint8Array): number | undefined {
    const next = this.#offsetAt(this.#find(key, false))
    return next === 0 ? undefined : next - 1
  }

  /**
   * Returns the index in `#words` at which the key's hash table slot starts. If the key is not in
   * the table, returns the index of the free slot where the key would be inserted.
   */
  #find(key: Uint8Array, isNew: boolean): number {
    const words = this.#words
    const digest = hash('sha256', key, 'buffer')
    const [a, b] = [digest.readUInt32LE(0), digest.readUInt32LE(4)]
    const [c, d] = [digest.readUInt32LE(8), digest.readUInt32LE(12)]
    let slot = a % this.#slotCount
    for (let tried = 0; tried < this.#slotCount; tried++) {
      const at = slot * slotWords
      if (this.#offsetAt(at) === 0) {
        if (isNew) words.set([a, b, c, d], at)
        return at
      }
      if (words[at] === a && words[at + 1] === b && words[at + 2] === c && words[at + 3] === d) {
        return at
      }
      slot = slot + 1 === this.#slotCount ? 0 : slot + 1
    }
    assert(false, 'the compaction key table is full')
    return 0
  }

  #offsetAt(at: number): number {
    const high = this.#words[at + offsetWord] ?? 0
    return high * 0x1_0000_0000 + (this.#words[at + offsetWord + 1] ?? 0)
  }
}
