// Pauses for background tasks, with a duration from a config that may change during the pause.

import type { Clock } from '@klamm/base/env'

/** Maximum delay until a config change is noticed, in ms. */
const noticeMs = 5_000

/**
 * Minimum pause between rounds, in ms, regardless of the config: each round scans all partitions on
 * the thread that serves clients.
 */
const leastOfRoundMs = 50

/** Resolves once `durationMs()` has elapsed. Rejects like `Clock.sleep`. */
export async function pause(
  clock: Clock,
  durationMs: () => number,
  signal: AbortSignal,
  leastMs = leastOfRoundMs,
): Promise<void> {
  const startMs = clock.monotonicMs()
  for (;;) {
    const leftMs = startMs + Math.max(leastMs, durationMs()) - clock.monotonicMs()
    if (leftMs <= 0) return
    await clock.sleep(Math.min(leftMs, noticeMs), signal)
  }
}
