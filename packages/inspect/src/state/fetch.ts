// Sends one Fetch request to each partition leader. The requests use no fetch session and do not
// wait for data, so the brokers keep no state for the console between requests.

import type { KafkaError, Outcome } from '@klamm/client'
import {
  type ClientCore,
  errorOf,
  type FetchedRecords,
  fetchedRecords,
  fetchWithoutSession,
  requestLeaders,
  settleMany,
} from '@klamm/client/internal'
import { type MarkedBatch, markTransactions } from './transaction-marks.ts'

export interface PartitionFetch {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly maxBytes: number
}

export interface Fetched extends FetchedRecords {
  readonly batches: readonly MarkedBatch[]
  /** The high watermark, or the last stable offset when reading committed records. */
  readonly endOffset: number
  readonly bytes: number
}

/** All of `fetches` must belong to the same topic. */
export type FetchAll = <F extends PartitionFetch>(
  fetches: readonly F[],
) => Promise<readonly Outcome<F, Fetched>[]>

/** Maximum size of one broker's Fetch response. */
const responseBytes = 4 * 1024 * 1024

/** The fetch timeout, including retries. It is long enough for a leader election. */
const timeoutMs = 5_000

export interface Reader {
  readonly core: ClientCore
  readonly call: { readonly signal?: AbortSignal | undefined }
}

/** Unless `isCommitted`, the batches of open and aborted transactions are included and marked. */
export function fetcherOf(reader: Reader, isCommitted: boolean): FetchAll {
  const fetchAll = plainFetcherOf(reader, isCommitted)
  if (isCommitted) return fetchAll
  return async fetches => {
    const results = await fetchAll(fetches)
    // Where a transaction's marker lies beyond the response, ask again: brokers list the aborted
    // transactions only for a read_committed fetch.
    const values = new Map(results.map(({ key, value }) => [key, value]))
    // Such a response can end earlier than the first, so go on while that resolves any batch.
    for (let hasResolved = true; hasResolved;) {
      const unsure = [...values].flatMap(([key, value]) => {
        const first = value?.batches.find(isUnknown)
        const offset = Math.max(key.offset, first?.header?.baseOffset ?? 0)
        return value && first ? [{ ...key, offset, asked: { key, value, first } }] : []
      })
      if (unsure.length === 0) break
      hasResolved = false
      for (const { key: again, value: committed } of await plainFetcherOf(reader, true)(unsure)) {
        if (committed === undefined) continue
        const { key, value, first } = again.asked
        const batches = resolved(value, committed)
        values.set(key, { ...value, batches })
        hasResolved ||= !batches.includes(first)
      }
    }
    return results.map(result => {
      const value = values.get(result.key)
      return value === undefined ? result : { key: result.key, value }
    })
  }
}

function isUnknown({ transaction }: MarkedBatch): boolean {
  return transaction === 'unknown'
}

function resolved({ batches }: Fetched, committed: Fetched): MarkedBatch[] {
  const reached = committed.batches.at(-1)?.nextOffset ?? 0
  const kept = new Set(committed.batches.map(({ header }) => header?.baseOffset))
  return batches.map(batch => {
    if (!isUnknown(batch) || batch.nextOffset > reached) return batch
    return { ...batch, transaction: kept.has(batch.header?.baseOffset) ? undefined : 'aborted' }
  })
}

function plainFetcherOf({ core, call }: Reader, isCommitted: boolean): FetchAll {
  const { signal } = call
  const name = ({ topic, partition }: PartitionFetch): string => `reading ${topic}-${partition}`
  const ask = async <F extends PartitionFetch>(
    brokerId: number,
    share: readonly F[],
    ms: number,
  ) => {
    const request = {
      topic: share[0]?.topic ?? '',
      partitions: share,
      isCommitted,
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: responseBytes,
    }
    const response = await fetchWithoutSession(core, brokerId, request, { signal, timeoutMs: ms })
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
      const read = fetchedRecords(
        chunks,
        fetch.offset,
        isCommitted ? data.abortedTransactions : null,
      )
      results.set(
        fetch,
        errorOf(data.errorCode, null, name(fetch), { topic: fetch.topic }) ?? {
          ...read,
          batches: isCommitted ? read.batches : markTransactions(read.batches, data),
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
