// The first metadata records of a new cluster.

import { firstUserRecords, type UserCredential } from '../image/users.ts'
import { supportedFeatures } from '../records/features.ts'
import type { MetadataRecord } from '../records/records.ts'
import { markOf, markRecord } from './declared-users.ts'

/**
 * Returns the records that the first controller writes to an empty metadata log. They enable the
 * highest feature levels of this release and create the initial users. Without initial users, no
 * client could authenticate in order to create further users.
 */
export function firstRecords(
  users: readonly UserCredential[] = [],
  decoyKey = '',
): readonly MetadataRecord[] {
  const levels = supportedFeatures.map(({ name, maxLevel }): MetadataRecord => {
    return { kind: 'featureLevel', name, level: maxLevel }
  })
  const marks = users
    .filter(({ mechanism }) => mechanism === 'SCRAM-SHA-512')
    .map(({ user, credential }) => markRecord(user, markOf(credential)))
  return [...levels, ...firstUserRecords(users, decoyKey), ...marks]
}
