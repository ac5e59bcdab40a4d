// Constructs the backup, if the broker has an object store.

import { Backups } from '../../backup/backups.ts'
import { resolvedSettings } from '../../backup/core/settings.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import type { DiskMonitor } from '../../storage/disk/disk-monitor.ts'
import type { WiringContext } from './context.ts'

export function createBackups(
  { env, options, image, later, onFailure }: WiringContext,
  incarnationId: string,
  disk: DiskMonitor,
  send: SendToBroker,
): Backups | undefined {
  if (env.objects === undefined) return undefined
  return new Backups({
    brokerId: options.brokerId,
    clusterId: options.clusterId,
    incarnationId,
    clock: env.clock,
    random: env.random.fork('backup'),
    log: env.log,
    store: env.objects,
    settings: resolvedSettings(options.backup),
    image,
    send,
    activeTerm: () => later.quorum.controller.activeTerm,
    leads: () =>
      later.quorum.controller.confirm().then(
        () => true,
        () => false,
      ),
    partitions: () => later.partitions.all,
    exists: each => later.partitions.get(each.topicId, each.partitionIndex) === each,
    hasDiskSpace: () => !disk.isFull,
    onFailure,
  })
}
