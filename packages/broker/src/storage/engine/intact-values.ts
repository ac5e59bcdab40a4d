// Finds the intact key-value entries in an LMDB file after a power cut. Each unflushed disk sector
// may hold either old or new data, so LMDB's B-trees cannot be trusted. They serve only as hints
// about where to look. An entry is accepted only if its own checksum matches.

import { unlessCorrupt, unseal } from '../sealed-value.ts'
import { verifyBatch } from '../segments/batch-row.ts'
import { IndexRecord } from '../segments/index-record.ts'
import { sequenceKey, sequenceOfKey } from '../segments/segments.ts'
import { isReserveKey } from './lmdb-environment.ts'
import type { LmdbFile } from './lmdb-file.ts'
import type { Entry, Leaf, LmdbPages } from './lmdb-pages.ts'

export interface IntactValue {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/**
 * Yields the intact LMDB write transactions of a segment file, oldest first, and stops at the first
 * incomplete one. Each transaction is an array of key-value entries. The first entry is an
 * `IndexRecord`, and the other entries hold the record batches.
 *
 * `flushedEdge` holds copies of the B-tree pages from the root to the last leaf, taken at the last
 * flush. The copies lead to the flushed data even if the file's own root is damaged. Pass an empty
 * array if there are no copies.
 */
export function* intactCommits(
  pages: LmdbPages,
  segmentId: number,
  flushedEdge: readonly Buffer[],
): Generator<IntactValue[]> {
  const candidates = new Candidates(pages, flushedEdge)
  const recordAt = (sequence: number): Found<IndexRecord> | undefined =>
    candidates.find(sequence, value => {
      const record = new IndexRecord(new Uint8Array(value), 'a segment')
      const { header } = record
      return header.segmentId === segmentId && header.sequence === sequence ? record : undefined
    })
  let found: Found<IndexRecord> | undefined
  for (const sequence of candidates.firstKeys) {
    found = recordAt(sequence)
    if (found !== undefined) break
  }
  if (found?.checked.header.isCheckpoint !== true) return
  while (found !== undefined) {
    const { sequence, valueCount }: IndexRecord['header'] = found.checked.header
    const values = valuesOf(found.checked, candidates)
    if (values === undefined) return
    yield [found.value, ...values].map((value, i) => ({ key: sequenceKey(sequence + i), value }))
    found = recordAt(sequence + 1 + valueCount)
  }
}

/** Whether a segment's transactions from the key `from` on can be read through its B-tree. */
export function hasIntactCommitsFrom(file: LmdbFile, from: number): boolean {
  const find: Candidates['find'] = (sequence, check) => {
    const value = file.read(tree => tree.get(sequenceKey(sequence)))
    const checked = value && check(value)
    return value && checked !== undefined ? { value, checked } : undefined
  }
  const isIntact = unlessCorrupt(() => {
    for (let sequence = from; ;) {
      const next = file.read(tree => tree.range(sequenceKey(sequence)).next())
      if (next.done === true) return true
      const record = new IndexRecord(next.value[1].slice(), file.name)
      const values = valuesOf(record, { find })
      if (values === undefined || record.header.sequence < sequence) return false
      sequence = record.header.sequence + 1 + values.length
    }
  })
  return isIntact === true
}

/**
 * An `IndexRecord` lists Kafka record batches. This function returns the LMDB values that contain
 * those batches. Returns undefined if a value is missing or a batch does not match its listing.
 */
function valuesOf(
  record: IndexRecord,
  candidates: Pick<Candidates, 'find'>,
): Uint8Array[] | undefined {
  const values: Uint8Array[] = []
  for (const batches of record.batchesByValue()) {
    const found = candidates.find(record.header.sequence + 1 + values.length, value => {
      let bytes = 0
      for (const batch of batches) {
        const { offsetInValue, size } = batch
        verifyBatch(value.subarray(offsetInValue, offsetInValue + size), batch, 'a segment')
        bytes += size
      }
      return bytes === value.length ? value : undefined
    })
    if (found === undefined) return undefined
    values.push(found.value)
  }
  return values
}

/**
 * Recovers all key-value entries of an LMDB file that is not a segment. LMDB keeps the last two
 * versions of its B-tree. This function reads the newest version that is complete and whose values
 * all pass their checksums. Returns undefined if neither version qualifies.
 */
export function intactSealedValues(pages: LmdbPages): IntactValue[] | undefined {
  for (const { tree } of pages.metas) {
    const entries = [...pages.leavesBelow(tree.page)].flatMap(leaf => leaf.entries)
    const isAscending = entries.every(
      ({ key }, i) => i === 0 || key.compare((entries[i - 1] as Entry).key) > 0,
    )
    if (entries.length !== tree.entryCount || !isAscending) continue
    const values = unlessCorrupt(() =>
      entries
        .filter(({ key }) => !isReserveKey(key))
        .map(entry => {
          const value = pages.valueOf(entry) ?? new Uint8Array(0)
          unseal(entry.key, value, 'a value')
          return { key: entry.key, value }
        }),
    )
    if (values !== undefined) return values
  }
  return undefined
}

interface Found<T> {
  readonly value: Uint8Array
  readonly checked: T
}

/** A B-tree leaf page and its range of keys. The page's entries are read again on demand. */
interface Span {
  readonly page: number
  readonly first: number
  readonly last: number
  /**
   * How this page was found. A page with a lower rank is more likely to be intact.
   * - 0: in the B-tree as it was at the last flush
   * - 1: in a B-tree that the file's header points to
   * - 2: by scanning the whole file
   */
  readonly rank: number
  entries?: ReadonlyMap<number, Entry>
}

/**
 * Finds values in a damaged LMDB file. Several B-tree leaf pages may contain the same key, so each
 * such page is a candidate. Keys must be looked up in ascending order.
 */
class Candidates {
  /** The first key of every B-tree leaf page, ascending. */
  readonly firstKeys: readonly number[]
  readonly #pages: LmdbPages
  /** The leaf pages that `find` has not reached yet. The page with the lowest keys is last. */
  readonly #ahead: Span[] = []
  #current: Span[] = []
  /**
   * LMDB overflow pages that are known to hold values. These are not trusted as B-tree leaf pages,
   * because a producer controls their bytes and can make them look like leaf pages.
   */
  readonly #valuePages = new Set<number>()

