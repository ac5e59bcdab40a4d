// ShareFetch (78): a member of a share group acknowledges records and acquires new ones (KIP-932).
// The broker responds as soon as a record is available; `minBytes` and `batchSize` have no effect.
//
// v2 adds exact record limits (KIP-1206) and the renewal of acquisition locks (KIP-1222).

import { errorCodes, ShareFetch, type ShareFetchRequest, shareAcquireModes } from '@klamm/protocol'
import { freeRequestBytesPerConnection } from '../limits.ts'
import { type Handler, handler } from '../request/handler.ts'
import { partitionKey, type TopicPartition } from '../share/core/share-sessions.ts'
import type { PartitionError } from '../share/share-fetch.ts'
import type { DeliveredRecords } from '../share/share-partition.ts'
import type { ShareResult } from '../share/share-service.ts'
import { leaderHint } from './leader-hints.ts'
import type { BrokerServices } from './services.ts'
import { byTopic, endpointsOf, refusal, type ShareNeeds, shareRequestOf } from './share-requests.ts'

type Needs = ShareNeeds & Pick<BrokerServices, 'clock' | 'maxFetchBytes' | 'responseMemory'>

const longestWaitMs = 5 * 60_000

/**
 * A short wait that is used in two cases:
 * - A large request waits at most this long for records, because it occupies the broker's limited
 *   request memory while it waits.
 * - The error SHARE_SESSION_LIMIT_REACHED is delayed by up to this long, because clients retry it
 *   immediately.
 */
const shortWaitMs = 500

export const shareFetch: Handler<Needs, typeof ShareFetch> = handler({
  schema: ShareFetch,
  versions: [1, 2],
  async handle(needs: Needs, context, request) {
    const { clock, shares, maxFetchBytes, responseMemory: memory } = needs
    const problem = problemOf(request)
    if (problem !== undefined) return refusal(errorCodes.INVALID_REQUEST, problem)
    const quotaBytes = context.account?.maxFetchBytes(clock.monotonicMs()) ?? maxFetchBytes
    const isLarge = context.requestBytes > freeRequestBytesPerConnection
    const limits = {
      // Unlike a Fetch, a ShareFetch for no bytes does not get the first batch.
      maxRecords: request.maxBytes > 0 ? request.maxRecords : 0,
      isExact: request.shareAcquireMode === shareAcquireModes.recordLimit,
      maxBytes: Math.min(maxFetchBytes, request.maxBytes, quotaBytes),
      maxWaitMs: Math.min(request.maxWaitMs, isLarge ? shortWaitMs : longestWaitMs),
      maxSuspicion: request.klammMaxSuspicion < 0 ? undefined : request.klammMaxSuspicion,
    }
    const forgotten = request.forgottenTopicsData.flatMap(({ topicId, partitions }) => {
      return partitions.map(partitionIndex => ({ topicId, partitionIndex }))
    })
    const asked = shareRequestOf(needs, context, request)
    const result = await shares.handle({
      ...asked,
      fetch: { forgotten, limits, memory, owner: context.owner },
    })
    if ('error' in result) {
      // Clients retry this error immediately, so delay the response, as Kafka does.
      const isFull = result.error === 'SHARE_SESSION_LIMIT_REACHED'
      if (isFull)
        await clock.sleep(Math.min(Math.max(0, limits.maxWaitMs), shortWaitMs), context.signal)
      return refusal(errorCodes[result.error], result.message)
    }
    const errors = result.fetched.flatMap(each => ('error' in each.result ? [each.result] : []))
    return {
      ...refusal(errorCodes.NONE),
      acquisitionLockTimeoutMs: result.lockDurationMs,
      responses: responsesOf(asked.partitions, result, limits.maxSuspicion !== undefined),
      nodeEndpoints: endpointsOf(needs, context, [...result.acknowledged, ...errors]),
    }
  },
})

function problemOf(request: ShareFetchRequest): string | undefined {
  const { shareAcquireMode: mode, isRenewAck, maxBytes, minBytes, maxRecords, maxWaitMs } = request
  if (mode !== 0 && mode !== 1) return `shareAcquireMode must be 0 or 1, got ${mode}`
  const limits = [maxBytes, minBytes, maxRecords, maxWaitMs]
  if (!isRenewAck || limits.every(limit => limit === 0)) return undefined
  return (
    'maxBytes, minBytes, maxRecords and maxWaitMs must all be 0 when isRenewAck is true, ' +
    `got ${limits}`
  )
}

interface PartitionResults {
  readonly partition: TopicPartition
  acknowledged?: PartitionError | undefined
  fetched?: DeliveredRecords | PartitionError
}

/** Lists the requested partitions, plus the session's partitions that have records or an error. */
function responsesOf(
  asked: readonly TopicPartition[],
  { acknowledged, fetched }: ShareResult,
  withSuspicion: boolean,
) {
  const all = new Map<string, PartitionResults>()
  const resultsOf = (partition: TopicPartition): PartitionResults => {
    const key = partitionKey(partition)
    const results = all.getOrInsert(key, { partition })
    return results
  }
  // Insert the fetched partitions first, which keeps them in order of topic priority. The order
  // matters because clients process the partitions of a response in order.
  for (const { partition, result } of fetched) resultsOf(partition).fetched = result
  asked.forEach((partition, index) => {
    const results = resultsOf(partition)
    // If a request lists a partition twice, a success must not hide an error.
    const hasError = (results.acknowledged?.error ?? 'NONE') !== 'NONE'
    if (!hasError) results.acknowledged = acknowledged[index]
  })
  return byTopic(
    [...all.values()].map(
      each => [each.partition.topicId, responseOf(each, withSuspicion)] as const,
    ),
  )
}

function responseOf(
  { partition, acknowledged, fetched }: PartitionResults,
  withSuspicion: boolean,
) {
  const failure = fetched !== undefined && 'error' in fetched ? fetched : undefined
  const records = fetched !== undefined && 'chunks' in fetched ? fetched : undefined
  return {
    partitionIndex: partition.partitionIndex,
    errorCode: errorCodes[failure?.error ?? 'NONE'],
    errorMessage: failure?.message ?? null,
    acknowledgeErrorCode: errorCodes[acknowledged?.error ?? 'NONE'],
    acknowledgeErrorMessage: acknowledged?.message ?? null,
    currentLeader: leaderHint(failure?.leader ?? acknowledged?.leader),
    records: records?.chunks ?? [],
    acquiredRecords: (records?.acquired ?? []).map(
      ({ firstOffset, lastOffset, deliveryCount, suspicion }) => {
        return {
          firstOffset,
          lastOffset,
          deliveryCount,
          klammSuspicion: withSuspicion ? suspicion : 0,
        }
      },
    ),
  }
}
