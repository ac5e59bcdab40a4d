// Represents sets of offsets as sorted lists of ranges that neither overlap nor are adjacent.

import type { TopicPartition } from '../../admin/leaders.ts'
import type { ClientCore } from '../../core.ts'
import { type OffsetRange, offsetAt } from '../cluster/log-reader.ts'

/** Returns the union of the ranges, which may be unsorted and may overlap. */
export function merged(ranges: readonly OffsetRange[]): OffsetRange[] {
  const result: OffsetRange[] = []
  for (const range of [...ranges].sort((a, b) => a.start - b.start)) {
    if (!(range.start < range.end)) continue
    const last = result.at(-1)
    if (last === undefined || last.end < range.start) result.push(range)
    else result[result.length - 1] = { start: last.start, end: Math.max(last.end, range.end) }
  }
  return result
}

/** The parts of `whole` that are not in `removed`. */
export function without(whole: OffsetRange, removed: readonly OffsetRange[]): OffsetRange[] {
  const result: OffsetRange[] = []
  let { start } = whole
  for (const range of merged(removed)) {
    result.push({ start, end: Math.min(range.start, whole.end) })
    start = Math.max(start, range.end)
  }
  result.push({ start, end: whole.end })
  return result.filter(range => range.start < range.end)
}

export function sizeOf(ranges: readonly OffsetRange[]): number {
  return ranges.reduce((sum, { start, end }) => sum + end - start, 0)
}

export async function offsetRange(core: ClientCore, at: TopicPartition): Promise<OffsetRange> {
  const start = await offsetAt(core, at, 'earliest')
  return { start, end: await offsetAt(core, at, 'latest') }
}
