// Handles the fetch part of one ShareFetch request: acquires records from the session's partitions
// within the request's limits, and waits if there are none.

import type { BufferOwner } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol'
import type { ReadMemory } from '../fetch/fetch-types.ts'
import type { PartitionImage } from '../metadata/index.ts'
import type { PartitionLookup } from '../partition/lookup.ts'
import type { Partition } from '../partition/partition.ts'
import type { InjectedError } from '../request/handler.ts'
import type { ShareSession, TopicPartition } from './core/share-sessions.ts'
import { maxLeaseRenewalWaitMs } from './limits.ts'
import { guarded } from './share-context.ts'
import type { DeliveredRecords, SharePartition } from './share-partition.ts'
import type { SharePartitions } from './share-partitions.ts'
import {
  type ClaimedRecords,
  hasDefaultLimit,
  isStoreOf,
  type ShareClient,
  type StoreShare,
} from './store-shares.ts'

export interface ShareFetchLimits {
  readonly maxRecords: number
  /** KIP-1206: if false, `maxRecords` is rounded up to the end of a batch. */
  readonly isExact: boolean
  readonly maxBytes: number
  readonly maxWaitMs: number
  /** Undefined if the member sets no limit. */
  readonly maxSuspicion: number | undefined
}

/** A session, with the state that its fetches keep between requests. */
export interface Member {
  readonly session: ShareSession
  readonly client: ShareClient
  /**
   * Before a member acquires its first records from a partition, the broker checks its cached
   * delivery state with the share coordinator. This map holds one such check per partition. The
   * `of` field is the share partition that is checked. Pass the `number` field to `store.hasSynced`
   * to find out whether the check has finished.
   */
  readonly syncs: WeakMap<TopicPartition, { readonly of: SharePartition; readonly number: number }>
  /** Counts fetches to rotate the partition order, so that each partition gets to be first. */
  fetchCount: number
  parked: ShareFetch | undefined
  hasEnded: boolean
}

export interface PartitionError {
  readonly error: ErrorName
  readonly message?: string | undefined
  /** Set if another broker is the leader. */
  readonly leader?: PartitionImage | undefined
}

export interface FetchedPartition {
  readonly partition: TopicPartition
  readonly result: DeliveredRecords | ClaimedRecords | PartitionError
}

export interface PartitionAccess {
  readonly lookup: Pick<PartitionLookup, 'find'>
  readonly mayRead: (topicName: string) => boolean
  readonly injectedError?: InjectedError | undefined
}

export interface ShareFetchOptions extends PartitionAccess {
  readonly partitions: SharePartitions
  readonly member: Member
  readonly limits: ShareFetchLimits
  readonly memory: ReadMemory
  /** Retains the records of the response. */
  readonly owner: BufferOwner | undefined
  /** Aborts when the request's connection closes. */
  readonly signal: AbortSignal
}

/** Returns the partition, if the client may read it and this broker leads it. */
export function findLeaderPartition(
  { topicId, partitionIndex }: TopicPartition,
  { lookup, mayRead, injectedError }: PartitionAccess,
): Partition | PartitionError {
  const { topic, image, partition, error } = lookup.find(topicId, undefined, partitionIndex)
  if (topic !== undefined && !mayRead(topic.name)) return { error: 'TOPIC_AUTHORIZATION_FAILED' }
  const injected = topic && injectedError?.(topic.name, partitionIndex)
  if (injected !== undefined) return { error: injected }
  if (partition?.leader !== undefined) return partition
  return image === undefined ? { error } : { error: 'NOT_LEADER_OR_FOLLOWER', leader: image }
}

interface ReadyPartition {
  readonly partition: TopicPartition
  readonly share: SharePartition
}

interface ReadyStore {
  readonly partition: TopicPartition
  /** Undefined while the store is loading. */
  readonly store: StoreShare | undefined
}

