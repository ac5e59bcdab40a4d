// Founds a cluster whose id is given: an earlier instance has claimed the backup's prefix, and
// ended before its first upload.

import type { Logger } from '@klamm/base/env'
import { systemRandom } from '@klamm/base/node'
import { storeIdentity } from '@klamm/broker'
import { firstDirectoryId } from '../directory/first-start.ts'
import { founderId } from '../join/newcomer.ts'
import { openStorage } from '../run/open-node.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'

/** Stores the ids that the founder of this cluster would. */
export async function foundClaimed(
  settings: BrokerSettings,
  clusterId: string,
  log: Logger,
): Promise<void> {
  const storage = await openStorage(settings, log)
  try {
    const directoryId = firstDirectoryId(clusterId, founderId)
    const random = systemRandom()
    await storeIdentity(storage, { clusterId, brokerId: founderId, directoryId, random })
  } finally {
    await storage.close()
  }
}
