// Finds the store for a request of a share consumer.

import { KafkaError } from '@klamm/protocol'
import type { Partition } from '../../partition/partition.ts'
import { noOutcomes } from '../../share/core/recent-outcomes.ts'
import type { StoreShares } from '../../share/store-shares.ts'
import type { Forwarders } from '../forwarding/forwarders.ts'
import type { StoreLeader } from '../serving/store-leader.ts'
import type { ShareBridge } from './share-bridge.ts'

interface Leading {
  readonly leader: StoreLeader
  readonly shares: ShareBridge
}

interface Replica {
  readonly partition: Partition
  readonly leading: Leading | undefined
  whenLeading(): Promise<Leading>
}

/** What is needed of the broker's job stores. */
interface Stores {
  readonly forwarders: Forwarders
  replicaOf(partition: Partition): Replica | undefined
  replicas(): Iterable<Replica>
}

export function storeShares(stores: Stores): StoreShares {
  return {
    shareOf: partition => stores.replicaOf(partition)?.leading?.shares,
    release(groupId, member) {
      for (const { partition, leading } of stores.replicas()) {
        if (partition.config.queueGroup === groupId) leading?.shares.release(member)
      }
    },
    async describe(partition) {
      if (!partition.config.isJobStore) {
        const [startOffset, endOffset] = [
          stores.forwarders.positionOf(partition),
          partition.lastStableOffset,
        ]
        const counts = { active: 0, backingOff: 0, deadLettering: 0, oldestWaitingTimestamp: -1 }
        const waiting = Math.max(0, endOffset - startOffset)
        return { ...noOutcomes, ...counts, startOffset, endOffset, waiting, finished: [] }
      }
      try {
        const leading = await stores.replicaOf(partition)?.whenLeading()
        if (leading === undefined) return { error: 'NOT_LEADER_OR_FOLLOWER' }
        const { leader, shares } = leading
        const { mark } = leader
        // Produced records and due jobs must be in the answer.
        if (leader.writeError() === undefined) leader.change(() => undefined)
        const description = leader.view(store => shares.describe(store))
        await leader.settled(mark)
        return description
      } catch (error) {
        if (error instanceof KafkaError) return { error: error.errorName }
        throw error
      }
    },
  }
}
