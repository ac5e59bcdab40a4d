// Decides whether a cron schedule enqueues a job for a tick (a scheduled run time) that is due, and
// which tick comes next.

/** A tick counts as missed if it is overdue by more than this, or if the next tick is due too. */
export const maxTickDelayMs = 60_000

/** The missed-tick policy `all` enqueues at most this many ticks in a row, and skips the rest. */
export const maxMissedTicks = 1_000

export interface DueTick {
  readonly tickMs: number
  readonly policy: 'skip' | 'once' | 'all'
  /** The number of consecutive missed ticks that were enqueued immediately before this tick. */
  readonly missedCount: number
}

export interface TickDecision {
  readonly isEnqueued: boolean
  /** Undefined if the schedule has no further tick. */
  readonly next: DueTick | undefined
}

/** `tickAfter` returns the schedule's first tick after a time. */
export function decideTick(
  { tickMs, policy, missedCount }: DueTick,
  wallMs: number,
  tickAfter: (ms: number) => number | undefined,
): TickDecision {
  const tick = (ms: number | undefined, count: number): DueTick | undefined =>
    ms === undefined ? undefined : { tickMs: ms, policy, missedCount: count }
  // Compute the next tick from this tick's time rather than from the current time, so that no tick
  // is skipped when the timer fires late.
  const followingMs = tickAfter(tickMs)
  if (followingMs === undefined || followingMs > wallMs) {
    const isEnqueued = policy !== 'skip' || wallMs - tickMs <= maxTickDelayMs
    return { isEnqueued, next: tick(followingMs, 0) }
  }
  if (policy === 'all' && missedCount + 1 < maxMissedTicks) {
    return { isEnqueued: true, next: tick(followingMs, missedCount + 1) }
  }
  return { isEnqueued: policy !== 'skip', next: tick(tickAfter(wallMs), 0) }
}
