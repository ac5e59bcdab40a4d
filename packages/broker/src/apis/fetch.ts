// Fetch (1): returns stored batches from an offset. Sent by consumers, and by followers over the
// inter-broker network.
//
// v5 adds log start offsets (KIP-107), v7 incremental sessions (KIP-227) and v9 leader epochs
// (KIP-320). v11 adds follower fetching (KIP-392), which a consumer enables by setting its rack id;
// no broker config is needed. v12 adds diverging epochs (KIP-595), v13 topic ids (KIP-516), v15 the
// follower's broker epoch (KIP-903) and v16 leader endpoints (KIP-951). Directory ids (v17,
// KIP-853) and the follower's high watermark (v18, KIP-1166) are ignored.

import { zeroUuid } from '@klamm/base'
import { errorCodes, Fetch, type FetchRequest, type FetchResponse } from '@klamm/protocol'
import { brokerValue, staticLayers } from '../config/effective.ts'
import { numberOf } from '../config/topic-config.ts'
import type {
  FetchConditions,
  FetchPartition,
  SessionPartition,
} from '../fetch/core/fetch-session.ts'
import { FetchReader, isolationOf } from '../fetch/fetch-reader.ts'
import type { FetchedData, FetchReaderOptions, FollowerId } from '../fetch/fetch-types.ts'
import { watchIfIdle } from '../fetch/idle-partitions.ts'
import { diskFullFetchBytes, freeRequestBytesPerConnection } from '../limits.ts'
import { emptyResponse, type Handler, handler, type RequestContext } from '../request/handler.ts'
import { leaderEndpoints, leaderHint } from './leader-hints.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<
  BrokerServices,
  | 'clock'
  | 'partitions'
  | 'confirmNotFenced'
  | 'metadata'
  | 'fetchSessions'
  | 'parkedFetches'
  | 'replicationThrottle'
  | 'responseMemory'
  | 'maxFetchBytes'
  | 'staticConfigs'
>
type TopicResponse = FetchResponse['responses'][number]
type PartitionResponse = TopicResponse['partitions'][number]

/** Upper bound on a request's `maxWaitMs`. */
const longestWaitMs = 5 * 60_000

/** Upper bound on `maxWaitMs` for large requests, which hold memory that other requests need. */
const maxWaitMsForLargeRequests = 500

export const fetch: Handler<Needs, typeof Fetch> = handler({
  schema: Fetch,
  versions: [4, 18],
  async handle(needs: Needs, context, request) {
    const { clock, metadata, fetchSessions, parkedFetches } = needs
    const follower = followerOf(request, context)
    // An empty fetch from a follower is a signal to respond immediately to any earlier fetch from
    // that follower that is still waiting for data.
    if (follower !== undefined && isEmpty(request)) parkedFetches.release(follower.replicaId)
    const usesTopicIds = context.apiVersion >= 13
    const session = fetchSessions.begin(
      {
        sessionId: request.sessionId,
        sessionEpoch: request.sessionEpoch,
        usesTopicIds,
        isFollower: follower !== undefined,
        owner: `${context.principal.type}:${context.principal.name}`,
        connection: context.signal,
        conditions: conditionsOf(request, context, follower),
        partitions: asked(request, usesTopicIds, metadata.image),
        forgotten: forgotten(request, usesTopicIds, metadata.image),
      },
      clock.monotonicMs(),
    )
    if (session.error !== 'NONE') return emptyResponse(Fetch, errorCodes[session.error])
    const options = readerOptions(needs, context, request, follower, session)
    const data = await new FetchReader(options).answer()
    const answer = session.respond(data.map(stateOf), clock.monotonicMs(), (i, idle) =>
      watchIfIdle(options, session.partitions[i] as FetchPartition, data[i] as FetchedData, idle),
    )
    const hints = new Set<number>()
    const responses = byTopic(session.partitions, data, answer.included, request, hints)
    return {
      throttleTimeMs: 0,
      errorCode: errorCodes.NONE,
      sessionId: answer.sessionId,
      responses,
      nodeEndpoints: leaderEndpoints(metadata.image, context.listenerName, hints),
    }
  },
})

