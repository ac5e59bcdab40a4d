// The first records of a new cluster.

import { firstUserRecords, type UserCredential } from '../image/users.ts'
import { supportedFeatures } from '../records/features.ts'
import type { MetadataRecord } from '../records/records.ts'

/**
 * Written by the first controller of a cluster with an empty metadata log. Enables the highest
 * feature levels of this release and creates the initial users, without which no client could
 * authenticate to create others.
 */
export function firstRecords(
  users: readonly UserCredential[] = [],
  decoyKey = '',
): readonly MetadataRecord[] {
  const levels = supportedFeatures.map(({ name, maxLevel }): MetadataRecord => {
    return { kind: 'featureLevel', name, level: maxLevel }
  })
  return [...levels, ...firstUserRecords(users, decoyKey)]
}
