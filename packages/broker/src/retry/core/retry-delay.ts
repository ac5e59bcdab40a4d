// How long a failed job, or a failed record of a share group, waits for its next attempt.

import type { Random } from '@klamm/base'
import type { BackoffConfig } from '../../config/share-group-config.ts'

/** The delay after `attempts` failed attempts. Jitter shortens it by up to the jitter fraction. */
export function retryDelayMs(backoff: BackoffConfig, attempts: number, random: Random): number {
  if (backoff.type === 'none') return 0
  return Math.ceil(longestDelayMs(backoff, attempts) * (1 - backoff.jitter * random.float()))
}

/** The delay without jitter. */
export function longestDelayMs(
  { type, delayMs, maxDelayMs }: BackoffConfig,
  attempts: number,
): number {
  if (type !== 'exponential') return type === 'fixed' ? delayMs : 0
  return Math.min(maxDelayMs, delayMs * 2 ** Math.min(attempts - 1, 64))
}
