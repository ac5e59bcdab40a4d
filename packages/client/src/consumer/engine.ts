// `Engine` holds the state of a consumer from when it starts until it stops. The engine connects
// the consumer's components, and forwards metadata changes and fetch progress between them.
// `RebalanceListener` handles rebalances, and `OffsetCommitter` handles commits.

import { TaskScope } from '@klamm/base/env'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import type { MetadataChange } from '../metadata/watch.ts'
import { retrying } from '../network/retry.ts'
import { unlessAborted } from '../network/with-timeout.ts'
import { watchPlainTopics } from '../queue-topic-warning.ts'
import { type Preparing, untilPrepared } from '../serde/prepare.ts'
import { Assignment } from './assignment.ts'
import type { OffsetToCommit } from './commit/commit-request.ts'
import { OffsetCommitter } from './commit/offset-committer.ts'
import type { ResolvedConsumerOptions } from './consumer-options.ts'
import { Batching, type BatchLimits } from './delivery/batching.ts'
import { Delivery } from './delivery/delivery.ts'
import { MessageAttempts } from './delivery/message-attempts.ts'
import { RunningHandlers } from './delivery/running-handlers.ts'
import { SlowHandlers } from './delivery/slow-handlers.ts'
import type { EventHub } from './events.ts'
import type { FetchPartition } from './fetch/core/fetch-partition.ts'
import { FetchDriver } from './fetch/fetch-driver.ts'
import { PartitionHistory } from './fetch/partition-history.ts'
import { applySeek, StartOffsets } from './fetch/start-offsets.ts'
import type { TopicPartition } from './group/assignors/partitions.ts'
import { ClassicDriver } from './group/classic/classic-driver.ts'
import { ConsumerDriver } from './group/consumer/consumer-driver.ts'
import type { GroupDriver } from './group/group-driver.ts'
import { TopicSubscription } from './group/subscription.ts'
import { manualAssignmentChange } from './manual-assignment.ts'
import type { OwnedPartition, PartitionCallbacks } from './owned-partition.ts'
import type { PartitionOverrides, SeekTarget } from './partition-overrides.ts'
import { RebalanceListener } from './rebalance-listener.ts'
import {
  type CloseDeadlines,
  finishHandlers,
  flushPartitions,
  leaveAfterFailure,
} from './shutdown.ts'
import { UnassignedSeeks } from './unassigned-seeks.ts'
import { Waiters } from './waiters.ts'

export class Engine<K, V> implements PartitionCallbacks<K, V> {
  readonly core: ClientCore
  readonly options: ResolvedConsumerOptions<K, V>
  readonly delivery: Delivery<K, V>
  readonly driver: FetchDriver
  readonly assignment: Assignment<K, V>
  /** Undefined if the consumer has no `groupId`. */
  readonly committer: OffsetCommitter<K, V> | undefined
  readonly listener: RebalanceListener<K, V>
  /** Undefined if partitions are assigned manually. */
  readonly group: GroupDriver | undefined
  /** Aborts when consumption ends, for whatever reason. */
  readonly stopping = new AbortController()
  /** Ends `run` and the iterators. Aborts with `stopping`, or after the last partial batches. */
  readonly deliveryEnd = new AbortController()
  readonly handlers = new RunningHandlers()
  readonly slowHandlers: SlowHandlers
  /** Undefined without the option `attempts`. */
  readonly attempts: MessageAttempts | undefined
  readonly waiters = new Waiters()
  /** Called on a fatal error. */
  onFailed: (() => void) | undefined
  failure: KafkaError | undefined
  /** The error of a rebalance hook that failed while the consumer was stopping. */
  stopFailure: KafkaError | undefined
  lastProgressAtMs: number | undefined
  readonly #events: EventHub
  readonly #overrides: PartitionOverrides
  readonly #unassignedSeeks: UnassignedSeeks<K, V>
  readonly #noteTopic: ((topic: string) => void) | undefined
  readonly #startOffsets: StartOffsets
  readonly #subscription: TopicSubscription
  readonly #stopped = Promise.withResolvers<void>()
  /** True for a consumer with manual assignment once its initial metadata is loaded. */
  #isManuallyAssigned = false
  /**
   * A fatal membership error. It is reported as `failure` only after the member has left the group,
   * or when the consumer is stopped.
   */
  #membershipError: KafkaError | undefined

