// The partition leader's side of share groups, used by the ShareFetch, ShareAcknowledge and
// DescribeSharePartitions handlers. The service ties each share session to the session's
// connection.

import { type ErrorName, maxAcknowledgementErrorBytes } from '@klamm/protocol'
import { shareBrokerConfig } from '../config/share-group-config.ts'
import type { ReadMemory } from '../fetch/fetch-types.ts'
import {
  type AcknowledgementBatch,
  parseAcknowledgements,
  type ShareError,
} from './core/acknowledgements.ts'
import { noRenewalError } from './core/share-partition-state.ts'
import { type ShareSession, ShareSessions, type TopicPartition } from './core/share-sessions.ts'
import { maxShareIdLength, shortErrorLength } from './limits.ts'
import { guarded, isShortOfMemory } from './share-context.ts'
import {
  type FetchedPartition,
  findLeaderPartition,
  type Member,
  type PartitionAccess,
  type PartitionError,
  ShareFetch,
  type ShareFetchLimits,
  type ShareFetchOptions,
} from './share-fetch.ts'
import { configOfGroup } from './share-group.ts'
import { notLoadedError } from './share-partition.ts'
import type { SharePartitions } from './share-partitions.ts'
import { isStoreOf, type ShareClient, type ShareDescription } from './store-shares.ts'

export interface AcknowledgedPartition extends TopicPartition {
  readonly acknowledgementBatches: readonly AcknowledgementBatch[]
}

/** A ShareFetch request or, if `fetch` is undefined, a ShareAcknowledge request. */
export interface ShareRequest extends PartitionAccess {
  readonly groupId: string
  readonly memberId: string
  readonly client: ShareClient
  readonly epoch: number
  readonly isRenewAck: boolean
  readonly partitions: readonly AcknowledgedPartition[]
  readonly fetch?: {
    readonly forgotten: readonly TopicPartition[]
    readonly limits: ShareFetchLimits
    readonly memory: ReadMemory
    readonly owner: ShareFetchOptions['owner']
  }
  /** Identifies the connection, and aborts when it closes. */
  readonly signal: AbortSignal
}

export interface ShareResult {
  /** One result for each of the request's partitions, in order. */
  readonly acknowledged: readonly PartitionError[]
  readonly fetched: readonly FetchedPartition[]
  readonly lockDurationMs: number
}

interface ConnectedMember extends Member {
  /** Aborts when the connection that opened the session closes. */
  readonly signal: AbortSignal
  readonly onDisconnect: () => void
}

const success: PartitionError = { error: 'NONE' }

/**
 * The maximum number of finished (acknowledged or archived) offset ranges that
 * DescribeSharePartitions returns for one share partition.
 */
const maxFinishedSpans = 1_000

export class ShareService {
  readonly #partitions: SharePartitions
  readonly #sessions = new ShareSessions()
  readonly #members = new Map<ShareSession, ConnectedMember>()
  #maxSessions = 0

  constructor(partitions: SharePartitions) {
    this.#partitions = partitions
  }

