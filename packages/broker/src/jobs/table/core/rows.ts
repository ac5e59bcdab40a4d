// The leader's view of a table. A change takes effect at once, and is recorded in the form in which
// the next commit logs it. A follower passes those bytes to `applyChanges`, so both tables change
// by the same code (invariant JOB-1).

import { assert } from '@klamm/base'
import { type Bytes, ByteWriter, bytesOf, lineFeed } from './bytes.ts'
import { type Fields, writeFields } from './fields.ts'
import { after, end } from './key-parts.ts'
import type { PageTree } from './page-tree.ts'

export type Row = readonly [key: string, value: string]

export class Rows {
  readonly tree: PageTree
  /** Keys and values in turns, one to a line. An empty value is a deletion. */
  readonly #changes: ByteWriter
  /** See `charge`. */
  #charged = 0

  constructor(tree: PageTree) {
    this.tree = tree
    this.#changes = new ByteWriter(tree.utf8)
  }

  /** The size of the changes that are not logged yet. */
  get changedLength(): number {
    return this.#changes.length + this.#charged
  }

  get(key: string): string | undefined {
    return this.tree.get(key)
  }

  /** Reads a row that holds JSON. */
  read<T>(key: string): T | undefined {
    const value = this.tree.get(key)
    return value === undefined ? undefined : (JSON.parse(value) as T)
  }

  /** Neither text may contain a line feed. */
  set(key: string, value: string): void {
    assert(value !== '', 'a row must have a value, because an empty one is a deletion')
    const at = this.#changes.length
    const valueAt = this.#begin(key)
    this.#changes.text(value)
    this.#end(at, valueAt)
  }

  /** Writes a row that a `FieldReader` reads. */
  setFields(
    key: string,
    integers: readonly number[],
    texts: readonly string[],
    more?: Fields,
  ): void {
    const at = this.#changes.length
    const valueAt = this.#begin(key)
    writeFields(this.#changes, integers, texts)
    if (more !== undefined) writeFields(this.#changes, more.integers, more.texts)
    this.#end(at, valueAt)
  }

  /** Writes JSON, and returns its length. */
  write(key: string, value: unknown): number {
    const text = JSON.stringify(value)
    this.set(key, text)
    return text.length
  }

  delete(key: string): void {
    const at = this.#changes.length
    this.#end(at, this.#begin(key))
  }

  /**
   * Logs about `length` bytes of rows again, from the key `from` on. Returns the key to go on with,
   * or undefined on reaching `to`.
   */
  relog(from: string, length: number, to: string = end): string | undefined {
    const last = this.tree.copyRows(from, to, this.#changes, this.#changes.length + length)
    return last === undefined ? undefined : after(last)
  }

  /** Counts something else that the commit appends, or work that changes no row. */
  charge(length: number): void {
    this.#charged += length
  }

  /** The first `limit` rows with the prefix, from the key `from` on. */
  under(prefix: string, limit: number = Number.POSITIVE_INFINITY, from: string = prefix): Row[] {
    const rows: Row[] = []
    this.tree.scan(from, prefix + end, (key, value) => rows.push([key, value]) < limit)
    return rows
  }

  first(prefix: string, from: string = prefix): Row | undefined {
    return this.under(prefix, 1, from)[0]
  }

  /** The values of the rows with the prefix, which hold JSON. */
  readAll<T>(prefix: string): T[] {
    return this.under(prefix).map(([, value]) => JSON.parse(value) as T)
  }

  deleteAll(prefix: string): void {
    for (const [key] of this.under(prefix)) this.delete(key)
  }

  /** The changes since the last call, for `applyChanges`. The next change overwrites them. */
  takeChanges(): Uint8Array {
    this.#charged = 0
    return this.#changes.take()
  }

  /** Frees the memory that an idle store does not need. */
  shrink(): void {
    this.#changes.shrink()
  }

  /** Returns where the value starts. */
  #begin(key: string): number {
    this.#changes.text(key)
    this.#changes.byte(lineFeed)
    return this.#changes.length
  }

  #end(at: number, valueAt: number): void {
    const changes = this.#changes
    this.tree.change(changes.bytes, at, valueAt - 1 - at, changes.length - valueAt)
    changes.byte(lineFeed)
  }
}

export function applyChanges(tree: PageTree, changes: Uint8Array): void {
  const source = bytesOf(changes)
  for (let at = 0; at < changes.length;) {
    const valueAt = lineEnd(changes, at) + 1
    const valueEnd = lineEnd(changes, valueAt)
    tree.change(source, at, valueAt - 1 - at, valueEnd - valueAt)
    at = valueEnd + 1
  }
}

/**
 * Visits the rows of logged changes that still have their values in the tree. Starts at the
 * position `from`, stops after `to` or when `visit` returns false, and returns the position to go
 * on with.
 */
export function visitCurrentRows(
  tree: PageTree,
  changes: Bytes,
  from: number,
  to: number,
  visit: (key: string, value: string, place: number) => boolean,
): number {
  const { array } = changes
  let at = from
  for (let goesOn = true; goesOn && at < to && at < array.length;) {
    const valueAt = lineEnd(array, at) + 1
    const valueEnd = lineEnd(array, valueAt)
    const row = valueEnd > valueAt && tree.match(changes, at, valueAt - 1 - at, valueEnd - valueAt)
    if (row) goesOn = visit(...row)
    at = valueEnd + 1
  }
  return at
}

function lineEnd(bytes: Uint8Array, from: number): number {
  let at = from
  while (at < bytes.length && bytes[at] !== lineFeed) at += 1
  return at
}
