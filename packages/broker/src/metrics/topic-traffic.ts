// Per-topic traffic counters of a broker. Incrementing them is the only monitoring work on the
// produce and fetch paths.

import type { ErrorName } from '@klamm/protocol/errors'

/**
 * The traffic counters of one topic. As in Kafka, a request counts once for each partition that it
 * contains.
 */
export interface TopicCounts {
  /** Records appended by clients and coordinators, excluding duplicate batches. */
  readonly messagesIn: number
  readonly bytesIn: number
  /** Bytes fetched by consumers, excluding replication. */
  readonly bytesOut: number
  readonly produceRequests: number
  readonly failedProduceRequests: number
  /** Number of fetches by consumers, excluding fetches by followers. */
  readonly fetchRequests: number
  readonly failedFetchRequests: number
}

/** Errors that merely redirect the client and do not count as failures. */
const redirections: ReadonlySet<ErrorName> = new Set([
  'NOT_LEADER_OR_FOLLOWER',
  'FENCED_LEADER_EPOCH',
  'UNKNOWN_LEADER_EPOCH',
  'OFFSET_OUT_OF_RANGE',
])

export class TopicTraffic implements TopicCounts {
  messagesIn = 0
  bytesIn = 0
  bytesOut = 0
  produceRequests = 0
  failedProduceRequests = 0
  fetchRequests = 0
  failedFetchRequests = 0

  appended(records: number, bytes: number): void {
    this.messagesIn += records
    this.bytesIn += bytes
  }

  produced(error: ErrorName): void {
    this.produceRequests += 1
    if (error !== 'NONE' && !redirections.has(error)) this.failedProduceRequests += 1
  }

  fetched(error: ErrorName, bytes: number): void {
    this.fetchRequests += 1
    this.bytesOut += bytes
    if (error !== 'NONE' && !redirections.has(error)) this.failedFetchRequests += 1
  }
}

/**
 * Counters by topic id. The counters outlive replicas, so moving a replica away and back does not
 * reset the counters.
 */
export class TopicTraffics {
  readonly #byTopic = new Map<string, TopicTraffic>()

  of(topicId: string): TopicTraffic {
    return this.#byTopic.getOrInsertComputed(topicId, () => new TopicTraffic())
  }

  /**
   * Returns the counters by topic name, and drops those of deleted topics (unknown to `nameOf`).
   */
  counts(
    nameOf: (topicId: string) => string | undefined,
  ): (TopicCounts & { readonly topic: string })[] {
    const counts: (TopicCounts & { readonly topic: string })[] = []
    for (const [topicId, traffic] of this.#byTopic) {
      const topic = nameOf(topicId)
      if (topic === undefined) this.#byTopic.delete(topicId)
      else counts.push({ topic, ...traffic })
    }
    return counts
  }
}
