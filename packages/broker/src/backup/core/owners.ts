// The owners of a history. An owner is a cluster on one set of disks. Each restore that continues
// the history is a new one, and begins with a take-over manifest that has the time of the point
// that it restored. If the previous owner goes on writing, the history forks.

import type { ManifestName, Round } from './names.ts'

/** A controller's rounds begin at 1. */
export function isTakeOver({ round }: Round): boolean {
  return round === 0
}

type OwnersPoint = Pick<ManifestName, 'timeMs' | 'isLeased'>

/**
 * Whether a restore follows the point of a later owner rather than that of an earlier one. If both
 * held the lease, the earlier one has stopped for good, and its point only arrived late. Otherwise
 * either may be the one that keeps running, and only the clocks can tell.
 */
export function isPreferred(later: OwnersPoint, earlier: OwnersPoint): boolean {
  return (later.isLeased === true && earlier.isLeased === true) || later.timeMs >= earlier.timeMs
}

/** The newest point that is not after `atMs`, among names in round order. */
export function newestPoint(
  names: readonly ManifestName[],
  atMs = Number.POSITIVE_INFINITY,
): ManifestName | undefined {
  const starts = [...names.entries()].filter(([i, name]) => i === 0 || isTakeOver(name))
  let newest: ManifestName | undefined
  for (const [i, [start, first]] of starts.entries()) {
    const own = names.slice(start, starts[i + 1]?.[0])
    const last = own.findLast(({ isPoint, timeMs }) => isPoint && timeMs <= atMs)
    if (last === undefined) continue
    // The take-over's time counts too, so that a successor whose clock is behind still wins.
    const timeMs = Math.max(first.timeMs, last.timeMs)
    if (newest === undefined || isPreferred({ ...last, timeMs }, newest)) newest = last
  }
  return newest
}

/** Whether an owner before that of `names[index]` has made a point after `timeMs`. */
export function isOutlived(names: readonly ManifestName[], index: number, timeMs: number): boolean {
  const start = names.findLastIndex((name, i) => i <= index && isTakeOver(name))
  return names.some((name, i) => i < start && name.isPoint && name.timeMs > timeMs)
}