/** How often a fetch checks whether a job store has loaded. */
const loadingRetryMs = 20
/** How long a job keeps further ones from a Java consumer, which may have dropped it. */
const maxBusyMs = 30_000

export class ShareFetch {
  readonly signal: AbortSignal
  readonly #options: ShareFetchOptions
  readonly #result = Promise.withResolvers<readonly FetchedPartition[]>()
  /** The share partitions on which this fetch is waiting for records. */
  readonly #parkedAt = new Set<SharePartition | StoreShare>()
  #deadlineMs: number
  #timer: { readonly atMs: number; readonly timer: Timer } | undefined
  #cancelMemoryWait: (() => void) | undefined
  /**
   * The deadline for lease renewals. A leader needs a valid lease to deliver records, so the fetch
   * may have to wait for a renewal. The deadline is set on the first attempt to acquire records.
   */
  #renewalDeadlineMs: number | undefined
  #isDone = false

  constructor(options: ShareFetchOptions) {
    this.signal = options.signal
    this.#options = options
    this.#deadlineMs = options.partitions.context.clock.monotonicMs() + options.limits.maxWaitMs
  }

  /** Resolves with the partitions that have records or an error. */
  run(): Promise<readonly FetchedPartition[]> {
    this.#options.member.fetchCount += 1
    this.#attempt()
    if (!this.#isDone) {
      this.#options.member.parked?.cancel()
      this.#options.member.parked = this
      this.signal.addEventListener('abort', this.cancel)
    }
    return this.#result.promise
  }

  /** Ends the wait with an empty result. */
  readonly cancel = (): void => this.#finish([])

