// Caches topic metadata and merges responses into it. No I/O.

import { type Uuid, zeroUuid } from '@klamm/base'
import type { ItemOf, MetadataResponse } from '@klamm/protocol'
import type { PartitionInfo, TopicInfo } from './topic-info.ts'

type TopicResponse = ItemOf<MetadataResponse['topics']>

interface Entry {
  info: TopicInfo
  /** When the entry was fetched (monotonic ms). */
  atMs: number
  isStale: boolean
}

export class TopicCache {
  readonly #entries = new Map<string, Entry>()
  readonly #names = new Map<Uuid, string>()

  get(name: string): TopicInfo | undefined {
    return this.#entries.get(name)?.info
  }

  /** Like `get`, but only if the entry was fetched since `sinceMs` and has not been invalidated. */
  fresh(name: string, sinceMs: number): TopicInfo | undefined {
    const entry = this.#entries.get(name)
    return entry !== undefined && !entry.isStale && entry.atMs >= sinceMs ? entry.info : undefined
  }

  nameOf(topicId: Uuid): string | undefined {
    return this.#names.get(topicId)
  }

  names(): Iterable<string> {
    return this.#entries.keys()
  }

  invalidate(name: string): void {
    const entry = this.#entries.get(name)
    if (entry !== undefined) entry.isStale = true
  }

  /** Evicts the topic. Returns whether it was cached. */
  forget(name: string): boolean {
    const entry = this.#entries.get(name)
    if (entry === undefined) return false
    this.#names.delete(entry.info.topicId)
    return this.#entries.delete(name)
  }

  /**
   * Merges a topic from a Metadata response into the cache. Returns the merged topic, and whether
   * it differs from the previously cached version.
   */
  learn(
    topic: TopicResponse,
    name: string,
    nowMs: number,
  ): { info: TopicInfo; hasChanged: boolean } {
    const known = this.get(name)
    const info = infoOf(topic, name, known)
    const hasChanged = known === undefined || differs(known, info)
    this.#set(info, nowMs)
    return { info, hasChanged }
  }

  /**
   * Sets a partition's leader and returns the updated topic. Returns undefined if the partition is
   * not cached or `epoch` is not newer than the cached leader epoch.
   */
  setLeader(
    name: string,
    partition: number,
    leaderId: number,
    epoch: number,
  ): TopicInfo | undefined {
    const entry = this.#entries.get(name)
    const known = entry?.info.partitions[partition]
    if (entry === undefined || known === undefined || epoch <= known.leaderEpoch) return undefined
    const partitions = entry.info.partitions.slice()
    partitions[partition] = { ...known, leaderId, leaderEpoch: epoch }
    entry.info = { ...entry.info, partitions }
    return entry.info
  }

  #set(info: TopicInfo, atMs: number): void {
    this.forget(info.name)
    this.#entries.set(info.name, { info, atMs, isStale: false })
    if (info.topicId !== zeroUuid) this.#names.set(info.topicId, info.name)
  }
}

function infoOf(topic: TopicResponse, name: string, known: TopicInfo | undefined): TopicInfo {
  const { topicId, isInternal } = topic
  // A re-created topic restarts at leader epoch 0, so ignore the cached partitions and their epochs
  // if the topic id has changed.
  const before = known?.topicId === topicId ? known.partitions : []
  const partitions: PartitionInfo[] = []
  for (const response of topic.partitions) {
    const partition = response.partitionIndex
    const info: PartitionInfo = {
      partition,
      leaderId: response.leaderId,
      leaderEpoch: response.leaderEpoch,
      replicas: response.replicaNodes,
      isr: response.isrNodes,
      offline: response.offlineReplicas,
    }
    const old = before[partition]
    // Stale metadata from a lagging broker must not restore a former leader (KIP-320).
    const isOlder =
      old !== undefined && info.leaderEpoch !== -1 && info.leaderEpoch < old.leaderEpoch
    partitions[partition] = isOlder ? old : info
  }
  return { name, topicId, isInternal, partitions }
}

/** Compares topic id, leaders and replicas. ISR changes are routine and are ignored. */
function differs(a: TopicInfo, b: TopicInfo): boolean {
  if (a.topicId !== b.topicId || a.partitions.length !== b.partitions.length) return true
  for (let i = 0; i < a.partitions.length; i++) {
    const [p, q] = [a.partitions[i], b.partitions[i]]
    if (p?.leaderId !== q?.leaderId || p?.leaderEpoch !== q?.leaderEpoch) return true
    if (!sameIds(p?.replicas, q?.replicas)) return true
  }
  return false
}

function sameIds(a: readonly number[] = [], b: readonly number[] = []): boolean {
  return a.length === b.length && a.every((id, i) => id === b[i])
}
