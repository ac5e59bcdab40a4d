// Tracks the last known offset of each key in a compacted partition, and how far each process has
// read. Compaction never removes the last record of a key, so a process that reads the whole log
// must find a record of each key at or after that offset.

import { NumberTable } from './number-table.ts'

export interface LostKey {
  /** The last known value of the key. */
  readonly value: number
  readonly offset: number
}

export class KeyPlaces {
  readonly #keyCount: number
  /** By key: the offset + 1 of the last record that is known. */
  readonly #known = new NumberTable()
  /** By key: the value of that record. */
  readonly #values = new NumberTable()
  /** By process, then by key: the offset + 1 of the last record that it has read. */
  readonly #read = new Map<string, NumberTable>()

  constructor(keyCount: number) {
    this.#keyCount = keyCount
  }

  /** Notes that `value` is stored at or after `offset`. */
  learns(value: number, offset: number): void {
    const key = value % this.#keyCount
    if (offset < this.#known.get(key)) return
    this.#known.set(key, offset + 1)
    this.#values.set(key, value)
  }

  reads(process: string, value: number, offset: number): void {
    this.learns(value, offset)
    const read = this.#read.get(process) ?? new NumberTable()
    this.#read.set(process, read)
    read.set(value % this.#keyCount, offset + 1)
  }

  /** Discards the record of a process's reads, which do not predict what it will find next. */
  forgets(process: string): void {
    this.#read.delete(process)
  }

  /** Whether this is the last known record of its key, which compaction must not have removed. */
  isLast(value: number, offset: number): boolean {
    return this.#known.get(value % this.#keyCount) === offset + 1
  }

  /** Keys whose last record was not found by a process that has read everything. */
  *lostTo(process: string): Generator<LostKey> {
    const read = this.#read.get(process)
    for (const [key, end] of this.#known.entries()) {
      if ((read?.get(key) ?? 0) >= end) continue
      yield { value: this.#values.get(key), offset: end - 1 }
    }
  }
}
