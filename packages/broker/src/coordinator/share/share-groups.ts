// Implements the operations that clients perform on share groups. The data of a share group is in
// two places: the group coordinator stores the members, and the share coordinator stores the start
// offsets. `ShareGroups` calls the two coordinators in the right order
// (docs/internals/design/share-groups.md#stored-state).

import type { Clock } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type { BrokerLayers } from '../../config/effective.ts'
import {
  type ShareGroupConfig,
  shareBrokerConfig,
  shareGroupConfig,
} from '../../config/share-group-config.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import { type Failure, failedHeartbeat } from '../group/core/consumer/types.ts'
import type {
  DescribedShareGroup,
  EmptyShareGroupRequest,
  ShareHeartbeatReply,
  ShareHeartbeatRequest,
  SubscribedTopic,
} from '../group/core/share/types.ts'
import type { GroupService } from '../group/group-service.ts'
import {
  initialState,
  type PartitionId,
  type PartitionState,
  type StateReply,
} from './core/types.ts'
import { type LogOffsets, latest } from './log-offsets.ts'
import type { StateClient } from './state-client.ts'

export interface ShareGroupsOptions {
  readonly clock: Clock
  readonly image: () => MetadataImage
  readonly layers: () => BrokerLayers
  /** An id that changes each time an embedded cluster starts; see `BrokerOptions`. */
  readonly runId: string | undefined
  readonly groups: GroupService
  readonly client: StateClient
  readonly offsets: LogOffsets
}

export interface ShareHeartbeatCall extends Omit<ShareHeartbeatRequest, 'runId'> {
  /**
   * Whether the client runs in the same process as an embedded cluster, and therefore exits when
   * the cluster does.
   */
  readonly isInProcess: boolean
}

export interface StartOffset extends PartitionId {
  readonly startOffset: number
}

type NewTopic = Pick<SubscribedTopic, 'topicId' | 'partitionCount' | 'isCreatedLater'>

/**
 * The maximum number of attempts to reset or delete a group's offsets. An attempt fails if a
 * concurrent request, such as the heartbeat of a new member, advances the group's state epoch.
 */
const maxChangeAttempts = 3

/**
 * Like the methods of `GroupService`, all methods of this class report a failure by rejecting with
 * a KafkaError or with `signal.reason`.
 */
export class ShareGroups {
  readonly #options: ShareGroupsOptions

  constructor(options: ShareGroupsOptions) {
    this.#options = options
  }

  configOf(groupId: string): ShareGroupConfig {
    const { image, layers } = this.#options
    return shareGroupConfig(image().configs.of('group', groupId), layers())
  }

  /**
   * Handles ShareGroupHeartbeat. A topic is assigned to a member only after the group's start
   * offsets for that topic are stored.
   */
  async heartbeat(
    { isInProcess, ...call }: ShareHeartbeatCall,
    signal: AbortSignal,
  ): Promise<ShareHeartbeatReply> {
    const { groups, runId, layers } = this.#options
    const { groupId } = call
    const request = { ...call, runId: isInProcess ? runId : undefined }
    const { sessionTimeoutMs, heartbeatIntervalMs } = this.configOf(groupId)
    const settings = {
      sessionTimeoutMs,
      heartbeatIntervalMs,
      maxSize: shareBrokerConfig(layers()).maxGroupSize,
    }
    const reply = await groups.runtime.run<ShareHeartbeatReply>(
      groupId,
      replyTo => ({ kind: 'shareHeartbeat', request, settings, ...groups.memory(), replyTo }),
      signal,
    )
    if (!reply.assignedTopics?.length) return reply
    try {
      await this.#initialize(groupId, reply.assignedTopics, signal)
      return reply
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      const message = `The start offsets of the share group could not be stored: ${error.message}`
      // COORDINATOR_NOT_AVAILABLE would make the client look up its group coordinator again. But
      // this broker is still the group coordinator. So return COORDINATOR_LOAD_IN_PROGRESS instead,
      // which makes the client retry with this broker.
      const isBusy = error.errorName === 'COORDINATOR_NOT_AVAILABLE'
      return failedHeartbeat({
        error: isBusy ? 'COORDINATOR_LOAD_IN_PROGRESS' : error.errorName,
        message,
      })
    }
  }

