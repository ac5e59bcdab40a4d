// What share sessions need of job stores. The group that `klamm.queue.group` names has no share
// partitions on a store: its members claim the store's jobs.

import type { BufferOwner } from '@klamm/base'
import type { ErrorName } from '@klamm/protocol'
import type { MetadataImage } from '../metadata/index.ts'
import { storeRoleOf } from '../metadata/store-topics.ts'
import type { Partition } from '../partition/partition.ts'
import type { Acknowledgement, ShareError } from './core/acknowledgements.ts'
import type { AcquireLimits } from './core/acquisition-plan.ts'
import type { RecentOutcomes } from './core/recent-outcomes.ts'
import type { Span } from './core/record-ranges.ts'
import type { ShareCounts } from './core/share-counts.ts'
import type { DeliveredRecords } from './share-partition.ts'

export type ShareDescription = ShareCounts & RecentOutcomes & { readonly finished: readonly Span[] }

export interface ClaimedRecords extends DeliveredRecords {
  /** The records must not be sent unless this resolves with true. */
  readonly isCommitted: Promise<boolean>
}

/** The client that has opened a share session. Each session has an object of its own. */
export interface ShareClient {
  readonly id: string
  /** Klamm's share consumer fetches only as many records as it can start, and renews its locks. */
  readonly isKlamm: boolean
  /** Java's gives its application no new records until the earlier ones are acknowledged. */
  readonly isJava: boolean
  /** Keeps the session's connection from being closed as idle. */
  readonly keepAlive: () => void
}

/** The `max.poll.records` of a Java, librdkafka or franz-go client that has not set it. */
const defaultMaxRecords = 500

/** Whether the client has left it to the store how many jobs one fetch gets. */
export function hasDefaultLimit({ isKlamm }: ShareClient, maxRecords: number): boolean {
  return !isKlamm && maxRecords === defaultMaxRecords
}

export interface ClaimLimits extends AcquireLimits {
  /** See `hasDefaultLimit`. */
  readonly isDefault: boolean
}

/** One store, for one leader epoch. */
export interface StoreShare {
  /** The callbacks of waiting fetches, oldest first. */
  readonly parked: Set<() => void>
  acquire(
    member: string,
    client: ShareClient,
    limits: ClaimLimits,
    owner: BufferOwner | undefined,
  ): ClaimedRecords | undefined
  /** When this session last got jobs that it has not acknowledged, in monotonic time. */
  busySinceMs(member: string, client: ShareClient): number | undefined
  acknowledge(
    member: string,
    acknowledgements: readonly Acknowledgement[],
  ): ShareError | Promise<ErrorName>
}

export interface StoreShares {
  /** Undefined unless this broker leads the store and has loaded it. */
  shareOf(partition: Partition): StoreShare | undefined
  /** Call when the member's session ends. */
  release(groupId: string, member: string): void
  /** For a store, or one of its priority topics. */
  describe(partition: Partition): Promise<ShareDescription | { readonly error: ErrorName }>
}

/** Whether the partition's records are moved to the group's store: it is of a priority topic. */
export function feedsStoreOf(
  groupId: string,
  { config, topicName }: Partition,
  image: MetadataImage,
): boolean {
  if (config.queueGroup !== groupId || !/\.(high|low)$/.test(topicName)) return false
  return storeRoleOf(image, groupId, topicName) === 'priority'
}

export function isStoreOf(groupId: string, { config }: Partition): boolean {
  return config.isJobStore && config.queueGroup === groupId
}
