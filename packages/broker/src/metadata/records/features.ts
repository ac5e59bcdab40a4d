// Feature levels (KIP-584): functionality that a cluster can use only once all brokers support it.

import type { FeatureRange } from './records.ts'

/**
 * Versions the metadata log format. A broker must stop on an unknown record, so new record types
 * are written only after all brokers are upgraded and an operator raises the level.
 */
export const klammVersion = 'klamm.version'

/** The minimum `klammVersion` level for each record type. */
export const clientQuotasLevel = 1

export const aclsLevel = 2
export const usersLevel = 2

/** The levels that this release supports. New clusters start at the highest. */
export const supportedFeatures: readonly FeatureRange[] = [
  { name: klammVersion, minLevel: 0, maxLevel: 2 },
]
