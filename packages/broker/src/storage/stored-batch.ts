// Reads batches from their segments and checks that they are what was appended.

import { crcSeries } from '@klamm/protocol'
import type { BatchIndex } from './batch-index.ts'
import { checkedPart, verifyBatch } from './batch-row.ts'
import type { Segments } from './segments.ts'
import { uninitialized } from './uninitialized.ts'

/**
 * The batches at these rows, from memory where they still are. The others are copied side by side:
 * memory for each would cost more than the copying. Throws StorageError `corrupt`, naming `where`.
 */
export function storedBatches(
  segments: Segments,
  index: BatchIndex,
  rows: readonly number[],
  where: string,
): Uint8Array[] {
  let storedBytes = 0
  for (const n of rows) if (index.appended(n) === undefined) storedBytes += index.sizeOf(n)
  const copies = new Copies(storedBytes)
  const series = crcSeries(storedBytes)
  // Small batches that follow each other mostly share a value.
  let sequence = -1
  let value = noBytes
  const batches = rows.map(n => {
    const appended = index.appended(n)
    if (appended !== undefined) return appended.bytes
    if (index.sequence(n) !== sequence) {
      copies.make(value)
      sequence = index.sequence(n)
      value = segments.peek(index.segmentId(n), sequence, where)
    }
    const at = index.offsetInValue(n)
    const expected = index.expected(n)
    series.add(checkedPart(value, at, expected, where), expected.crc)
    return copies.add(value, at, expected.size)
  })
  copies.make(value)
  if (!series.end()) {
    // Which one it is.
    for (const [i, n] of rows.entries()) {
      verifyBatch(batches[i] ?? noBytes, index.expected(n), where)
    }
  }
  return batches
}

const noBytes: Uint8Array = new Uint8Array(0)

/** Copies of parts of values, side by side. Parts that follow each other are copied in one go. */
class Copies {
  readonly #memory: Uint8Array
  /** Of `#memory`, which takes its time to say so. */
  readonly #buffer: ArrayBufferLike
  #filled = 0
  /** What is still to be copied of the present value. */
  #from = 0
  #to = 0

  constructor(byteLength: number) {
    this.#memory = byteLength === 0 ? noBytes : uninitialized(byteLength)
    this.#buffer = this.#memory.buffer
  }

  /** Where the part will be once `make` was called with this value. */
  add(value: Uint8Array, at: number, byteLength: number): Uint8Array {
    if (at !== this.#to) {
      this.make(value)
      this.#from = at
    }
    this.#to = at + byteLength
    return new Uint8Array(this.#buffer, this.#filled + at - this.#from, byteLength)
  }

  make(value: Uint8Array): void {
    if (this.#from === this.#to) return
    this.#memory.set(value.subarray(this.#from, this.#to), this.#filled)
    this.#filled += this.#to - this.#from
    this.#from = this.#to
  }
}
