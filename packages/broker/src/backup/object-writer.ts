// Packs pieces into data objects, and stores a few objects at a time.

import { assert, BufferOwner, concatBytes, freeBuffer } from '@klamm/base'
import { crc32c } from '@klamm/protocol'
import type { Piece } from './core/catalogue.ts'

export interface ObjectWriterOptions {
  readonly objectBytes: number
  readonly nameOf: (count: number) => string
  readonly put: (name: string, bytes: Uint8Array) => Promise<void>
}

/** Each put holds one object in memory. */
const maxPuts = 2

export class ObjectWriter {
  readonly #options: ObjectWriterOptions
  /** The objects whose put has succeeded. A manifest may name no other (BAK-3). */
  readonly #stored = new Set<string>()
  readonly #puts = new Set<Promise<void>>()
  /** The contents of the open object, their length, and its number in the round. */
  #chunks: Uint8Array[] = []
  #length = 0
  #count = 0
  /** Retains `#chunks`. */
  readonly #owner = new BufferOwner()
  /** The first failed put. No further one starts. */
  #failure: { readonly error: unknown } | undefined

  constructor(options: ObjectWriterOptions) {
    this.#options = options
  }

  add(chunks: readonly Uint8Array[]): Piece {
    const position = this.#length
    let crc = 0
    for (const chunk of chunks) {
      crc = crc32c(chunk, crc)
      this.#owner.retain(chunk)
      this.#chunks.push(chunk)
      this.#length += chunk.length
    }
    assert(this.#length > position, 'a piece must not be empty, because no range could read it')
    const object = this.#options.nameOf(this.#count)
    return { object, position, length: this.#length - position, crc }
  }

  isStored({ object }: Piece): boolean {
    return this.#stored.has(object)
  }

  /** Call between pieces. Rejects once a put has failed. */
  async makeRoom(): Promise<void> {
    if (this.#length >= this.#options.objectBytes) await this.endObject()
  }

  async endObject(): Promise<void> {
    while (this.#puts.size >= maxPuts) await Promise.race(this.#puts)
    if (this.#failure !== undefined) throw this.#failure.error
    if (this.#length === 0) return
    const name = this.#options.nameOf(this.#count)
    const bytes = concatBytes(this.#chunks)
    const put: Promise<void> = this.#options
      .put(name, bytes)
      .then(
        () => {
          this.#stored.add(name)
          // A put that has failed may still be reading them.
          freeBuffer(bytes.buffer as ArrayBuffer)
        },
        (error: unknown) => {
          this.#failure ??= { error }
        },
      )
      .finally(() => this.#puts.delete(put))
    this.#puts.add(put)
    this.#owner[Symbol.dispose]()
    this.#chunks = []
    this.#length = 0
    this.#count += 1
  }

  /** Ends when no put runs any more. Rejects unless every piece is stored. */
  async finish(): Promise<void> {
    await this.endObject().catch(() => this.#owner[Symbol.dispose]())
    await Promise.all(this.#puts)
    if (this.#failure !== undefined) throw this.#failure.error
  }
}
