// Recovers a data directory that had unflushed writes when the machine stopped (decision 26). LMDB
// never sees a file that may be torn: what is intact in it is copied to a new one. The result is a
// state that the segment store was in earlier, as after the kill of a process.

import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '@klamm/base/env'
import { syncFile } from './disk-files.ts'
import { type IntactValue, intactCommits, intactSealedValues } from './intact-values.ts'
import { writeDatabase } from './lmdb-environment.ts'
import { LmdbPages } from './lmdb-pages.ts'
import { lostKeys } from './recovery.ts'
import { segmentIdOf, sequenceOfKey } from './segments.ts'
import { type FlushPoint, writeMarkerSync } from './unsynced-marker.ts'

/** A complete copy that is about to replace `data.mdb`. */
const copyFile = 'salvaged.mdb'
/** What `data.mdb` is renamed to when it holds no complete state. */
const tornFile = 'torn.mdb'

/**
 * How many segments may have unflushed writes when no flush point says so. Each was flushed when it
 * was sealed, by one of at most eight threads of the pool; then the active one, and the next.
 */
const maxUnflushedSegments = 10

export interface Salvaged {
  readonly name: string
  /**
   * - `copied`: what is intact is in a new environment;
   * - `torn`: metadata or Raft state of which no complete version is left;
   * - `dropped`: a segment that comes after lost commits, and so is part of the lost tail.
   */
  readonly outcome: 'copied' | 'torn' | 'dropped'
}

/** Those of `names` that may have unflushed writes, in order. */
export function unflushedAmong(
  names: readonly string[],
  flushed: FlushPoint | undefined,
): string[] {
  const segments = names.filter(name => segmentIdOf(name) !== undefined)
  if (flushed !== undefined) return segments.filter(name => name >= flushed.segment)
  const others = names.filter(name => segmentIdOf(name) === undefined)
  return [...others, ...segments.slice(-maxUnflushedSegments)]
}

/** Replaces what may be torn. Can be repeated when it is interrupted at any point. */
export function salvage(
  directory: string,
  names: readonly string[],
  flushed: FlushPoint | undefined,
  log: Logger,
): void {
  // After a crash it is removed by this name; after an error here, since it may fill the disk.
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
      // The edge belongs to the old file, and must be gone before that is.
      if (name === flushed?.segment) {
        writeMarkerSync(directory, { bootId: undefined, flushed: { segment: name, edge: [] } })
      }
      renameSync(join(path, copyFile), join(path, 'data.mdb'))
      syncFile(path)
    }
  }
  // The newest first: as long as one is left, so is the gap before it.
  for (const name of dropped) {
    renameSync(join(directory, name), join(scratch, `${name}-dropped`))
    syncFile(directory)
  }
  log.warn(
    "the machine stopped while durability was 'os': recovered the logs up to the last intact " +
      'commit; records that were not flushed may be lost',
    Object.fromEntries(all.map(({ name, outcome }) => [name, outcome])),
  )
}

/**
 * Copies what is intact of each environment that may be torn to `<target>/<name>`, and changes
 * nothing in `directory`.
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
      // Where ids are missing, a segment was removed, and all before it were flushed before that.
      isAfterGap = previous?.id === id - 1 && !follows(keys, previous.keys)
      previous = { id, keys }
      // An empty segment that is not the last one would count as damaged.
      isAfterGap ||= keys === undefined
    }
    yield { name, outcome: isAfterGap ? 'dropped' : 'copied' }
  }
}

interface KeyRange {
  readonly first: number
  /** Exclusive. */
  readonly end: number
}

function follows(keys: KeyRange | undefined, before: KeyRange | undefined): boolean {
  if (keys === undefined || before === undefined) return false
  // The store leaves the larger gap itself, after it has found the segment before damaged.
  return keys.first === before.end || keys.first >= before.first + lostKeys
}

/** Undefined: there is no commit. */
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
