// Decides whether a cron schedule enqueues a job for a tick (a scheduled run time) that is due, and
// which tick comes next.

/**
 * A cron tick (a scheduled run time) counts as missed if it is overdue by more than this many ms,
 * or if the next tick is due too.
 */
export const maxTickDelayMs = 60_000

/**
 * A cron schedule that catches up on missed runs (policy `all`) enqueues jobs for at most this many
 * missed runs in a row, and skips the rest.
 */
export const maxMissedTicks = 1_000

export interface DueTick {
  readonly tickMs: number
  readonly policy: 'skip' | 'once' | 'all'
  /**
   * The number of overdue cron runs that the schedule has enqueued so far while catching up. It is
   * 0 if the schedule is not catching up.
   */
  readonly missedCount: number
}

export interface TickDecision {
  readonly isEnqueued: boolean
  /** The cron schedule's next run; undefined if there is none. */
  readonly next: DueTick | undefined
}

/**
 * Decides whether to enqueue a job for a due tick (a cron run time), and which tick comes next.
 * `tickAfter` returns the cron schedule's first tick after a given time.
 */
export function decideTick(
  { tickMs, policy, missedCount }: DueTick,
  wallMs: number,
  tickAfter: (ms: number) => number | undefined,
): TickDecision {
  const tick = (ms: number | undefined, count: number): DueTick | undefined =>
    ms === undefined ? undefined : { tickMs: ms, policy, missedCount: count }
  // Compute the next cron run time from this run's scheduled time rather than from the current
  // time, so that no run is skipped when the timer fires late.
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
