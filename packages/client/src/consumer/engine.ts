// One run of a consumer, from start to stop: joins the group or assigns partitions manually,
// fetches them, commits processed offsets, and releases everything on stop.

import { zeroUuid } from '@klamm/base'
import { TaskScope } from '@klamm/base/env'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import type { MetadataChange } from '../metadata/watch.ts'
import { retrying } from '../network/retry.ts'
import { within } from '../network/with-timeout.ts'
import { Assignment } from './assignment.ts'
import type { CloseDeadlines } from './close-deadlines.ts'
import { AutoCommit } from './commit/auto-commit.ts'
import type { OffsetToCommit } from './commit/commit-request.ts'
import { Commits } from './commit/commits.ts'
import { StartCommits } from './commit/start-commits.ts'
import type { ResolvedConsumerOptions } from './consumer-options.ts'
import { Delivery } from './delivery/delivery.ts'
import { type Caller, RunningHandlers } from './delivery/running-handlers.ts'
import type { EventHub } from './events.ts'
import type { FetchPartition } from './fetch/core/fetch-partition.ts'
import { FetchDriver } from './fetch/fetch-driver.ts'
import type { NewPartitions } from './fetch/new-partitions.ts'
import { PartitionHistory } from './fetch/partition-history.ts'
import { applySeek, type SeekTarget, StartOffsets } from './fetch/start-offsets.ts'
import { listOf, type Partitions, type TopicPartition } from './group/assignors/partitions.ts'
import { Group, type GroupHost } from './group/group.ts'
import type { Owning } from './group/membership/effects.ts'
import { TopicSubscription } from './group/subscription.ts'
import { Milestones } from './milestones.ts'
import type { OwnedPartition, Owner } from './owned-partition.ts'
import type { PartitionOverrides } from './partition-overrides.ts'
import { Reports } from './reports.ts'
import { standaloneChange } from './standalone.ts'

/** How often to check whether a handler that called `stop` is awaiting that call, in ms. */
const callerCheckMs = 100

/** After this many ms, the handler is assumed to be awaiting the call in an untraceable way. */
const callerLimitMs = 2_000

export class Engine<K, V> implements GroupHost, Owner<K, V> {
  readonly core: ClientCore
  readonly options: ResolvedConsumerOptions<K, V>
  readonly delivery: Delivery<K, V>
  readonly assignment: Assignment<K, V>
  readonly driver: FetchDriver
  readonly group: Group | undefined
  /** Aborts when consumption ends, for whatever reason. */
  readonly stopping = new AbortController()
  readonly handlers = new RunningHandlers()
  readonly milestones = new Milestones()
  /** Called on a fatal error. */
  onFailed: (() => void) | undefined
  failure: KafkaError | undefined
  rebalances = 0
  lastHeartbeatAtMs: number | undefined
  lastProgressAtMs: number | undefined
  readonly #overrides: PartitionOverrides
  readonly #reports: Reports
  readonly #startOffsets: StartOffsets
  readonly #scope: TaskScope
  readonly #subscription: TopicSubscription
  readonly #commits: Commits | undefined
  readonly #autoCommit: AutoCommit | undefined
  readonly #startCommits: StartCommits | undefined
  readonly #over = Promise.withResolvers<void>()
  /** True for a consumer with manual assignment once its initial metadata is loaded. */
  #isReading = false