function readerOptions(
  needs: Needs,
  context: RequestContext,
  request: FetchRequest,
  follower: FollowerId | undefined,
  session: FetchReaderOptions['fetch'],
): FetchReaderOptions {
  const { clock } = needs
  const maxBytes = Math.min(needs.maxFetchBytes, maxBytesOf(request, context, clock.monotonicMs()))
  return {
    clock,
    lookup: needs.partitions,
    confirmNotFenced: needs.confirmNotFenced,
    refusal: (topicName, partitionIndex) => {
      if (!context.access.may('read', 'topic', topicName)) return 'TOPIC_AUTHORIZATION_FAILED'
      return context.injectedError?.(topicName, partitionIndex)
    },
    fetch: session,
    limits: {
      // A `minBytes` above `maxBytes` could never be satisfied.
      minBytes: Math.min(request.minBytes, maxBytes),
      maxBytes,
      isolation: isolationOf(follower, request.isolationLevel),
    },
    maxWaitMs: Math.min(request.maxWaitMs, longestWait(context)),
    replicaLagTimeMaxMs: () =>
      numberOf(brokerValue('replica.lag.time.max.ms', staticLayers(needs.staticConfigs)) ?? ''),
    follower,
    throttle: needs.replicationThrottle,
    parkedFetches: needs.parkedFetches,
    leaderOnly: context.apiVersion < 11,
    consumerZone: consumerZoneOf(request, needs.metadata.image),
    // Followers bypass the memory pool: they fetch only a few MiB, and must not be starved.
    memory: context.listener === 'peer' ? undefined : needs.responseMemory,
    owner: context.owner,
    signal: context.signal,
  }
}

function conditionsOf(
  { isolationLevel, rackId }: FetchRequest,
  { apiVersion, access, injectedError }: RequestContext,
  follower: FollowerId | undefined,
): FetchConditions {
  return {
    replicaId: follower?.replicaId ?? -1,
    brokerEpoch: follower?.brokerEpoch ?? -1,
    hasDiskSpace: follower?.hasDiskSpace ?? true,
    apiVersion,
    isolationLevel,
    rackId,
    host: access.requester.host,
    alias: access.requester.alias,
    // A change makes the session read its idle partitions too, which the error may be meant for.
    accessRules: injectedError ?? access.rules,
  }
}

/**
 * Only requests on the inter-broker listener count as follower fetches, whatever a client claims.
 */
function followerOf(request: FetchRequest, context: RequestContext): FollowerId | undefined {
  if (context.listener !== 'peer') return undefined
  const { replicaId, replicaEpoch } = request.replicaState
  if (replicaId < 0) return undefined
  return {
    replicaId,
    brokerEpoch: replicaEpoch,
    hasDiskSpace: request.maxBytes > diskFullFetchBytes,
  }
}

/**
 * Returns the zones (racks) of the consumer and of the unfenced brokers, for follower fetching.
 * Fenced brokers are omitted so that a consumer is never redirected to one.
 */
function consumerZoneOf({ rackId: name }: FetchRequest, image: Image) {
  if (name === '') return undefined
  const zoneOf = new Map<number, string>()
  for (const { id, zone, fenced } of image.cluster.brokers.values()) {
    if (zone !== undefined && !fenced) zoneOf.set(id, zone)
  }
  return { name, zoneOf }
}

/** True if the request has no topics and does not continue a session. */
function isEmpty({ sessionId, topics }: FetchRequest): boolean {
  return sessionId === 0 && topics.length === 0
}

function longestWait({ requestBytes }: RequestContext): number {
  return requestBytes > freeRequestBytesPerConnection ? maxWaitMsForLargeRequests : longestWaitMs
}

/**
 * Caps the response at the remaining quota; a larger response would only get the client throttled.
 */
function maxBytesOf(
  { maxBytes }: FetchRequest,
  { account }: RequestContext,
  nowMs: number,
): number {
  return Math.min(maxBytes, account?.maxFetchBytes(nowMs) ?? maxBytes)
}

