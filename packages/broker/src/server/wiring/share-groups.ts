// Constructs the share coordinator, and the components that call it.

import type { GroupService } from '../../coordinator/group/group-service.ts'
import type { CoordinatorContext } from '../../coordinator/runtime/coordinator-runtime.ts'
import { CoordinatorPersister } from '../../coordinator/share/coordinator-persister.ts'
import { LogOffsets } from '../../coordinator/share/log-offsets.ts'
import { shareWriteTimeoutMs } from '../../coordinator/share/share-config.ts'
import { ShareCoordinator } from '../../coordinator/share/share-coordinator.ts'
import { ShareGroups } from '../../coordinator/share/share-groups.ts'
import { StateClient } from '../../coordinator/share/state-client.ts'
import type { TopicsOnDemand } from '../../metadata/topics-on-demand.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import type { ShareOptions } from '../../share/share-context.ts'
import { SharePartitions } from '../../share/share-partitions.ts'
import type { WiringContext } from './context.ts'

export function createShareCoordinator(
  { options }: WiringContext,
  shared: CoordinatorContext,
): ShareCoordinator {
  return new ShareCoordinator(shared, shareWriteTimeoutMs(options.config))
}

interface ShareDependencies {
  readonly groups: GroupService
  readonly topicsOnDemand: TopicsOnDemand
  readonly send: SendToBroker
}

export function createShareServices(
  { env: { clock }, options, image, layers, stopping }: WiringContext,
  { groups, topicsOnDemand, send }: ShareDependencies,
) {
  const timeoutMs = shareWriteTimeoutMs(options.config)
  const client = new StateClient({ clock, image, topicsOnDemand, send, timeoutMs })
  const offsets = new LogOffsets({ clock, image, send })
  const { runId } = options
  return {
    logOffsets: offsets,
    shareGroups: new ShareGroups({ clock, image, layers, runId, groups, client, offsets }),
    sharePersister: new CoordinatorPersister(client, offsets, stopping),
  }
}

export function createSharePartitions(
  { env: { clock, log, random }, options, image, layers, memory, later, onFailure }: WiringContext,
  given: Pick<ShareOptions, 'persister' | 'producer' | 'stores' | 'topicsOnDemand'>,
): SharePartitions {
  const { brokerId } = options
  const own = { brokerId, clock, log, random: random.fork('share partitions') }
  return new SharePartitions(
    { ...given, ...own, image, layers, memory, onFailure },
    (topicId, index) => later.partitions.get(topicId, index),
  )
}
