// Lets a background task sleep for a configured duration. The config may change while the task is
// sleeping.

import type { Clock } from '@klamm/base/env'

/** Maximum delay until a config change is noticed, in ms. */
const configCheckIntervalMs = 5_000

/**
 * The minimum pause between two runs of a background task, in ms. It applies regardless of the
 * config, because each run scans all partitions on the thread that serves clients.
 */
const defaultMinPauseMs = 50

/** Resolves once `durationMs()` has elapsed. Rejects like `Clock.sleep`. */
export async function pause(
  clock: Clock,
  durationMs: () => number,
  signal: AbortSignal,
  minPauseMs = defaultMinPauseMs,
): Promise<void> {
  const startMs = clock.monotonicMs()
  for (;;) {
    const leftMs = startMs + Math.max(minPauseMs, durationMs()) - clock.monotonicMs()
    if (leftMs <= 0) return
    await clock.sleep(Math.min(leftMs, configCheckIntervalMs), signal)
  }
}
