// Decides what to upload of a partition, and how the result changes the catalogue.

import { clipped, type Extent, type StoredLog } from './catalogue.ts'
import type { LogCut, Uploaded, UploadTask } from './messages.ts'

const nothing: StoredLog = {
  startOffset: 0,
  endOffset: 0,
  lastEpoch: -1,
  extents: [],
  headers: undefined,
}

/**
 * The controller's tasks for one leader. It spends up to `mergeBytes` on uploading small extents
 * again, smallest first: each keeps alive an object that is mostly of other partitions.
 */
export function uploadTasks(
  cuts: readonly LogCut[],
  storedOf: (id: string) => StoredLog | undefined,
  mergeBytes: number,
): UploadTask[] {
  const logs = cuts.map(cut => {
    const stored = storedOf(cut.id) ?? nothing
    const stays = (each: Extent) => each.isFinal || each.from < (cut.localStartOffset ?? 0)
    const small = stored.extents.slice(stored.extents.findLastIndex(stays) + 1)
    return { cut, stored, smallFrom: small[0]?.from, smallBytes: sizeOf(small) }
  })
  let left = mergeBytes
  return logs
    .sort((a, b) => a.smallBytes - b.smallBytes)
    .flatMap(({ cut, stored, smallFrom, smallBytes }) => {
      left -= smallBytes
      const mergeFrom = left >= 0 ? smallFrom : undefined
      // An empty log has nothing to compare, and needs no entry.
      if (stored === nothing && cut.endOffset === 0) return []
      const { startOffset, endOffset, lastEpoch, extents } = stored
      const sizeBytes = sizeOf(extents)
      return [{ id: cut.id, startOffset, endOffset, lastEpoch, sizeBytes, mergeFrom }]
    })
}

export interface LocalLog {
  readonly startOffset: number
  /** Greater than `startOffset` if the log has a tier, whose extents must never be replaced. */
  readonly localStartOffset: number
  readonly endOffset: number
  /** The leader epoch of the record before the task's end offset. */
  readonly epochAtStoredEnd: number | undefined
  /** The size of the stored extents above which a compacted log is uploaded whole. */
  readonly wholeAboveBytes: number
}

export interface UploadPlan {
  readonly startOffset: number
  readonly from: number
  readonly hasNewStart: boolean
  readonly hasDiverged: boolean
}

/** Whether the catalogue lacks records that only the store can have, as under another URL. */
export function lacksTier(task: UploadTask, { localStartOffset = 0 }: LogCut): boolean {
  return task.endOffset < localStartOffset
}

/** The leader's plan; undefined if the catalogue has the log as it is. */
export function uploadPlan(task: UploadTask, log: LocalLog): UploadPlan | undefined {
  // After an unclean election the log may have other records at offsets that were uploaded.
  const hasDiverged =
    task.endOffset > log.endOffset ||
    (task.endOffset > log.localStartOffset && log.epochAtStoredEnd !== task.lastEpoch)
  if (hasDiverged) {
    const { startOffset, localStartOffset: from } = log
    return { startOffset, from, hasNewStart: true, hasDiverged }
  }
  // A new leader may still have records that an earlier one has deleted.
  const startOffset = Math.max(log.startOffset, task.startOffset)
  const hasNewStart = startOffset > task.startOffset
  const wanted = task.sizeBytes > log.wholeAboveBytes ? 0 : (task.mergeFrom ?? task.endOffset)
  const from = Math.max(startOffset, log.localStartOffset, wanted)
  if (from === log.endOffset && !hasNewStart) return undefined
  return { startOffset, from, hasNewStart, hasDiverged }
}

interface Batch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly recordCount: number
}

/**
 * Whether compaction has removed a record from consecutive batches that follow `from`. It may have
 * been the tombstone or marker of a record in an earlier extent, so the log must be uploaded whole.
 */
export function hasHoles(from: number, batches: readonly Batch[]): boolean {
  let next = from
  for (const { baseOffset, lastOffset, recordCount } of batches) {
    if (baseOffset > next || recordCount <= lastOffset - baseOffset) return true
    next = lastOffset + 1
  }
  return false
}

export function withUploaded(given: StoredLog | undefined, uploaded: Uploaded): StoredLog {
  const stored = given ?? nothing
  const { startOffset, from, endOffset, lastEpoch, headers } = uploaded
  const isProgress = uploaded.isComplete || uploaded.hasDiverged || endOffset > stored.endOffset
  if (!isProgress) return stored
  const kept = stored.extents
    .filter(
      each => each.to > startOffset && (each.to <= from || Math.max(each.from, startOffset) < from),
    )
    .map(each => clipped(each, from))
  const extents = [...kept, ...uploaded.extents]
  return {
    startOffset,
    endOffset,
    lastEpoch,
    extents,
    headers: headers === 'same' ? stored.headers : headers,
  }
}

export function sizeOf(extents: readonly Extent[]): number {
  return extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
