// Decides whether a cron schedule enqueues a job for a tick (a scheduled run time) that is due, and
// which tick comes next, also after the clock has jumped.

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

/**
 * A record whose append time is more than this many ms in the future was written by a clock that
 * was ahead, or the clock has stepped back since. Smaller differences are waited out.
 */
export const clockToleranceMs = 60_000

/**
 * After a larger step back, a schedule starts again from the present, although some ticks then run
 * a second time. Vixie cron has the same limit.
 */
export const maxRememberedMs = 3 * 3_600_000

/** How many spans of skipped ticks a schedule remembers. */
const maxSpans = 4

type TickAfter = (ms: number) => number | undefined

/** The times between two others, both exclusive. */
export type Span = readonly [afterMs: number, beforeMs: number]

/** Which ticks have been enqueued: all before `endMs`, except those in the ascending `skipped`. */
export interface TickHistory {
  readonly endMs: number
  readonly skipped: readonly Span[]
}

export interface PendingTick {
  readonly tickMs: number
  /**
   * The number of overdue cron runs that the schedule has enqueued so far while catching up. It is
   * 0 if the schedule is not catching up.
   */
  readonly missedCount: number
  /** Undefined if the ticks before `tickMs` count as enqueued, and no others. */
  readonly history?: TickHistory | undefined
}

export interface DueTick extends PendingTick {
  readonly policy: 'skip' | 'once' | 'all'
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
export function decideTick(due: DueTick, wallMs: number, tickAfter: TickAfter): TickDecision {
  const { tickMs, policy, missedCount } = due
  const history = historyOf(due)
  // Compute the next cron run time from this run's scheduled time rather than from the current
  // time, so that no run is skipped when the timer fires late.
  const followingMs = openTickAfter(tickMs, history, tickAfter)
  const isBehind = followingMs !== undefined && followingMs <= wallMs
  const isEnqueued = policy !== 'skip' || (!isBehind && wallMs - tickMs <= maxTickDelayMs)
  const catchesUp = isBehind && policy === 'all' && missedCount + 1 < maxMissedTicks
  const nextMs = isBehind && !catchesUp ? openTickAfter(wallMs, history, tickAfter) : followingMs
  if (nextMs === undefined) return { isEnqueued, next: undefined }
  const doneMs = isEnqueued ? tickMs : tickMs - 1
  const skipped = history.skipped.map(([afterMs, beforeMs]): Span => {
    return [afterMs < tickMs && tickMs < beforeMs ? doneMs : afterMs, beforeMs]
  })
  if ((!isEnqueued || nextMs !== followingMs) && nextMs > history.endMs) {
    skipped.push([Math.max(doneMs, history.endMs - 1), nextMs])
  }
  const next = { tickMs: nextMs, policy, missedCount: catchesUp ? missedCount + 1 : 0 }
  return { isEnqueued, next: { ...next, history: pruned(history.endMs, skipped, nextMs) } }
}

/**
 * The first tick of a new schedule, which has enqueued nothing and must not before `notBeforeMs`.
 */
export function firstTick(tickMs: number, notBeforeMs: number): PendingTick {
  const history = pruned(tickMs, [[Math.max(0, notBeforeMs - 1), tickMs]], tickMs)
  return { tickMs, missedCount: 0, history }
}

/**
 * Returns the tick at which a schedule resumes if its pending tick was computed at `writtenMs`, a
 * time that is still in the future. Undefined if the pending tick stays.
 */
export function resumedTick(
  pending: PendingTick,
  writtenMs: number,
  wallMs: number,
  tickAfter: TickAfter,
): PendingTick | undefined {
  if (writtenMs - wallMs <= clockToleranceMs) return undefined
  // If the pending tick is not the next one, the producer has asked for a later start.
  const isNext = pending.tickMs <= (tickAfter(writtenMs) ?? 0)
  const history = isNext && writtenMs - wallMs > maxRememberedMs ? undefined : historyOf(pending)
  const tickMs = history ? openTickAfter(wallMs, history, tickAfter) : tickAfter(wallMs)
  if (tickMs === undefined || tickMs >= pending.tickMs) return undefined
  return { tickMs, missedCount: 0, history }
}

function historyOf({ tickMs, history }: PendingTick): TickHistory {
  return { endMs: Math.max(tickMs, history?.endMs ?? 0), skipped: history?.skipped ?? [] }
}

/** The first tick after `ms` that has not been enqueued. */
function openTickAfter(ms: number, { endMs, skipped }: TickHistory, tickAfter: TickAfter) {
  for (const [afterMs, beforeMs] of skipped) {
    const tickMs = ms < beforeMs ? tickAfter(Math.max(ms, afterMs)) : undefined
    if (tickMs !== undefined && tickMs < beforeMs) return tickMs
  }
  return tickAfter(Math.max(ms, endMs - 1))
}

/** Forgets old spans, and then the shortest ones. */
function pruned(endMs: number, spans: readonly Span[], nextMs: number): TickHistory | undefined {
  const skipped = spans
    .filter(([afterMs, beforeMs]) => afterMs < beforeMs && beforeMs > nextMs - maxRememberedMs)
    .sort((a, b) => b[1] - b[0] - (a[1] - a[0]))
    .slice(0, maxSpans)
    .sort((a, b) => a[0] - b[0])
  return skipped.length === 0 && endMs <= nextMs ? undefined : { endMs, skipped }
}
