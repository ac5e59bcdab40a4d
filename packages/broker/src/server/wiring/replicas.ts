// Constructs the components that store and replicate partitions.

import { brokerValue, configuredValue } from '../../config/effective.ts'
import { numberOf } from '../../config/topic-config.ts'
import type { MetadataPublisher } from '../../metadata/publisher.ts'
import { hasRequiredLevels } from '../../metadata/records/features.ts'
import type { ControllerChannel } from '../../network/controller-channel.ts'
import type { PeerChannels } from '../../network/peer-channels.ts'
import type { Partition, PartitionOptions } from '../../partition/partition.ts'
import { PartitionManager } from '../../partition/partition-manager.ts'
import { Replication } from '../../replication/replication.ts'
import type { BrokerStores } from '../../storage/broker-stores.ts'
import { DiskMonitor } from '../../storage/disk/disk-monitor.ts'
import { defaultReserveBytes } from '../../storage/disk/disk-space.ts'
import type { WiringContext } from './context.ts'

export function createDiskMonitor(context: WiringContext, stores: BrokerStores): DiskMonitor {
  const { env, layers, memory, onFailure } = context
  const configured = (name: string): number => numberOf(brokerValue(name, layers()) ?? '')
  stores.diskThrottle.rate = () => configured('log.dir.max.write.bytes.per.second')
  return new DiskMonitor({
    clock: env.clock,
    log: env.log,
    engine: env.storage,
    store: stores.segments,
    maxQueuedBytes: memory.limits.waitingBatchBytes,
    reserveBytes: () => {
      const name = 'log.dir.min.free.bytes'
      if (configuredValue(name, layers()) !== undefined) return configured(name)
      return defaultReserveBytes(configured(name), env.storage.deviceBytes)
    },
    rewriteBytes: () => context.later.jobStores.rewriteBytes,
    volumeBytes: () => configured('log.dir.max.bytes'),
    onFailure,
  })
}

/** Until the levels are raised, the broker may have to return to a release without the journal. */
export function journalSwitch(context: WiringContext, stores: BrokerStores): MetadataPublisher {
  return {
    name: 'journal',
    publish: ({ after }) => {
      if (hasRequiredLevels(after)) stores.allowJournal().catch(context.onFailure)
    },
  }
}

interface ReplicationDependencies {
  readonly disk: DiskMonitor
  readonly peers: PeerChannels
  readonly controllerChannel: ControllerChannel
}

export function createReplication(
  {
    env,
    pacer,
    options,
    times,
    sizes,
    layers,
    later,
    brokerEpoch,
    confirmNotFenced,
    onFailure,
  }: WiringContext,
  { disk, peers, controllerChannel }: ReplicationDependencies,
): Replication {
  return new Replication({
    brokerId: options.brokerId,
    brokerEpoch,
    clock: env.clock,
    log: env.log,
    pacer,
    controller: controllerChannel,
    onFailure,
    peers,
    staticConfigs: options.config,
    hasDiskSpace: () => disk.rejection('follower') === undefined,
    isBehind: () => disk.isBehind,
    replicaLagTimeMaxMs: () => numberOf(brokerValue('replica.lag.time.max.ms', layers()) ?? ''),
    partition: (topicId, index) => later.partitions.get(topicId, index),
    // This broker must not act as the leader of a partition that it no longer leads. So ask the
    // controller whether this broker's metadata is recent enough. Skip the check until the data
    // loss found at startup has been reported. Until then the broker is fenced, so the broker
    // cannot have been elected leader.
    isUpToDate: async signal => !later.partitions.mayUnfence || confirmNotFenced(signal),
    fetchLimits: sizes.replicaFetch,
    throttleWindowSeconds: times.replicationWindowSeconds,
  })
}

interface PartitionDependencies {
  readonly incarnationId: string
  readonly stores: BrokerStores
  readonly disk: DiskMonitor
  readonly replication: Replication
  readonly onLeadership: (partition: Partition, leads: boolean) => void
  readonly onReplica: (partition: Partition, exists: boolean) => void
  readonly backup: PartitionOptions['backup']
}

export function createPartitions(
  { env, options, onFailure }: WiringContext,
  { stores, disk, replication, ...given }: PartitionDependencies,
): PartitionManager {
  return new PartitionManager({
    brokerId: options.brokerId,
    ...given,
    clock: env.clock,
    log: env.log,
    store: stores.segments,
    staticConfigs: options.config,
    diskRejection: appender => disk.rejection(appender),
    ...replication.forPartitions,
    onFailure,
  })
}
