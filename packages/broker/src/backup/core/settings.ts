// The settings of a backup, and what a broker reports about it.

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
}

export interface ResolvedSettings extends BackupSizes {
  readonly intervalMs: number
  readonly retentionMs: number
}

export function resolvedSettings(settings: BackupSettings = {}): ResolvedSettings {
  return {
    intervalMs: settings.intervalMs ?? 10_000,
    retentionMs: settings.retentionMs ?? 24 * 3_600_000,
    objectBytes: 4 * 1024 * 1024,
    extentBytes: 1024 * 1024,
    pageExtents: 256,
    chainLength: 360,
    ...settings.sizes,
  }
}

export interface BackupStatus {
  readonly location: string
  readonly intervalMs: number
  /** The time of the newest restore point. Undefined if this broker knows of none. */
  readonly pointMs: number | undefined
  /**
   * How long ago the cluster was last known to equal its newest restore point, in ms. This stays
   * below about one interval while the cluster is idle. Without a known point it is the time since
   * this broker started.
   */
  readonly ageMs: number
  /** Why the last attempt made no point. */
  readonly problem: string | undefined
}
