// The settings of a backup.

export interface BackupSettings {
  /** The time between restore points, in ms. */
  readonly intervalMs?: number | undefined
  /** How long a restore point is kept at least, in ms. The newest one is always kept. */
  readonly retentionMs?: number | undefined
  /** Tests set these low, to exercise all code paths with little data. */
  readonly sizes?: Partial<BackupSizes> | undefined
}

export interface BackupSizes {
  /** An object is closed at this size. */
  readonly objectBytes: number
  /** An extent is closed at this size. */
  readonly extentBytes: number
  /** The number of extents in an index page. */
  readonly pageExtents: number
  /** A chain has at most this many manifests. */
  readonly chainLength: number
  /** A chain ends after this many ms. */
  readonly chainMs: number
  /** How long a cut delays deletion and compaction at most, in ms. */
  readonly pinMs: number
  /** The reads in a step of the verification, while the cluster writes. */
  readonly verifyReads: number
}

export interface ResolvedSettings extends BackupSizes {
  readonly intervalMs: number
  readonly retentionMs: number
}

export function resolvedSettings(settings: BackupSettings = {}): ResolvedSettings {
  const { intervalMs = 10_000, retentionMs = 24 * 3_600_000 } = settings
  return {
    intervalMs,
    retentionMs,
    objectBytes: 4 * 1024 * 1024,
    extentBytes: 1024 * 1024,
    pageExtents: 32,
    chainLength: 360,
    // A chain expires as a whole, so a long one would keep points far beyond their retention.
    chainMs: Math.min(3_600_000, retentionMs / 4),
    pinMs: 60_000,
    verifyReads: 8,
    ...settings.sizes,
  }
}
