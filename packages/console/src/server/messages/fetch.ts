// Sends one Fetch request to each partition leader. The requests use no fetch session and do not
// wait for data, so the brokers keep no state for the console between requests.

import { zeroUuid } from '@klamm/base'
import type { KafkaError, Outcome } from '@klamm/client'
import {
  errorOf,
  type FetchedRecords,
  fetchedRecords,
  requestLeaders,
  settleMany,
} from '@klamm/client/internal'
import { Fetch, type FetchRequest } from '@klamm/protocol'
import type { RequestContext } from '../context.ts'

export interface PartitionFetch {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly maxBytes: number
}

export interface Fetched extends FetchedRecords {
  /** The high watermark, or the last stable offset when reading committed records. */
  readonly endOffset: number
  readonly bytes: number
}

export type FetchAll = <F extends PartitionFetch>(
  fetches: readonly F[],
) => Promise<readonly Outcome<F, Fetched>[]>

/** Maximum size of one broker's Fetch response. */
const responseBytes = 4 * 1024 * 1024

/** The fetch timeout, including retries. It is long enough for a leader election. */
const timeoutMs = 5_000

/** The last Fetch version that identifies topics by name rather than by id. */
const maxVersion = 12

export function fetcherOf({ core, call }: RequestContext, isCommitted: boolean): FetchAll {
  const { signal } = call
  const name = ({ topic, partition }: PartitionFetch): string => `reading ${topic}-${partition}`
  const ask = async <F extends PartitionFetch>(
    brokerId: number,
    share: readonly F[],
    ms: number,
  ) => {
    const options = { signal, timeoutMs: ms, lane: 'fetch', maxVersion } as const
    const body = requestOf(share, isCommitted)
    const response = await core.brokers.request(brokerId, Fetch, body, options)
    const failure = errorOf(response.errorCode, null, 'reading records')
    if (failure !== undefined) throw failure
    const found = new Map(
      response.responses[0]?.partitions.map(each => [each.partitionIndex, each]),
    )
    const results = new Map<F, Fetched | KafkaError>()
    for (const fetch of share) {
      const data = found.get(fetch.partition)
      if (data === undefined) continue
      const chunks = data.records ?? []
      results.set(
        fetch,
        errorOf(data.errorCode, null, name(fetch), { topic: fetch.topic }) ?? {
          ...fetchedRecords(chunks, fetch.offset, isCommitted ? data.abortedTransactions : null),
          endOffset: isCommitted ? data.lastStableOffset : data.highWatermark,
          bytes: chunks.reduce((sum, chunk) => sum + chunk.length, 0),
        },
      )
    }
    return results
  }
  return fetches =>
    settleMany(
      core,
      fetches,
      { signal, timeoutMs, failures: 'return' } as const,
      { name },
      (pending, deadline) =>
        requestLeaders(core, pending, deadline, (brokerId, share) =>
          ask(brokerId, share, deadline.remainingMs()),
        ),
    )
}

/** Builds the Fetch request. All of `fetches` must belong to the same topic. */
function requestOf(fetches: readonly PartitionFetch[], isCommitted: boolean): FetchRequest {
  const partitions = fetches.map(({ partition, offset, maxBytes }) => ({
    partition,
    currentLeaderEpoch: -1,
    fetchOffset: offset,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: maxBytes,
    replicaDirectoryId: zeroUuid,
    highWatermark: -1,
  }))
  return {
    clusterId: null,
    replicaId: -1,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: responseBytes,
    isolationLevel: Number(isCommitted),
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: fetches[0]?.topic ?? '', topicId: zeroUuid, partitions }],
    forgottenTopicsData: [],
    rackId: '',
  }
}
