// Queues offset commits and sends one request at a time, so that commits are never reordered. Each
// request carries the group generation in which this member owns the partitions. While the
// member has no such generation, commits wait in the queue.

import { backoffMs, type Uuid } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import type { ErrorName } from '@klamm/protocol'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import { unknownTopicMs } from '../../limits.ts'
import { isOtherTopic } from '../../metadata/topic-info.ts'
import type { EventHub } from '../events.ts'
import type { TopicPartition } from '../group/assignors/partitions.ts'
import type { MemberIdentity } from '../group/core/effects.ts'
import { actionFor, type GroupAction, type GroupError } from '../group/core/error-actions.ts'
import { requestCommit, type TopicOffset } from './commit-request.ts'

/** How long a commit is retried, in ms: the coordinator may be moving or the group rebalancing. */
const commitTimeoutMs = 60_000

/** The assigned partition that a committed offset belongs to. */
export interface CommitOwner extends TopicPartition {
  /** `topic-partition`. */
  readonly key: string
  readonly state: 'active' | 'revoking' | 'removed'
  readonly fetch: { readonly seekEpoch: number; readonly topicId: Uuid }
  /** The offset committed at the coordinator; -1 if there is none. */
  committed: number
  /**
   * The value of `fetch.seekEpoch` at the time when `committed` was queued for commit. A different
   * current value means that there has been a seek or an offset reset since then.
   */
  committedSeekEpoch: number
}

/** A requested commit for one partition, and the promise that its callers await. */
interface PendingCommit {
  /** The most recently requested offset. */
  at: TopicOffset
  readonly owner: CommitOwner | undefined
  seekEpoch: number
  readonly requestedAtMs: number
  /** The error of the last attempt. */
  error: unknown
  isDiscarded?: boolean
  readonly done: PromiseWithResolvers<void>
}

interface CommitsOptions {
  readonly core: ClientCore
  readonly events: EventHub
  readonly groupId: string
  readonly groupInstanceId: string | undefined
  /**
   * The member id and generation to commit with. While this is undefined, commits stay queued until
   * `sendPending` is called.
   */
  readonly identity: () => MemberIdentity | undefined
  /** Whether a join is in progress, which can end the generation of `identity` at any moment. */
  readonly isRejoining: () => boolean
  readonly onFailed: (identity: MemberIdentity, error: GroupError) => void
}

export class Commits {
  readonly #options: CommitsOptions
  #waiting = new Map<string, PendingCommit>()
  /** The commits in the in-flight request. */
  #sending: ReadonlyMap<string, PendingCommit> | undefined
  #failures = 0
  #retryAtMs = 0
  #timer: Timer | undefined
  #isClosed = false
  #idle: PromiseWithResolvers<void> | undefined

  constructor(options: CommitsOptions) {
    this.#options = options
  }

