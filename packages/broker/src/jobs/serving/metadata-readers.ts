// Remembers which topics and groups each reader of the metadata depends on, so that a change costs
// nothing for the others.

import type { MetadataChanges } from '../../metadata/index.ts'

export class MetadataReaders<Reader> {
  readonly #names = new Map<Reader, readonly string[]>()
  readonly #readers = new Map<string, Set<Reader>>()
  #outdated = new Set<Reader>()

  /** Topics and groups are not told apart. Without names, the reader is forgotten. */
  set(reader: Reader, names: readonly string[]): void {
    for (const name of this.#names.get(reader) ?? []) {
      const readers = this.#readers.get(name)
      readers?.delete(reader)
      if (readers?.size === 0) this.#readers.delete(name)
    }
    for (const name of names) {
      this.#readers.set(name, (this.#readers.get(name) ?? new Set<Reader>()).add(reader))
    }
    if (names.length > 0) this.#names.set(reader, names)
    else this.#names.delete(reader)
  }

  /** Returns true if some reader is outdated. */
  changed({ topics, configs }: MetadataChanges): boolean {
    const outdate = (readers: Iterable<Reader> = []): void => {
      for (const reader of readers) this.#outdated.add(reader)
    }
    for (const { before, after } of topics)
      outdate(this.#readers.get((after ?? before)?.name ?? ''))
    for (const { type, name } of configs) {
      outdate(type === 'topic' || type === 'group' ? this.#readers.get(name) : this.#names.keys())
    }
    return this.#outdated.size > 0
  }

  takeOutdated(): Set<Reader> {
    const outdated = this.#outdated
    this.#outdated = new Set()
    return outdated
  }
}