  describe(groupId: string, signal: AbortSignal): Promise<DescribedShareGroup> {
    const request = { groupId }
    return this.#options.groups.runtime.run(
      groupId,
      replyTo => ({ kind: 'describeShareGroup', request, replyTo }),
      signal,
    )
  }

  /** The stored state of all partitions of the group, without the per-offset `ranges`. */
  async storedStates(groupId: string, signal: AbortSignal): Promise<readonly PartitionState[]> {
    // As in Kafka, only the group's coordinator may respond. So query the local group coordinator
    // first, which rejects with NOT_COORDINATOR if another broker coordinates the group.
    const failure = await this.#whenEmpty({ groupId, action: 'check' }, signal)
    if (failure?.error === 'GROUP_ID_NOT_FOUND') return []
    return (await this.#describeState(groupId, signal)).partitions
  }

  /** Sets start offsets, creating the group if needed. The partitions must exist. */
  async alterOffsets(
    groupId: string,
    offsets: readonly StartOffset[],
    signal: AbortSignal,
  ): Promise<Failure | undefined> {
    const failure = await this.#whenEmpty({ groupId, action: 'create' }, signal)
    if (failure !== undefined || offsets.length === 0) return failure
    const topics = [...new Set(offsets.map(({ topicId }) => topicId))].map(topicId => {
      const partitionCount = this.#options.image().topics.byId(topicId)?.partitions.length ?? 0
      return { topicId, partitionCount, isCreatedLater: false }
    })
    const states = offsets.map(each => ({ ...initialState, ...each }))
    // Suppose that the group has no state for a topic yet, and `offsets` lists only some of the
    // topic's partitions. The share coordinator would assume that the other partitions were added
    // to the topic later, and would start them at offset 0. So first store a start offset for every
    // partition of the topic.
    await this.#initialize(groupId, topics, signal, states)
    return this.#resetOrDeleteState(groupId, 'reset', () => states, signal)
  }

  /** Deletes the state of the topics for which `isDeleted` returns true. */
  async deleteOffsets(
    groupId: string,
    isDeleted: (topicId: string) => boolean,
    signal: AbortSignal,
  ): Promise<Failure | undefined> {
    const failure = await this.#whenEmpty({ groupId, action: 'forget' }, signal)
    if (failure !== undefined) return failure
    return this.#resetOrDeleteState(
      groupId,
      'delete',
      stored => stored.filter(({ topicId }) => isDeleted(topicId)),
      signal,
    )
  }

  /**
   * Deletes the group's share state before the group itself. If deleting the state fails, the group
   * remains and the deletion can be retried.
   */
  async delete(groupId: string, signal: AbortSignal): Promise<Failure | undefined> {
    const failure = await this.deleteOffsets(groupId, () => true, signal)
    return failure ?? this.#whenEmpty({ groupId, action: 'delete' }, signal)
  }

  /**
   * Resets or deletes the share state of a group. The group must be empty.
   *
   * A member may join between our check that the group is empty and our request to the share
   * coordinator. The member's first heartbeat sends `initialize` to the share coordinator and so
   * advances the state epoch. Both orders are safe:
   * - If `initialize` arrives first, our reset or deletion has an old epoch and is rejected.
   * - If our reset or deletion arrives first, it takes effect before the member consumes anything.
   */
  async #resetOrDeleteState(
    groupId: string,
    action: 'reset' | 'delete',
    partitionsOf: (stored: readonly PartitionState[]) => readonly PartitionState[],
    signal: AbortSignal,
  ): Promise<Failure | undefined> {
    for (let attempt = 0; attempt < maxChangeAttempts; attempt++) {
      const { epoch, partitions: stored } = await this.#describeState(groupId, signal)
      const failure = await this.#whenEmpty({ groupId, action: 'check' }, signal)
      if (failure !== undefined) return failure
      try {
        await this.#options.client.request(
          { groupId, action, epoch, partitions: partitionsOf(stored) },
          signal,
        )
        return undefined
      } catch (error) {
        if (!(error instanceof KafkaError) || error.errorName !== 'FENCED_STATE_EPOCH') throw error
      }
    }
    return {
      error: 'COORDINATOR_LOAD_IN_PROGRESS',
      message: 'The state of the share group was changed concurrently. Try again.',
    }
  }

  /**
   * Stores a start offset for every partition of the topics for which the group has no state yet.
   * The offset comes from `given` if the partition is listed there. Otherwise
   * share.auto.offset.reset determines a default offset.
   *
   * The given offsets must be part of this first write. If a topic is the group's queue
   * (`klamm.queue.group`), its partition leaders delete all records below the start offset. Suppose
   * that we stored a default of 100 and then corrected it to 50. Between the two writes, a leader
   * could delete records 50 to 99, which the group still needs.
   */
  async #initialize(
    groupId: string,
    topics: readonly NewTopic[],
    signal: AbortSignal,
    given: readonly PartitionState[] = [],
  ): Promise<void> {
    const { client } = this.#options
    const request = { groupId, action: 'initialize', epoch: 0, partitions: [] } as const
    const known = new Set<string | undefined>(
      (await client.request(request, signal)).partitions.map(({ topicId }) => topicId),
    )
    const missing = topics.filter(({ topicId }) => !known.has(topicId))
    if (missing.length === 0) return
    const keyOf = ({ topicId, partition }: PartitionId): string => `${topicId} ${partition}`
    const byKey = new Map(given.map(state => [keyOf(state), state]))
    const defaults = await this.#initialStatesOf(groupId, missing, signal)
    const partitions = defaults.map(state => byKey.get(keyOf(state)) ?? state)
    await client.request({ ...request, partitions }, signal)
  }

  /**
   * The initial states of the topics' partitions. Topics that existed when the group subscribed
   * start where share.auto.offset.reset specifies; topics created later start at offset 0.
   */
  async #initialStatesOf(
    groupId: string,
    topics: readonly NewTopic[],
    signal: AbortSignal,
  ): Promise<PartitionState[]> {
    const { clock, offsets } = this.#options
    const { offsetReset, isReadCommitted } = this.configOf(groupId)
    if (offsetReset === 'earliest') return partitionsOf(topics)
    const existing = partitionsOf(topics.filter(({ isCreatedLater }) => !isCreatedLater))
    const agoMs = offsetReset === 'latest' ? 0 : offsetReset.durationMs
    const startWallMs = Math.max(0, Math.floor(clock.wallMs() - agoMs))
    const ends =
      offsetReset === 'latest'
        ? await offsets.at(existing, () => latest, { isReadCommitted, signal })
        : []
    return [
      ...partitionsOf(topics.filter(({ isCreatedLater }) => isCreatedLater)),
      // A start offset of -1 means that the offset is not known yet. When the partition leader
      // loads the state, it looks up the offset for the timestamp `startWallMs`.
      ...existing.map((state, i) => ({ ...state, startOffset: ends[i] ?? -1, startWallMs })),
    ]
  }

  #describeState(groupId: string, signal: AbortSignal): Promise<StateReply> {
    return this.#options.client.request(
      { groupId, action: 'describe', epoch: 0, partitions: [] },
      signal,
    )
  }

  #whenEmpty(request: EmptyShareGroupRequest, signal: AbortSignal): Promise<Failure | undefined> {
    const { groups } = this.#options
    return groups.runtime.run(
      request.groupId,
      replyTo => ({ kind: 'emptyShareGroup', request, ...groups.memory(), replyTo }),
      signal,
    )
  }
}

/** The initial state, with start offset 0, for every partition of the topics. */
function partitionsOf(topics: readonly NewTopic[]): PartitionState[] {
  return topics.flatMap(({ topicId, partitionCount: length }) =>
    topicId === undefined
      ? []
      : Array.from({ length }, (_, partition) => ({ ...initialState, topicId, partition })),
  )
}
