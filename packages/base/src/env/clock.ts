// The time source for code that performs I/O: a monotonic clock for all timeouts, a wall clock for
// timestamps only, and timers. The simulator replaces all three with virtual time.

/** A timer that has been set. */
export interface Timer {
  /** Cancels the timer. Does nothing if it has already fired. */
  cancel(): void
}

export interface Clock {
  /**
   * Milliseconds since an arbitrary start; never decreases. The only clock that logic may rely on.
   */
  monotonicMs(): number
  /** Milliseconds since the Unix epoch. May jump; used for record timestamps and display only. */
  wallMs(): number
  /** @private Only a clock whose `wallMs` may hold a jump back has this: the time with the jump. */
  machineWallMs?(): number
  /** @private Such a clock has this too: the jump that `wallMs` is about to follow, or 0. */
  pendingJumpMs?(): number
  /** @private If set, upkeep uses this clock, whose timers do not keep the process running. */
  readonly background?: Clock
  /** @private A real clock has this: calls `run` once no microtask is left, before I/O. */
  afterMicrotasks?(run: () => void): void
  /**
   * Runs `run` once after `delayMs`, clamped to the platform's maximum of 2^31-1 ms. For a longer
   * delay the caller must set the timer again.
   */
  setTimer(delayMs: number, run: () => void): Timer
  /** Resolves after `delayMs`; rejects with `signal.reason` as soon as the signal aborts. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void>
  /**
   * @private Only a test cluster's clock has this. Until the signal aborts, it calls `prepare`
   * before it skips time, so that a client can renew its sessions and locks, or finish starting
   * and return the promise of that.
   */
  beforeSkip?(prepare: () => unknown, signal: AbortSignal): void
  /**
   * @private How much of `wallMs` a test cluster has skipped. A retention that was left at its
   * default does not count that time, so that a test finds what it has stored.
   */
  skippedMs?(): number
}
