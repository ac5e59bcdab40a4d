// Offset requests: lookup by timestamp (ListOffsets), the end offset of an epoch
// (OffsetForLeaderEpoch), and committed offsets (OffsetFetch).

import { type Uuid, zeroUuid } from '@klamm/base'
import {
  type ErrorName,
  errorCodes,
  errorNameOf,
  ListOffsets,
  OffsetFetch,
  type OffsetFetchResponse,
  OffsetForLeaderEpoch,
} from '@klamm/protocol'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import type { ConsumerEvents } from '../events.ts'
import type { TopicPartition } from '../group/assignors/partitions.ts'
import { actionFor } from '../group/core/error-actions.ts'
import type { OffsetRequest, OffsetRequestEntry } from './core/effects.ts'
import { maxMalformedResponses } from './core/error-actions.ts'
import type { Positions } from './core/positions.ts'

interface RequestOptions {
  readonly onGap: (gap: ConsumerEvents['gap']) => void
  readonly isReadCommitted: boolean
  readonly signal: AbortSignal
}

/** Sends a request to one leader and passes the results to `positions`. Rejects on fatal errors. */
export async function requestOffsets(
  core: ClientCore,
  request: OffsetRequest,
  positions: Positions,
  options: RequestOptions,
): Promise<void> {
  const entries = new Map(request.entries.map(entry => [entry.partition.key, entry]))
  try {
    if (request.kind === 'listOffsets') await list(core, request, entries, positions, options)
    else await validate(core, request, entries, positions, options)
  } catch (error) {
    if (options.signal.aborted) return
    if (!KafkaError.is(error)) throw error
    const nowMs = core.env.clock.monotonicMs()
    if (error.code === 'ERR_UNSUPPORTED_VERSION' && request.kind === 'validate') {
      for (const entry of entries.values()) {
        positions.onEpochEndOffset(entry, 'UNSUPPORTED_VERSION', -1, -1, nowMs)
      }
      return
    }
    for (const key of entries.keys()) core.problem.of('consuming').failed(error, key)
    positions.onNoResponse([...entries.values()], nowMs)
    const [{ partition } = { partition: undefined }] = request.entries
    if (!shouldRetry(error, partition?.failures ?? 0)) throw error
  }
}

/**
 * Whether to retry after `failures` consecutive failures. Malformed responses get a few retries.
 */
export function shouldRetry({ retriable, code }: KafkaError, failures: number): boolean {
  return retriable || (code === 'ERR_PROTOCOL' && failures < maxMalformedResponses)
}

async function list(
  core: ClientCore,
  request: OffsetRequest,
  entries: ReadonlyMap<string, OffsetRequestEntry>,
  positions: Positions,
  { onGap, isReadCommitted, signal }: RequestOptions,
): Promise<void> {
  const body = {
    replicaId: -1,
    isolationLevel: isReadCommitted ? 1 : 0,
    timeoutMs: core.options.requestTimeoutMs,
    topics: byTopic(entries).map(([name, ofTopic]) => ({
      name,
      partitions: ofTopic.map(({ partition, currentLeaderEpoch, timestamp }) => {
        return { partitionIndex: partition.partition, currentLeaderEpoch, timestamp }
      }),
    })),
  }
  const response = await core.brokers.request(request.brokerId, ListOffsets, body, { signal })
  const nowMs = core.env.clock.monotonicMs()
  const missing = new Set(entries.values())
  for (const { name, partitions } of response.topics) {
    for (const { partitionIndex, errorCode, offset, leaderEpoch } of partitions) {
      const entry = entries.get(`${name}-${partitionIndex}`)
      if (entry === undefined) continue
      missing.delete(entry)
      core.problem.of('consuming').answered(errorNameOf(errorCode), entry.partition.key)
      const { version, invalidOffset: from } = entry.partition
      const isGap = errorCode === 0 && version === entry.version && from >= 0 && offset > from
      positions.onListOffsets(entry, errorNameOf(errorCode), offset, leaderEpoch, nowMs)
      if (isGap) onGap({ topic: name, partition: partitionIndex, from, to: offset })
    }
  }
  positions.onNoResponse([...missing], nowMs)
}

