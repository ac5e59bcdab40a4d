// Finds the store for a request of a share consumer.

import { KafkaError } from '@klamm/protocol'
import type { StoreShares } from '../share/store-shares.ts'
import type { JobStores } from './job-stores.ts'

export function storeShares(stores: JobStores): StoreShares {
  return {
    shareOf: partition => stores.replicaOf(partition)?.leading?.shares,
    release(groupId, member) {
      for (const { partition, leading } of stores.replicas()) {
        if (partition.config.queueGroup === groupId) leading?.shares.release(member)
      }
    },
    async describe(partition) {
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
