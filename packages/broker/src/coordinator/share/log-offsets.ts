// Queries partition leaders for log offsets, which are needed to compute the start offsets and the
// lag of share groups.

import { Buffer } from 'node:buffer'
import { type Clock, Deadline, NetworkError, TimeoutError } from '@klamm/base/env'
import { DescribeJobs, errorCodes, ListOffsets, Metadata } from '@klamm/protocol'
import type { StoreSummary } from '@klamm/protocol/jobs'
import { type MetadataImage, noLeader } from '../../metadata/index.ts'
import type { SendToBroker } from '../../network/peer-channels.ts'
import type { PartitionId, PartitionState } from './core/types.ts'

/** The special timestamps of ListOffsets. */
export const latest = -1
export const earliest = -2

export interface LogOffsetsOptions {
  readonly clock: Clock
  readonly image: () => MetadataImage
  readonly send: SendToBroker
}

/** One partition to look up; `offset` is filled in when its leader responds. */
interface Query extends PartitionId {
  readonly timestamp: number
  offset?: number
}

/**
 * The total time for which an offset lookup is retried. Retries are needed because the leader of a
 * new partition may not have opened the partition yet.
 */
const timeoutMs = 1_000
const retryMs = 10

export class LogOffsets {
  readonly #options: LogOffsetsOptions

  constructor(options: LogOffsetsOptions) {
    this.#options = options
  }

  /**
   * The offset of each partition at its timestamp, as ListOffsets returns it; undefined if the
   * leader is unavailable. The partitions must be distinct.
   */
  async at<P extends PartitionId>(
    partitions: readonly P[],
    timestampOf: (partition: P) => number,
    {
      isReadCommitted,
      signal,
    }: { readonly isReadCommitted: boolean; readonly signal: AbortSignal },
  ): Promise<(number | undefined)[]> {
    if (partitions.length === 0) return []
    const { clock } = this.#options
    const queries = partitions.map(
      (each): Query => ({
        topicId: each.topicId,
        partition: each.partition,
        timestamp: timestampOf(each),
      }),
    )
    using deadline = new Deadline(clock, timeoutMs, 'listing offsets', signal)
    try {
      await Promise.all(
        this.#byLeader(queries).map(async some => {
          for (let open = some; ; await clock.sleep(retryMs, deadline.signal)) {
            // Leaders may have changed since the last attempt.
            for (const batch of this.#byLeader(open))
              await this.#listOffsets(batch, isReadCommitted, deadline.signal)
            open = open.filter(({ offset }) => offset === undefined)
            if (open.length === 0) return
          }
        }),
      )
    } catch (error) {
      if (!(error instanceof TimeoutError) || signal.aborted) throw error
    }
    return queries.map(({ offset }) => offset)
  }

  /**
   * Returns the start offset of each share partition state. If a state has only a start time, the
   * offset is looked up by that timestamp.
   */
  async startOffsets(
    states: readonly PartitionState[],
    signal: AbortSignal,
  ): Promise<(number | undefined)[]> {
    const open = states.filter(({ startOffset }) => startOffset < 0)
    const options = { isReadCommitted: false, signal }
    // The end offset is the fallback if no record is at or after the timestamp. Look it up first,
    // so that a record that is appended between the two lookups is not skipped.
    const ends = await this.at(open, () => latest, options)
    const firsts = await this.at(open, ({ startWallMs }) => startWallMs, options)
    const found = new Map(open.map((state, i) => [state, firsts[i] === -1 ? ends[i] : firsts[i]]))
    return states.map(state => (state.startOffset < 0 ? found.get(state) : state.startOffset))
  }

  /** The jobs of a store that are waiting, running or backing off; undefined if that is unknown. */
  async storeLag(at: PartitionId, signal: AbortSignal): Promise<number | undefined> {
    const { clock, image, send } = this.#options
    const [topic, leader] = [image().topics.byId(at.topicId)?.name, this.#leaderOf(at)]
    if (topic === undefined || leader === noLeader) return undefined
    using deadline = new Deadline(clock, timeoutMs, 'counting jobs', signal)
    const request = {
      topic,
      partitionIndex: at.partition,
      body: Buffer.from('{"op":"summary"}'),
      data: [],
    }
    try {
      const { errorCode, body } = await send(leader, DescribeJobs, 0, request, deadline.signal)
      if (errorCode !== errorCodes.NONE) return undefined
      const { counts, retrying } = JSON.parse(Buffer.from(body).toString()) as StoreSummary
      return counts.waiting + counts.active + retrying
    } catch (error) {
      if (error instanceof NetworkError || error instanceof TimeoutError) return undefined
      throw error
    }
  }

  #leaderOf({ topicId, partition }: PartitionId): number {
    return this.#options.image().topics.byId(topicId)?.partitions[partition]?.leader ?? noLeader
  }

  #byLeader(queries: readonly Query[]): Query[][] {
    return [...grouped(queries, query => this.#leaderOf(query)).values()]
  }

  async #listOffsets(
    queries: readonly Query[],
    isReadCommitted: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { send } = this.#options
    const leader = queries[0] === undefined ? noLeader : this.#leaderOf(queries[0])
    if (leader === noLeader) return
    const all = grouped(queries, ({ topicId }) => topicId)
    try {
      const names = await this.#fetchTopicNames(leader, [...all.keys()], signal)
      const byTopic = [...all].filter(([topicId]) => names.has(topicId))
      const topics = byTopic.map(([topicId, some]) => ({
        name: names.get(topicId) ?? '',
        partitions: some.map(({ partition, timestamp }) => ({
          partitionIndex: partition,
          currentLeaderEpoch: -1,
          timestamp,
        })),
      }))
      const request = { replicaId: -1, isolationLevel: isReadCommitted ? 1 : 0, topics, timeoutMs }
      const response = await send(leader, ListOffsets, 10, request, signal)
      for (const [t, [, some]] of byTopic.entries()) {
        for (const [p, query] of some.entries()) {
          const result = response.topics[t]?.partitions[p]
          if (result?.errorCode === errorCodes.NONE) query.offset = result.offset
        }
      }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
    }
  }

  /**
   * Asks a broker for the name of each topic id. The result omits ids that the broker does not
   * know.
   *
   * ListOffsets identifies a topic only by name. Suppose that a topic was deleted and recreated,
   * and the broker still has the old metadata. The broker would then return the offsets of the
   * deleted topic. Looking up the id first detects this case.
   */
  async #fetchTopicNames(
    brokerId: number,
    topicIds: readonly string[],
    signal: AbortSignal,
  ): Promise<Map<string, string | null>> {
    const request = {
      topics: topicIds.map(topicId => ({ topicId, name: null })),
      allowAutoTopicCreation: false,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    }
    const { topics } = await this.#options.send(brokerId, Metadata, 12, request, signal)
    const known = topics.filter(({ errorCode }) => errorCode === errorCodes.NONE)
    return new Map(known.map(({ topicId, name }) => [topicId, name]))
  }
}

export function grouped<T, Key>(items: Iterable<T>, keyOf: (item: T) => Key): Map<Key, T[]> {
  const groups = new Map<Key, T[]>()
  for (const item of items) {
    const key = keyOf(item)
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [item])
    else group.push(item)
  }
  return groups
}
