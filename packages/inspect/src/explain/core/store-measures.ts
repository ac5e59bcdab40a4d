// Computes quantities from the summaries of a job store, which `klamm explain` samples in place of
// offsets.

import type { JobState, StoreSummary } from '@klamm/protocol/jobs'
import { first, last, sum } from './measures.ts'
import type { ObservedStore } from './observations.ts'

export function isBullmq({ samples }: ObservedStore): boolean {
  return last(samples)[0]?.isBullmq === true
}

/** The number of jobs in a state, in each sample. */
export function countsOf({ samples }: ObservedStore, state: JobState): number[] {
  return samples.map(partitions => sum(partitions, ({ counts }) => counts[state]))
}

export function countOf(store: ObservedStore, state: JobState): number {
  return last(countsOf(store, state))
}

/** How much a total grew during the observation window. */
export function growthOf({ samples }: ObservedStore, total: keyof StoreSummary['totals']): number {
  const of = (partitions: readonly StoreSummary[]) => sum(partitions, each => each.totals[total])
  return Math.max(0, of(last(samples)) - of(first(samples)))
}

/** A worker is connected to every partition, unless it is a share consumer. */
export function workersOf(partitions: readonly StoreSummary[]): number {
  return Math.max(0, ...partitions.map(({ workers }) => workers.length))
}

/** Whether a partition was held up for this reason in most of the samples. */
export function isHeldBy({ samples }: ObservedStore, reason: StoreSummary['heldBy']): boolean {
  const held = samples.filter(partitions => partitions.some(({ heldBy }) => heldBy === reason))
  return held.length > samples.length / 2
}

/** Whether an attempt ended, or a job was suspended, during the observation window. */
export function hasProgressed(store: ObservedStore): boolean {
  const suspended = countsOf(store, 'suspended')
  const ended = growthOf(store, 'completed') + growthOf(store, 'failed')
  return ended > 0 || Math.max(...suspended) > first(suspended)
}

/** The samples of each partition, oldest first. */
export function byPartition({ samples }: ObservedStore): StoreSummary[][] {
  return last(samples).map((_, i) => samples.flatMap(partitions => partitions[i] ?? []))
}