  /**
   * Resolves when all offsets are committed. Rejects with the first error that retries do not
   * resolve within a minute, or with ILLEGAL_GENERATION if a partition is revoked meanwhile. An
   * offset of a consumed topic that has been deleted or re-created is discarded, and counts as
   * committed.
   */
  async commit(
    offsets: readonly TopicOffset[],
    ownerOf: (offset: TopicOffset) => CommitOwner | undefined,
  ): Promise<void> {
    if (this.#isClosed) throw closedError()
    const promises = offsets.map(offset => this.#enqueue(offset, ownerOf(offset)).done.promise)
    const outcomes = await Promise.allSettled(promises)
    const failed = outcomes.find(({ status }) => status === 'rejected')
    if (failed?.status === 'rejected') throw failed.reason
  }

  /**
   * Commits `offset`, unless an equal or higher offset was requested since the last seek. Calls
   * covered by the same commit share one promise.
   */
  commitUpTo(owner: CommitOwner, offset: number, leaderEpoch: number): Promise<void> {
    if (this.#isClosed) return Promise.reject(closedError())
    const { key, topic, partition } = owner
    const { seekEpoch, topicId } = owner.fetch
    const covers = (pending: PendingCommit | undefined): pending is PendingCommit =>
      pending?.owner === owner && pending.seekEpoch === seekEpoch && pending.at.offset >= offset
    const waiting = this.#waiting.get(key)
    if (covers(waiting)) return waiting.done.promise
    if (waiting === undefined) {
      const sending = this.#sending?.get(key)
      if (covers(sending)) return sending.done.promise
      if (owner.committedSeekEpoch === seekEpoch && owner.committed >= offset)
        return Promise.resolve()
    }
    return this.#enqueue({ topic, topicId, partition, offset, leaderEpoch }, owner).done.promise
  }

  /**
   * Sends the queued commits, unless a request is already in flight, the retry backoff has not
   * elapsed, or there is no member id and generation to commit with yet.
   */
  sendPending(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    if (this.#sending !== undefined || this.#isClosed) return
    const nowMs = this.#nowMs
    this.#expire(nowMs)
    if (this.#waiting.size === 0) {
      this.#checkIdle()
      return
    }
    const identity = this.#options.identity()
    if (identity !== undefined && nowMs >= this.#retryAtMs) {
      this.#send(identity)
      return
    }
    let atMs = identity === undefined ? Number.POSITIVE_INFINITY : this.#retryAtMs
    for (const { requestedAtMs } of this.#waiting.values()) {
      atMs = Math.min(atMs, requestedAtMs + commitTimeoutMs)
    }
    const { clock } = this.#options.core.env
    this.#timer = clock.setTimer(atMs - nowMs, () => this.sendPending())
  }

  /** Resolves when no commit is queued or in flight. */
  async whenIdle(): Promise<void> {
    while (!this.#isClosed && (this.#sending !== undefined || this.#waiting.size > 0)) {
      this.#idle ??= Promise.withResolvers()
      await this.#idle.promise
    }
  }

  /** Rejects the queued commits of partitions that are no longer assigned. */
  drop(partitions: Iterable<CommitOwner>): void {
    for (const { key } of partitions) {
      const pending = this.#waiting.get(key)
      if (pending === undefined) continue
      this.#waiting.delete(key)
      pending.done.reject(revokedError(pending.at))
    }
    this.#checkIdle()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#timer = undefined
    for (const { done } of this.#waiting.values()) done.reject(closedError())
    this.#waiting.clear()
    this.#checkIdle()
  }

  get #nowMs(): number {
    return this.#options.core.env.clock.monotonicMs()
  }

  #enqueue(at: TopicOffset, owner: CommitOwner | undefined): PendingCommit {
    const key = `${at.topic}-${at.partition}`
    const seekEpoch = owner?.fetch.seekEpoch ?? -1
    const known = this.#waiting.get(key)
    if (known !== undefined) {
      known.at = at
      known.seekEpoch = seekEpoch
      return known
    }
    const requestedAtMs = this.#nowMs
    const done = Promise.withResolvers<void>()
    // Awaiting the commit is optional, so avoid an unhandled rejection.
    done.promise.catch(() => {})
    const pending = { at, owner, seekEpoch, requestedAtMs, error: undefined, done }
    this.#waiting.set(key, pending)
    // Send in a microtask, so that commits requested in the same synchronous run of code share one
    // request.
    if (this.#waiting.size === 1) void Promise.resolve().then(() => this.sendPending())
    return pending
  }

  #checkIdle(): void {
    if (!this.#isClosed && (this.#sending !== undefined || this.#waiting.size > 0)) return
    this.#idle?.resolve()
    this.#idle = undefined
  }

  #expire(nowMs: number): void {
    for (const [key, pending] of this.#waiting) {
      const isObsolete = this.#isObsolete(pending)
      if (!isObsolete && nowMs < pending.requestedAtMs + commitTimeoutMs) continue
      this.#waiting.delete(key)
      if (isObsolete) pending.done.resolve()
      else pending.done.reject(pending.error ?? expiredError(pending.at))
    }
  }

  /** Whether the commit's topic has been deleted and re-created. */
  #isObsolete({ at }: PendingCommit): boolean {
    return isOtherTopic(at.topicId, this.#options.core.metadata.cached(at.topic)?.topicId)
  }

  #send(identity: MemberIdentity): void {
    const batch = this.#waiting
    this.#waiting = new Map()
    this.#sending = batch
    const { core } = this.#options
    const isRejoining = this.#options.isRejoining()
    core.scope.spawn('commit', async () => {
      try {
        const offsets = [...batch.values()].map(({ at }) => at)
        const errors = await requestCommit(core, this.#options, identity, offsets)
        if (isRejoining && [...errors.values()].some(endsGeneration)) {
          // No failure yet: the result of the join shows whether the partitions are still owned.
          for (const [key, pending] of batch) this.#requeue(key, pending)
          this.#backOff()
        } else this.#onResponse(batch, identity, errors)
      } catch (error) {
        if (!KafkaError.is(error)) throw error
        this.#onNoResponse(batch, error)
      }
      this.#sending = undefined
      this.sendPending()
    })
  }

  #onResponse(
    batch: ReadonlyMap<string, PendingCommit>,
    identity: MemberIdentity,
    errors: ReadonlyMap<string, ErrorName>,
  ): void {
    const { core, groupId, onFailed } = this.#options
    let firstError: ErrorName | undefined
    for (const [key, pending] of batch) {
      const error = errors.get(key) ?? 'UNKNOWN_SERVER_ERROR'
      const action = actionFor('commit', error)
      if (action === 'succeed') {
        succeed(pending)
        continue
      }
      if (this.#isObsolete(pending) || this.#wasConsumedAndDeleted(error, pending)) {
        pending.isDiscarded = true
        pending.done.resolve()
        continue
      }
      firstError ??= error
      if (error === 'UNKNOWN_TOPIC_OR_PARTITION') core.metadata.invalidate(pending.at.topic)
      if (action === 'findCoordinator') core.coordinators.forget('group', groupId)
      pending.error = commitError(error, pending.at)
      if (shouldResend(action, pending) && !this.#isTopicDeleted(error, pending))
        this.#requeue(key, pending)
      else pending.done.reject(pending.error)
    }
    this.#report(batch, firstError === undefined ? undefined : commitError(firstError))
    if (firstError === undefined) {
      this.#failures = 0
      return
    }
    this.#backOff()
    onFailed(identity, firstError)
  }

  /**
   * Whether to treat the topic as deleted: it has been unknown for longer than a coordinator needs
   * to learn of a new topic.
   */
  #isTopicDeleted(error: ErrorName, { requestedAtMs }: PendingCommit): boolean {
    return error === 'UNKNOWN_TOPIC_OR_PARTITION' && this.#nowMs - requestedAtMs >= unknownTopicMs
  }

  /** Its offsets have gone with the topic. A rejection would only disturb the other topics. */
  #wasConsumedAndDeleted(error: ErrorName, pending: PendingCommit): boolean {
    const isGone = this.#options.core.metadata.cached(pending.at.topic) === undefined
    return pending.owner !== undefined && isGone && this.#isTopicDeleted(error, pending)
  }

  #onNoResponse(batch: ReadonlyMap<string, PendingCommit>, thrown: KafkaError): void {
    const error = this.#isClosed ? closedError() : thrown
    this.#report(batch, error)
    const { core, groupId } = this.#options
    if (error.retriable) core.coordinators.forget('group', groupId)
    for (const [key, pending] of batch) {
      pending.error = error
      if (error.retriable) this.#requeue(key, pending)
      else pending.done.reject(error)
    }
    this.#backOff()
  }

