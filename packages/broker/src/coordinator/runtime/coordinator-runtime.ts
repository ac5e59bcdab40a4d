// Runs a state machine, called a shard, for each partition of an internal topic that this broker
// leads. Starts and stops the shards as leadership changes, and routes each operation to the shard
// that owns the operation's key (such as a group id).

import { shardPartition } from '@klamm/base'
import type { Env } from '@klamm/base/env'
import { KafkaError } from '@klamm/protocol'
import type { MetadataChanges, MetadataImage } from '../../metadata/index.ts'
import type { BrokerMemory } from '../../metrics/memory-refusals.ts'
import type { Partition } from '../../partition/partition.ts'
import { loadInProgress, markerError, notCoordinator } from './coordinator-errors.ts'
import { failoverShare } from './core/failover-share.ts'
import type { CoordinatorLimit, Marker, ReplyTo } from './core/outcome.ts'
import type { AnyOperation, Machine } from './core/shard.ts'
import type { LoadPacer } from './load-pacer.ts'
import { PartitionShardLog } from './partition-shard-log.ts'
import { type ShardCodec, ShardDriver, type ShardState } from './shard-driver.ts'
import type { ShardLog } from './shard-log.ts'

/** The dependencies shared by all coordinators of one broker. */
export interface CoordinatorContext {
  readonly env: Pick<Env, 'clock' | 'log' | 'random'>
  readonly image: () => MetadataImage
  readonly pacer: LoadPacer
  readonly memory: BrokerMemory
  /**
   * Called on an unexpected error in a coordinator shard, after which the broker must shut down.
   */
  readonly onBug: (error: unknown) => void
}

export interface CoordinatorRuntimeOptions<M, Operation, Entry, Request>
  extends CoordinatorContext {
  readonly topic: string
  readonly codec: ShardCodec<Entry>
  /**
   * Creates a coordinator shard's empty state machine. `coordinatorEpoch` is the leader epoch of
   * the shard's partition.
   */
  readonly createMachine: (coordinatorEpoch: number) => M
  /**
   * Returns how long a response may wait for its records to be committed. The value is read once
   * for each coordinator shard, when the shard starts.
   */
  readonly commitTimeoutMs: () => number
  /**
   * Sends an outgoing request of a coordinator shard's state machine; see
   * `ShardDriverOptions.send`.
   */
  readonly send?: (request: Request, signal: AbortSignal) => Promise<Operation | undefined>
  /**
   * Called when a coordinator shard has loaded its state, before the shard serves its first
   * request.
   */
  readonly onLoaded?: (machine: M, schedule: (key: string, operation: Operation) => void) => void
}

interface CoordinatorMemory {
  readonly usedBytes: number
  readonly limitBytes: number
}

export class CoordinatorRuntime<
  M extends Machine<Operation, Entry, Change, Request>,
  Operation extends AnyOperation,
  Entry,
  Change,
  Request = never,
