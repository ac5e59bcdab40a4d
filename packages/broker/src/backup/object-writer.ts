// Packs pieces into data objects, and stores a few objects at a time.

import { concatBytes } from '@klamm/base'
import { crc32c } from '@klamm/protocol'
import type { Piece } from './core/catalogue.ts'

export interface ObjectWriterOptions {
  readonly objectBytes: number
  readonly nameOf: (count: number) => string
  readonly put: (name: string, bytes: Uint8Array) => Promise<void>
}

const maxPuts = 2

export class ObjectWriter {
  readonly #options: ObjectWriterOptions
  readonly #stored = new Set<string>()
  readonly #puts = new Set<Promise<void>>()
  #chunks: Uint8Array[] = []
  #length = 0
  #count = 0
  #failure: { readonly error: unknown } | undefined

  constructor(options: ObjectWriterOptions) {
    this.#options = options
  }

  add(chunks: readonly Uint8Array[]): Piece {
    const position = this.#length
    let crc = 0
    for (const chunk of chunks) {
      crc = crc32c(chunk, crc)
      this.#chunks.push(chunk)
      this.#length += chunk.length
    }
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
    const put: Promise<void> = this.#options
      .put(name, concatBytes(this.#chunks))
      .then(
        () => void this.#stored.add(name),
        (error: unknown) => {
          this.#failure ??= { error }
        },
      )
      .finally(() => this.#puts.delete(put))
    this.#puts.add(put)
    this.#chunks = []
    this.#length = 0
    this.#count += 1
  }

  /** Ends when no put runs any more. Rejects unless every piece is stored. */
  async finish(): Promise<void> {
    await this.endObject().catch(() => undefined)
    await Promise.all(this.#puts)
    if (this.#failure !== undefined) throw this.#failure.error
  }
}
