// Decides what to upload of a partition, and how the result changes the catalogue.

import { assert } from '@klamm/base'
import { clipped, type Extent, emptyLog, type StoredLog } from './catalogue.ts'
import { repairable, repairOf, withLiveMark, withRepair } from './damage.ts'
import type { LogCut, Uploaded, UploadTask } from './messages.ts'

/**
 * The controller's tasks for one leader. It spends up to `mergeBytes` on uploading small extents
 * again, smallest first: each keeps alive an object that is mostly of other partitions. Repairs
 * stop after `repairBytes`, because a leader finishes them whatever time they take.
 */
export function uploadTasks(
  cuts: readonly LogCut[],
  storedOf: (id: string) => StoredLog,
  mergeBytes: number,
  repairBytes = Number.POSITIVE_INFINITY,
): UploadTask[] {
  const logs = cuts.map(cut => {
    const stored = storedOf(cut.id)
    const stays = (each: Extent) => each.isFinal || each.from < (cut.localStartOffset ?? 0)
    const small = stored.extents.slice(stored.extents.findLastIndex(stays) + 1)
    return { cut, stored, smallFrom: small[0]?.from, smallBytes: sizeOf(small) }
  })
  let left = mergeBytes
  let repairLeft = repairBytes
  return logs
    .sort((a, b) => a.smallBytes - b.smallBytes)
    .flatMap(({ cut, stored, smallFrom, smallBytes }) => {
      left -= smallBytes
      const mergeFrom = left >= 0 ? smallFrom : undefined
      // An empty log has nothing to compare, and needs no entry.
      if (stored === emptyLog && cut.endOffset === 0) return []
      const { startOffset, endOffset, lastEpoch, extents } = stored
      const sizeBytes = sizeOf(extents)
      const repairs = repairable(stored, cut).flatMap(extent => {
        if (repairLeft <= 0) return []
        repairLeft -= extent.sizeBytes
        return repairOf(extent)
      })
      return {
        ...{ id: cut.id, startOffset, endOffset, lastEpoch, sizeBytes, mergeFrom },
        ...(repairs.length > 0 && { repairs }),
        ...(stored.lacksHeaders && { lacksHeaders: stored.lacksHeaders }),
      }
    })
}

/** The leader's log at the cut. */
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
  /** The start offset that the catalogue gets. */
  readonly startOffset: number
  /** The first offset to upload. */
  readonly from: number
  /** Whether the retained headers are uploaded too. They change only with the start. */
  readonly hasNewStart: boolean
  /** Whether the stored records from `from` on are not those of the log. */
  readonly hasDiverged: boolean
}

/** Whether the catalogue lacks records that only the store can have, as under another URL. */
export function lacksTier(
  stored: { endOffset: number },
  { localStartOffset = 0 }: LogCut,
): boolean {
  return stored.endOffset < localStartOffset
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
  const hasNewStart = startOffset > task.startOffset || task.lacksHeaders === true
  // Compaction shrinks the log but not its stored extents, so they are replaced at times.
  const isWhole = task.hasErased || task.sizeBytes > log.wholeAboveBytes
  const wanted = isWhole ? 0 : (task.mergeFrom ?? task.endOffset)
  const from = Math.max(startOffset, log.localStartOffset, wanted)
  if (from === log.endOffset && !hasNewStart && task.repairs === undefined) return undefined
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

/** An unfinished upload counts only if the log gains by it, so that no stored record is dropped. */
export function withUploaded(stored: StoredLog, uploaded: Uploaded): StoredLog {
  const { startOffset, from, endOffset, lastEpoch, headers } = uploaded
  const isProgress = uploaded.isComplete || uploaded.hasDiverged || endOffset > stored.endOffset
  if (!isProgress) return stored
  const kept = stored.extents
    .filter(
      each => each.to > startOffset && (each.to <= from || Math.max(each.from, startOffset) < from),
    )
    .map(each => withLiveMark(clipped(each, from), startOffset))
  const extents = [...kept, ...uploaded.extents]
  assert((extents.at(-1)?.to ?? endOffset) === endOffset, 'the last extent must end the log')
  const log: StoredLog = {
    startOffset,
    endOffset,
    lastEpoch,
    extents,
    headers: headers === 'same' ? stored.headers : headers,
    ...(headers === 'same' && stored.lacksHeaders && { lacksHeaders: true }),
    ...(!uploaded.isComplete && stored.staleMs !== undefined && { staleMs: stored.staleMs }),
    ...(stored.erasure !== undefined && { erasure: stored.erasure }),
  }
  return (uploaded.repaired ?? []).reduce(withRepair, log)
}

export function sizeOf(extents: readonly Extent[]): number {
  return extents.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