  /**
   * Ends the fetch with an empty result. There is one exception. The fetch may already have found
   * records, and be waiting only for this leader to renew its right to deliver them. Such a fetch
   * continues and returns those records.
   */
  stopWaitingForRecords(): void {
    const nowMs = this.#options.partitions.context.clock.monotonicMs()
    if (nowMs < (this.#renewalDeadlineMs ?? nowMs)) this.#deadlineMs = nowMs
    else this.cancel()
  }

  readonly #attempt = (): void => {
    if (this.#isDone) return
    const { member, memory, partitions } = this.#options
    const nowMs = partitions.context.clock.monotonicMs()
    if (member.hasEnded || this.signal.aborted) {
      this.cancel()
      return
    }
    const fetched: FetchedPartition[] = []
    const stores: ReadyStore[] = []
    const ready = this.#readyPartitions(fetched, stores)
    this.#renewalDeadlineMs ??= this.#renewLeases(ready, nowMs)
    if (fetched.length === 0 && nowMs < this.#renewalDeadlineMs) {
      this.#retryAt(this.#renewalDeadlineMs, nowMs)
      return
    }
    const { availableBytes } = memory
    const retryMs =
      availableBytes === undefined
        ? this.#deadlineMs
        : Math.min(
            this.#acquire(ready, availableBytes, nowMs, fetched),
            this.#claim(stores, nowMs, fetched),
          )
    if (fetched.length > 0 || nowMs >= this.#deadlineMs) {
      this.#finish(fetched)
      return
    }
    for (const each of this.#parkedAt) each.parked.add(this.#attempt)
    this.#retryAt(retryMs, nowMs)
    if (availableBytes !== undefined) return
    this.#cancelMemoryWait?.()
    this.#cancelMemoryWait = memory.whenAvailable(() => this.#retryAt(nowMs, nowMs))
  }

  /**
   * A leader may deliver a partition's records only while it holds a lease from the share
   * coordinator. This method starts to renew the expired leases of partitions that have records to
   * deliver. Returns the time until which the fetch should wait for the renewals.
   *
   * Without the wait, the fetch would unfairly favor partitions whose lease happens to be valid.
   */
  #renewLeases(ready: readonly ReadyPartition[], nowMs: number): number {
    const renewals = ready.flatMap(({ share }) => share.renewLeaseIfNeeded(nowMs) ?? [])
    if (renewals.length === 0) return nowMs
    const resume = guarded(this.#options.partitions.context, () => {
      this.#renewalDeadlineMs = nowMs
      this.#attempt()
    })
    void Promise.all(renewals).then(resume)
    return nowMs + maxLeaseRenewalWaitMs
  }

  /**
   * Returns the share partitions to acquire from, in order. For the other partitions, adds an error
   * to `fetched`, or an entry to `stores`.
   */
  #readyPartitions(fetched: FetchedPartition[], stores: ReadyStore[]) {
    const { member, partitions, limits } = this.#options
    const { groupId } = member.session
    const ready: ReadyPartition[] = []
    let isLoading = false
    for (const partition of member.session.partitions.values()) {
      const led = findLeaderPartition(partition, this.#options)
      if ('error' in led) fetched.push({ partition, result: led })
      else if (isStoreOf(groupId, led)) {
        stores.push({ partition, store: partitions.context.stores?.shareOf(led) })
        continue
      }
      const share = 'error' in led ? undefined : partitions.open(groupId, led)
      if (share === undefined) continue
      if (share.store.isClosed) {
        fetched.push({ partition, result: { error: 'NOT_LEADER_OR_FOLLOWER' } })
        continue
      }
      // The group's offsets may have been reset while the group had no members. So check the cached
      // delivery state with the share coordinator before this member acquires records.
      let sync = member.syncs.get(partition)
      if (sync?.of !== share) {
        sync = { of: share, number: share.store.sync() }
        member.syncs.set(partition, sync)
      }
      this.#parkedAt.add(share)
      if (share.store.hasSynced(sync.number)) ready.push({ partition, share })
      else isLoading ||= !share.store.isFailing
    }
    const rotated = ready.splice(member.fetchCount % Math.max(1, ready.length)).concat(ready)
    const priorities = partitions.group(groupId)?.priorities
    if (priorities === undefined) return rotated
    // Wait until all share partitions are loaded. Otherwise a low-priority topic could be read
    // first just because that topic was loaded first.
    if (isLoading) return []
    const positionOf = ({ partition }: SharePartition): number => {
      return priorities.position(partition.topicName, limits.maxRecords)
    }
    return rotated.sort((a, b) => positionOf(a.share) - positionOf(b.share))
  }

  /**
   * Adds the acquired records to `fetched`. Returns the time at which to try again, unless the
   * fetch is woken earlier.
   */
  #acquire(
    ready: readonly ReadyPartition[],
    availableBytes: number,
    nowMs: number,
    fetched: FetchedPartition[],
  ): number {
    const { member, limits, memory, owner } = this.#options
    const maxBytes = Math.min(limits.maxBytes, availableBytes)
    let [records, bytes, retryMs] = [0, 0, this.#deadlineMs]
    for (const { partition, share } of ready) {
      if (records >= limits.maxRecords || (records > 0 && bytes >= maxBytes)) break
      const { topicName } = share.partition
      const limit = share.group.rateLimit(topicName)
      const allowed = limit?.limiter.allowed(limit.rate, nowMs) ?? limits.maxRecords
      if (limit !== undefined && allowed === 0) {
        retryMs = Math.min(retryMs, limit.limiter.nextMs(limit.rate.windowMs))
        continue
      }
      // Partitions are visited in priority order. Stop if this partition has records, but the
      // leader must first renew its right to deliver them. If we skipped ahead to the next
      // partition, lower-priority records would overtake those records.
      if (share.group.priorities !== undefined && share.renewLeaseIfNeeded(nowMs) !== undefined)
        break
      const rest = {
        maxRecords: Math.min(limits.maxRecords - records, allowed),
        isExact: limits.isExact || limit !== undefined,
        maxBytes: maxBytes - bytes,
        atLeastOneBatch: records === 0,
        maxSuspicion: limits.maxSuspicion,
      }
      const result = share.acquire(member.session.memberId, rest, owner)
      share.group.priorities?.recordFetch(topicName, result?.recordCount ?? 0)
      // No file descriptor was free. Corruption would also have ended the leadership.
      if (share.isClosed && share.partition.leader !== undefined)
        fetched.push({ partition, result: { error: 'KAFKA_STORAGE_ERROR' } })
      if (result === undefined) continue
      limit?.limiter.delivered(result.recordCount, limit.rate, nowMs)
      records += result.recordCount
      bytes += result.sizeInBytes
      fetched.push({ partition, result })
    }
    memory.read(bytes)
    return retryMs
  }

  /** Like `#acquire`, for job stores, which apply rate limits and priorities themselves. */
  #claim(stores: ReadyStore[], nowMs: number, fetched: FetchedPartition[]): number {
    const { member, limits, memory, owner } = this.#options
    if (stores.length === 0) return this.#deadlineMs
    let [maxRecords, maxBytes] = [limits.maxRecords, limits.maxBytes]
    const count = (result: FetchedPartition['result']): void => {
      if ('error' in result) return
      maxRecords -= result.recordCount
      maxBytes -= result.sizeInBytes
    }
    for (const { result } of fetched) count(result)
    const isDefault = hasDefaultLimit(member.client, limits.maxRecords)
    const busyMs = isDefault && member.client.isJava ? this.#busyMs(stores, nowMs) : maxBusyMs
    if (busyMs < maxBusyMs) {
      // The client cannot acknowledge before the response, and fetches again right after it.
      this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + Math.max(1, busyMs / 4))
      return this.#deadlineMs
    }
    maxBytes = Math.min(maxBytes, Math.max(1, memory.availableBytes ?? 0))
    const rotated = stores.splice(member.fetchCount % stores.length).concat(stores)
    for (const { partition, store } of rotated) {
      if (store === undefined || maxRecords <= 0 || maxBytes <= 0) continue
      this.#parkedAt.add(store)
      const rest = { ...limits, maxRecords, maxBytes, atLeastOneBatch: true, isDefault }
      const result = store.acquire(member.session.memberId, member.client, rest, owner)
      if (result === undefined) continue
      count(result)
      memory.read(result.sizeInBytes)
      fetched.push({ partition, result })
      if (isDefault) break
    }
    const isLoading = rotated.some(({ store }) => store === undefined)
    return Math.min(this.#deadlineMs, isLoading ? nowMs + loadingRetryMs : this.#deadlineMs)
  }

