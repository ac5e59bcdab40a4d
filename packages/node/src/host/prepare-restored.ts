// Gives a broker the data of a restore before it opens its directory: of `klamm restore`, or of
// `backup.restoreIfEmpty`.

import type { Logger } from '@klamm/base/env'
import { systemRandom } from '@klamm/base/node'
import { storeIdentity } from '@klamm/broker'
import { firstDirectoryId } from '../directory/first-start.ts'
import { adoptRestoredBroker, isRestorable, readRestored } from '../directory/restored.ts'
import { founderId } from '../join/newcomer.ts'
import { openStorage } from '../run/open-node.ts'
import type { BrokerSettings } from '../settings/broker-settings.ts'

/** Rejects with ConfigError or StorageError. */
export async function prepareRestored(
  settings: BrokerSettings,
  { log, signal }: { readonly log: Logger; readonly signal?: AbortSignal },
): Promise<void> {
  const { backup, dataDirectory: path, clusterId, brokerId = founderId } = settings
  if (backup?.restoreIfEmpty && isRestorable(path)) {
    const { restoreIfEmpty } = await import('../objects/restore-if-empty.ts')
    const brokers = [{ brokerId, zone: settings.zone ?? `broker-${brokerId}`, isVoter: true }]
    const claimedId = await restoreIfEmpty(backup, { path, brokers, clusterId }, log, signal)
    const mayFound = clusterId === undefined && settings.mayBootstrap !== false
    if (claimedId !== undefined && mayFound && readRestored(path) === undefined) {
      await found(settings, claimedId, log)
    }
  }
  await adoptRestoredBroker(path)
}

/** Stores the ids that the founder of this cluster would. */
async function found(settings: BrokerSettings, clusterId: string, log: Logger): Promise<void> {
  const storage = await openStorage(settings, log)
  try {
    const directoryId = firstDirectoryId(clusterId, founderId)
    const random = systemRandom()
    await storeIdentity(storage, { clusterId, brokerId: founderId, directoryId, random })
  } finally {
    await storage.close()
  }
}
