// Brings parts of the values of an LMDB file into the page cache. The disk gets all requests at
// once: first those for the leaves, and then those for the values that they point to.

import { readSync } from 'node:fs'
import type { ValuePart } from '@klamm/base/env'
import { uninitialized } from '../uninitialized.ts'
import { pageCache } from './page-cache.ts'
import { type ReadableFile, unlessDamaged } from './readable-file.ts'
import { type FileRange, TreeReader } from './tree-reader.ts'

/** Values this close share a read. On a cloud volume, a read costs as much as 40 kB more. */
const maxGapBytes = 32 * 1024
/**
 * Linux drops the rest of advice that is longer than the disk's read-ahead and its largest request.
 * On some disks, that is the default read-ahead of 128 KiB.
 */
const maxReadBytes = 128 * 1024
const pageBytes = 4_096

const scratch = uninitialized(maxReadBytes)

/** Skips the parts that it does not find. Another thread may be writing to the file. */
export function loadParts(file: ReadableFile, parts: readonly Omit<ValuePart, 'name'>[]): void {
  const cache = pageCache()
  cache?.turnOffReadAhead(file.descriptor)
  let reader = new TreeReader(file, {})
  const request = (find: (part: Omit<ValuePart, 'name'>) => FileRange | undefined): FileRange[] => {
    const found = parts.flatMap(
      part =>
        unlessDamaged(() => find(part) ?? []) ??
        unlessDamaged(() => {
          // Later commits may have reused pages of the reader's version.
          reader = new TreeReader(file, {})
          return find(part)
        }) ??
        [],
    )
    const reads = readsOf(found)
    for (const { start, end } of reads) cache?.willNeed(file.descriptor, start, end - start)
    return reads
  }
  if (cache !== undefined) request(({ key }) => reader.locateLeaf(key))
  for (const { start, end } of request(part => reader.locate(part))) {
    // After advice, waiting for the last byte saves a copy.
    const from = cache === undefined ? start : end - 1
    readSync(file.descriptor, scratch, 0, end - from, from)
  }
}

/** Joins the ranges that are close together, and divides long ones. */
function readsOf(ranges: FileRange[]): FileRange[] {
  const reads: { start: number; end: number }[] = []
  for (const { start, end } of ranges.sort((a, b) => a.start - b.start)) {
    const last = reads.at(-1)
    if (last !== undefined && start <= last.end + maxGapBytes && end - last.start <= maxReadBytes) {
      last.end = Math.max(last.end, end)
      continue
    }
    // The kernel counts whole pages.
    for (let at = start - (start % pageBytes); at < end; at += maxReadBytes) {
      reads.push({ start: at, end: Math.min(end, at + maxReadBytes) })
    }
  }
  return reads
}
