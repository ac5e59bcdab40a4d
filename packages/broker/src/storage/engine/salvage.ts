// Recovers a data directory after a power cut that may have lost unflushed writes. A file that may
// be half-written is never opened with LMDB. Instead, the intact contents are copied to a new file.
// The result is a consistent earlier state of the partition logs, like the state after a process
// crash. See docs/internals/design/storage.md#recovery-after-a-power-cut.

import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { renameFile, syncFile } from '@klamm/base/durable-files'
import type { Logger } from '@klamm/base/env'
import { keysSkippedAfterLoss } from '../segments/recovery.ts'
import { segmentIdOf, sequenceOfKey } from '../segments/segments.ts'
import { changeFiles } from './file-steps.ts'
import {
  hasIntactCommitsFrom,
  type IntactValue,
  intactCommits,
  intactSealedValues,
} from './intact-values.ts'
import { firstKey, readJournals } from './journal-records.ts'
import { removeJournals } from './journal-replay.ts'
import { writeDatabase } from './lmdb-environment.ts'
import { LmdbFile } from './lmdb-file.ts'
import { LmdbPages, lastKeyOf } from './lmdb-pages.ts'
import { markLostTail } from './lost-tail.ts'
import { type FlushPoint, markerStep, type UnsyncedMarker } from './unsynced-marker.ts'

/** The name of a complete recovered copy that is about to replace `data.mdb`. */
const copyFile = 'salvaged.mdb'
/** The name to which `data.mdb` is renamed if no complete state can be recovered from it. */
const tornFile = 'torn.mdb'

/**
 * If recovery does not know how far the data was flushed, it checks this many of the newest
 * segments. Up to eight segments may have been in the middle of a flush, one per libuv pool thread.
 * The other two are the active segment and the segment prepared to follow it.
 */
const maxUnflushedSegments = 10

export interface Salvaged {
  readonly name: string
  /**
   * What recovery after a power cut did with this LMDB environment:
   * - `copied`: The intact contents were copied to a new file.
   * - `torn`: No complete version could be recovered. Applies only to non-segment data, such as the
   *   Raft log.
   * - `dropped`: The segment was discarded. Either none of its writes could be recovered, or an
   *   earlier segment lost writes.
   * - `damaged`: The segment lacks writes that were flushed, which no power cut explains. It stays
   *   as it is, and the segment store reports it as corrupt.
   * - `lostTail`: Like `damaged`, and its unflushed writes may be torn too.
   */
  readonly outcome: 'copied' | 'torn' | 'dropped' | 'damaged' | 'lostTail'
}

/**
 * Returns the names of the LMDB environments that may have unflushed writes. An environment holds
 * either one segment or non-segment data such as the Raft log. Non-segment environments come
 * first in the result. The segments follow in the same order as in `names`.
 */
export function unflushedAmong(
  names: readonly string[],
  flushed: FlushPoint | undefined,
): string[] {
  const segments = names.filter(name => segmentIdOf(name) !== undefined)
  if (flushed !== undefined) return segments.filter(name => name >= flushed.segment)
  const others = names.filter(name => segmentIdOf(name) === undefined)
  return [...others, ...segments.slice(-maxUnflushedSegments)]
}

/**
 * Replaces each LMDB file that a power cut may have left half-written with a copy of its intact
 * contents. It is safe to run this again after an interruption at any point.
 */
export function salvage(
  directory: string,
  names: readonly string[],
  marker: UnsyncedMarker,
  log: Logger,
): void {
  const { flushed } = marker
  // The scratch directory could fill the disk, so remove it even if an error occurs. If the process
  // crashes, the next start removes the directory because of its `.dropped-` prefix.
  const scratch = join(directory, '.dropped-salvage')
  using stack = new DisposableStack()
  stack.defer(() => rmSync(scratch, { recursive: true, force: true }))
  const dropped: string[] = []
  const all: Salvaged[] = []
  for (const each of copyIntact(directory, names, marker, scratch)) {
    const { name, outcome } = each
    const path = join(directory, name)
    all.push(each)
    if (outcome === 'dropped') dropped.unshift(name)
    else if (outcome === 'lostTail') markLostTail(path, name)
    else if (outcome === 'torn') {
      renameFile(join(path, 'data.mdb'), join(path, tornFile))
      syncFile(path)
    } else if (outcome === 'copied') {
      syncFile(join(scratch, name, 'data.mdb'))
      renameFile(join(scratch, name, 'data.mdb'), join(path, copyFile))
      syncFile(path)
      // We are about to replace the damaged data file with the recovered file. The `.unsynced`
      // marker file still holds copies of B-tree pages from the damaged file. Those pages do not
      // match the recovered file, so erase the copies first.
      if (name === flushed?.segment) {
        changeFiles([
          markerStep(directory, { bootId: undefined, flushed: { segment: name, edge: [] } }),
        ])
      }
      renameFile(join(path, copyFile), join(path, 'data.mdb'))
      syncFile(path)
      removeJournals(path)
    }
  }
  // Remove the segments that follow a lost write, newest first. If the removal is interrupted, the
  // oldest of these segments still exists. The next start then detects the same loss and finishes
  // the removal.
  for (const name of dropped) {
    renameFile(join(directory, name), join(scratch, `${name}-dropped`))
    syncFile(directory)
  }
  log.warn(
    "unclean machine shutdown or failed write with durability 'os': recovered the logs up to the " +
      'last intact write; records that were not flushed may be lost',
    Object.fromEntries(all.map(({ name, outcome }) => [name, outcome])),
  )
}

