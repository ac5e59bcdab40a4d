// The services that all share partitions of a broker have in common.

import type { Random } from '@klamm/base'
import type { Clock, Logger, TaskScope } from '@klamm/base/env'
import type { BrokerLayers } from '../config/effective.ts'
import type { SharePersister } from '../coordinator/share/share-persister.ts'
import type { MetadataImage } from '../metadata/index.ts'
import type { TopicsOnDemand } from '../metadata/topics-on-demand.ts'
import type { BrokerMemory } from '../metrics/memory-refusals.ts'
import type { InternalProducer } from '../produce/internal-producer.ts'
import type { ParsedBatchCache } from './parsed-batches.ts'
import type { StoreShares } from './store-shares.ts'

export interface ShareOptions {
  readonly brokerId: number
  readonly clock: Clock
  readonly random: Random
  readonly log: Logger
  readonly image: () => MetadataImage
  readonly layers: () => BrokerLayers
  readonly memory: BrokerMemory
  readonly persister: SharePersister
  readonly producer: Pick<InternalProducer, 'produce'>
  /** Undefined in a test without job stores. */
  readonly stores?: StoreShares | undefined
  readonly topicsOnDemand: TopicsOnDemand
  readonly onFailure: (error: unknown) => void
}

export interface ShareContext extends ShareOptions {
  readonly scope: TaskScope
  readonly openedBatches: ParsedBatchCache
  /**
   * The total number of in-flight records in this broker's share partitions. Every share partition
   * adds its own count. The total is checked against the `unfinishedRecords` limit.
   */
  readonly usage: { unfinishedRecords: number }
}

/** Whether the broker tracks more in-flight records than fit into its memory budget. */
export function isShortOfMemory({ usage, memory }: ShareContext): boolean {
  return usage.unfinishedRecords > memory.limits.unfinishedRecords
}

/** Wraps a timer or event callback, so that a bug or a storage error in it stops the broker. */
export function guarded({ onFailure }: Pick<ShareOptions, 'onFailure'>, run: () => void) {
  return (): void => {
    try {
      run()
    } catch (error) {
      onFailure(error)
    }
  }
}