  /**
   * How long the member has had its latest unacknowledged job. Java's consumer fetches again if a
   * poll begins just as a response arrives. A second job would wait behind the first, or delay its
   * acknowledgement (invariant JOB-40).
   */
  #busyMs(stores: readonly ReadyStore[], nowMs: number): number {
    const { session, client } = this.#options.member
    const times = stores.flatMap(({ store }) => store?.busySinceMs(session.memberId, client) ?? [])
    return nowMs - Math.max(...times)
  }

  #retryAt(atMs: number, nowMs: number): void {
    if (atMs >= (this.#timer?.atMs ?? Number.POSITIVE_INFINITY)) return
    const { context } = this.#options.partitions
    const retry = guarded(context, () => {
      this.#timer = undefined
      this.#attempt()
    })
    this.#timer?.timer.cancel()
    this.#timer = { atMs, timer: context.clock.setTimer(Math.ceil(atMs - nowMs), retry) }
  }

  #finish(fetched: readonly FetchedPartition[]): void {
    const { member } = this.#options
    this.#isDone = true
    this.#timer?.timer.cancel()
    this.#cancelMemoryWait?.()
    for (const each of this.#parkedAt) each.parked.delete(this.#attempt)
    if (member.parked === this) {
      member.parked = undefined
      this.signal.removeEventListener('abort', this.cancel)
    }
    this.#result.resolve(fetched)
  }
}