async function validate(
  core: ClientCore,
  request: OffsetRequest,
  entries: ReadonlyMap<string, OffsetRequestEntry>,
  positions: Positions,
  { signal }: RequestOptions,
): Promise<void> {
  const body = {
    replicaId: -1,
    topics: byTopic(entries).map(([topic, ofTopic]) => ({
      topic,
      partitions: ofTopic.map(({ partition, currentLeaderEpoch, leaderEpoch }) => {
        return { partition: partition.partition, currentLeaderEpoch, leaderEpoch }
      }),
    })),
  }
  const { brokerId } = request
  const response = await core.brokers.request(brokerId, OffsetForLeaderEpoch, body, { signal })
  const nowMs = core.env.clock.monotonicMs()
  const missing = new Set(entries.values())
  for (const { topic, partitions } of response.topics) {
    for (const { partition, errorCode, leaderEpoch, endOffset } of partitions) {
      const entry = entries.get(`${topic}-${partition}`)
      if (entry === undefined) continue
      missing.delete(entry)
      core.problem.of('consuming').answered(errorNameOf(errorCode), entry.partition.key)
      positions.onEpochEndOffset(entry, errorNameOf(errorCode), leaderEpoch, endOffset, nowMs)
    }
  }
  positions.onNoResponse([...missing], nowMs)
}

function byTopic(entries: ReadonlyMap<string, OffsetRequestEntry>) {
  return [...Map.groupBy(entries.values(), ({ partition }) => partition.topic)]
}

export interface CommittedOffset {
  readonly error: ErrorName
  /** The next offset to read; -1 if nothing was committed. */
  readonly offset: number
  readonly leaderEpoch: number
}

export interface CommittedOffsets {
  /** The offsets, keyed by `topic-partition`. */
  readonly offsets: ReadonlyMap<string, CommittedOffset>
  /**
   * Whether the offsets were fetched by topic id. If not, an offset may have been committed for an
   * earlier topic of the same name.
   */
  readonly isByTopicId: boolean
  /** Whether the group had offsets in a topic that is deleted. Only Klamm's brokers tell. */
  readonly hasStarted: boolean
}

/** The last OffsetFetch version that identifies topics by name; later ones use topic ids. */
const lastVersionByName = 9

/**
 * Fetches a group's committed offsets for the given partitions. Rejects with a KafkaError if the
 * request fails as a whole. If the failure suggests that the coordinator has moved, the cached
 * coordinator is forgotten.
 */
export async function committedOffsets(
  core: ClientCore,
  groupId: string,
  wanted: readonly (TopicPartition & { readonly topicId: Uuid })[],
  signal: AbortSignal,
): Promise<CommittedOffsets> {
  const names = new Map(wanted.map(({ topic, topicId }) => [topicId, topic]))
  const topics = [...Map.groupBy(wanted, ({ topic }) => topic)].map(([name, all]) => {
    const partitionIndexes = all.map(({ partition }) => partition)
    return { name, topicId: all.at(-1)?.topicId ?? zeroUuid, partitionIndexes }
  })
  let isByTopicId = false
  const body = (version: number) => {
    isByTopicId = version > lastVersionByName
    const groups = [{ groupId, memberId: null, memberEpoch: -1, topics }]
    // Always set `requireStable`: an open transaction may still commit offsets, regardless of this
    // consumer's isolation level (KIP-447).
    return { groupId, topics, groups, requireStable: true }
  }
  const brokerId = await core.coordinators.find('group', groupId, { signal })
  let response: OffsetFetchResponse
  try {
    response = await core.brokers.request(brokerId, OffsetFetch, body, {
      signal,
      maxVersion: names.has(zeroUuid) ? lastVersionByName : undefined,
    })
  } catch (error) {
    core.coordinators.forget('group', groupId)
    throw error
  }
  const group = response.groups[0] ?? response
  const error = errorNameOf(group.errorCode)
  if (group.errorCode !== errorCodes.NONE) {
    const action = actionFor('fetchOffsets', error)
    if (action === 'findCoordinator') core.coordinators.forget('group', groupId)
    throw new KafkaError(error, `OffsetFetch for group ${groupId} failed: ${error}`)
  }
  const found = new Map<string, CommittedOffset>()
  for (const topic of group.topics) {
    const name = isByTopicId && 'topicId' in topic ? names.get(topic.topicId) : topic.name
    for (const each of topic.partitions) {
      found.set(`${name}-${each.partitionIndex}`, {
        error: errorNameOf(each.errorCode),
        offset: each.committedOffset,
        leaderEpoch: each.committedLeaderEpoch,
      })
    }
  }
  return { offsets: found, isByTopicId, hasStarted: response.groups[0]?.klammHasStarted ?? false }
}
