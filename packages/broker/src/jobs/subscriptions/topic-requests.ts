// The requests of a consumer, as a subscription sends them to the leaders of its topic and to the
// coordinator of its group. They reject with KafkaError, NetworkError or TimeoutError.

import { present, shardPartition, zeroUuid } from '@klamm/base'
import { Deadline } from '@klamm/base/env'
import {
  type ApiSchema,
  errorNameOf,
  Fetch,
  type FetchResponse,
  KafkaError,
  ListOffsets,
  OffsetCommit,
  OffsetForLeaderEpoch,
  type RequestOf,
  type ResponseOf,
} from '@klamm/protocol'
import { subscriptionOffsetMetadata } from '@klamm/protocol/subscriptions'
import { offsetsTopic } from '../../metadata/controller/topic-names.ts'
import { noLeader } from '../../metadata/index.ts'
import type { FeedServices } from '../forwarding/forwarders.ts'
import type { SourceTopic } from '../state/store.ts'

export type Fetched = FetchResponse['responses'][number]['partitions'][number]

/** A new leader or a lost connection ends a fetch, so an idle one can wait for long. */
const fetchWaitMs = 30_000
const fetchBytes = 256 * 1024
const responseTimeoutMs = fetchWaitMs + 10_000
const readCommitted = 1
const latestTimestamp = -1

export class TopicRequests {
  readonly source: SourceTopic
  readonly signal: AbortSignal
  readonly #services: FeedServices

  constructor(services: FeedServices, source: SourceTopic, signal: AbortSignal) {
    this.source = source
    this.signal = signal
    this.#services = services
  }

  /** The partitions must have one leader. Each result has its own error code. */
  async fetch(
    partitions: readonly number[],
    offsets: readonly number[],
    mayWait: boolean,
  ): Promise<Fetched[]> {
    const { topic, topicId } = this.source
    const wanted = partitions.map(partition => ({
      partition,
      currentLeaderEpoch: this.#leaderOf(partition).epoch,
      fetchOffset: offsets[partition] ?? 0,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
      partitionMaxBytes: fetchBytes,
      replicaDirectoryId: zeroUuid,
      highWatermark: -1,
    }))
    const response = await this.#send(this.#leaderOf(partitions[0] ?? 0).brokerId, Fetch, 15, {
      clusterId: null,
      replicaId: -1,
      replicaState: { replicaId: -1, replicaEpoch: -1 },
      maxWaitMs: mayWait ? fetchWaitMs : 0,
      minBytes: 1,
      maxBytes: fetchBytes,
      isolationLevel: readCommitted,
      sessionId: 0,
      sessionEpoch: -1,
      topics: [{ topic, topicId, partitions: wanted }],
      forgottenTopicsData: [],
      rackId: '',
    })
    return checked(response).responses.flatMap(each => each.partitions)
  }

  async highWatermark(partitionIndex: number): Promise<number> {
    const { brokerId, epoch } = this.#leaderOf(partitionIndex)
    const partitions = [{ partitionIndex, currentLeaderEpoch: epoch, timestamp: latestTimestamp }]
    const topics = [{ name: this.source.topic, partitions }]
    const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 }
    const response = await this.#send(brokerId, ListOffsets, 7, request)
    return checked(response.topics[0]?.partitions[0]).offset
  }

  /** Where an earlier leader epoch ends in the leader's log; -1 if unknown, or not ended. */
  async endOfEpoch(partition: number, leaderEpoch: number): Promise<number> {
    const { brokerId, epoch } = this.#leaderOf(partition)
    if (leaderEpoch < 0 || leaderEpoch >= epoch) return -1
    const partitions = [{ partition, currentLeaderEpoch: epoch, leaderEpoch }]
    const request = { replicaId: -1, topics: [{ topic: this.source.topic, partitions }] }
    const response = await this.#send(brokerId, OffsetForLeaderEpoch, 4, request)
    return checked(response.topics[0]?.partitions[0]).endOffset
  }

  async commit(groupId: string, offsets: readonly number[]): Promise<void> {
    const shards = this.#services.image().topics.byName(offsetsTopic)?.partitions
    const brokerId = shards?.[shardPartition(groupId, shards.length)]?.leader ?? noLeader
    const partitions = offsets.map((committedOffset, partitionIndex) => ({
      partitionIndex,
      committedOffset,
      committedLeaderEpoch: -1,
      commitTimestamp: -1,
      committedMetadata: subscriptionOffsetMetadata,
    }))
    const response = await this.#send(brokerId, OffsetCommit, 10, {
      groupId,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [{ name: this.source.topic, topicId: this.source.topicId, partitions }],
    })
    for (const each of response.topics.flatMap(topic => topic.partitions)) checked(each)
  }

  #leaderOf(partition: number): SourceTopic['leaders'][number] {
    return present(this.source.leaders[partition], 'a topic must not lose partitions')
  }

  async #send<S extends ApiSchema>(
    brokerId: number,
    schema: S,
    version: number,
    request: RequestOf<S>,
  ): Promise<ResponseOf<S>> {
    const { clock, send } = this.#services
    if (brokerId === noLeader) throw new KafkaError('LEADER_NOT_AVAILABLE', 'there is no leader')
    using deadline = new Deadline(clock, responseTimeoutMs, schema.name, this.signal)
    return await send(brokerId, schema, version, request, deadline.signal)
  }
}

export function checked<T extends { readonly errorCode: number }>(result: T | undefined): T {
  if (result?.errorCode === 0) return result
  throw new KafkaError(errorNameOf(result?.errorCode ?? -1), 'the request has failed')
}