  constructor(pages: LmdbPages, flushedEdge: readonly Buffer[]) {
    this.#pages = pages
    let lastFlushed: Leaf | undefined
    const seen = new Set<number>()
    const add = (leaf: Leaf, rank: number): void => {
      if (!seen.has(leaf.page)) this.#ahead.push(spanOf(leaf, rank))
      seen.add(leaf.page)
    }
    for (const leaf of pages.leavesOfSavedTree(flushedEdge)) {
      if (lastFlushed !== undefined) add(lastFlushed, 0)
      lastFlushed = leaf
    }
    // `lastFlushed` was the B-tree's last leaf page at the time of the flush. A later append
    // replaces that page, and LMDB may then overwrite the old version in the file. So use the
    // entries from the copy of the page that was saved at the flush.
    if (lastFlushed !== undefined) {
      this.#ahead.push({ ...spanOf(lastFlushed, 0), entries: bySequence(lastFlushed) })
    }
    for (const { tree } of pages.metas)
      for (const leaf of pages.leavesBelow(tree.page)) add(leaf, 1)
    for (const leaf of pages.allLeaves()) add(leaf, 2)
    this.#ahead.sort((a, b) => b.first - a.first)
    this.firstKeys = [...new Set(this.#ahead.map(({ first }) => first))].reverse()
  }

  /**
   * Looks up the key `sequence`. The file may contain several values for that key, because old
   * versions of B-tree pages remain in the file. Returns the first value that passes `check`. To
   * reject a value, `check` returns undefined or throws a `corrupt` error.
   */
  find<T>(sequence: number, check: (value: Uint8Array) => T | undefined): Found<T> | undefined {
    this.#advanceTo(sequence)
    for (const span of this.#current) {
      if (span.rank > 0 && this.#valuePages.has(span.page)) continue
      span.entries ??= bySequence(this.#pages.leaf(span.page))
      const entry = span.entries.get(sequence)
      const value = entry && this.#pages.valueOf(entry)
      if (entry === undefined || value === undefined) continue
      const checked = unlessCorrupt(() => check(value))
      if (checked === undefined) continue
      for (const page of this.#pages.overflowPagesOf(entry)) this.#valuePages.add(page)
      return { value, checked }
    }
    return undefined
  }

  #advanceTo(sequence: number): void {
    while ((this.#ahead.at(-1)?.first ?? Number.POSITIVE_INFINITY) <= sequence) {
      this.#current.push(this.#ahead.pop() as Span)
    }
    this.#current = this.#current.filter(({ last }) => last >= sequence)
    this.#current.sort((a, b) => a.rank - b.rank)
  }
}

function spanOf(leaf: Leaf, rank: number): Span {
  const sequences = [...bySequence(leaf).keys()]
  const first = Math.min(Number.MAX_SAFE_INTEGER, ...sequences)
  return { page: leaf.page, first, last: Math.max(-1, ...sequences), rank }
}

function bySequence(leaf: Leaf | undefined): Map<number, Entry> {
  const entries = (leaf?.entries ?? []).filter(({ key }) => key.length === 8)
  return new Map(entries.map(entry => [sequenceOfKey(entry.key), entry]))
}
