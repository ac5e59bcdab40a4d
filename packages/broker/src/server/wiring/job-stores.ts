// Constructs the components that manage job stores, and that purge deleted jobs from the disk.

import { brokerValue } from '../../config/effective.ts'
import { numberOf } from '../../config/topic-config.ts'
import { Purges, type PurgesOptions } from '../../jobs/erasure/purges.ts'
import { JobStores, type JobStoresOptions } from '../../jobs/job-stores.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import type { InternalProducer } from '../../produce/internal-producer.ts'
import type { DiskMonitor } from '../../storage/disk/disk-monitor.ts'
import type { WiringContext } from './context.ts'

/** A smaller cache would write a checkpoint for nearly every large request. */
const minCacheBytes = 6 * 1024 * 1024

export function createJobStores(
  { env, pacer, image, layers, memory, later, onFailure, confirmNotFenced }: WiringContext,
  disk: DiskMonitor,
  producer: InternalProducer,
  send: SendToBroker,
  handOver: JobStoresOptions['handOver'],
): JobStores {
  return new JobStores({
    clock: env.clock,
    buffers: env.buffers,
    pacer,
    random: env.random.fork('job stores'),
    log: env.log,
    storage: env.storage,
    image,
    layers,
    producer,
    send,
    handOver,
    cacheBytes: Math.max(minCacheBytes, memory.limits.jobPages),
    voterIds: () => later.quorum.status.configuration.voters.map(({ nodeId }) => nodeId),
    hasReplicas: () => later.partitions.brokerEpoch >= 0,
    hasDiskSpace: () => disk.rejection('coordinator') === undefined,
    headroomBytes: () => disk.headroomBytes,
    isSpaceWanted: () => disk.shouldRewrite,
    isSpaceScarce: () => disk.isScarce,
    confirmNotFenced,
    onFailure,
  })
}

type PurgedParts = Pick<
  PurgesOptions,
  'stores' | 'disk' | 'partitions' | 'jobStores' | 'schedules' | 'backups' | 'incarnationId'
>

export function createPurges(
  { env: { clock, log, storage }, options, pacer, image, layers, later, onFailure }: WiringContext,
  { stores, disk, partitions, jobStores, schedules, backups, incarnationId }: PurgedParts,
  send: SendToBroker,
): Purges {
  return new Purges({
    ...{ clock, log, storage, pacer, image, send, onFailure },
    ...{ stores, disk, partitions, jobStores, schedules, backups, incarnationId },
    isController: () => later.quorum.controller.activeTerm !== undefined,
    commit: decide =>
      later.quorum.controller.run(({ image }) => ({ records: decide(image), reply: undefined })),
    brokerId: options.brokerId,
    intervalMs: () => numberOf(brokerValue('klamm.queue.purge.interval.ms', layers()) ?? '0'),
  })
}