  constructor(
    core: ClientCore,
    options: ResolvedConsumerOptions<K, V>,
    topics: readonly (string | RegExp)[],
    events: EventHub,
    overrides: PartitionOverrides,
  ) {
    this.#scope = new TaskScope((task, error) => this.#taskFailed(task, error))
    this.core = { ...core, scope: this.#scope }
    this.options = options
    this.#overrides = overrides
    const { groupId, partitions } = options
    const anyOptions = options as ResolvedConsumerOptions<unknown, unknown>
    this.#over.promise.catch(() => {})
    this.delivery = new Delivery(core.env.clock)
    this.#reports = new Reports(this.core, events, groupId)
    this.driver = new FetchDriver({
      core: this.core,
      options: anyOptions,
      position: fetches => this.#startOffsets.position(fetches),
      onProgress: fetch => this.#progressed(fetch),
      onFailed: error => this.failed(error),
    })
    this.assignment = new Assignment<K, V>({
      core: this.core,
      deserializers: options,
      rebalanceTimeoutMs: options.rebalanceTimeoutMs,
      owner: this,
      delivery: this.delivery,
      driver: this.driver,
      overrides,
      flush: owned => this.#flush(owned),
      onGone: owned => {
        this.#commits?.drop(owned)
        this.#startCommits?.check()
      },
    })
    const isGiven = partitions !== undefined && partitions !== 'all'
    const wanted = isGiven ? [...new Set(partitions.map(p => p.topic))] : topics
    this.#subscription = new TopicSubscription(this.core, wanted, change => this.#learn(change))
    const isMember = groupId !== undefined && partitions === undefined
    this.#startOffsets = this.#openStartOffsets(isMember)
    this.group = isMember ? new Group(this.core, anyOptions, groupId, this) : undefined
    this.#commits = groupId === undefined ? undefined : this.#openCommits(groupId, events)
    this.#autoCommit = this.#commits && this.#openAutoCommit(this.#commits)
    const autoCommit = options.autoCommit ? this.#autoCommit : undefined
    this.#startCommits = autoCommit && new StartCommits(autoCommit, this.milestones, core.env.clock)
  }

  start(): void {
    this.#scope.spawn('start', signal => this.#start(signal))
    this.#autoCommit?.start()
  }

  /** The currently assigned partitions, by `topic-partition`. */
  get owned(): ReadonlyMap<string, OwnedPartition<K, V>> {
    return this.assignment.owned
  }

  get newPartitions(): NewPartitions {
    return this.#subscription.newPartitions
  }

  /** Resolves when the engine has fully stopped; rejects on a fatal error. */
  get over(): Promise<void> {
    return this.#over.promise
  }

  /** Resolves when there is an assignment and every start offset is known. */
  joined(signal: AbortSignal | undefined): Promise<void> {
    return this.milestones.reached(() => this.#isJoined, signal)
  }

  /** The error for operations that are pending when the engine stops. */
  get endReason(): KafkaError {
    return this.failure ?? new KafkaError('ERR_CLOSED', 'the consumer was closed')
  }

  async subscribe(topics: readonly (string | RegExp)[]): Promise<void> {
    await this.#subscription.update(topics, this.options.allowAutoTopicCreation, this.#scope.signal)
    this.group?.subscribe(this.#subscription.topics)
    if (this.#isReading) this.#read()
  }

  /** Commits `offsets`, or all processed offsets if undefined. */
  async commit(offsets: readonly OffsetToCommit[] | undefined): Promise<void> {
    if (this.#commits === undefined) throw noGroup()
    if (offsets === undefined) return this.#autoCommit?.commitDone(this.owned.values())
    const current = offsets.flatMap(at => {
      const { topicId = zeroUuid, isRecreated = false } = this.assignment.lastSeen(at) ?? {}
      return isRecreated && at.offset > 0 ? [] : [{ ...at, topicId }]
    })
    await this.#commits.commit(current, at => this.assignment.get(at.topic, at.partition))
  }

  seek(target: TopicPartition & SeekTarget): void {
    const { topic, partition } = target
    const owned = this.assignment.get(topic, partition)
    const isOffset = 'offset' in target && typeof target.offset === 'number'
    if (owned === undefined) {
      const known = this.assignment.lastSeen(target) ?? this.core.metadata.cached(topic)
      const topicId = isOffset ? known?.topicId : undefined
      this.#overrides.seeks.set(`${topic}-${partition}`, { ...target, topicId })
      return
    }
    // The handler is still working on a record of the deleted topic.
    if (isOffset && owned.fetch.isRecreated && owned.isBusy) return
    owned.fetch.isRecreated = false
    applySeek(owned.fetch, target)
    this.driver.pump()
    this.#progressed(owned.fetch)
  }

  /**
   * Waits for handlers, commits their offsets and leaves the group, within the given deadlines.
   * Afterwards no background task is left running.
   */
  async stop(deadlines: CloseDeadlines): Promise<void> {
    const { work: signal } = deadlines
    const reason = this.failure ?? new KafkaError('ERR_CLOSED', 'the consumer is stopping')
    this.stopping.abort(reason)
    const partitions = [...this.owned.values()]
    for (const partition of partitions) partition.stop(reason)
    const aborted = Promise.withResolvers<void>()
    const onAbort = (): void => aborted.resolve()
    signal.addEventListener('abort', onAbort, { once: true })
    if (signal.aborted) onAbort()
    const idle = Promise.all(partitions.map(each => this.handlers.whenDone(each)))
    // Commit the offsets processed so far, in case a handler uses up the whole timeout.
    const early = this.#mayCommit ? this.#autoCommit?.flush(partitions) : undefined
    await Promise.race([Promise.all([idle, early]), aborted.promise])
    if (this.#mayCommit) {
      await Promise.race([this.#autoCommit?.flush(partitions), aborted.promise])
    }
    signal.removeEventListener('abort', onAbort)
    await this.group?.leave(deadlines.all)
    await this.#dispose()
  }

  /**
   * The part of `stop` that handlers which call it can wait for: the other handlers return, and
   * finished messages are committed, each within `limitMs`. Callers that are not awaiting it get
   * time to return as well, unless they are abandoned. Never rejects.
   */
  async stopOthers(
    callers: readonly Caller[],
    limitMs: number,
    abandonsCallers: boolean,
  ): Promise<void> {
    const { clock } = this.core.env
    const { signal } = this.#scope
    const partitions = [...this.owned.values()]
    const grace = this.#whenReturnedOrAwaiting(callers, abandonsCallers ? 0 : callerLimitMs)
    // Bounded, because another handler may be waiting for a caller, or sharing its promise.
    const ended = Promise.all(partitions.map(each => this.handlers.whenDoneOrStopping(each)))
    const others = within(ended, clock, limitMs, 'the other handlers', { signal })
    await Promise.allSettled([grace, others])
    if (signal.aborted || !this.#mayCommit || this.#autoCommit === undefined) return
    const flushed = this.#autoCommit.flush(partitions)
    await Promise.allSettled([within(flushed, clock, limitMs, 'committing', { signal })])
  }

  /** Its promise must have a single listener, or `isAwaiting` cannot follow it to the caller. */
  async #whenReturnedOrAwaiting(callers: readonly Caller[], limitMs: number): Promise<void> {
    const { clock } = this.core.env
    const { signal } = this.#scope
    const deadlineMs = clock.monotonicMs() + limitMs
    const returned = Promise.all(callers.map(({ partition }) => partition.whenIdle()))
    do {
      await within(returned, clock, callerCheckMs, 'the caller', { signal }).catch(() => {})
      if (callers.every(caller => !caller.partition.isBusy || caller.isAwaiting())) return
    } while (!signal.aborted && clock.monotonicMs() < deadlineMs)
  }

  // Callbacks from the group (`GroupHost`).

  async revoke(partitions: Partitions): Promise<void> {
    const given = await this.assignment.revoke(partitions, this.#scope)
    if (!this.#scope.signal.aborted) this.#reports.rebalance([], given, [])
  }

  lose(partitions: Partitions): void {
    const lost = this.assignment.lose(partitions)
    this.delivery.resume(this.owned.values())
    this.#reports.rebalance([], [], lost)
  }

  rebalancing(): void {
    this.#reports.rebalancing(this.group?.membership.memberId ?? '')
  }

  own(owning: Owning, durationMs: number): void {
    const fresh = listOf(owning.added).map(each => this.assignment.add(each))
    this.assignment.forgetReassigned()
    this.rebalances += 1
    this.#reports.rebalance(fresh, [], [])
    this.#reports.join(this.group?.membership.memberId ?? '', owning, durationMs)
    this.driver.pump()
    this.milestones.check()
  }

  suspend(): void {
    this.core.env.log.warn('group session may have expired: delivery is suspended')
    this.delivery.suspend()
  }

  resume(): void {
    this.delivery.resume(this.owned.values())
  }

  alive(generationId: number): void {
    this.lastHeartbeatAtMs = this.core.env.clock.wallMs()
    this.#reports.heartbeat(generationId)
  }

  stalled(lateMs: number): void {
    this.#reports.stalled(lateMs)
  }

  settled(): void {
    this.#commits?.kick()
    this.milestones.check()
  }

  failed(error: KafkaError): void {
    if (this.failure !== undefined || this.stopping.signal.aborted) return
    this.core.env.log.error('the consumer stopped after a fatal error', { error })
    this.failure = error
    this.#over.reject(error)
    this.milestones.fail(error)
    this.stopping.abort(error)
    this.onFailed?.()
  }

  // Callbacks from partitions (`Owner`).

  commitMessage(owner: OwnedPartition<K, V>, offset: number, leaderEpoch: number): Promise<void> {
    if (this.#commits === undefined) return Promise.reject(noGroup())
    if (owner.state !== 'gone') return this.#commits.commitUpTo(owner, offset, leaderEpoch)
    const { topic, partition, key } = owner
    const message = `cannot commit: ${key} is no longer assigned to this consumer`
    return Promise.reject(new KafkaError('ILLEGAL_GENERATION', message, { topic, partition }))
  }

  released(partition: OwnedPartition<K, V>): void {
    this.lastProgressAtMs = this.core.env.clock.wallMs()
    this.milestones.check()
    this.dropped(partition)
  }

  dropped(partition: OwnedPartition<K, V>): void {
    if (this.driver.fetching.wantsMore(partition.fetch)) this.driver.pump()
  }

  #openStartOffsets(isMember: boolean): StartOffsets {
    return new StartOffsets({
      core: this.core,
      groupId: this.options.groupId,
      isMember,
      readsAll: this.options.partitions === 'all',
      resetPolicy: this.options.resetPolicy,
      seeks: this.#overrides.seeks,
      fetching: this.driver.fetching,
      newPartitions: this.newPartitions,
      ownedOf: fetch => this.#ownedOf(fetch),
      onUncommitted: owned => this.#startCommits?.add(owned),
      onProgress: fetch => this.#progressed(fetch),
      onDone: () => this.driver.pump(),
      onFailed: error => this.failed(error),
    })
  }

  #openCommits(groupId: string, events: EventHub): Commits {
    const { groupInstanceId } = this.options
    return new Commits({
      core: this.core,
      events,
      groupId,
      groupInstanceId: this.group === undefined ? undefined : groupInstanceId,
      identity: () => this.#commitIdentity(),
      onRefused: (identity, error) => this.group?.commitRefused(identity, error),
    })
  }

  #openAutoCommit(commits: Commits): AutoCommit {
    const { autoCommit, autoCommitIntervalMs } = this.options
    const { clock, log } = this.core.env
    return new AutoCommit(commits, {
      clock,
      log,
      intervalMs: autoCommit ? autoCommitIntervalMs : undefined,
      partitions: () => this.owned.values(),
    })
  }

  async #start(signal: AbortSignal): Promise<void> {
    const { env, options, metadata } = this.core
    const isRetriable = (error: unknown) => KafkaError.is(error) && error.retriable
    try {
      await retrying(env, { retry: options.retry, signal, isRetriable }, async () => {
        await this.#subscription.open(this.options.allowAutoTopicCreation, signal)
      })
    } catch (error) {
      if (signal.aborted) return
      if (!KafkaError.is(error)) throw error
      this.failed(error)
      return
    }
    if (this.stopping.signal.aborted) return
    if (this.group !== undefined) {
      this.group.start(this.#subscription.topics)
      return
    }
    if (this.options.partitions === 'all') {
      const topics = [...this.#subscription.topics].flatMap(name => metadata.cached(name) ?? [])
      await new PartitionHistory(this.core, this.options, this.newPartitions).compare(
        topics,
        signal,
      )
      if (this.stopping.signal.aborted) return
    }
    this.#isReading = true
    this.#read()
    this.milestones.check()
  }

  /** With manual assignment: adds new partitions and removes deleted ones. */
  #read(): void {
    const { partitions = [] } = this.options
    const { topics } = this.#subscription
    const owned = this.owned.values()
    const { added, gone } = standaloneChange(partitions, topics, this.core.metadata, owned)
    if (gone.size > 0) this.lose(gone)
    for (const each of added) this.assignment.add(each)
    this.driver.pump()
  }

  #learn(change: MetadataChange): void {
    const isRecreated = this.assignment.isAnyRecreated(change.changed)
    for (const topic of change.changed) this.driver.topicKnown(topic.name, topic)
    for (const name of change.gone) this.driver.topicKnown(name, undefined)
    if (this.#isReading) this.#read()
    this.driver.pump()
    if (this.group?.membership.state !== 'idle') this.group?.subscribe(this.#subscription.topics)
    if (isRecreated) this.group?.topicRecreated()
  }

  #progressed(fetch: FetchPartition): void {
    const partition = this.#ownedOf(fetch)
    if (partition !== undefined) this.delivery.ready(partition)
    this.#startCommits?.check()
    this.milestones.check()
  }

  #ownedOf(fetch: FetchPartition): OwnedPartition<K, V> | undefined {
    const owned = this.owned.get(fetch.key)
    return owned?.fetch === fetch ? owned : undefined
  }

  /** Before partitions are revoked: commits their positions, including start offsets. */
  async #flush(partitions: readonly OwnedPartition<K, V>[]): Promise<void> {
    await this.#autoCommit?.flush(partitions)
    const starting = partitions.filter(({ topic, committed }) => {
      return committed < 0 && this.options.resetPolicy(topic) !== 'earliest'
    })
    if (starting.length === 0 || this.#startCommits === undefined) return
    await this.#startCommits.whenPositioned(starting, this.#scope.signal)
    await this.#autoCommit?.flush(starting.filter(({ state }) => state !== 'gone'))
  }

  /** Commits are allowed after a handler or record failure, but not after a membership failure. */
  get #mayCommit(): boolean {
    return this.failure === undefined || this.#commitIdentity() !== undefined
  }

  #commitIdentity() {
    if (this.group === undefined) return { memberId: '', generationId: -1 }
    return this.group.membership.commitIdentity
  }

  get #isJoined(): boolean {
    const { membership } = this.group ?? {}
    if (membership !== undefined && membership.state !== 'stable') return false
    if (membership === undefined && this.owned.size === 0) return false
    for (const { fetch } of this.owned.values()) {
      if (fetch.phase === 'positioning' || fetch.phase === 'resetting') return false
    }
    return this.#startCommits?.isSettled ?? true
  }

  #taskFailed(task: string, error: unknown): void {
    const message = `consumer task '${task}' failed`
    this.failed(
      KafkaError.is(error) ? error : new KafkaError('ERR_PROTOCOL', message, { cause: error }),
    )
  }

  async #dispose(): Promise<void> {
    this.#autoCommit?.stop()
    this.group?.stop()
    this.driver.stop()
    this.#commits?.close()
    this.#subscription[Symbol.dispose]()
    for (const partition of this.owned.values()) partition.state = 'gone'
    this.milestones.fail(this.endReason)
    await this.#scope[Symbol.asyncDispose]()
    this.#over.resolve()
  }
}

function noGroup(): KafkaError {
  return new KafkaError('ERR_INVALID_ARGUMENT', 'groupId must be set to commit offsets')
}