  /**
   * Handles a ShareFetch or ShareAcknowledge request. This method updates the session and applies
   * the acknowledgements before its first await.
   *
   * A fetch that carries acknowledgements does not wait for new records, because waiting would
   * delay the acknowledgement results. The fetch may still wait while this leader renews its right
   * to deliver records with the share coordinator.
   */
  async handle(request: ShareRequest): Promise<ShareResult | ShareError> {
    const { groupId, epoch, partitions, fetch, signal } = request
    const member = this.#begin(request)
    if ('error' in member) return member
    // End the member's earlier fetch if it is still waiting. Responses are sent in order, so that
    // fetch would delay the response to this request.
    if (fetch !== undefined) member.parked?.cancel()
    else if (member.parked?.signal === signal) member.parked.stopWaitingForRecords()
    const results = partitions.map(partition => this.#acknowledge(partition, request))
    if (epoch === -1) this.#end(member)
    const acknowledged: PartitionError[] = []
    for (const result of results) {
      acknowledged.push(result instanceof Promise ? { error: await result } : result)
    }
    let fetched: readonly FetchedPartition[] = []
    if (fetch !== undefined && fetch.limits.maxRecords > 0) {
      const limits = hasAcknowledgements(request) ? { ...fetch.limits, maxWaitMs: 0 } : fetch.limits
      const { lookup, mayRead, injectedError } = request
      const { memory, owner } = fetch
      const options = { member, limits, memory, owner, lookup, mayRead, injectedError, signal }
      fetched = await new ShareFetch({ ...options, partitions: this.#partitions }).run()
      if (fetched.some(({ result }) => 'isCommitted' in result)) fetched = await committed(fetched)
    }
    const { lockDurationMs } =
      this.#partitions.group(groupId)?.config ?? configOfGroup(groupId, this.#partitions.context)
    return { acknowledged, fetched, lockDurationMs }
  }

  /** The partitions that a member fetches from on this broker. */
  sessionPartitions(groupId: string, memberId: string): TopicPartition[] {
    return [...(this.#sessions.find(groupId, memberId)?.partitions.values() ?? [])]
  }

  async describe(
    groupId: string,
    partition: TopicPartition,
    access: PartitionAccess,
  ): Promise<ShareDescription | PartitionError> {
    const led = findLeaderPartition(partition, access)
    if ('error' in led) return led
    const { stores } = this.#partitions.context
    if (stores !== undefined && this.#partitions.isInStore(groupId, led))
      return await stores.describe(led)
    const share = this.#partitions.open(groupId, led)
    if (share === undefined) return { error: 'COORDINATOR_NOT_AVAILABLE' }
    const { store } = share
    // The offsets of an idle group may have been reset, so the cached state may be stale. To find
    // out, `store.sync()` writes the cached state to the share coordinator. If there was a reset,
    // the coordinator rejects the write. A second call to `store.sync()` then loads the new state.
    let isCurrent = store.state !== undefined && share.isInUse
    for (let attempt = 1; !isCurrent; attempt++) {
      const result = store.nextResult()
      store.sync()
      const error = await result
      isCurrent = error === 'NONE'
      if (!isCurrent && (attempt > 1 || error === 'COORDINATOR_NOT_AVAILABLE')) return { error }
    }
    if (store.isClosed) return { error: 'NOT_LEADER_OR_FOLLOWER' }
    const description = {
      ...share.counts(),
      ...share.outcomes,
      finished: share.finishedSpans(maxFinishedSpans),
    }
    this.#partitions.closeIfUnknown(share)
    return description
  }

  #begin(request: ShareRequest): ConnectedMember | ShareError {
    const { context } = this.#partitions
    const { groupId, memberId, epoch, partitions, fetch, signal } = request
    const problem = problemOf(request)
    if (problem !== undefined) return problem
    if (epoch === 0) this.#maxSessions = shareBrokerConfig(context.layers()).maxSessions
    const known = this.#sessions.find(groupId, memberId)
    const [added, forgotten] = fetch === undefined ? [[], []] : [partitions, fetch.forgotten]
    const session = this.#sessions.begin(
      { groupId, memberId, epoch, added, forgotten },
      {
        maxSessions: this.#maxSessions,
        maxPartitions: context.memory.limits.shareSessionPartitions,
      },
    )
    if ('error' in session) return session
    const previous = known && this.#members.get(known)
    if (previous?.session === session) return previous
    // As in Kafka, the member keeps its locks in a new session, unless it has lost its connection.
    if (previous !== undefined) this.#end(previous, previous.signal === signal)
    const member: ConnectedMember = {
      session,
      client: request.client,
      syncs: new WeakMap(),
      fetchCount: 0,
      parked: undefined,
      hasEnded: false,
      signal,
      onDisconnect: guarded(context, () => this.#end(member)),
    }
    this.#members.set(session, member)
    if (signal.aborted) this.#end(member)
    else signal.addEventListener('abort', member.onDisconnect)
    return member
  }

  #end(member: ConnectedMember, keepsLocks = false): void {
    const { session, signal, onDisconnect } = member
    member.hasEnded = true
    member.parked?.cancel()
    signal.removeEventListener('abort', onDisconnect)
    this.#sessions.remove(session)
    this.#members.delete(session)
    if (!keepsLocks) this.#partitions.release(session.groupId, session.memberId)
  }

  #acknowledge(
    partition: AcknowledgedPartition,
    request: ShareRequest,
  ): PartitionError | Promise<ErrorName> {
    const { acknowledgementBatches: batches } = partition
    if (batches.length === 0) return success
    const led = findLeaderPartition(partition, request)
    if ('error' in led) return led
    const isShort = isShortOfMemory(this.#partitions.context)
    const maxErrorLength = isShort ? shortErrorLength : maxAcknowledgementErrorBytes
    const parsed = parseAcknowledgements(batches, {
      isRenewAck: request.isRenewAck,
      maxErrorLength,
    })
    if ('error' in parsed) return parsed
    const share = this.#partitions.find(request.groupId, led)
    if (share === undefined && isStoreOf(request.groupId, led)) {
      const { context } = this.#partitions
      const renews = parsed.some(({ type }) => type === 'renew')
      if (renews && !configOfGroup(request.groupId, context).allowsRenewal) return noRenewalError
      return context.stores?.shareOf(led)?.acknowledge(request.memberId, parsed) ?? notLoadedError
    }
    if (share === undefined) return notLoadedError
    if (share.store.isClosed) return { error: 'NOT_LEADER_OR_FOLLOWER' }
    return share.acknowledge(request.memberId, parsed) ?? success
  }
}

/** Leaves out the jobs whose claims may not be committed. */
async function committed(fetched: readonly FetchedPartition[]): Promise<FetchedPartition[]> {
  const isKept = await Promise.all(
    fetched.map(({ result }) => ('isCommitted' in result ? result.isCommitted : true)),
  )
  return fetched.filter((_, i) => isKept[i])
}

function hasAcknowledgements({ partitions }: ShareRequest): boolean {
  return partitions.some(partition => partition.acknowledgementBatches.length > 0)
}

function problemOf(request: ShareRequest): ShareError | undefined {
  const { groupId, memberId, epoch, fetch } = request
  const error = 'INVALID_REQUEST'
  for (const [name, { length }] of [
    ['group', groupId],
    ['member', memberId],
  ] as const) {
    const max = maxShareIdLength[name]
    if (length > 0 && length <= max) continue
    return { error, message: `the ${name} id must have 1 to ${max} characters, got ${length}` }
  }
  if (epoch !== 0) return undefined
  if (fetch === undefined) {
    const message = 'ShareAcknowledge cannot open a share session; send ShareFetch with epoch 0'
    return { error: 'INVALID_SHARE_SESSION_EPOCH', message }
  }
  if (!hasAcknowledgements(request)) return undefined
  return { error, message: 'a request that opens a share session must have no acknowledgements' }
}
