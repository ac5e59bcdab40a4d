// Constructs the component that manages schedule topics. A schedule topic holds delayed jobs until
// they are due; the component then moves them to their target topic.

import type { ProducerIdSource } from '../../coordinator/producer-ids.ts'
import { InboxFeed } from '../../jobs/inbox/inbox-feed.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import type { InternalProducer } from '../../produce/internal-producer.ts'
import { Schedules } from '../../schedule/schedules.ts'
import type { DiskMonitor } from '../../storage/disk/disk-monitor.ts'
import type { WiringContext } from './context.ts'

export function createSchedules(
  { env, pacer, image, layers, memory, later, onFailure }: WiringContext,
  disk: DiskMonitor,
  producer: InternalProducer,
  producerIds: ProducerIdSource,
  send: SendToBroker,
): Schedules {
  return new Schedules({
    clock: env.clock,
    pacer,
    random: env.random.fork('schedules'),
    log: env.log,
    storage: env.storage,
    image,
    layers,
    producer,
    feedOf: partition => new InboxFeed(partition, { clock: env.clock, image, send }),
    maxInFlightBytes: memory.limits.dueJobs,
    newProducerId: signal => producerIds.next(signal),
    hasReplicas: () => later.partitions.brokerEpoch >= 0,
    hasDiskSpace: () => disk.rejection('follower') === undefined,
    onFailure,
  })
}
