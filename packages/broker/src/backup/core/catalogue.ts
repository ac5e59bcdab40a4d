// The catalogue says where the batches of each partition are in the object store. A manifest
// stores it whole, or as the changes since the manifest before.

/** A part of a data object. */
export interface Piece {
  /** The name in the history's data folder. */
  readonly object: string
  /** Where the part begins in the object, in bytes. */
  readonly position: number
  /** In bytes; at least 1. */
  readonly length: number
  /** CRC-32C of the part. */
  readonly crc: number
}

/**
 * The offsets [from, to) of a partition. At level 0 the piece holds whole batches, as they are in
 * the log. At a higher level it is an index page: a list of extents of the level below. What the
 * piece has from `to` on is not part of the log.
 */
export interface Extent extends Piece {
  /** The first offset. The first batch begins earlier if the log started inside it. */
  readonly from: number
  /** The offset after the last batch, where the next extent begins. */
  readonly to: number
  /** The number of index pages on the way down to the batches. */
  readonly level: number
  /** The size of the batches. */
  readonly sizeBytes: number
  /** The greatest timestamp of a batch; -1 if none has one. */
  readonly maxTimestamp: number
  /** Set if a batch without a timestamp was appended later than that; retention uses it. */
  readonly appendedMs?: number
  /** False while the extent is small and may be uploaded again, together with its neighbours. */
  readonly isFinal: boolean
  /** Set if the piece, or one below it, was unreadable. Never set inside an index page. */
  readonly damage?: Damage
}

/** An unreadable piece, with the offsets [from, to) that it held. */
export interface Damage extends Piece {
  readonly from: number
  readonly to: number
}

/** The part of an extent before `offset`. Its size is an estimate. */
export function clipped(extent: Extent, offset: number): Extent {
  const { from, to, sizeBytes } = extent
  if (to <= offset) return extent
  const share = (offset - from) / (to - from)
  return { ...extent, to: offset, sizeBytes: Math.floor(sizeBytes * share) }
}

/** The time by which retention judges an extent. */
export function newestMs({ maxTimestamp, appendedMs = -1 }: Extent): number {
  return Math.max(maxTimestamp, appendedMs)
}

export interface StoredLog {
  /** The first offset that clients can read, from the tier or from the disk. */
  readonly startOffset: number
  /** In a restore point, the high watermark. */
  readonly endOffset: number
  /** The leader epoch of the last batch; -1 without batches. */
  readonly lastEpoch: number
  /** In offset order. The first ones may begin with batches that end before `startOffset`. */
  readonly extents: readonly Extent[]
  /** The headers that the log has kept of deleted batches, for its producer state. */
  readonly headers: Piece | undefined
  /** Set if the headers were unreadable, until the leader has uploaded them again. */
  readonly lacksHeaders?: true
  /**
   * Set if the partition was unavailable at the cut: the time of the last point that had it
   * current, or 0 if none has a record of it.
   */
  readonly staleMs?: number
  /** The number of the topic's last erasure, once the log has been uploaded whole after that. */
  readonly erasure?: number
}

/** What a partition without an entry has. */
export const emptyLog: StoredLog = {
  startOffset: 0,
  endOffset: 0,
  lastEpoch: -1,
  extents: [],
  headers: undefined,
}

/** By `logIdOf`. A partition without an entry has never had a record. */
export type Catalogue = ReadonlyMap<string, StoredLog>

/** The new extents are `kept` old ones from index `dropped` on, and then `extents`. */
export interface LogChange extends StoredLog {
  /** The log's key in the catalogue. */
  readonly id: string
  /** How many of the parent manifest's extents are left out at the front. */
  readonly dropped: number
  /** How many of the parent manifest's extents follow unchanged. */
  readonly kept: number
}

export interface CatalogueChanges {
  /** The ids of the logs whose topics were deleted. */
  readonly removed: readonly string[]
  /** In a full manifest, all logs. */
  readonly changed: readonly LogChange[]
}

/** Compares by identity: an extent or a log that has not changed is the same object. */
export function changesBetween(before: Catalogue, after: Catalogue): CatalogueChanges {
  const changed: LogChange[] = []
  for (const [id, log] of after) {
    if (before.get(id) === log) continue
    const old = before.get(id)?.extents ?? []
    const dropped = Math.max(0, old.indexOf(log.extents[0] as Extent))
    let kept = 0
    while (kept < log.extents.length && old[dropped + kept] === log.extents[kept]) kept += 1
    changed.push({ ...log, id, dropped, kept, extents: log.extents.slice(kept) })
  }
  return { removed: [...before.keys()].filter(id => !after.has(id)), changed }
}

export function applyChanges(into: Map<string, StoredLog>, changes: CatalogueChanges): void {
  for (const id of changes.removed) into.delete(id)
  for (const { id, dropped, kept, ...log } of changes.changed) {
    const old = into.get(id)?.extents.slice(dropped, dropped + kept) ?? []
    into.set(id, { ...log, headers: log.headers ?? undefined, extents: [...old, ...log.extents] })
  }
}
