// The in-memory copy of the Raft log. It holds all entries since the last compaction, and tracks
// which entries are committed and which have been handed to storage. The cluster's metadata log is
// small enough for memory, so the disk is read only at startup.

import { assert, present } from '@klamm/base'
import {
  type Entry,
  entryBytes,
  type LogIndex,
  type LogPosition,
  type PersistedState,
  type Snapshot,
  type Term,
} from './types.ts'

/**
 * Invariants: start <= snapshot.index <= commitIndex <= lastIndex; issuedIndex <= lastIndex;
 * committed entries never change.
 */
export class RaftLog {
  #start: LogPosition
  #snapshot: Snapshot
  #entries: Entry[]
  #commitIndex: LogIndex
  #issuedIndex: LogIndex
  #changedFrom = Number.POSITIVE_INFINITY
  #bytesSinceSnapshot = 0

  constructor(state: PersistedState) {
    this.#start = state.logStart
    this.#snapshot = state.snapshot
    this.#entries = [...state.entries]
    this.#commitIndex = state.snapshot.index
    this.#issuedIndex = this.lastIndex
    this.#countBytes()
  }

  /** The position right before the first entry. */
  get start(): LogPosition {
    return this.#start
  }

  get snapshot(): Snapshot {
    return this.#snapshot
  }

  get lastIndex(): LogIndex {
    return this.#start.index + this.#entries.length
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#start.term
  }

  get commitIndex(): LogIndex {
    return this.#commitIndex
  }

  /**
   * The index of the last entry that has been handed to storage. The write may still be in
   * progress.
   */
  get issuedIndex(): LogIndex {
    return this.#issuedIndex
  }

  get bytesSinceSnapshot(): number {
    return this.#bytesSinceSnapshot
  }

  /** Returns undefined if `index` is outside the retained log. */
  termAt(index: LogIndex): Term | undefined {
    if (index === this.#start.index) return this.#start.term
    return this.#entries[index - this.#start.index - 1]?.term
  }

  entryAt(index: LogIndex): Entry {
    return present(this.#entries[index - this.#start.index - 1], 'no Raft entry at this index')
  }

  /** Entries `from` to `to` (inclusive), limited to `bytesMax` but always including the first. */
  slice(from: LogIndex, to: LogIndex, bytesMax: number): readonly Entry[] {
    let bytes = 0
    let end = from
    while (end <= to) {
      bytes += entryBytes(this.entryAt(end))
      if (bytes > bytesMax && end > from) break
      end += 1
    }
    return this.#entries.slice(from - this.#start.index - 1, end - this.#start.index - 1)
  }

  /** The last index at or below `index` whose term is at most `term`. Returns at least `floor`. */
  lastWithTermAtMost(term: Term, index: LogIndex, floor: LogIndex): LogIndex {
    let candidate = Math.min(index, this.lastIndex)
    while (candidate > floor && (this.termAt(candidate) ?? 0) > term) candidate -= 1
    return Math.max(candidate, floor)
  }

  /**
   * Returns the index of the first of `entries` that is missing from this log or conflicts with it.
   * `entries` start at `prevIndex + 1`.
   */
  firstNew(prevIndex: LogIndex, entries: readonly Entry[]): LogIndex {
    let index = prevIndex + 1
    for (const entry of entries) {
      if (this.termAt(index) !== entry.term) break
      index += 1
    }
    return index
  }

  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, 'log indexes must be contiguous')
    assert(entry.term >= this.lastTerm, 'terms in the log must not decrease')
    this.#entries.push(entry)
    if (entry.index > this.#snapshot.index) this.#bytesSinceSnapshot += entryBytes(entry)
    this.#changedFrom = Math.min(this.#changedFrom, entry.index)
  }

  /** Removes the entries at `index` and above, which conflict with the leader's log. */
  truncateFrom(index: LogIndex): void {
    assert(
      index > this.#start.index && index <= this.lastIndex,
      'cannot truncate at an index outside the retained Raft log',
    )
    this.#entries.length = index - this.#start.index - 1
    this.#issuedIndex = Math.min(this.#issuedIndex, index - 1)
    this.#changedFrom = Math.min(this.#changedFrom, index)
    this.#countBytes()
  }

  /** Advances the commit index; never decreases it. */
  commitTo(index: LogIndex): void {
    assert(index <= this.lastIndex, 'the commit index must not exceed the last index')
    this.#commitIndex = Math.max(this.#commitIndex, index)
  }

  /**
   * Compacts the log to a local snapshot, retaining `margin` entries before it. Returns true if the
   * log start moved.
   */
  compact(snapshot: Snapshot, margin: number): boolean {
    assert(snapshot.index <= this.#commitIndex, 'cannot snapshot uncommitted Raft entries')
    assert(snapshot.index > this.#snapshot.index, 'the snapshot is not newer than the current one')
    this.#snapshot = snapshot
    const startIndex = Math.max(this.#start.index, snapshot.index - margin)
    const moved = startIndex > this.#start.index
    if (moved) {
      const term = present(this.termAt(startIndex), 'the new log start is outside the Raft log')
      this.#entries.splice(0, startIndex - this.#start.index)
      this.#start = { term, index: startIndex }
    }
    this.#countBytes()
    return moved
  }

  /** Installs a snapshot from the leader, discarding the entire log. */
  restore(snapshot: Snapshot): void {
    assert(snapshot.index > this.#commitIndex, 'the snapshot index must exceed the commit index')
    this.#changedFrom = Math.min(this.#changedFrom, this.#commitIndex + 1)
    this.#snapshot = snapshot
    this.#start = { term: snapshot.term, index: snapshot.index }
    this.#entries = []
    this.#commitIndex = snapshot.index
    this.#issuedIndex = snapshot.index
    this.#bytesSinceSnapshot = 0
  }

  /**
   * Returns the entries not yet passed to storage, and marks them as passed. `changedFrom` is the
   * first index whose stored content changes (infinity if none).
   */
  takeUnwritten(): { readonly entries: readonly Entry[]; readonly changedFrom: LogIndex } {
    const entries = this.#entries.slice(Math.max(0, this.#issuedIndex - this.#start.index))
    const changedFrom = this.#changedFrom
    this.#issuedIndex = this.lastIndex
    this.#changedFrom = Number.POSITIVE_INFINITY
    return { entries, changedFrom }
  }

  /** Returns the retained entries from `index` on. Used by tools and invariant checkers. */
  entriesFrom(index: LogIndex): readonly Entry[] {
    return this.#entries.slice(Math.max(0, index - this.#start.index - 1))
  }

  #countBytes(): void {
    this.#bytesSinceSnapshot = 0
    for (const entry of this.#entries) {
      if (entry.index > this.#snapshot.index) this.#bytesSinceSnapshot += entryBytes(entry)
    }
  }
}