/**
 * For each LMDB file that a power cut may have left half-written, copies its intact contents to
 * `<target>/<name>`. Does not modify `directory`.
 */
export function* copyIntact(
  directory: string,
  names: readonly string[],
  { bootId, flushed }: UnsyncedMarker,
  target: string,
): Generator<Salvaged> {
  mkdirSync(target, { recursive: true, mode: 0o770 })
  let previous: { readonly id: number; readonly keys: KeyRange | undefined } | undefined
  let isAfterGap = false
  const copyOne = (name: string): Salvaged['outcome'] => {
    const id = segmentIdOf(name)
    const copy = join(directory, name, copyFile)
    const hasCopy = existsSync(copy)
    using pages = new LmdbPages(hasCopy ? copy : join(directory, name, 'data.mdb'))
    if (id === undefined) {
      const values = intactSealedValues(pages)
      if (values !== undefined) writeDatabase(join(target, name), [values])
      return values === undefined ? 'torn' : 'copied'
    }
    if (!isAfterGap) {
      const edge = name === flushed?.segment && !hasCopy ? flushed.edge : []
      const commits = withJournal(intactCommits(pages, id, edge), join(directory, name))
      const keys = copyCommits(commits, join(target, name))
      if ((keys?.end ?? 0) < flushedEnd(edge)) {
        // After a failed write, the page cache may show a tail that is not on the disk.
        const isTorn =
          bootId === undefined || hasTornTail(directory, [name], { segment: name, edge })
        return isTorn ? 'lostTail' : 'damaged'
      }
      // LMDB keys are consecutive numbers that continue from one segment to the next. So missing
      // numbers between two segments mean that the first segment lost its last writes. The
      // exception is when a segment between the two was deleted. A segment is deleted only after
      // all earlier segments are flushed, so nothing was lost in that case.
      isAfterGap = previous?.id === id - 1 && !follows(keys, previous.keys)
      previous = { id, keys }
      // If nothing was recovered, drop this segment and all later segments. The broker would
      // otherwise find an empty segment in the middle and report corruption.
      isAfterGap ||= keys === undefined
    }
    return isAfterGap ? 'dropped' : 'copied'
  }
  // The file is closed by now: on Windows the caller could not replace it otherwise.
  for (const name of unflushedAmong(names, flushed)) yield { name, outcome: copyOne(name) }
}

/** The key after the last one that was flushed; 0 if none is known. */
function flushedEnd(edge: readonly Buffer[]): number {
  const key = lastKeyOf(edge)
  return key === undefined ? 0 : sequenceOfKey(key) + 1
}

/** Whether a write after the flush point cannot be read back. Reads about a second of writes. */
export function hasTornTail(
  directory: string,
  names: readonly string[],
  flushed: FlushPoint,
): boolean {
  return unflushedAmong(names, flushed).some(name => {
    using file = new LmdbFile(name, join(directory, name), { appendOnly: true })
    return !hasIntactCommitsFrom(file, name === flushed.segment ? flushedEnd(flushed.edge) : 0)
  })
}

/** Continues the commits of a segment with those in its journal, up to the first gap. */
function* withJournal(commits: Iterable<IntactValue[]>, path: string): Generator<IntactValue[]> {
  let end: number | undefined
  for (const commit of commits) {
    end = sequenceOfKey(firstKey(commit)) + commit.length
    yield commit
  }
  for (const record of readJournals(path)?.records ?? []) {
    if (sequenceOfKey(firstKey(record)) !== end) continue
    end += record.length
    yield record
  }
}

interface KeyRange {
  readonly first: number
  /** The LMDB key (a number) that follows the last key of the range. */
  readonly end: number
}

function follows(keys: KeyRange | undefined, before: KeyRange | undefined): boolean {
  if (keys === undefined || before === undefined) return false
  // A segment's first LMDB key normally comes right after the previous segment's last key. But
  // after an earlier data loss, the broker deliberately skipped `keysSkippedAfterLoss` keys to
  // avoid reusing the keys of lost writes. So a gap of that size does not indicate a new loss.
  return keys.first === before.end || keys.first >= before.first + keysSkippedAfterLoss
}

/**
 * Copies the key-value entries of the given write transactions into a new LMDB file at `path`.
 * Returns the range of keys copied, or undefined if `commits` is empty.
 */
function copyCommits(commits: Iterable<IntactValue[]>, path: string): KeyRange | undefined {
  let keys: KeyRange | undefined
  function* counted(): Generator<IntactValue[]> {
    for (const commit of commits) {
      const sequence = sequenceOfKey((commit[0] as IntactValue).key)
      keys = { first: keys?.first ?? sequence, end: sequence + commit.length }
      yield commit
    }
  }
  writeDatabase(path, counted())
  return keys
}
