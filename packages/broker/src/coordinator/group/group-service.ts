// The group coordinator: turns each request into an operation on the shard that owns the group. A
// shard is the state machine of one __consumer_offsets partition.

import { type ErrorName, KafkaError } from '@klamm/protocol'
import type { GroupReport } from '../../metrics/report.ts'
import { type CoordinatorContext, CoordinatorRuntime } from '../runtime/coordinator-runtime.ts'
import type { Marker, ReplyTo } from '../runtime/core/outcome.ts'
import type {
  ConsumerHeartbeatReply,
  ConsumerHeartbeatRequest,
  DescribedConsumerGroup,
  PatternRequest,
} from './core/consumer/types.ts'
import type { GroupChange } from './core/effects.ts'
import { topicKey } from './core/effects.ts'
import { Groups } from './core/groups.ts'
import { missedDeletions, stretch } from './core/offset-decisions.ts'
import type {
  CommitOperation,
  GroupOperation,
  MemoryBounded,
  RequestOperation,
} from './core/operation.ts'
import type { GroupRecord } from './core/records.ts'
import type {
  DeletedGroup,
  DescribedGroup,
  GroupConfig,
  HeartbeatRequest,
  JoinReply,
  JoinRequest,
  LeaveReply,
  LeaveRequest,
  ListedGroup,
  ListGroupsRequest,
  OffsetCommitReply,
  OffsetCommitRequest,
  OffsetDeleteReply,
  OffsetDeleteRequest,
  OffsetFetchReply,
  OffsetFetchRequest,
  SyncReply,
  SyncRequest,
} from './core/types.ts'
import { groupCodec } from './group-codec.ts'
import { offsetsTopic } from './group-config.ts'
import { ImageContext } from './group-context.ts'
import { groupReports } from './group-reports.ts'
import { PatternResolver } from './pattern-resolver.ts'

export interface GroupServiceOptions extends CoordinatorContext {
  /** The initial configuration; see `configure`. */
  readonly config: GroupConfig
  /** An id that changes each time an embedded cluster starts; see `BrokerOptions`. */
  readonly runId?: string | undefined
}

/**
 * Maximum length of a client id or instance id that is included in a generated member id. Longer
 * ids are omitted, because the member id must fit in 32767 bytes.
 */
const maxMemberNameLength = 10_000

/**
 * New groups and offsets are refused from this fraction of their limit on. The rest is for existing
 * offsets, whose metadata may grow.
 */
const fullFraction = 0.9

const warningPauseMs = 86_400_000

export interface JoinGroupCall extends Omit<JoinRequest, 'runId'> {
  /**
   * Whether the client runs in the same process as an embedded cluster, and therefore exits when
   * the cluster does.
   */
  readonly isInProcess?: boolean
}

export interface ConsumerHeartbeatCall extends Omit<ConsumerHeartbeatRequest, 'runId'> {
  /** Whether the client runs in the same process as an embedded cluster; see `JoinGroupCall`. */
  readonly isInProcess: boolean
}

/**
 * Every request runs its operation synchronously, so requests are processed in order. The returned
 * promise resolves when the response may be sent: after any appended records are committed.
 *
 * Requests reject with KafkaError if the whole request fails: NOT_COORDINATOR (another broker
 * coordinates the group), COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE,
 * INVALID_GROUP_ID. They reject with `signal.reason` if the signal aborts first, which does not
 * undo the operation.
 */
export class GroupService implements AsyncDisposable {
  readonly runtime: CoordinatorRuntime<
    Groups,
    GroupOperation,
    GroupRecord,
    GroupChange,
    PatternRequest
  >
  readonly #options: GroupServiceOptions
  #config: GroupConfig
  #warnsFromMs = Number.NEGATIVE_INFINITY

