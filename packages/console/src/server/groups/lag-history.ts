// The recent total lag of groups, for charts. Data points are recorded from each user's own
// requests, so the console needs no background polling, and a user never sees a group that ACLs
// hide from them.

import type { LagPoint } from '../../api/groups.ts'

/**
 * The maximum number of points per group: 12 minutes of history for a page that polls every 2 s.
 */
const maxPoints = 360
const minIntervalMs = 2_000

/**
 * The maximum number of groups whose lag history is kept. It is enough for the longest page of the
 * group list. When the limit is exceeded, the least recently updated history is dropped.
 */
const maxGroups = 500

export class LagHistory {
  readonly #points = new Map<string, LagPoint[]>()

  add(groupId: string, point: LagPoint): void {
    const points = this.#points.get(groupId) ?? []
    // Accept a point that is up to 10% early. The browser polls every 2 s, but network jitter makes
    // about half of the intervals slightly shorter than that.
    const sinceMs = point.timeMs - (points.at(-1)?.timeMs ?? Number.NEGATIVE_INFINITY)
    if (sinceMs < 0) points.length = 0
    else if (sinceMs < 0.9 * minIntervalMs) return
    if (points.push(point) > maxPoints) points.shift()
    this.#points.delete(groupId)
    this.#points.set(groupId, points)
    const [oldest = ''] = this.#points.keys()
    if (this.#points.size > maxGroups) this.#points.delete(oldest)
  }

  of(groupId: string): readonly LagPoint[] {
    return this.#points.get(groupId) ?? []
  }
}
