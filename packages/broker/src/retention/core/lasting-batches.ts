// Forecasts whether retention keeps a batch long enough for a copy of it to be worth its cost.

import { batchTimeOf } from '../../log/core/append-time.ts'
import type { RetentionLimits } from './retention-policy.ts'

export const lastingMs = 10 * 60_000

export interface LogGrowth {
  readonly wallMs: number
  /** The size of the log from the batch on. */
  readonly newerBytes: number
  readonly bytesPerMs: number
}

export function isLasting(
  batch: { readonly maxTimestamp: number },
  { retentionMs, retentionBytes }: RetentionLimits,
  { wallMs, newerBytes, bytesPerMs }: LogGrowth,
): boolean {
  const ageMs = wallMs - (batchTimeOf(batch) ?? wallMs)
  if (retentionMs >= 0 && ageMs + lastingMs > retentionMs) return false
  return retentionBytes < 0 || newerBytes + bytesPerMs * lastingMs <= retentionBytes
}
