// Recovers a data directory that had unflushed writes when the machine stopped (decision 26). A
// file that may be torn (half-written) is never opened with LMDB; instead, its intact contents are
// copied to a new file. The result is an earlier state of the segment store, as if only the process
// had been killed.

import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '@klamm/base/env'
import { syncFile } from '../disk/disk-files.ts'
import { keysSkippedAfterLoss } from '../segments/recovery.ts'
import { segmentIdOf, sequenceOfKey } from '../segments/segments.ts'
import { type IntactValue, intactCommits, intactSealedValues } from './intact-values.ts'
import { writeDatabase } from './lmdb-environment.ts'
import { LmdbPages } from './lmdb-pages.ts'
import { type FlushPoint, writeMarkerSync } from './unsynced-marker.ts'

/** The name of a complete recovered copy that is about to replace `data.mdb`. */
const copyFile = 'salvaged.mdb'
/** The name to which `data.mdb` is renamed if no complete state can be recovered from it. */
const tornFile = 'torn.mdb'

/**
 * How many of the newest segments recovery must check if the broker did not record how far it had
 * flushed. Up to eight segments may still have been flushing, one per pool thread. The other two
 * are the active segment and the one opened to follow it.
 */
const maxUnflushedSegments = 10

export interface Salvaged {
  readonly name: string
  /**
   * What recovery after a power cut did with the LMDB environment `name`:
   * - `copied`: its intact contents were copied to a new file;
   * - `torn`: it is not a segment (for example, the Raft log), and no complete version of it could
   *   be recovered;
   * - `dropped`: it is a segment, and is discarded because its own first write was lost, or because
   *   a write to an earlier segment was lost.
   */
  readonly outcome: 'copied' | 'torn' | 'dropped'
}

/**
 * Returns the LMDB environments among `names` that may have unflushed writes. Segments come last
 * and keep their order in `names`.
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
  flushed: FlushPoint | undefined,
  log: Logger,
): void {
  // This directory is removed on any error, since it may fill the disk. After a crash, the
  // `.dropped-` prefix makes the next start remove the directory.
  const scratch = join(directory, '.dropped-salvage')
  using stack = new DisposableStack()
  stack.defer(() => rmSync(scratch, { recursive: true, force: true }))
  const dropped: string[] = []
  const all: Salvaged[] = []
  for (const each of copyIntact(directory, names, flushed, scratch)) {
    const { name, outcome } = each
    const path = join(directory, name)
    all.push(each)
    if (outcome === 'dropped') dropped.unshift(name)
    else if (outcome === 'torn') {
      renameSync(join(path, 'data.mdb'), join(path, tornFile))
      syncFile(path)
    } else {
      syncFile(join(scratch, name, 'data.mdb'))
      renameSync(join(scratch, name, 'data.mdb'), join(path, copyFile))
      syncFile(path)
      // The `.unsynced` marker file holds copies of some B-tree pages (`edge`), which locate the
      // flushed data in the old data file. They are invalid for the new file, so clear them first.
      if (name === flushed?.segment) {
        writeMarkerSync(directory, { bootId: undefined, flushed: { segment: name, edge: [] } })
      }
      renameSync(join(path, copyFile), join(path, 'data.mdb'))
      syncFile(path)
    }
  }
  // These segments are removed because writes before them were lost in the machine shutdown. Remove
  // the newest first: if this is interrupted, the oldest is still there, so the next start detects
  // the same loss and removes the rest.
  for (const name of dropped) {
    renameSync(join(directory, name), join(scratch, `${name}-dropped`))
    syncFile(directory)
  }
  log.warn(
    "unclean machine shutdown with durability 'os': recovered the logs up to the last intact " +
      'write; records that were not flushed may be lost',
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
  flushed: FlushPoint | undefined,
  target: string,
): Generator<Salvaged> {
  mkdirSync(target, { recursive: true })
  let previous: { readonly id: number; readonly keys: KeyRange | undefined } | undefined
  let isAfterGap = false
  for (const name of unflushedAmong(names, flushed)) {
    const id = segmentIdOf(name)
    const copy = join(directory, name, copyFile)
    const hasCopy = existsSync(copy)
    using pages = new LmdbPages(hasCopy ? copy : join(directory, name, 'data.mdb'))
    if (id === undefined) {
      const values = intactSealedValues(pages)
      if (values !== undefined) writeDatabase(join(target, name), [values])
      yield { name, outcome: values === undefined ? 'torn' : 'copied' }
      continue
    }
    if (!isAfterGap) {
      const edge = name === flushed?.segment && !hasCopy ? flushed.edge : []
      const keys = copyCommits(intactCommits(pages, id, edge), join(target, name))
      // LMDB keys are consecutive numbers across segments, so a gap between two segments reveals
      // lost writes. Skip this check if a segment between the two was deleted: a segment is deleted
      // only after all earlier segments have been flushed.
      isAfterGap = previous?.id === id - 1 && !follows(keys, previous.keys)
      previous = { id, keys }
      // Recovery would treat an empty segment that is not the last one as corrupt.
      isAfterGap ||= keys === undefined
    }
    yield { name, outcome: isAfterGap ? 'dropped' : 'copied' }
  }
}

interface KeyRange {
  readonly first: number
  /** The LMDB key (a number) that follows the last key of the range. */
  readonly end: number
}

function follows(keys: KeyRange | undefined, before: KeyRange | undefined): boolean {
  if (keys === undefined || before === undefined) return false
  // LMDB keys are consecutive numbers, with one exception: after finding its newest writes lost or
  // corrupt, the store skips `keysSkippedAfterLoss` keys to avoid reusing the lost writes' keys.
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