  constructor(
    clientCore: ClientCore,
    options: ResolvedConsumerOptions<K, V>,
    topics: readonly (string | RegExp)[],
    events: EventHub,
    overrides: PartitionOverrides,
  ) {
    const scope = new TaskScope((task, error) => this.#taskFailed(task, error))
    const core = { ...clientCore, scope }
    this.core = core
    this.options = options
    this.#events = events
    this.#overrides = overrides
    this.#unassignedSeeks = new UnassignedSeeks(this, overrides.seeks)
    this.#stopped.promise.catch(() => {}) // `#setFailure` logs the error.
    const { groupId, partitions } = options
    this.slowHandlers = new SlowHandlers(options.handling.slowMs, () => this.handlers.calls())
    this.attempts = options.handling.retry && new MessageAttempts()
    this.#noteTopic = options.allowQueueTopics ? undefined : watchPlainTopics(core, 'consumer')
    this.delivery = new Delivery(core.env.clock)
    this.driver = new FetchDriver({
      core,
      options: options as ResolvedConsumerOptions<unknown, unknown>,
      events,
      position: fetches => this.#startOffsets.position(fetches),
      onProgress: fetch => this.#onProgress(fetch),
      onFailed: error => this.failed(error),
    })
    const { delivery, driver, waiters } = this
    const parts = { core, options, events, delivery, driver, waiters }
    const assignment = new Assignment({ ...parts, deserializers: options, owner: this, overrides })
    this.assignment = assignment
    const group = () => this.group
    if (groupId !== undefined) {
      this.committer = new OffsetCommitter({ ...parts, groupId, assignment, group })
    }
    this.listener = new RebalanceListener({
      ...parts,
      assignment,
      committer: this.committer,
      stopping: this.stopping.signal,
      commit: revoked => this.#commitRevoked(revoked),
      onFailed: error => this.#membershipFailed(error),
      onHookFailed: error => this.#hookFailed(error),
    })
    const isList = partitions !== undefined && partitions !== 'all'
    const subscribed = isList ? [...new Set(partitions.map(p => p.topic))] : topics
    this.#subscription = new TopicSubscription(core, subscribed, change => {
      this.#onMetadataChange(change)
    })
    this.group = this.#openGroup()
    this.#startOffsets = this.#openStartOffsets()
  }

  start(): void {
    this.core.scope.spawn('start', signal => this.#start(signal))
    this.committer?.autoCommit.start()
    this.slowHandlers.start(this.core, this.options.groupId)
    this.#unassignedSeeks.check()
  }

  /** Whether stopping calls the application: a hook, or the handler of a partial batch. */
  get flushesOnStop(): boolean {
    return this.options.hooks !== undefined || this.delivery.batching !== undefined
  }

  /** Sets the limits of the active handler or iterator; undefined when it ends. */
  setBatchLimits(limits: BatchLimits | undefined): void {
    const { core, driver, delivery } = this
    driver.fetcher.setBatchSize(limits?.size ?? 0)
    const onDue = (partition: OwnedPartition<K, V>): void => delivery.ready(partition)
    const waits = limits !== undefined && limits.maxWaitMs > 0
    delivery.setBatching(waits ? new Batching(limits, core.env.clock, driver, onDue) : undefined)
  }

  get topics(): ReadonlySet<string> {
    return this.#subscription.topics
  }

  /** The currently assigned partitions, by `topic-partition`. */
  get owned(): ReadonlyMap<string, OwnedPartition<K, V>> {
    return this.assignment.owned
  }

  /** Resolves when the engine has fully stopped; rejects on a fatal error. */
  get stopped(): Promise<void> {
    return this.#stopped.promise
  }

  /** The error for operations that are pending when the engine stops. */
  get endReason(): KafkaError {
    return this.failure ?? new KafkaError('ERR_CLOSED', 'the consumer was closed')
  }

  /**
   * True once a fatal group membership error has occurred, even if the member has not left its
   * group yet.
   */
  get hasMembershipFailed(): boolean {
    return this.#membershipError !== undefined
  }

  /**
   * Waits until `condition` is true. If a fatal group error occurs, the call rejects after the
   * member has left the group. But if the caller is a message handler, the call rejects as soon as
   * the error occurs, because the member cannot leave until the handler returns.
   */
  async until(condition: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    try {
      await this.waiters.until(condition, signal)
    } catch (error) {
      const mustWait = error === this.#membershipError && !this.handlers.isInsideHandler
      if (mustWait) await unlessAborted(this.stopped, signal)
      throw error
    }
  }

  /** Resolves when there is an assignment and every start offset is known. */
  async joined(signal: AbortSignal | undefined): Promise<void> {
    const { group, core } = this
    for (let attempt = 1; ; attempt++) {
      await this.until(() => this.#isJoined, signal)
      if (group?.hasTargetAssignment === undefined) return
      // If the engine stops during this check, the next `until` call rejects with the reason.
      const checking = group.hasTargetAssignment(attempt, core.scope.signal).catch(error => {
        if (core.scope.signal.aborted) return false
        throw error
      })
      if ((await unlessAborted(checking, signal)) && this.#isJoined) return
    }
  }

  async subscribe(topics: readonly (string | RegExp)[]): Promise<void> {
    const { signal } = this.core.scope
    await this.#subscription.update(topics, this.options.allowAutoTopicCreation, signal)
    await this.#findNewPartitions(false, signal)
    this.#noteTopics()
    this.group?.subscribe(this.#subscription.topics)
    this.#updateManualAssignment()
  }

  seek(target: TopicPartition & SeekTarget): void {
    const { topic, partition } = target
    const owned = this.assignment.get(topic, partition)
    const isOffset = 'offset' in target && typeof target.offset === 'number'
    if (owned === undefined) {
      const known = this.assignment.lastSeen(target) ?? this.core.metadata.cached(topic)
      const topicId = isOffset ? known?.topicId : undefined
      this.#unassignedSeeks.add({ ...target, topicId })
      return
    }
    this.#overrides.seeks.delete(owned.key)
    // Ignore the seek. The topic was deleted and recreated, and the handler is still processing a
    // record of the deleted topic, so the offset does not apply to the new topic.
    if (isOffset && owned.fetch.isRecreated && owned.isBusy) return
    owned.fetch.isRecreated = false
    applySeek(owned.fetch, target)
    // The back-off belongs to a message, and may be long.
    if (this.attempts !== undefined) owned.unblock()
    this.driver.poll()
    this.#onProgress(owned.fetch)
  }

  /**
   * Waits for handlers, commits their offsets and leaves the group, within the given deadlines.
   * Afterwards no background task is left running.
   */
  async stop(deadlines: CloseDeadlines): Promise<void> {
    if (this.#membershipError !== undefined) this.#setFailure(this.#membershipError)
    const reason = this.failure ?? new KafkaError('ERR_CLOSED', 'the consumer is stopping')
    this.stopping.abort(reason)
    // A handler that stops its consumer wants no further batch.
    if (!this.delivery.batching || this.failure || this.handlers.hasCalledStop) this.#endDelivery()
    const partitions = [...this.owned.values()]
    for (const partition of partitions) partition.stop(reason)
    if (this.flushesOnStop) await flushPartitions(this, partitions, deadlines)
    this.#endDelivery()
    await finishHandlers(this, partitions, deadlines.work)
    await this.group?.leave(deadlines.all)
    if (this.listener.hooks !== undefined) await this.listener.hooks.close(deadlines.all)
    this.group?.stop()
    this.driver.stop()
    this.committer?.close()
    this.#subscription[Symbol.dispose]()
    for (const partition of this.owned.values()) partition.state = 'removed'
    this.waiters.fail(this.endReason)
    await this.core.scope[Symbol.asyncDispose]()
    this.#stopped.resolve()
  }

  failed(error: KafkaError): void {
    if (this.failure !== undefined || this.stopping.signal.aborted) return
    this.#setFailure(error)
    this.#stopped.reject(error)
    this.waiters.fail(error)
    this.stopping.abort(error)
    this.#endDelivery()
    this.onFailed?.()
  }

  /** Commits `offsets`, or all processed offsets if undefined. */
  commit(offsets: readonly OffsetToCommit[] | undefined): Promise<void> {
    if (this.committer === undefined) throw noGroupError()
    // A coordinator accepts any partition from a member that has rejoined, also one that it lost.
    for (const at of (this.options.hooks && this.group && offsets) ?? []) {
      const owned = this.assignment.get(at.topic, at.partition)
      if (owned === undefined || this.listener.awaitsEarlier(owned)) throw notAssignedError(at)
    }
    return this.committer.commit(offsets)
  }

  commitMessage(owner: OwnedPartition<K, V>, offset: number, leaderEpoch: number): Promise<void> {
    if (this.committer === undefined) return Promise.reject(noGroupError())
    if (owner.state === 'removed') return Promise.reject(notAssignedError(owner))
    return this.committer.commits.commitUpTo(owner, offset, leaderEpoch)
  }

  released(partition: OwnedPartition<K, V>): void {
    this.lastProgressAtMs = this.core.env.clock.wallMs()
    this.waiters.check()
    this.dropped(partition)
  }

  dropped(partition: OwnedPartition<K, V>): void {
    if (this.driver.fetcher.wantsMore(partition.fetch)) this.driver.poll()
  }

  untilPrepared(
    { topic, partition, abort }: OwnedPartition<K, V>,
    offset: number,
    first: Promise<unknown>,
    again: () => Preparing,
  ): Promise<void> {
    return untilPrepared(this.core, first, again, {
      signal: abort.signal,
      onRetry: error => this.#events.emit('prepareError', { topic, partition, offset, error }),
    })
  }

  prepared(partition: OwnedPartition<K, V>): void {
    this.delivery.ready(partition)
  }

  #endDelivery(): void {
    this.deliveryEnd.abort(this.stopping.signal.reason)
    this.setBatchLimits(undefined)
  }

  async #commitRevoked(partitions: readonly OwnedPartition<K, V>[]): Promise<void> {
    if (this.committer === undefined) throw noGroupError()
    const lost = partitions.find(({ state }) => state === 'removed')
    if (lost !== undefined) throw notAssignedError(lost)
    await this.committer.autoCommit.commitProcessed(partitions)
  }

  #hookFailed(error: KafkaError): void {
    if (!this.stopping.signal.aborted) this.failed(error)
    else if (this.failure !== undefined)
      this.core.env.log.error('a rebalance hook failed', { error })
    else {
      this.stopFailure = error
      this.#setFailure(error)
    }
  }

  #setFailure(error: KafkaError): void {
    if (this.failure !== undefined) return
    this.core.env.log.error('the consumer stopped after a fatal error', { error })
    this.failure = error
  }

  /**
   * Handles a fatal group error by leaving the group first and reporting the error afterwards. The
   * application may react to the error by exiting or by restarting the consumer, so the consumer
   * must have finished stopping by then.
   */
  #membershipFailed(error: KafkaError): void {
    // Fail any handler that is waiting for a commit or for the next group generation, because
    // neither can happen now.
    this.committer?.close()
    this.waiters.fail(error)
    if (this.stopping.signal.aborted) return
    this.#membershipError = error
    this.core.scope.spawn('leave after a failure', async () => {
      await leaveAfterFailure(this)
      this.failed(error)
    })
  }

  #openGroup(): GroupDriver | undefined {
    const options = this.options as ResolvedConsumerOptions<unknown, unknown>
    const { groupId, partitions } = options
    if (groupId === undefined || partitions !== undefined) return undefined
    const { core, listener } = this
    if (options.groupProtocol === 'consumer')
      return new ConsumerDriver(core, options, groupId, listener)
    return new ClassicDriver(core, options, groupId, listener, this.#subscription.newPartitions)
  }

  #openStartOffsets(): StartOffsets {
    return new StartOffsets({
      core: this.core,
      groupId: this.options.groupId,
      isMember: this.group !== undefined,
      readsAll: this.options.partitions === 'all',
      resetPolicy: this.options.resetPolicy,
      seeks: this.#overrides.seeks,
      fetcher: this.driver.fetcher,
      newPartitions: this.#subscription.newPartitions,
      ownedOf: fetch => this.#ownedOf(fetch),
      onUncommitted: fetch => {
        const owned = this.#ownedOf(fetch)
        if (owned !== undefined) this.committer?.startCommits.add(owned)
      },
      onProgress: fetch => this.#onProgress(fetch),
      onDone: () => this.driver.poll(),
      onFailed: error => this.failed(error),
    })
  }

  async #start(signal: AbortSignal): Promise<void> {
    const { env, options } = this.core
    const subscription = this.#subscription
    const isRetriable = (error: unknown) => KafkaError.is(error) && error.retriable
    try {
      await retrying(env, { retry: options.retry, signal, isRetriable }, async () => {
        await subscription.open(this.options.allowAutoTopicCreation, signal)
      })
    } catch (error) {
      if (signal.aborted) return
      if (!KafkaError.is(error)) throw error
      this.failed(error)
      return
    }
    await this.#findNewPartitions(true, signal)
    if (this.stopping.signal.aborted) return
    this.#noteTopics()
    if (this.group !== undefined) {
      this.group.start(subscription.topics)
      return
    }
    this.#isManuallyAssigned = true
    this.#updateManualAssignment()
    this.waiters.check()
  }

  /** This has to precede the assignment, whose start offsets would change the picture. */
  async #findNewPartitions(isStart: boolean, signal: AbortSignal): Promise<void> {
    const { core, options } = this
    if (Array.isArray(options.partitions)) return
    const subscription = this.#subscription
    const topics = [...subscription.topics].flatMap(name => core.metadata.cached(name) ?? [])
    // The program has asked for the end of a topic that it adds while the consumer runs.
    const asksForEnd = (topic: string): boolean =>
      !isStart || (subscription.hasName(topic) && options.asksForEnd(topic))
    const history = new PartitionHistory(core, options, subscription.newPartitions)
    await history.compare(topics, asksForEnd, signal)
  }

  #noteTopics(): void {
    for (const topic of this.#subscription.topics) this.#noteTopic?.(topic)
  }

  /** Adds new partitions and removes deleted ones. */
  #updateManualAssignment(): void {
    if (!this.#isManuallyAssigned) return
    const { partitions = [] } = this.options
    const { topics } = this.#subscription
    const owned = this.owned.values()
    const { added, removed } = manualAssignmentChange(partitions, topics, this.core.metadata, owned)
    if (removed.size > 0) this.listener.onPartitionsLost(removed)
    for (const each of this.listener.add(added)) {
      const { key } = each
      if (each.partition >= (this.core.metadata.cached(each.topic)?.partitions.length ?? Infinity))
        this.core.env.log.warn(`partition ${key} does not exist; check the option partitions`)
    }
    this.driver.poll()
  }

  #onMetadataChange(change: MetadataChange): void {
    this.#noteTopics()
    const isRecreated = this.assignment.isAnyRecreated(change.changed)
    for (const topic of change.changed) this.driver.updateTopic(topic.name, topic)
    for (const name of change.gone) this.driver.updateTopic(name, undefined)
    this.#updateManualAssignment()
    this.driver.poll()
    this.group?.onMetadataChange(this.#subscription.topics, isRecreated)
  }

  #onProgress(fetch: FetchPartition): void {
    const partition = this.#ownedOf(fetch)
    if (partition !== undefined) this.delivery.ready(partition)
    this.committer?.startCommits.check()
    this.waiters.check()
  }

  #ownedOf(fetch: FetchPartition): OwnedPartition<K, V> | undefined {
    const owned = this.owned.get(fetch.key)
    return owned?.fetch === fetch ? owned : undefined
  }

  get #isJoined(): boolean {
    if (!(this.group?.isStable ?? this.owned.size > 0)) return false
    for (const { fetch } of this.owned.values()) {
      if (fetch.isHeld || !fetch.hasPosition) return false
    }
    return this.committer?.startCommits.isSettled ?? true
  }

  #taskFailed(task: string, error: unknown): void {
    const message = `consumer task '${task}' failed`
    this.failed(
      KafkaError.is(error) ? error : new KafkaError('ERR_PROTOCOL', message, { cause: error }),
    )
  }
}

export function noGroupError(): KafkaError {
  return new KafkaError('ERR_INVALID_ARGUMENT', 'groupId must be set to commit offsets')
}

export function notAssignedError({ topic, partition }: TopicPartition): KafkaError {
  const message = `cannot commit: ${topic}-${partition} is no longer assigned to this consumer`
  return new KafkaError('ILLEGAL_GENERATION', message, { topic, partition })
}
