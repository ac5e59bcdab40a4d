// Compares the wall clocks that brokers report in their heartbeats
// (docs/internals/design/controller.md#wrong-clocks). Each is measured against the controller's
// monotonic clock, so the controller's wall clock is one among the others.

import type { ClockSkew } from '@klamm/protocol/cluster-health'

/** A clock is reported from this difference on, and until the difference is down to half. */
export const maxClockSkewMs = 10_000

const agreedMs = maxClockSkewMs / 2

/** A clock that has run evenly from `sinceMs` to `atMs`, both on the monotonic clock. */
interface Reading {
  readonly brokerId: number
  /** The broker's wall time minus the controller's monotonic time. */
  readonly offsetMs: number
  readonly sinceMs: number
  readonly atMs: number
}

export class ClockReadings {
  readonly #readings = new Map<number, Reading>()

  note(brokerId: number, wallMs: number, nowMs: number): void {
    const offsetMs = wallMs - nowMs
    const before = this.#readings.get(brokerId)
    const hasJumped = before !== undefined && Math.abs(offsetMs - before.offsetMs) > agreedMs
    const sinceMs = hasJumped ? nowMs : (before?.sinceMs ?? Number.NEGATIVE_INFINITY)
    this.#readings.set(brokerId, { brokerId, offsetMs, sinceMs, atMs: nowMs })
  }

  forget(brokerId: number): void {
    this.#readings.delete(brokerId)
  }

  /**
   * What becomes of the `stored` skews, given the brokers that run. An entry stays as it is unless
   * the readings prove something else.
   */
  skews(stored: readonly ClockSkew[], runningIds: readonly number[]): ClockSkew[] {
    const all = runningIds.flatMap(id => this.#readings.get(id) ?? [])
    const middle = medianOf(all)
    const skews = new Map(stored.map(each => [each.brokerId, each]))
    for (const own of all) {
      const before = skews.get(own.brokerId)
      if (before === undefined && Math.abs(own.offsetMs - middle) <= maxClockSkewMs) continue
      const others = all.filter(each => each !== own && isConcurrent(own, each))
      const after = judge(own, others, runningIds.length, stored)
      if (after === undefined) skews.delete(own.brokerId)
      else if (before === undefined || isNews(before, after)) skews.set(own.brokerId, after)
    }
    return [...skews.values()].sort((a, b) => a.brokerId - b.brokerId)
  }
}

/** `count` is the number of running brokers, of which some may not have been read yet. */
function judge(
  { brokerId, offsetMs }: Reading,
  others: readonly Reading[],
  count: number,
  stored: readonly ClockSkew[],
): ClockSkew | undefined {
  const before = stored.find(each => each.brokerId === brokerId)
  const near = (ms: number) => others.filter(each => Math.abs(each.offsetMs - ms) <= agreedMs)
  const allies = near(offsetMs).length
  if (allies > 0 && 2 * (allies + 1) > count) return undefined
  const opposed = others.filter(each => Math.abs(each.offsetMs - offsetMs) > maxClockSkewMs)
  if (opposed.length === 0) return before
  const theirs = medianOf(opposed)
  const skew = { brokerId, offsetMs: Math.round(offsetMs - theirs) }
  if (2 * near(theirs).length > count) return { ...skew, isOutvoted: true }
  if (before?.isOutvoted === true || others.length + 1 < count) return before
  const isKnownWrong = ({ brokerId: id }: Reading) =>
    stored.some(each => each.brokerId === id && each.isOutvoted)
  return opposed.every(isKnownWrong) ? undefined : { ...skew, isOutvoted: false }
}

/**
 * Whether both clocks are known at a common instant. If all clocks jump together, as after a
 * suspend, a reading from after the jump must not be held against one from before it.
 */
function isConcurrent(a: Reading, b: Reading): boolean {
  return a.atMs >= b.sinceMs && b.atMs >= a.sinceMs
}

function isNews(before: ClockSkew, after: ClockSkew): boolean {
  return (
    before.isOutvoted !== after.isOutvoted || Math.abs(before.offsetMs - after.offsetMs) > agreedMs
  )
}

function medianOf(readings: readonly Reading[]): number {
  const offsets = readings.map(({ offsetMs }) => offsetMs).sort((a, b) => a - b)
  return offsets[(offsets.length - 1) >> 1] ?? 0
}