> implements AsyncDisposable
{
  readonly #options: CoordinatorRuntimeOptions<M, Operation, Entry, Request>
  readonly #shards = new Map<number, ShardDriver<Operation, Entry, Change, Request>>()
  readonly #machines = new Map<number, M>()
  /**
   * The coordinator shards that were stopped (for example after losing leadership) and are still
   * closing.
   */
  readonly #closing = new Set<Promise<void>>()
  /** The result of `failoverShare`, with the partitions from which it was computed. */
  #share: { readonly partitions: unknown; readonly of: (servedCount: number) => number } | undefined

  constructor(options: CoordinatorRuntimeOptions<M, Operation, Entry, Request>) {
    this.#options = options
  }

  /**
   * Call this for every leadership change on this broker. Partitions of topics other than the
   * coordinator's internal topic are ignored.
   */
  leadershipChanged(partition: Partition, leads: boolean): void {
    const { topic, env } = this.#options
    if (partition.topicName !== topic) return
    const { leader, partitionIndex } = partition
    if (!leads || leader === undefined) {
      this.resigned(partitionIndex)
      return
    }
    this.elected(partitionIndex, new PartitionShardLog(partition, leader, () => env.clock.wallMs()))
  }

  /**
   * Starts the coordinator shard of a partition that this broker now leads. The shard loads its
   * state from the log and then serves requests.
   */
  elected(partition: number, log: ShardLog): void {
    this.resigned(partition)
    const { topic, env, pacer, codec, send, onLoaded, onBug } = this.#options
    const machine = this.#options.createMachine(log.leaderEpoch)
    const shard: ShardDriver<Operation, Entry, Change, Request> = ShardDriver.start({
      machine,
      codec,
      log,
      clock: env.clock,
      logger: env.log.child({ topic, partition }),
      commitTimeoutMs: this.#options.commitTimeoutMs(),
      nextTurn: () => pacer.nextTurn(),
      send,
      onExhausted: limit => this.#options.memory.refused(limit),
      onLoaded: () => onLoaded?.(machine, (key, operation) => shard.schedule(key, operation)),
      onBug,
    })
    this.#shards.set(partition, shard)
    this.#machines.set(partition, machine)
  }

  /**
   * Stops the coordinator shard of a partition. Requests that are still waiting for a response from
   * the shard fail with NOT_COORDINATOR.
   */
  resigned(partition: number): void {
    const shard = this.#shards.get(partition)
    if (shard === undefined) return
    this.#shards.delete(partition)
    this.#machines.delete(partition)
    shard.resign()
    const closing = shard[Symbol.asyncDispose]().finally(() => this.#closing.delete(closing))
    this.#closing.add(closing)
  }

  /**
   * Passes a metadata change to every active coordinator shard (the state machine for one partition
   * of the internal topic).
   */
  metadataChanged(changes: MetadataChanges): void {
    for (const shard of this.#shards.values()) shard.metadataChanged(changes)
  }

  /**
   * The state machines of all coordinator shards, including loading ones. Callers must not modify
   * them.
   */
  machines(): Iterable<M> {
    return this.#machines.values()
  }

  get isLoading(): boolean {
    return [...this.#shards.values()].some(({ state }) => state === 'loading')
  }

  /** Like `machines`, but a copy, keyed by the partition of the internal topic. */
  machinesByPartition(): ReadonlyMap<number, M> {
    return new Map(this.#machines)
  }

  /**
   * How much of `limit` the shards that this broker serves may use together, and how much they use.
   * The rest is kept for the shards that are loading, or that it may have to take over.
   */
  memory(limit: CoordinatorLimit, bytesOf: (machine: M) => number): CoordinatorMemory {
    const { image, topic, memory } = this.#options
    const partitions = image().topics.byName(topic)?.partitions
    if (this.#share === undefined || this.#share.partitions !== partitions) {
      this.#share = { partitions, of: failoverShare(partitions ?? []) }
    }
    let [usedBytes, servedCount] = [0, 0]
    for (const [partition, machine] of this.#machines) {
      if (this.#shards.get(partition)?.state !== 'active') continue
      usedBytes += bytesOf(machine)
      servedCount += 1
    }
    return { usedBytes, limitBytes: memory.limits[limit] * this.#share.of(servedCount) }
  }

  /**
   * The partition that owns `key`. Throws COORDINATOR_NOT_AVAILABLE if the topic does not exist.
   */
  partitionFor(key: string): number {
    const count = this.#partitionCount
    if (count > 0) return shardPartition(key, count)
    throw new KafkaError('COORDINATOR_NOT_AVAILABLE', `${this.#options.topic} does not exist yet`)
  }

  /**
   * The state of the coordinator shard that owns `key`; undefined if this broker does not have that
   * shard.
   */
  stateOf(key: string): ShardState | undefined {
    return this.#shardOf(key)?.state
  }

  /** Runs an operation on the coordinator shard that owns `key`; see `ShardDriver.run`. */
  run<Reply>(
    key: string,
    make: (replyTo: ReplyTo<Reply>) => Operation,
    signal: AbortSignal,
  ): Promise<Reply> {
    const shard = this.#shardOf(key)
    return shard === undefined ? Promise.reject(notCoordinator()) : shard.run(make, signal)
  }

  /**
   * Runs a list operation on every coordinator shard and merges the results. Rejects if any shard
   * is still loading.
   */
  async runOnAll<Item>(
    make: (replyTo: ReplyTo<readonly Item[]>) => Operation,
    signal: AbortSignal,
  ): Promise<readonly Item[]> {
    if (this.isLoading) throw loadInProgress()
    const shards = [...this.#shards.values()]
    const lists = await Promise.all(
      shards.map(shard =>
        shard.run(make, signal).catch((error: unknown): readonly Item[] => {
          // Another broker has taken over this coordinator shard, and will list the shard's groups
          // or transactions instead.
          if (error instanceof KafkaError && error.errorName === 'NOT_COORDINATOR') return []
          throw error
        }),
      ),
    )
    return lists.flat()
  }

  /** Schedules a background operation on every coordinator shard; see `ShardDriver.schedule`. */
  scheduleOnAll(timerKey: string, operation: Operation): void {
    for (const shard of this.#shards.values()) shard.schedule(timerKey, operation)
  }

  /**
   * Appends a transaction marker to a partition of the internal topic, and resolves when the marker
   * is committed and the state machine has applied it (invariant TXN-7). On failure, rejects with
   * the KafkaError that the WriteTxnMarkers response should report for the partition.
   */
  async appendMarker(partition: number, marker: Marker, signal: AbortSignal): Promise<void> {
    try {
      const shard = this.#shards.get(partition)
      if (shard === undefined) throw notCoordinator()
      await shard.appendMarker(marker, signal)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      throw new KafkaError(markerError(error.errorName), error.message)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const partition of [...this.#shards.keys()]) this.resigned(partition)
    await Promise.all(this.#closing)
  }

  /** The number of partitions of the internal topic, or 0 while the topic does not exist. */
  get #partitionCount(): number {
    const { image, topic } = this.#options
    return image().topics.byName(topic)?.partitions.length ?? 0
  }

  #shardOf(key: string): ShardDriver<Operation, Entry, Change, Request> | undefined {
    const count = this.#partitionCount
    return count === 0 ? undefined : this.#shards.get(shardPartition(key, count))
  }
}
