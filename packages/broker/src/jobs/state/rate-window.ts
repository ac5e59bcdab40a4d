// A rate limit over a sliding window, small enough to be stored with every commit. Starts that are
// close together share a bucket, which has the time of its last one. So the limit is never
// exceeded, and a start is late by at most a 32nd of the window.

import type { JobRate } from '@klamm/protocol/jobs'

/** Oldest first. */
export type Starts = [lastMs: number, count: number][]

/** With `turn`, jobs may start only for `lengthMs` from `fromMs` in each period of the clock. */
export interface Rate extends JobRate {
  readonly turn?: Readonly<Record<'periodMs' | 'fromMs' | 'lengthMs', number>> | undefined
}

const maxBuckets = 32

/**
 * A partition's part of a limit with fewer starts than partitions. Clients reject that, but the
 * configs or the partitions can change in other ways. `max` partitions at a time then get a turn
 * with one start each, and a whole window lies between two turns (invariant JOB-64).
 */
export function rateInTurns({ max, windowMs }: JobRate, partition: number, count: number): Rate {
  const lengthMs = Math.ceil(windowMs / 4)
  const stepMs = lengthMs + windowMs
  const [periodMs, fromMs] = [Math.ceil(count / max) * stepMs, Math.floor(partition / max) * stepMs]
  return { max: 1, windowMs, turn: { periodMs, fromMs, lengthMs } }
}

/** `ms` if it is in a turn, or else the start of the next one. */
function inTurnFrom({ turn }: Rate, ms: number): number {
  if (turn === undefined) return ms
  const sinceMs = (ms + turn.periodMs - turn.fromMs) % turn.periodMs
  return sinceMs < turn.lengthMs ? ms : ms + turn.periodMs - sinceMs
}

/** How many more starts the window allows now. Forgets the starts that have left it. */
export function allowedStarts(starts: Starts, rate: Rate | undefined, nowMs: number): number {
  if (rate === undefined) {
    if (starts.length > 0) starts.length = 0
    return Number.POSITIVE_INFINITY
  }
  while (starts[0] !== undefined && starts[0][0] + rate.windowMs <= nowMs) starts.shift()
  let count = 0
  for (const bucket of starts) {
    // A clock that was ahead delays nothing by more than one window.
    bucket[0] = Math.min(bucket[0], nowMs)
    count += bucket[1]
  }
  return inTurnFrom(rate, nowMs) > nowMs ? 0 : Math.max(0, rate.max - count)
}

export function countStart(starts: Starts, rate: JobRate | undefined, nowMs: number): void {
  if (rate === undefined) return
  const widthMs = rate.windowMs / maxBuckets
  const last = starts.at(-1)
  if (last !== undefined && Math.floor(last[0] / widthMs) === Math.floor(nowMs / widthMs)) {
    last[0] = nowMs
    last[1] += 1
  } else starts.push([nowMs, 1])
}

/** Takes back a start that `countStart` counted at `startMs`. */
export function uncountStart(starts: Starts, rate: JobRate | undefined, startMs: number): void {
  const at = starts.findIndex(([lastMs]) => lastMs >= startMs)
  const bucket = starts[at]
  if (rate === undefined || bucket === undefined) return
  // The start's own bucket may have left the window.
  if (bucket[0] - startMs >= rate.windowMs / maxBuckets) return
  if (--bucket[1] === 0) starts.splice(at, 1)
}

/** When a limit that allows no start now may allow one. */
export function nextStartMs(starts: Starts, rate: Rate | undefined, nowMs: number): number {
  return rate === undefined ? nowMs : inTurnFrom(rate, nextFreeMs(starts, rate) ?? nowMs)
}

/** When the oldest bucket leaves the window. */
export function nextFreeMs(starts: Starts, rate: JobRate | undefined): number | undefined {
  return starts[0] === undefined || rate === undefined ? undefined : starts[0][0] + rate.windowMs
}
