// Ends the share partition of a queue that has become a job store, and reads its last state.

import { untilAborted } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type { ShareState } from '../coordinator/share/core/share-state.ts'
import type { Partition } from '../partition/partition.ts'
import type { ShareContext } from './share-context.ts'
import type { SharePartition } from './share-partition.ts'

/** Jobs that still run after this time lose their locks, as with a change of the leader. */
const drainMs = 5_000
const pollMs = 20
const retryMs = 200

/**
 * `share` delivers no more records. It is closed once its members have acknowledged theirs, and its
 * dead letters and retries are copied. Rejects only when `signal` aborts.
 */
export async function handOver(
  { clock, persister }: ShareContext,
  partition: Partition,
  share: SharePartition | undefined,
  signal: AbortSignal,
): Promise<ShareState> {
  const { topicId, partitionIndex, config, leader, log } = partition
  const nothing = { startOffset: 0, ranges: [] }
  const key = { groupId: config.queueGroup ?? '', topicId, partition: partitionIndex }
  const endMs = clock.monotonicMs() + drainMs
  const sync = share?.store.sync() ?? 0
  const isDrained = ({ store }: SharePartition): boolean => {
    const { hasChanges = false, ranges = [] } = store.state ?? {}
    const isStored = store.hasSynced(sync) && store.isIdle && !hasChanges
    return store.isClosed || (isStored && ranges.every(({ state }) => state === 'available'))
  }
  while (share !== undefined && !isDrained(share) && clock.monotonicMs() < endMs) {
    await clock.sleep(pollMs, signal)
  }
  share?.close()
  for (; ; await clock.sleep(retryMs, signal)) {
    if (leader === undefined || partition.leader !== leader) continue
    if (log.logEndOffset === 0) return nothing
    try {
      // From here on, the coordinator rejects the writes of every earlier leader (SHR-5).
      return (await untilAborted(persister.load(key, leader.leaderEpoch), signal)).state
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      if (error.errorName === 'UNKNOWN_TOPIC_OR_PARTITION') return nothing
    }
  }
}
