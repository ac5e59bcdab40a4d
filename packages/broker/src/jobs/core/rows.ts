// The leader's view of a store's table: it records each change, which the next commit logs.

import { end } from './keys.ts'
import type { PageTree } from './page-tree.ts'

export type Row = readonly [key: string, value: string]

export class Rows {
  readonly tree: PageTree
  /** Keys and values in turns. An empty value is a deletion. */
  #changes: string[] = []
  #changedLength = 0

  constructor(tree: PageTree) {
    this.tree = tree
  }

  /** The size of the changes that are not logged yet. */
  get changedLength(): number {
    return this.#changedLength
  }

  get(key: string): string | undefined {
    return this.tree.get(key)
  }

  /** Reads a row that holds JSON. */
  read<T>(key: string): T | undefined {
    const value = this.tree.get(key)
    return value === undefined ? undefined : (JSON.parse(value) as T)
  }

  set(key: string, value: string): void {
    this.tree.set(key, value)
    this.log(key, value)
  }

  /** Writes JSON, and returns its length. */
  write(key: string, value: unknown): number {
    const text = JSON.stringify(value)
    this.set(key, text)
    return text.length
  }

  delete(key: string): void {
    this.tree.delete(key)
    this.log(key, '')
  }

  /** Logs a row without changing the table. */
  log(key: string, value: string): void {
    this.#changes.push(key, value)
    this.#changedLength += key.length + value.length + 2
  }

  /** Counts something else that the commit appends, or work that changes no row. */
  charge(length: number): void {
    this.#changedLength += length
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

  /** The changes since the last call, in the form that `applyChanges` takes. */
  takeChanges(): string {
    const text = this.#changes.join('\n')
    this.#changes = []
    this.#changedLength = 0
    return text
  }
}

export function applyChanges(tree: PageTree, changes: string): void {
  const lines = changes.split('\n')
  for (let i = 0; i + 1 < lines.length; i += 2) {
    const [key, value] = [lines[i] as string, lines[i + 1] as string]
    if (value === '') tree.delete(key)
    else tree.set(key, value)
  }
}

/** The smallest key after `key`. No key has a character below the space. */
export function after(key: string): string {
  return `${key} `
}
