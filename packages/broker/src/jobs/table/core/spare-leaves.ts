// Reuses the buffers of the leaves of job tables. A leaf lives long enough to reach V8's old
// generation, and so would the objects of each new buffer. See
// docs/internals/design/runtime.md#buffers.

import { freeBuffer } from '@klamm/base'
import type { Bytes } from './bytes.ts'

/** Bounds the search. */
const maxCount = 256
/** A row of such bytes has negative lengths, so a stale view never shows another leaf's rows. */
const poison = 0xff

export class SpareLeaves {
  readonly #maxBytes: number
  /** The oldest first. */
  readonly #spares: Bytes[] = []
  #bytes = 0

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** A buffer of that length, or up to a quarter more. */
  take(length: number): Bytes | undefined {
    const fits = ({ array }: Bytes) => array.length >= length && array.length <= 1.25 * length
    const at = this.#spares.findLastIndex(fits)
    return at === -1 ? undefined : this.#remove(at)
  }

  /** The caller must keep no view of it. */
  add(bytes: Bytes): void {
    this.#spares.push(bytes)
    this.#bytes += bytes.array.fill(poison).length
    while (this.#bytes > this.#maxBytes || this.#spares.length > maxCount)
      freeBuffer(this.#remove(0).array.buffer as ArrayBuffer)
  }

  #remove(at: number): Bytes {
    const [bytes] = this.#spares.splice(at, 1) as [Bytes]
    this.#bytes -= bytes.array.length
    return bytes
  }
}
