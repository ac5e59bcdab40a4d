// The catalogue says where the batches of each partition are in the object store. A manifest
// stores it whole, or as the changes since the manifest before.

/** A part of a data object. */
export interface Piece {
  /** The name in the history's data folder. */
  readonly object: string
  readonly position: number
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
  readonly from: number
  readonly to: number
  readonly level: number
  /** The size of the batches. */
  readonly sizeBytes: number
  /** The greatest timestamp of a batch; -1 if none has one. */
  readonly maxTimestamp: number
  /** Set if a batch without a timestamp was appended later than that; retention uses it. */
  readonly appendedMs?: number
  /** False while the extent is small and may be uploaded again, together with its neighbours. */
  readonly isFinal: boolean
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
  readonly startOffset: number
  /** In a restore point, the high watermark. */
  readonly endOffset: number
  /** The leader epoch of the last batch; -1 without batches. */
  readonly lastEpoch: number
  /** In offset order. The first ones may begin with batches that end before `startOffset`. */
  readonly extents: readonly Extent[]
  /** The headers that the log has kept of deleted batches, for its producer state. */
  readonly headers: Piece | undefined
}

/** By `logIdOf`. A partition without an entry has never had a record. */
export type Catalogue = ReadonlyMap<string, StoredLog>

/** The new extents are `kept` old ones from index `dropped` on, and then `extents`. */
export interface LogChange extends StoredLog {
  readonly id: string
  readonly dropped: number
  readonly kept: number
}

export interface CatalogueChanges {
  readonly removed: readonly string[]
  readonly changed: readonly LogChange[]
}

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
