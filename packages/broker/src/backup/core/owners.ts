// The owners of a history. Each start with `restoreIfEmpty` is a new one, and begins with a
// take-over manifest that has the time of the point that it restored. If the previous owner is
// still running, as in a deploy that is rolled back, the history forks.

import type { ManifestName, Round } from './names.ts'

export function isTakeOver({ round }: Round): boolean {
  return round === 0
}

/**
 * The newest point that is not after `atMs`, among names in round order. Clocks decide only at a
 * fork, where the owner that made a point last wins.
 */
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
    if (newest === undefined || newest.timeMs <= Math.max(first.timeMs, last.timeMs)) newest = last
  }
  return newest
}

/** Whether an owner before that of `names[index]` has made a point after `timeMs`. */
export function isOutlived(names: readonly ManifestName[], index: number, timeMs: number): boolean {
  const start = names.findLastIndex((name, i) => i <= index && isTakeOver(name))
  return names.some((name, i) => i < start && name.isPoint && name.timeMs > timeMs)
}
