// Recovers a data directory that had unflushed writes when the machine stopped (decision 26). A
// file that may be torn is never opened with LMDB; instead, its intact contents are copied to a new
// file. The result is an earlier state of the segment store, as if only the process had been
// killed.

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
 * The maximum number of segments that can have unflushed writes if no flushed position is recorded:
 * the sealed segments that up to eight pool threads are still flushing, plus the active segment and
 * the next one.
 */
const maxUnflushedSegments = 10

export interface Salvaged {
  readonly name: string
  /**
   * - `copied`: the intact contents were copied to a new environment;
   * - `torn`: no complete version of this meta store or Raft store could be recovered;
   * - `dropped`: a segment that follows lost commits, and so is part of the lost tail.
   */
  readonly outcome: 'copied' | 'torn' | 'dropped'
}

/** The environments among `names` that may have unflushed writes, in order. */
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
 * Replaces each environment that may be torn with a copy of its intact contents. It is safe to run
 * this again after an interruption at any point.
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
      // The `.unsynced` marker file holds saved pages (`edge`) of the old data file. Clear them
      // before the data file is replaced.
      if (name === flushed?.segment) {
        writeMarkerSync(directory, { bootId: undefined, flushed: { segment: name, edge: [] } })
      }
      renameSync(join(path, copyFile), join(path, 'data.mdb'))
      syncFile(path)
    }
  }
  // Remove the newest segment first, so that if this is interrupted, the next start still detects
  // the lost commits that precede the remaining segments.
  for (const name of dropped) {
    renameSync(join(directory, name), join(scratch, `${name}-dropped`))
    syncFile(directory)
  }
  log.warn(
    "unclean machine shutdown with durability 'os': recovered the logs up to the last intact " +
      'commit; records that were not flushed may be lost',
    Object.fromEntries(all.map(({ name, outcome }) => [name, outcome])),
  )
}

/**
 * Copies the intact contents of each environment that may be torn to `<target>/<name>`. Does not
 * modify `directory`.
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
      // Only segments with consecutive ids are checked for missing keys. A gap in the ids means
      // that a segment was removed, and in that case all earlier segments were flushed.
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
  /** The key after the last key of the range. */
  readonly end: number
}

function follows(keys: KeyRange | undefined, before: KeyRange | undefined): boolean {
  if (keys === undefined || before === undefined) return false
  // The store deliberately skips `keysSkippedAfterLoss` keys when it finds the previous segment
  // corrupt.
  return keys.first === before.end || keys.first >= before.first + keysSkippedAfterLoss
}

/** Returns the range of keys copied; undefined if there is no commit. */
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
