// Computes quantities such as throughput and lag from the partition offsets that `klamm explain`
// samples over a period of time (the observation window). probes.ts also uses these quantities to
// decide which partitions to examine further.

import { present } from '@klamm/base'
import type { ObservedPartition, Progress } from './observations.ts'

type Sampled = Pick<ObservedPartition, 'samples'>

export function first<T>(items: readonly T[]): T {
  return present(items[0], 'cannot take the first item of an empty list')
}

export function last<T>(items: readonly T[]): T {
  return present(items.at(-1), 'cannot take the last item of an empty list')
}

export function sum<T>(items: readonly T[], of: (item: T) => number): number {
  return items.reduce((total, item) => total + of(item), 0)
}

/** Counts the pairs of adjacent items for which `differ` returns true. */
export function countChanges<T>(
  items: readonly T[],
  differ: (before: T, after: T) => boolean,
): number {
  return items.filter((item, i) => i > 0 && differ(items[i - 1] as T, item)).length
}

export function progressOf({ samples }: Sampled): Progress[] {
  return samples.flatMap(({ progress }) => progress ?? [])
}

/** The number of records written during the observation window, including transaction markers. */
export function produced({ samples }: Sampled): number {
  return Math.max(0, last(samples).high - first(samples).high)
}

/** The number of records that the group finished processing during the observation window. */
export function consumed(partition: Sampled): number {
  const progress = progressOf(partition)
  return Math.max(0, (progress.at(-1)?.finished ?? 0) - (progress[0]?.finished ?? 0))
}

export function lagOf({ samples }: Sampled): number {
  return last(samples).progress?.lag ?? 0
}

/**
 * The offsets that a partition retains if the group has no offset in it, otherwise 0. This is the
 * most that the group can have left to read there.
 */
export function uncommittedOf({ samples }: Sampled): number {
  const { progress, logStart, high } = last(samples)
  return progress === undefined ? Math.max(0, high - logStart) : 0
}

/** The number of records that were waiting for a consumer when the observation window began. */
export function backlogOf({ samples }: Sampled): number {
  const { progress } = first(samples)
  return progress?.records?.waiting ?? progress?.lag ?? 0
}

/** Whether the group had lag in the first sample, and its position never moved afterwards. */
export function isUnmoved({ samples }: Sampled): boolean {
  const { progress } = first(samples)
  if (progress === undefined || progress.lag === 0) return false
  return samples.every(each => (each.progress ?? progress).position === progress.position)
}

/**
 * Whether the group had a record to consume, but never advanced during the observation window.
 *
 * A lag of 1 does not prove that there is such a record. Suppose that the last record is at offset
 * 9 and its transaction marker is at offset 10. Many clients then commit offset 10, so the lag
 * stays at 1 although they have consumed everything.
 */
export function isStuck(partition: ObservedPartition): boolean {
  if (!isUnmoved(partition) || partition.nextRecord === null) return false
  return partition.nextRecord !== undefined || backlogOf(partition) > 1
}

/**
 * Whether the group failed to finish, during the observation window, the records that were already
 * waiting when the window began.
 *
 * Checking whether the lag grew would be unreliable, because the lag jumps up and down as the
 * consumer periodically commits its offsets.
 */
export function isBehind(partition: ObservedPartition): boolean {
  if (partition.nextRecord === null) return false
  return consumed(partition) < backlogOf(partition) && lagOf(partition) > 1
}

/**
 * Whether an open transaction kept the last stable offset from advancing for the whole observation
 * window.
 */
export function isBlockedByTransaction({ samples }: Sampled): boolean {
  const { lastStable, high } = first(samples)
  return lastStable < high && last(samples).lastStable === lastStable
}

/**
 * A partition is hot if it receives at least this many times as many records as the other
 * partitions do on average.
 */
const hotFactor = 4

/** A partition is never hot if it receives fewer records than this in the observation window. */
const minHotRecords = 100

/**
 * Returns the hot partition of a topic, if any: the partition that received far more records than
 * the others throughout the observation window.
 */
export function hotPartition<P extends Sampled>(ofTopic: readonly P[]): P | undefined {
  const [top, ...others] = ofTopic.toSorted((a, b) => produced(b) - produced(a))
  if (top === undefined || others.length === 0 || produced(top) < minHotRecords) return undefined
  if (produced(top) * others.length < hotFactor * sum(others, produced)) return undefined
  // One large batch could make a partition pass the checks above. A hot partition must receive
  // records steadily, so require growth in several samples.
  const growths = countChanges(top.samples, (before, after) => after.high > before.high)
  return growths >= Math.max(3, (top.samples.length - 1) / 2) ? top : undefined
}