  constructor(options: GroupServiceOptions) {
    this.#options = options
    this.#config = options.config
    const topicIdOf = (topic: string) => options.image().topics.byName(topic)?.id
    const context = new ImageContext(options.image, options.runId, () => this.#memoryFraction())
    const patterns = new PatternResolver({
      image: options.image,
      metadataVersion: () => context.metadataVersion(),
      nextTurn: () => options.pacer.nextTurn(),
      isInUse: ({ groupId, pattern }) => {
        const machines = [...this.runtime.machines()]
        return machines.some(({ table }) => table.consumer.get(groupId)?.isPatternUsed(pattern))
      },
    })
    this.runtime = new CoordinatorRuntime({
      ...options,
      topic: offsetsTopic,
      codec: groupCodec,
      createMachine: () => new Groups(this.#config, context),
      send: async (request, signal): Promise<GroupOperation | undefined> => {
        const { groupId, pattern } = request
        const resolution = await patterns.resolve(request, signal)
        if (resolution === undefined) return undefined
        const availableBytes = this.availableBytes
        return { kind: 'patternResolved', groupId, pattern, ...resolution, availableBytes }
      },
      commitTimeoutMs: () => this.#config.commitTimeoutMs,
      // Delete the offsets of topics that are missing from this broker's metadata. A missing topic
      // must have been deleted, even if the metadata lags. An earlier coordinator accepted the
      // offsets, so the topic was created before this broker became the coordinator. This broker
      // has read the metadata log at least that far, so it has seen the topic's creation.
      onLoaded: (machine, schedule) => {
        for (const operation of missedDeletions(machine.offsets, topicIdOf)) {
          schedule(topicKey(operation), operation)
        }
      },
    })
  }

  /** Applies a new configuration to both existing and future groups. */
  configure(config: GroupConfig): void {
    this.#config = config
    for (const machine of this.runtime.machines()) machine.configure(config)
  }

  /** Deletes the committed offsets of deleted topics. */
  topicsDeleted(topics: readonly { readonly name: string; readonly id: string | undefined }[]) {
    for (const { name, id } of topics) {
      const operation = { kind: 'topicDeleted', topic: name, topicId: id } as const
      this.runtime.scheduleOnAll(topicKey(operation), operation)
    }
  }

  /** Reports on the groups that this broker coordinates. */
  report(): GroupReport[] {
    return [...this.runtime.machines()].flatMap(groupReports)
  }

  /** The partition of `__consumer_offsets` that owns a group. */
  partitionFor(groupId: string): number {
    return this.runtime.partitionFor(groupId)
  }

  /** Writes a transaction marker to `__consumer_offsets`; see `CoordinatorRuntime.appendMarker`. */
  appendMarker(partition: number, marker: Marker, signal: AbortSignal): Promise<void> {
    return this.runtime.appendMarker(partition, marker, signal)
  }

  /** Resolves when the join phase of the member's rebalance is complete. */
  joinGroup({ isInProcess, ...joining }: JoinGroupCall, signal: AbortSignal): Promise<JoinReply> {
    const request = { ...joining, runId: isInProcess === true ? this.#options.runId : undefined }
    const { groupId, groupInstanceId, clientId } = request
    const name = groupInstanceId ?? clientId
    const newMemberId = `${name.length <= maxMemberNameLength ? name : ''}-${this.#uuid()}`
    return this.#runWithNonEmptyId(
      groupId,
      replyTo => ({
        kind: 'join',
        request,
        newMemberId,
        replyTo,
        ...this.memory(),
      }),
      signal,
    )
  }

  /** Resolves once the group leader has sent the assignment and that assignment is replicated. */
  syncGroup(request: SyncRequest, signal: AbortSignal): Promise<SyncReply> {
    return this.#runWithNonEmptyId(
      request.groupId,
      replyTo => ({ kind: 'sync', request, replyTo, availableBytes: this.availableBytes }),
      signal,
    )
  }

  async heartbeat(request: HeartbeatRequest, signal: AbortSignal): Promise<ErrorName> {
    // The member cannot be validated while the group is loading, so let the heartbeat succeed.
    if (this.runtime.stateOf(request.groupId) === 'loading') return 'NONE'
    return this.#runWithNonEmptyId<ErrorName>(
      request.groupId,
      replyTo => ({ kind: 'heartbeat', request, replyTo }),
      signal,
    )
  }

