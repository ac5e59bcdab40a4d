// Reads and writes the `.unsynced` file of a data directory. The file exists while the broker
// writes segments without flushing each write. It tells recovery how much data was flushed. It also
// holds the boot id of the OS, so that recovery can detect a reboot.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { syncFile } from '@klamm/base/durable-files'
import { jsonIn } from '@klamm/base/node'
import { isObject } from './directory-lock.ts'
import type { FileStep } from './file-steps.ts'

/**
 * Describes how much of the data directory is flushed to disk. One segment file, named by
 * `segment`, may be only partly flushed. All earlier segment files are fully flushed, and so are
 * the non-segment stores, such as the Raft log.
 */
export interface FlushPoint {
  /** Empty if there is no segment yet. */
  readonly segment: string
  /**
   * Shows where the flushed data ends in the segment file. The file is an LMDB B-tree, and this
   * array holds copies of the pages from the root to the last flushed leaf. The array is empty if
   * no part of the file is known to be flushed. See `LmdbPages.rightEdge`.
   */
  readonly edge: readonly Buffer[]
}

export interface UnsyncedMarker {
  /**
   * The boot id of the OS when the `.unsynced` marker file was written. If it is undefined, the
   * machine is assumed to have rebooted since then. The same goes after a failed write.
   */
  readonly bootId: string | undefined
  /**
   * How much of the data directory was flushed to disk. Klamm 0.1.0 did not save this field. If the
   * field is undefined, recovery checks the newest segments and all non-segment stores.
   */
  readonly flushed: FlushPoint | undefined
}

const fileName = '.unsynced'
/**
 * An empty file, which says that a write or flush has failed since the marker was first written.
 * Linux then takes the pages for written, and reports the error only once. So the page cache may
 * show data that is not on the disk, and that no later flush will put there.
 */
const failedFileName = '.write-failed'

export function readMarker(directory: string): UnsyncedMarker | undefined {
  const path = join(directory, fileName)
  if (!existsSync(path)) return undefined
  const value = jsonIn(readFileSync(path, 'utf8'))
  const { bootId, suspects, flushed } = isObject(value) ? value : {}
  // The stored boot id is used to detect a reboot, and an undefined id means that there was one.
  // Klamm 0.1.0 wrote a `suspects` list of possibly damaged files after it had detected a reboot.
  // So if that list is not empty, return an undefined boot id.
  const isEarlier = typeof bootId !== 'string' || (Array.isArray(suspects) && suspects.length > 0)
  const hasFailed = existsSync(join(directory, failedFileName))
  return { bootId: isEarlier || hasFailed ? undefined : bootId, flushed: flushPointOf(flushed) }
}

/** The step that writes the `.unsynced` marker file atomically and durably. */
export function markerStep(directory: string, marker: UnsyncedMarker): FileStep {
  return ['replace', join(directory, fileName), textOf(marker)]
}

/** Needs no data block and no flush, so it mostly succeeds even while the disk rejects writes. */
export function markFailedWrite(directory: string): void {
  writeFileSync(join(directory, failedFileName), '')
}

export function forgetFailedWrite(directory: string): void {
  rmSync(join(directory, failedFileName), { force: true })
}

export function removeMarker(directory: string): void {
  const path = join(directory, fileName)
  if (!existsSync(path)) return
  rmSync(path)
  syncFile(directory)
}

function textOf({ bootId, flushed }: UnsyncedMarker): string {
  const edge = flushed?.edge.map(page => page.toString('base64'))
  return JSON.stringify({ bootId, flushed: flushed && { segment: flushed.segment, edge } })
}

function flushPointOf(value: unknown): FlushPoint | undefined {
  if (!isObject(value) || typeof value.segment !== 'string') return undefined
  const edge = Array.isArray(value.edge) ? value.edge : []
  return { segment: value.segment, edge: edge.map(page => Buffer.from(String(page), 'base64')) }
}
