// Constructs the backup, if the broker has an object store, and tiered storage.

import { Backups } from '../../backup/backups.ts'
import { resolvedSettings } from '../../backup/core/settings.ts'
import { brokerValue } from '../../config/effective.ts'
import { numberOf } from '../../config/topic-config.ts'
import type { ControllerChannel } from '../../network/controller-channel.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import type { ResponseMemory } from '../../network/response-memory.ts'
import type { BrokerStores } from '../../storage/broker-stores.ts'
import type { DiskMonitor } from '../../storage/disk/disk-monitor.ts'
import { Tiers } from '../../tier/tiers.ts'
import type { WiringContext } from './context.ts'

export function createBackups(
  { env, pacer, options, image, later, onFailure }: WiringContext,
  incarnationId: string,
  stores: BrokerStores,
  disk: DiskMonitor,
  send: SendToBroker,
): Backups | undefined {
  if (env.objects === undefined) return undefined
  return new Backups({
    brokerId: options.brokerId,
    clusterId: options.clusterId,
    incarnationId,
    clock: env.clock,
    pacer,
    random: env.random.fork('backup'),
    log: env.log,
    store: env.objects,
    settings: resolvedSettings(options.backup),
    lease: options.lease,
    followsKill: options.lease?.followsKill,
    stores,
    place: options.place ?? { id: '', name: `broker ${options.brokerId}` },
    commit: record => later.quorum.controller.run(() => ({ records: [record], reply: undefined })),
    image,
    send,
    activeTerm: () => later.quorum.controller.activeTerm,
    controllerId: () => later.quorum.controllerId,
    voterIds: () => later.quorum.status.configuration.voters.map(each => each.nodeId),
    async closeClients() {
      await later.listeners.closeClients()
      await later.schemaRegistry?.closeClients()
    },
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

/** More memory for remote reads makes them no faster. */
const maxTierCacheBytes = 64 * 1024 * 1024

/** Exists also without a store, so that a tier's records can be deleted after the store is gone. */
export function createTiers(
  { env, pacer, options, image, layers, memory, later, onFailure }: WiringContext,
  channel: ControllerChannel,
  backups: Backups | undefined,
  responses: ResponseMemory,
): Tiers {
  const cacheBytes = Math.min(maxTierCacheBytes, memory.limits.responses / 2)
  return new Tiers({
    clock: env.clock,
    pacer,
    log: env.log,
    store: env.objects,
    image,
    channel,
    controller: () => later.quorum.controller,
    rounds: () => backups?.rounds,
    cacheBytes,
    neededFrom: (...given) => later.retentionHolds.neededFrom(...given),
    buffers: env.buffers,
    onFirstUse: () => responses.giveUp(cacheBytes),
    uploadIntervalMs: resolvedSettings(options.backup).intervalMs,
    checkIntervalMs: () => numberOf(brokerValue('log.retention.check.interval.ms', layers()) ?? ''),
    onFailure,
  })
}
