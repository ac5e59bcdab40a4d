// The marks that the catalogue puts on a log which a restore cannot read whole, or which is older
// than its point (docs/internals/design/backup.md#verification). They are stored in manifests, so
// they outlast the controller.

import { assert } from '@klamm/base'
import type { MetadataImage } from '../../metadata/index.ts'
import { replicaIdOf } from '../../partition/replica-id.ts'
import { clipped, type Damage, type Extent, type Piece, type StoredLog } from './catalogue.ts'
import type { LogCut, Repair, Repaired } from './messages.ts'

/** The object that an extent names if the store never had its records. No broker writes it. */
const absentObject = 'absent'

/** The offset before which only the store has the log's records. */
export function tierEndOf({ topics }: MetadataImage, id: string): number {
  const { topicId, partitionIndex } = replicaIdOf(id)
  return topics.partition(topicId, partitionIndex)?.tier?.endOffset ?? 0
}

export function isMarked(log: StoredLog): boolean {
  return log.staleMs !== undefined || isDamaged(log)
}

export function isDamaged({ extents, lacksHeaders }: StoredLog): boolean {
  return lacksHeaders === true || extents.some(({ damage }) => damage !== undefined)
}

export function isSamePiece(a: Piece, b: Piece | undefined): boolean {
  return a.object === b?.object && a.position === b.position
}

/** Replaces one of the log's extents. */
export function withExtents(log: StoredLog, old: Extent, extents: readonly Extent[]): StoredLog {
  const index = log.extents.indexOf(old)
  assert(index >= 0, 'the replaced extent must be one of the log')
  return { ...log, extents: log.extents.toSpliced(index, 1, ...extents) }
}

export function damageOf({ object, position, length, crc, from, to }: Extent): Damage {
  return { object, position, length, crc, from, to }
}

export function unmarked({ damage: _, ...extent }: Extent): Extent {
  return extent
}

/** Drops the mark of an extent whose damaged offsets are no longer part of it, or of the log. */
export function withLiveMark(extent: Extent, startOffset: number): Extent {
  const { damage } = extent
  if (damage === undefined || (damage.to > startOffset && damage.from < extent.to)) return extent
  return unmarked(extent)
}

/** The damaged extents of which the leader still has records. */
export function repairable(log: StoredLog, cut: LogCut): Extent[] {
  const localStart = Math.max(log.startOffset, cut.localStartOffset ?? cut.startOffset)
  return log.extents.filter(({ damage, to }) => damage !== undefined && to > localStart)
}

export function repairOf({ from, to, isFinal }: Extent): Repair {
  return { from, to, isFinal }
}

/** The part of the damaged extent before `repaired.from` stays, because it is in the tier. */
export function withRepair(log: StoredLog, repaired: Repaired): StoredLog {
  const { from, to, extents } = repaired
  assert(extents[0]?.from === from && extents.at(-1)?.to === to, 'a repair must leave no gap')
  const old = log.extents.find(each => each.damage !== undefined && each.to === to)
  // The object has turned out to be readable meanwhile.
  if (old === undefined || old.from > from) return log
  const front = Math.max(old.from, log.startOffset) < from ? [clipped(old, from)] : []
  const kept = front.map(each => withLiveMark(each, log.startOffset))
  return withExtents(log, old, [...kept, ...extents])
}

/**
 * Extends the log to `tierEnd` with records that this store lacks, as after it was emptied. They
 * count as written at `wallMs`, so that retention keeps what another store may still have.
 */
export function withAbsentTier(log: StoredLog, tierEnd: number, wallMs: number): StoredLog {
  assert(log.endOffset < tierEnd, 'only records after the end of the stored log can be absent')
  const piece = { object: absentObject, position: 0, length: 1, crc: 0 }
  const damage = { ...piece, from: log.endOffset, to: tierEnd }
  const times = { maxTimestamp: -1, appendedMs: Math.floor(wallMs) }
  const extent = { ...damage, ...times, level: 0, sizeBytes: 0, isFinal: true, damage }
  return { ...log, endOffset: tierEnd, lastEpoch: -1, extents: [...log.extents, extent] }
}

/** For a restore: ends the log before damage that is not in its tier. A gap could revive keys. */
export function withoutUnrepaired(log: StoredLog, tierEnd: number): StoredLog {
  const first = log.extents.find(({ damage, to }) => damage !== undefined && to > tierEnd)
  if (first === undefined) return log
  return endingAt(log, Math.max(first.from, tierEnd, log.startOffset))
}

/** Drops what the leader can upload again. */
export function tierOnly(log: StoredLog, tierEnd: number): StoredLog {
  const endOffset = Math.max(log.startOffset, Math.min(log.endOffset, tierEnd))
  return { ...endingAt(log, endOffset), headers: undefined, lacksHeaders: true }
}

/**
 * Applies a change whose parent manifest may be unreadable, so that its counts of extents mean
 * nothing. The offsets that only the parent had are absent.
 */
export function withChangeByOffsets(old: StoredLog, change: StoredLog, wallMs: number): StoredLog {
  const { startOffset, endOffset, lastEpoch } = change
  const from = Math.max(startOffset, change.extents[0]?.from ?? endOffset)
  const keptEnd = Math.max(startOffset, Math.min(old.endOffset, from))
  const kept = endingAt({ ...old, startOffset }, keptEnd)
  const front = keptEnd < from ? withAbsentTier(kept, from, wallMs) : kept
  const extents = [...front.extents, ...change.extents]
  return { startOffset, endOffset, lastEpoch, extents, headers: undefined }
}

/** The epoch at the new end is unknown, so a leader uploads all that it has on disk. */
function endingAt(log: StoredLog, endOffset: number): StoredLog {
  const extents = log.extents
    .filter(({ from, to }) => to > log.startOffset && Math.max(from, log.startOffset) < endOffset)
    .map(each => withLiveMark(clipped(each, endOffset), log.startOffset))
  return { ...log, endOffset, lastEpoch: -1, extents }
}

export function hasAbsentTier({ extents }: StoredLog): boolean {
  return extents.some(({ object }) => object === absentObject)
}