type Image = BrokerServices['metadata']['image']

/**
 * Lists the requested partitions. Topics are identified by name before v13 and by id from v13 on;
 * the fetch session stores whichever form was sent.
 */
function asked(request: FetchRequest, usesTopicIds: boolean, image: Image): FetchPartition[] {
  const asked: FetchPartition[] = []
  for (const { topic, topicId, partitions } of request.topics) {
    const name = usesTopicIds ? image.topics.byId(topicId)?.name : topic
    for (const partition of partitions) {
      asked.push({
        topicId: usesTopicIds ? topicId : undefined,
        topicName: name,
        partitionIndex: partition.partition,
        fetchOffset: partition.fetchOffset,
        partitionMaxBytes: partition.partitionMaxBytes,
        currentLeaderEpoch: partition.currentLeaderEpoch,
        lastFetchedEpoch: partition.lastFetchedEpoch,
        logStartOffset: partition.logStartOffset,
      })
    }
  }
  return asked
}

function forgotten(request: FetchRequest, usesTopicIds: boolean, image: Image): SessionPartition[] {
  return request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) => {
    const name = usesTopicIds ? image.topics.byId(topicId)?.name : topic
    const id = usesTopicIds ? topicId : undefined
    return partitions.map(partitionIndex => ({ topicId: id, topicName: name, partitionIndex }))
  })
}

function stateOf(data: FetchedData) {
  return {
    error: data.error,
    highWatermark: data.highWatermark,
    lastStableOffset: data.lastStableOffset,
    logStartOffset: data.logStartOffset,
    sizeInBytes: data.sizeInBytes,
    hasDivergingEpoch: data.divergingEpoch !== undefined,
    preferredReadReplica: data.preferredReadReplica,
  }
}

/**
 * Groups partitions by topic. Only adjacent partitions of a topic share a topic entry, so that the
 * response preserves the session's partition order.
 */
function byTopic(
  partitions: readonly FetchPartition[],
  data: readonly FetchedData[],
  included: readonly number[],
  request: FetchRequest,
  hints: Set<number>,
): TopicResponse[] {
  const topics: { topic: string; topicId: string; partitions: PartitionResponse[] }[] = []
  for (const index of included) {
    const asked = partitions[index]
    const fetched = data[index]
    if (asked === undefined || fetched === undefined) continue
    const topic = asked.topicName ?? ''
    const topicId = asked.topicId ?? fetched.located.topic?.id ?? zeroUuid
    const last = topics.at(-1)
    const response = partitionResponse(asked.partitionIndex, fetched, request, hints)
    if (last !== undefined && last.topic === topic && last.topicId === topicId) {
      last.partitions.push(response)
    } else {
      topics.push({ topic, topicId, partitions: [response] })
    }
  }
  return topics
}

function partitionResponse(
  partitionIndex: number,
  data: FetchedData,
  request: FetchRequest,
  hints: Set<number>,
): PartitionResponse {
  const { located, error, divergingEpoch } = data
  const isElsewhere = error === 'NOT_LEADER_OR_FOLLOWER' || error === 'FENCED_LEADER_EPOCH'
  if (isElsewhere && located.image !== undefined) hints.add(located.image.leader)
  return {
    partitionIndex,
    errorCode: errorCodes[error],
    highWatermark: data.highWatermark,
    lastStableOffset: data.lastStableOffset,
    logStartOffset: data.logStartOffset,
    divergingEpoch:
      divergingEpoch === undefined
        ? noEpoch
        : { epoch: divergingEpoch.leaderEpoch, endOffset: divergingEpoch.endOffset },
    currentLeader: leaderHint(isElsewhere ? located.image : undefined),
    snapshotId: noSnapshot,
    // Null under read_uncommitted, because some clients would still filter records by this list.
    abortedTransactions: request.isolationLevel === 1 ? data.abortedTransactions : null,
    preferredReadReplica: data.preferredReadReplica,
    records: data.chunks,
  }
}

const noEpoch = { epoch: -1, endOffset: -1 }
const noSnapshot = { endOffset: -1, epoch: -1 }
