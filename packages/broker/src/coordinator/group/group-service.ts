// Routes each group operation to the shard that owns the group. The metadata publishers report
// which partitions of __consumer_offsets this broker leads.

import type { Env } from '@klamm/base/env'
import { type ErrorName, KafkaError } from '@klamm/protocol'
import { maxGroupsBytes } from '../../limits.ts'
import type { GroupReport } from '../../metrics/report.ts'
import { loadInProgress, notCoordinator } from '../runtime/coordinator-errors.ts'
import type { Ticket } from '../runtime/core/outcome.ts'
import { shardPartition } from '../runtime/core/placement.ts'
import { ShardDriver } from '../runtime/shard-driver.ts'
import type { ShardLog } from '../runtime/shard-log.ts'
import type { GroupChange } from './core/effects.ts'
import { topicKey } from './core/effects.ts'
import { Groups } from './core/groups.ts'
import { missedDeletions } from './core/offset-decisions.ts'
import type { GroupOperation, RequestOperation } from './core/operation.ts'
import type { GroupRecord } from './core/records.ts'
import type {
  DeletedGroup,
  DescribedGroup,
  GroupConfig,
  HeartbeatRequest,
  JoinReply,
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
import type { GroupCoordinator, JoinGroupCall } from './group-coordinator.ts'
import { groupReports } from './group-reports.ts'

export interface GroupServiceOptions {
  readonly env: Env
  /** The initial configuration; see `configure`. */
  readonly config: GroupConfig
  /** Partitions of `__consumer_offsets`; 0 while the topic does not exist. */
  readonly partitionCount: () => number
  /** The id of the current topic of this name; undefined when there is none. */
  readonly topicIdOf: (topic: string) => string | undefined
  /** See `BrokerOptions`. */
  readonly runId?: string | undefined
  /** Called on an unexpected error in a shard, after which the broker must shut down. */
  readonly onBug: (error: unknown) => void
}

type GroupShard = ShardDriver<GroupOperation, GroupRecord, GroupChange>

export class GroupService implements GroupCoordinator, AsyncDisposable {
  readonly #options: GroupServiceOptions
  readonly #shards = new Map<number, GroupShard>()
  /** The state machines of the shards. Only the shards run operations on them. */
  readonly #machines = new Map<number, Groups>()
  /** Shards that have resigned and are still closing. */
  readonly #closing = new Set<Promise<void>>()
  #config: GroupConfig
  #lastTurn: Promise<void> = Promise.resolve()

  constructor(options: GroupServiceOptions) {
    this.#options = options
    this.#config = options.config
  }

  /** Applies a new configuration to both existing and future groups. */
  configure(config: GroupConfig): void {
    this.#config = config
    for (const machine of this.#machines.values()) machine.configure(config)
  }

  /** Called when this broker becomes the partition's leader: loads its groups, then serves them. */
  elected(partition: number, log: ShardLog): void {
    this.resigned(partition)
    const { env, onBug, runId, topicIdOf } = this.#options
    const machine = new Groups(this.#config, runId)
    const shard: GroupShard = ShardDriver.start({
      machine,
      codec: groupCodec,
      log,
      clock: env.clock,
      logger: env.log.child({ topic: '__consumer_offsets', partition }),
      commitTimeoutMs: this.#config.commitTimeoutMs,
      nextTurn: () => this.#nextTurn(),
      // This broker knows every topic that an earlier coordinator accepted offsets for: the topic
      // precedes this election in the metadata log.
      onLoaded: () => {
        for (const operation of missedDeletions(machine.offsets, topicIdOf)) {
          shard.schedule(topicKey(operation), operation)
        }
      },
      onBug,
    })
    this.#shards.set(partition, shard)
    this.#machines.set(partition, machine)
  }

  /** Called when this broker loses leadership. Parked requests fail with NOT_COORDINATOR. */
  resigned(partition: number): void {
    const shard = this.#shards.get(partition)
    if (shard === undefined) return
    this.#shards.delete(partition)
    this.#machines.delete(partition)
    shard.resign()
    const closing = shard[Symbol.asyncDispose]().finally(() => this.#closing.delete(closing))
    this.#closing.add(closing)
  }

  /** Deletes the committed offsets of deleted topics. */
  topicsDeleted(topics: readonly { readonly name: string; readonly id: string | undefined }[]) {
    for (const shard of this.#shards.values()) {
      for (const { name, id } of topics) {
        const operation = { kind: 'topicDeleted', topic: name, topicId: id } as const
        shard.schedule(topicKey(operation), operation)
      }
    }
  }

  /** Reports on the groups that this broker coordinates. */
  report(): GroupReport[] {
    return [...this.#machines.values()].flatMap(groupReports)
  }

  partitionFor(groupId: string): number {
    const count = this.#options.partitionCount()
    if (count === 0) {
      throw new KafkaError('COORDINATOR_NOT_AVAILABLE', '__consumer_offsets does not exist yet')
    }
    return shardPartition(groupId, count)
  }

  joinGroup({ isInProcess, ...joining }: JoinGroupCall, signal: AbortSignal): Promise<JoinReply> {
    const request = { ...joining, runId: isInProcess === true ? this.#options.runId : undefined }
    const { groupId, groupInstanceId, clientId } = request
    const newMemberId = `${groupInstanceId ?? clientId}-${this.#uuid()}`
    return this.#runNamed(
      groupId,
      ticket => ({
        kind: 'join',
        request,
        newMemberId,
        ticket,
        availableBytes: this.#availableBytes,
      }),
      signal,
    )
  }

  syncGroup(request: SyncRequest, signal: AbortSignal): Promise<SyncReply> {
    return this.#runNamed(
      request.groupId,
      ticket => ({ kind: 'sync', request, ticket, availableBytes: this.#availableBytes }),
      signal,
    )
  }

  async heartbeat(request: HeartbeatRequest, signal: AbortSignal): Promise<ErrorName> {
    // The member cannot be validated while the group is loading, so let the heartbeat succeed.
    if (this.#shardOf(request.groupId)?.state === 'loading') return 'NONE'
    return this.#runNamed<ErrorName>(
      request.groupId,
      ticket => ({ kind: 'heartbeat', request, ticket }),
      signal,
    )
  }

  leaveGroup(request: LeaveRequest, signal: AbortSignal): Promise<LeaveReply> {
    return this.#runNamed(request.groupId, ticket => ({ kind: 'leave', request, ticket }), signal)
  }

  commitOffsets(request: OffsetCommitRequest, signal: AbortSignal): Promise<OffsetCommitReply> {
    return this.#run(
      request.groupId,
      ticket => ({ kind: 'commitOffsets', request, ticket, availableBytes: this.#availableBytes }),
      signal,
    )
  }

  async fetchOffsets(request: OffsetFetchRequest, signal: AbortSignal): Promise<OffsetFetchReply> {
    return await this.#run(
      request.groupId,
      ticket => ({ kind: 'fetchOffsets', request, ticket }),
      signal,
    )
  }

  deleteOffsets(request: OffsetDeleteRequest, signal: AbortSignal): Promise<OffsetDeleteReply> {
    return this.#runNamed(
      request.groupId,
      ticket => ({ kind: 'deleteOffsets', request, ticket }),
      signal,
    )
  }

  describeGroups(
    groupIds: readonly string[],
    signal: AbortSignal,
  ): Promise<readonly DescribedGroup[]> {
    const describe = (request: string): Promise<DescribedGroup> => {
      return this.#run(request, ticket => ({ kind: 'describeGroup', request, ticket }), signal)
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

  async listGroups(
    request: ListGroupsRequest,
    signal: AbortSignal,
  ): Promise<readonly ListedGroup[]> {
    const shards = [...this.#shards.values()]
    if (shards.some(({ state }) => state === 'loading')) throw loadInProgress()
    const lists = await Promise.all(
      shards.map(shard =>
        shard
          .run<readonly ListedGroup[]>(ticket => ({ kind: 'listGroups', request, ticket }), signal)
          .catch((error: unknown): readonly ListedGroup[] => {
            // If the shard moved meanwhile, its new coordinator lists its groups.
            if (errorNameOf(error) === 'NOT_COORDINATOR') return []
            throw error
          }),
      ),
    )
    return lists.flat()
  }

  deleteGroups(groupIds: readonly string[], signal: AbortSignal): Promise<readonly DeletedGroup[]> {
    const deleteOne = (request: string): Promise<DeletedGroup> => {
      return this.#run(request, ticket => ({ kind: 'deleteGroup', request, ticket }), signal)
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
    for (const partition of [...this.#shards.keys()]) this.resigned(partition)
    await Promise.all(this.#closing)
  }

  /**
   * After a broker fails, this one may load many shards concurrently. Only one loads a chunk per
   * event loop iteration; otherwise this broker's heartbeats could be delayed until it is fenced
   * too.
   */
  #nextTurn(): Promise<void> {
    this.#lastTurn = this.#lastTurn.then(() => this.#options.env.clock.sleep(0))
    return this.#lastTurn
  }

  /** The remaining memory budget for client-supplied group data. */
  get #availableBytes(): number {
    let heldBytes = 0
    for (const { heldBytes: bytes } of this.#machines.values()) heldBytes += bytes
    return Math.max(0, maxGroupsBytes - heldBytes)
  }

  #run<Reply>(
    groupId: string,
    make: (ticket: Ticket<Reply>) => RequestOperation,
    signal: AbortSignal,
  ): Promise<Reply> {
    const shard = this.#shardOf(groupId)
    return shard === undefined ? Promise.reject(notCoordinator()) : shard.run(make, signal)
  }

  /** Like `#run`, but rejects the empty group id, which is valid only for storing offsets. */
  #runNamed<Reply>(
    groupId: string,
    make: (ticket: Ticket<Reply>) => RequestOperation,
    signal: AbortSignal,
  ): Promise<Reply> {
    if (groupId !== '') return this.#run(groupId, make, signal)
    return Promise.reject(new KafkaError('INVALID_GROUP_ID', 'the group id must not be empty'))
  }

  /** Returns undefined if this broker is not the group's coordinator. */
  #shardOf(groupId: string): GroupShard | undefined {
    const count = this.#options.partitionCount()
    return count === 0 ? undefined : this.#shards.get(shardPartition(groupId, count))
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
