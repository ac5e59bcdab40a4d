// Decides when and how a store's log is reclaimed (invariants JOB-26 and JOB-27).

/**
 * - `clean`: read the oldest commits, and log the rows again that are still current.
 * - `rewrite`: log the whole table again, without reading the old commits.
 */
export type ReclaimMethod = 'clean' | 'rewrite'

export interface LogUsage {
  /** The rows, and the data that they refer to. */
  readonly liveBytes: number
  /** The completed and cancelled jobs. */
  readonly historyCount: number
  /** The log, without the part that only waits for its deletion. */
  readonly logBytes: number
  /** Whether the disk is too full for new jobs, but has room for a rewrite. */
  readonly isSpaceWanted: boolean
  /** Whether the disk would fill up if all logs grew to their usual size. */
  readonly isSpaceScarce: boolean
}

/** The log may be this many times as large as what is live in it, plus `slackBytes`. */
export const growthFactor = { usual: 3, scarce: 2, tight: 1.5 } as const
export const slackBytes: number = 512 * 1024
/**
 * A job that had commits of its own may take this much more while it is in the history. Otherwise
 * cleaning would mostly copy it shortly before it is deleted.
 */
const bytesPerHistoryJob = 1024
/** From this factor on, copying all that is live costs less than reading the garbage. */
const rewriteFactor = 8
/**
 * The tight factor applies once to a store that has shrunk by `factor` and then been idle for
 * `idleMs`, if that frees `gainBytes`. So the space of a backlog returns after it is worked off.
 */
const afterBacklog = { factor: 2, idleMs: 5_000, gainBytes: 4 * 1024 * 1024 }
/** In the log, a copy takes up to this many times its live size. */
const copyOverhead = 1.25

export class ReclaimPolicy {
  #peakLiveBytes = 0
  #lastAppendMs = 0
  /** While the space of a backlog is returned: the end of the log when that began. */
  #tightUntil: number | undefined
  /**
   * What cleaning may still copy before it reaches `endOffset`. It copies a row once for each old
   * commit that has its current value, and only a rewrite removes such duplicates.
   */
  #budget = { endOffset: 0, bytes: 0 }

  /**
   * Call after each change. `hasGrown` is true if that, or a producer, has appended. Returns the
   * time at which to call it again, if any.
   */
  observe(
    usage: LogUsage,
    logEndOffset: number,
    hasGrown: boolean,
    nowMs: number,
  ): number | undefined {
    const { liveBytes } = usage
    if (hasGrown) this.#lastAppendMs = nowMs
    this.#peakLiveBytes = Math.max(this.#peakLiveBytes, liveBytes)
    if (this.#peakLiveBytes < afterBacklog.factor * liveBytes || isTight(usage)) return undefined
    const idleAtMs = this.#lastAppendMs + afterBacklog.idleMs
    if (nowMs < idleAtMs) return idleAtMs
    this.#peakLiveBytes = liveBytes
    this.#tightUntil = logEndOffset
    return undefined
  }

  /**
   * Whether the log should become shorter. Cleaning that has begun frees the slack too, because
   * each deletion interrupts the pushes to the followers.
   */
  isDue(usage: LogUsage, isCleaning: boolean): boolean {
    const { logBytes, liveBytes, historyCount, isSpaceWanted, isSpaceScarce } = usage
    const space = isSpaceWanted ? 'tight' : isSpaceScarce ? 'scarce' : 'usual'
    const historyBytes = space === 'usual' ? bytesPerHistoryJob * historyCount : 0
    const maxBytes = growthFactor[space] * liveBytes + historyBytes
    return this.#tightUntil !== undefined || logBytes > maxBytes + slackBytes / (isCleaning ? 8 : 1)
  }

  /** For a log that is due, of which retention and open transactions let `freeableBytes` go. */
  methodFor({ liveBytes, isSpaceWanted }: LogUsage, freeableBytes: number): ReclaimMethod {
    const factor = isSpaceWanted ? growthFactor.tight : rewriteFactor
    return this.#budget.bytes < 0 || freeableBytes > factor * liveBytes ? 'rewrite' : 'clean'
  }

  /** Call when cleaning has reached `offset`, and has appended `copiedBytes` in its last part. */
  cleaned(usage: LogUsage, offset: number, logEndOffset: number, copiedBytes: number): void {
    if (offset >= this.#budget.endOffset) {
      const bytes = copyOverhead * usage.liveBytes + slackBytes / 2
      this.#budget = { endOffset: logEndOffset, bytes }
    } else this.#budget.bytes -= copiedBytes
    // Garbage that needs no copies is freed even below the tight factor.
    if (offset >= (this.#tightUntil ?? 0) || (copiedBytes > 0 && isTight(usage)))
      this.#tightUntil = undefined
  }

  rewritten(): void {
    this.#budget = { endOffset: 0, bytes: 0 }
    this.#tightUntil = undefined
  }
}

function isTight({ logBytes, liveBytes }: LogUsage): boolean {
  return logBytes <= growthFactor.tight * liveBytes + afterBacklog.gainBytes
}
