// What a broker is in the middle of. A snapshot of a test cluster needs to know, and cannot ask
// through a client, whose requests would meet the test's faults.

import type { GroupService } from '../coordinator/group/group-service.ts'
import type { TransactionService } from '../coordinator/transaction/transaction-service.ts'
import type { JobStores } from '../jobs/job-stores.ts'
import type { PartitionManager } from '../partition/partition-manager.ts'
import type { Quorum } from '../quorum/quorum.ts'

interface Sources {
  readonly quorum: Quorum
  readonly partitions: PartitionManager
  readonly groups: GroupService
  readonly jobStores: JobStores
}

type Coordinators = readonly { readonly isLoading: boolean }[]

export class BrokerActivity {
  readonly #brokerId: number
  readonly #sources: Sources
  readonly #transactions: TransactionService
  readonly #coordinators: Coordinators

  constructor(
    brokerId: number,
    sources: Sources,
    transactions: TransactionService,
    coordinators: Coordinators,
  ) {
    this.#brokerId = brokerId
    this.#sources = sources
    this.#transactions = transactions
    this.#coordinators = coordinators
  }

  /**
   * Why a client might have to retry a request, if at all. The broker must have applied the
   * metadata up to `metadataOffset`.
   */
  delay(metadataOffset: number): string | undefined {
    const { quorum, partitions, jobStores } = this.#sources
    const { image } = quorum
    if (partitions.brokerEpoch < 0 || !image.cluster.isUnfenced(this.#brokerId)) {
      return 'is not ready'
    }
    if (image.position.offset < metadataOffset) return 'lacks the latest metadata'
    for (const partition of partitions) {
      const { leader, follower, config, topicName, partitionIndex } = partition
      if (follower !== undefined) continue
      const isServed =
        leader?.clientHighWatermark() !== undefined &&
        (!config.isJobStore || jobStores.replicaOf(partition)?.leading?.leader.isReady === true)
      if (!isServed) return `waits for partition ${topicName}-${partitionIndex}`
    }
    const isLoading = this.#coordinators.some(coordinator => coordinator.isLoading)
    return isLoading ? 'is loading groups or transactions' : undefined
  }

  /** The state that belongs to a running client. It is complete only if there is no `delay`. */
  liveState(): string[] {
    const { groups, jobStores } = this.#sources
    const found: string[] = []
    for (const { groupId, members } of groups.report()) {
      if (members > 0) found.push(`group '${groupId}' has ${members} member(s)`)
    }
    for (const { transactions } of this.#transactions.shards().values()) {
      for (const [id, { state }] of transactions) {
        if (state === 'Ongoing') found.push(`transactional id '${id}' has an open transaction`)
      }
    }
    for (const { topic, jobs } of jobStores.report()) {
      if ((jobs?.counts.active ?? 0) > 0) found.push(`queue '${topic}' has active jobs`)
    }
    return found
  }
}