  leaveGroup(request: LeaveRequest, signal: AbortSignal): Promise<LeaveReply> {
    return this.#runWithNonEmptyId(
      request.groupId,
      replyTo => ({ kind: 'leave', request, replyTo }),
      signal,
    )
  }

  consumerHeartbeat(
    { isInProcess, ...call }: ConsumerHeartbeatCall,
    signal: AbortSignal,
  ): Promise<ConsumerHeartbeatReply> {
    const request = { ...call, runId: isInProcess ? this.#options.runId : undefined }
    return this.#run(
      request.groupId,
      replyTo => ({ kind: 'consumerHeartbeat', request, replyTo, ...this.memory() }),
      signal,
    )
  }

  commitOffsets(request: OffsetCommitRequest, signal: AbortSignal): Promise<OffsetCommitReply> {
    return this.#run(
      request.groupId,
      replyTo => ({ kind: 'commitOffsets', request, replyTo, ...this.memory() }),
      signal,
    )
  }

  async fetchOffsets(request: OffsetFetchRequest, signal: AbortSignal): Promise<OffsetFetchReply> {
    return await this.#run(
      request.groupId,
      replyTo => ({ kind: 'fetchOffsets', request, replyTo }),
      signal,
    )
  }

  deleteOffsets(request: OffsetDeleteRequest, signal: AbortSignal): Promise<OffsetDeleteReply> {
    return this.#runWithNonEmptyId(
      request.groupId,
      replyTo => ({ kind: 'deleteOffsets', request, replyTo }),
      signal,
    )
  }

  /** One result per group, in order; NOT_COORDINATOR for groups coordinated by another broker. */
  describeGroups(
    groupIds: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly DescribedGroup[]> {
    const describe = (request: string): Promise<DescribedGroup> => {
      return this.#run(request, replyTo => ({ kind: 'describeGroup', request, replyTo }), signal)
    }
    return Promise.all(
      groupIds.map(groupId =>
        describe(groupId).catch((error: unknown): DescribedGroup => {
          const unknown = { state: '', protocolType: '', protocolName: '', members: [] } as const
          return { groupId, error: errorNameOf(error), ...unknown }
        }),
      ),
    )
  }

  /** Describes groups that use the consumer protocol (KIP-848). One result per group, in order. */
  describeConsumerGroups(
    groupIds: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly DescribedConsumerGroup[]> {
    const describe = (request: string): Promise<DescribedConsumerGroup> => {
      const kind = 'describeConsumerGroup'
      return this.#runWithNonEmptyId(request, replyTo => ({ kind, request, replyTo }), signal)
    }
    return Promise.all(
      groupIds.map(groupId =>
        describe(groupId).catch((error: unknown): DescribedConsumerGroup => {
          if (!(error instanceof KafkaError)) throw error
          return { groupId, failure: { error: error.errorName, message: error.message } }
        }),
      ),
    )
  }

  /**
   * The groups that this broker coordinates. Rejects while the broker is still loading any
   * partition of `__consumer_offsets`.
   */
  listGroups(request: ListGroupsRequest, signal: AbortSignal): Promise<readonly ListedGroup[]> {
    return this.runtime.runOnAll(replyTo => ({ kind: 'listGroups', request, replyTo }), signal)
  }

  /** One result per requested group, in request order. */
  deleteGroups(groupIds: readonly string[], signal: AbortSignal): Promise<readonly DeletedGroup[]> {
    const deleteOne = (request: string): Promise<DeletedGroup> => {
      return this.#run(request, replyTo => ({ kind: 'deleteGroup', request, replyTo }), signal)
    }
    return Promise.all(
      groupIds.map(groupId =>
        deleteOne(groupId).catch((error: unknown): DeletedGroup => {
          return { groupId, error: errorNameOf(error) }
        }),
      ),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.runtime[Symbol.asyncDispose]()
  }

  /** The memory that is left for members and the offsets of open transactions. */
  get availableBytes(): number {
    const { usedBytes, limitBytes } = this.runtime.memory('members', ({ heldBytes }) => heldBytes)
    return Math.max(0, limitBytes - usedBytes)
  }

  /** The memory that is left, for operations that can create a group or an offset. */
  memory(): Required<MemoryBounded> & Pick<CommitOperation, 'storableBytes'> {
    const { usedBytes, limitBytes } = this.runtime.memory('groups', groups => groups.retainedBytes)
    return {
      availableBytes: this.availableBytes,
      isFull: usedBytes >= limitBytes * fullFraction,
      storableBytes: Math.max(0, limitBytes - usedBytes),
    }
  }

  /** Called by each check for expired offsets, while their retention is the default. */
  #memoryFraction(): number {
    const { usedBytes, limitBytes } = this.runtime.memory('groups', groups => groups.retainedBytes)
    const fraction = limitBytes > 0 ? usedBytes / limitBytes : 0
    const { clock, log } = this.#options.env
    if (fraction > stretch.from && clock.monotonicMs() >= this.#warnsFromMs) {
      this.#warnsFromMs = clock.monotonicMs() + warningPauseMs
      const message =
        'groups use over half of their memory, so the offsets of those that have been stopped ' +
        'longest expire: delete unused groups, or set offsets.retention.minutes'
      log.warn(message, { usedBytes, limitBytes })
    }
    return fraction
  }

  #run<Reply>(
    groupId: string,
    make: (replyTo: ReplyTo<Reply>) => RequestOperation,
    signal: AbortSignal,
  ): Promise<Reply> {
    return this.runtime.run(groupId, make, signal)
  }

  /** Like `#run`, but rejects the empty group id, which is valid only for storing offsets. */
  #runWithNonEmptyId<Reply>(
    groupId: string,
    make: (replyTo: ReplyTo<Reply>) => RequestOperation,
    signal: AbortSignal,
  ): Promise<Reply> {
    if (groupId !== '') return this.#run(groupId, make, signal)
    return Promise.reject(new KafkaError('INVALID_GROUP_ID', 'the group id must not be empty'))
  }

  #uuid(): string {
    const bytes = this.#options.env.random.bytes(16)
    const hex = [...bytes].map(byte => byte.toString(16).padStart(2, '0')).join('')
    return [8, 12, 16, 20, 32].map((end, i) => hex.slice([0, 8, 12, 16, 20][i], end)).join('-')
  }
}

/** The error name of a KafkaError. Rethrows any other error. */
function errorNameOf(error: unknown): ErrorName {
  if (error instanceof KafkaError) return error.errorName
  throw error
}
