// Feature levels (KIP-584): functionality that a cluster can use only once all brokers support it.

import { newestLevel } from '@klamm/protocol/levels'
import type { FeatureLevelRecord, FeatureRange } from './records.ts'

/**
 * The feature whose level is the version of the metadata log format. A broker must stop when it
 * reads an unknown record, so new record types are written only after all brokers are upgraded and
 * an operator raises the level.
 */
export const klammVersion = 'klamm.version'

/**
 * Level 1 enables transactions, and level 2 the newer transaction protocol (KIP-890), which clients
 * then use. Unlike in Kafka, level 0 disables transactions: brokers without the feature do not
 * understand transaction markers.
 */
export const transactionVersion = 'transaction.version'

/** Level 1 enables consumer groups (KIP-848). */
export const groupVersion = 'group.version'

/** Level 1 enables share groups (KIP-932), and level 2 their dead letter topics (KIP-1191). */
export const shareVersion = 'share.version'

/**
 * This feature exists only for consoles and admin tools, which show its level as the cluster's
 * Kafka version. Level 25 is 4.0-IV3, which older consoles also recognize. The feature enables
 * nothing.
 */
const metadataVersion = { name: 'metadata.version', minLevel: 25, maxLevel: 25 }

/**
 * The levels that this release supports. New clusters start at the highest. A range begins at 0,
 * because a broker must register before it can raise a cluster to `requiredLevels`.
 */
export const supportedFeatures: readonly FeatureRange[] = [
  { name: klammVersion, minLevel: 0, maxLevel: newestLevel },
  { name: transactionVersion, minLevel: 0, maxLevel: 2 },
  { name: groupVersion, minLevel: 0, maxLevel: 1 },
  { name: shareVersion, minLevel: 0, maxLevel: 2 },
  metadataVersion,
]

/**
 * The levels that the code takes for granted. A broker serves no cluster below them. They must not
 * exceed what the previous release supports, or a rollback to it would be impossible.
 */
export const requiredLevels: readonly FeatureLevelRecord[] = Object.entries({
  [klammVersion]: 8,
  [transactionVersion]: 2,
  [groupVersion]: 1,
  [shareVersion]: 2,
  [metadataVersion.name]: 25,
}).map(([name, level]) => ({ kind: 'featureLevel', name, level }))

/** The part of `MetadataImage` that returns finalized feature levels. */
interface Levels {
  featureLevel(name: string): number
}

export function missingLevels(image: Levels): FeatureLevelRecord[] {
  return requiredLevels.filter(({ name, level }) => image.featureLevel(name) < level)
}

/** False only while a broker starts, and so before it leads a partition or serves a client. */
export function hasRequiredLevels(image: Levels): boolean {
  return requiredLevels.every(({ name, level }) => image.featureLevel(name) >= level)
}

export function supportsLevel(
  ranges: readonly FeatureRange[],
  name: string,
  level: number,
): boolean {
  const range = ranges.find(each => each.name === name)
  return (range?.minLevel ?? 0) <= level && level <= (range?.maxLevel ?? 0)
}