  /**
   * Puts a failed commit back in the queue, unless the commit can no longer succeed. If a newer
   * commit for the same partition is already queued, only the newer commit is sent, and both
   * commits get its result.
   */
  #requeue(key: string, pending: PendingCommit): void {
    const newer = this.#waiting.get(key)
    if (this.#isClosed) pending.done.reject(pending.error ?? closedError())
    else if (pending.owner?.state === 'removed') pending.done.reject(revokedError(pending.at))
    else if (newer !== undefined) pending.done.resolve(newer.done.promise)
    else this.#waiting.set(key, pending)
  }

  #backOff(): void {
    const { env, options } = this.#options.core
    this.#failures += 1
    this.#retryAtMs = this.#nowMs + backoffMs(options.retry, this.#failures, env.random)
  }

  #report(batch: ReadonlyMap<string, PendingCommit>, error: unknown): void {
    const { core, events, groupId } = this.#options
    const offsets = [...batch.values()]
      .filter(pending => !pending.isDiscarded && !this.#isObsolete(pending))
      .map(({ at: { topic, partition, offset } }) => ({ topic, partition, offset }))
    if (offsets.length === 0) return
    if (error === undefined) core.problem.of(`committing for group ${groupId}`).succeeded()
    else core.problem.of(`committing for group ${groupId}`).failed(error)
    events.emit('commit', { offsets, error })
    const { consumerCommit } = core.diagnostics
    if (!consumerCommit.hasSubscribers) return
    consumerCommit.publish({ clientId: core.clientId, groupId, offsets, error })
  }
}

/**
 * Whether to retry a failed commit. If a new generation started while the commit was in flight, the
 * commit is resent in that generation as long as the partition stays assigned. If the member was
 * removed from the group instead, the member loses the partition, and the queued commit is dropped.
 */
function shouldResend(action: GroupAction, { owner }: PendingCommit): boolean {
  if (action === 'resetGeneration') return owner !== undefined
  return action === 'retry' || action === 'findCoordinator' || action === 'rejoin'
}

function endsGeneration(error: ErrorName): boolean {
  return ['rejoin', 'resetGeneration', 'resetMember'].includes(actionFor('commit', error))
}

function succeed({ owner, at, seekEpoch, done }: PendingCommit): void {
  if (owner !== undefined && !isOtherTopic(at.topicId, owner.fetch.topicId)) {
    owner.committed = at.offset
    owner.committedSeekEpoch = seekEpoch
  }
  done.resolve()
}

function commitError(error: ErrorName, at?: TopicPartition): KafkaError {
  const where = at === undefined ? '' : ` of ${at.topic}-${at.partition}`
  return new KafkaError(error, `offset commit${where} failed: ${error}`, {
    ...(at === undefined ? {} : { topic: at.topic, partition: at.partition }),
  })
}

function revokedError({ topic, partition }: TopicPartition): KafkaError {
  const message = `${topic}-${partition} was revoked before its offset was committed`
  return new KafkaError('ILLEGAL_GENERATION', message, { topic, partition })
}

function expiredError({ topic, partition }: TopicPartition): KafkaError {
  const message = `offset commit of ${topic}-${partition} timed out: the group is rebalancing`
  return new KafkaError('REBALANCE_IN_PROGRESS', message, { topic, partition, retriable: true })
}

function closedError(): KafkaError {
  return new KafkaError('ERR_CLOSED', 'the consumer was closed')
}
