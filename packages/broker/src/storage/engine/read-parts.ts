// Reads parts of the values of an LMDB file that another thread may be writing to.

import type { ValuePart } from '@klamm/base/env'
import { uninitialized } from '../uninitialized.ts'
import { type ReadableFile, unlessDamaged } from './readable-file.ts'
import { TreeReader } from './tree-reader.ts'

/** Values this close share a read. A log's consecutive ones are apart by padding and a leaf. */
const maxGapBytes = 8 * 1024

/** Parts that are close together, and the bytes [start, end) of the file that have them. */
interface Span {
  readonly start: number
  end: number
  readonly parts: { readonly position: number; readonly target: Uint8Array }[]
}

/** Fills and returns `bytes`. If a part is missing, it only brings the others into the cache. */
export function readParts(
  file: ReadableFile,
  parts: readonly ValuePart[],
  bytes: Uint8Array,
): Uint8Array | undefined {
  const spans: Span[] = []
  let reader = new TreeReader(file, {})
  let [at, isWhole] = [0, true]
  for (const part of parts) {
    const target = bytes.subarray(at, at + part.length)
    at += part.length
    let found = unlessDamaged(() => reader.locate(part))
    if (found === undefined && isWhole) {
      // Later commits may have reused pages of the reader's version.
      reader = new TreeReader(file, {})
      found = reader.locate(part)
    }
    if (found === undefined) isWhole = false
    else if (typeof found !== 'number') target.set(found)
    else if (target.length > 0) addToSpans(spans, found, target)
  }
  return spans.every(span => readSpan(file, span)) && isWhole ? bytes : undefined
}

function addToSpans(spans: Span[], position: number, target: Uint8Array): void {
  const last = spans.at(-1)
  const end = position + target.length
  if (last !== undefined && position >= last.end && position - last.end <= maxGapBytes) {
    last.end = end
    last.parts.push({ position, target })
  } else spans.push({ start: position, end, parts: [{ position, target }] })
}

/** Reused, because this thread allocates too few objects for timely garbage collections. */
let scratch = uninitialized(0)

function readSpan(file: ReadableFile, { start, end, parts }: Span): boolean {
  if (parts.length === 1) return parts.every(({ target }) => file.read(start, target))
  if (scratch.length < end - start) scratch = uninitialized(2 * (end - start))
  if (!file.read(start, scratch.subarray(0, end - start))) return false
  for (const { position, target } of parts) {
    target.set(scratch.subarray(position - start, position - start + target.length))
  }
  return true
}
