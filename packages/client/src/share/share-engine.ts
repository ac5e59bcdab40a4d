// Connects the parts of a running share consumer. The group assignment and the metadata determine
// where to fetch. The number of handlers that can still be started determines how much to fetch.
// `#poll` sends the due requests.

import { NextTurn, Notifier, type Timer } from '@klamm/base/env'
import type { EventHub } from '../consumer/events.ts'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { watchPlainTopics } from '../queue-topic-warning.ts'
import { needsPreparing, prepareRecord } from '../serde/prepare.ts'
import { WaitingReads } from '../serde/waiting-reads.ts'
import type { SharePartitionId } from './core/acquisition.ts'
import { leaderLookupMs, maxSurplusWaitMs, minBrokerCloseMs } from './core/limits.ts'
import { ShareFetcher } from './core/share-fetcher.ts'
import type { AssignedTopic } from './core/share-membership.ts'
import { giveBack, HandlerSlots } from './handler-slots.ts'
import { MembershipDriver } from './membership-driver.ts'
import type { WaitingRecord } from './message-builder.ts'
import { SessionDriver } from './session-driver.ts'
import type { ShareConsumerEvents } from './share-events.ts'
import { type MessageLock, type ShareMessage, settle } from './share-message.ts'
import type { ResolvedShareOptions } from './share-options.ts'
import type { Member } from './share-requests.ts'

/** The components that need the member's identity, and so are created after the first heartbeat. */
interface FetchComponents<K, V> {
  readonly member: Member
  readonly fetcher: ShareFetcher<ShareMessage<unknown, unknown>>
  readonly driver: SessionDriver<K, V>
}

export class ShareEngine<K, V> {
  readonly slots: HandlerSlots<K, V>
  /** Notified whenever the engine's state may have changed. */
  readonly changed: Notifier
  readonly #core: ClientCore
  readonly #options: ResolvedShareOptions<K, V>
  readonly #events: EventHub<ShareConsumerEvents<K, V>>
  readonly #onFailed: (error: KafkaError) => void
  readonly #membership: MembershipDriver
  readonly #nextTurn: NextTurn
  readonly #unprepared: WaitingReads<WaitingRecord> | undefined
  readonly #left = new AbortController()
  #fetching: FetchComponents<K, V> | undefined
  #assignment: readonly AssignedTopic[] = []
  #partitions: readonly SharePartitionId[] = []
  #timer: Timer | undefined
  #timerAtMs = Number.POSITIVE_INFINITY
  /**
   * The deadline for fetched messages that are waiting for a free handler. Messages that are still
   * waiting at this time are released to the broker for redelivery.
   */
  #surplusAtMs = Number.POSITIVE_INFINITY
  /** When to refresh metadata again for assigned partitions whose topic or leader is unknown. */
  #lookupAtMs = Number.POSITIVE_INFINITY
  /** When `stop` gives up waiting for handlers; undefined while the consumer runs. */
  #stopAtMs: number | undefined

  constructor(
    core: ClientCore,
    options: ResolvedShareOptions<K, V>,
    events: EventHub<ShareConsumerEvents<K, V>>,
    onFailed: (error: KafkaError) => void,
  ) {
    this.#core = core
    this.#options = options
    this.#events = events
    this.#onFailed = onFailed
    this.changed = new Notifier(core.env.clock)
    this.#membership = new MembershipDriver(core, options)
    // Polling in the next event loop iteration lets one request carry the acknowledgements of many
    // handlers.
    this.#nextTurn = new NextTurn(core.env.clock, () => this.#poll())
    const { groupId, handling } = options
    const isKlamm = (): boolean => this.#fetching?.member.isKlamm === true
    this.slots = new HandlerSlots({ core, groupId, handling, events, isKlamm, onChange: this.wake })
    this.#unprepared = needsPreparing(options) ? this.#waitingReads() : undefined
  }

  get hasPartitions(): boolean {
    return this.#partitions.length > 0
  }

  /** Schedules the due requests to be sent in the next event loop iteration. */
  readonly wake = (): void => this.#nextTurn.schedule()

  start(): void {
    const { scope, metadata } = this.#core
    const { topics, groupId, allowQueueTopics } = this.#options
    const { signal } = this.#left
    this.#core.env.clock.beforeSkip?.(() => {
      this.#fetching?.fetcher.renewLocks()
      this.wake()
    }, scope.signal)
    scope.spawn('share group membership', async () => {
      try {
        await metadata.topics(topics, { signal })
        const note = watchPlainTopics(this.#core, 'consumer')
        // The group with the name of a queue is that of its workers.
        for (const topic of topics) if (topic !== groupId && !allowQueueTopics) note(topic)
        // No need to poll for missing topics: a topic that is created later appears in the
        // assignment.
        using watch = metadata.watch(topics, { looksForMissing: false })
        watch.onChange(() => this.#onMetadataChange())
        await this.#membership.run(signal, (member, assignment) =>
          this.#onHeartbeat(member, assignment),
        )
      } catch (error) {
        if (signal.aborted) return
        if (!KafkaError.is(error)) throw error
        this.#onFailed(error)
      }
    })
  }

  /**
   * Sets how long `stop` waits for handlers. If this is called more than once, the earliest
   * deadline applies.
   */
  limitStop(timeoutMs: number): void {
    const atMs = this.#core.env.clock.monotonicMs() + timeoutMs
    this.#stopAtMs = Math.min(this.#stopAtMs ?? atMs, atMs)
    this.slots.isPaused = true
    this.changed.notify()
  }

  /**
   * Waits for running handlers, sends the last acknowledgements, and leaves the group. The caller
   * must first set a timeout with `limitStop`.
   */
  async stop(): Promise<void> {
    const { env, scope } = this.#core
    this.#assign()
    await this.#waitUntil(
      () => this.slots.running === 0 && !this.#fetching?.fetcher.hasUndecided,
      0,
    )
    this.#fetching?.fetcher.giveUpUndecided(this.#fetching.member.isKlamm)
    this.#left.abort()
    this.#unprepared?.[Symbol.dispose]()
    this.#onProgress()
    let hasLeft = false
    scope.spawn('leave share group', async signal => {
      await this.#membership.leave(signal)
      hasLeft = true
      this.changed.notify()
    })
    const isDone = (): boolean => hasLeft && this.#fetching?.fetcher.isUnused !== false
    await this.#waitUntil(isDone, env.clock.monotonicMs() + minBrokerCloseMs)
    for (const plan of this.#fetching?.fetcher.abandon() ?? []) this.#fetching?.driver.send(plan)
    this.#settleFinished()
    this.#fetching = undefined
    this.#timer?.cancel()
  }

  /**
   * Waits until `isDone` returns true. Gives up once both `minAtMs` and `#stopAtMs` have passed.
   */
  async #waitUntil(isDone: () => boolean, minAtMs: number): Promise<void> {
    const { env, scope } = this.#core
    while (!isDone() && !scope.signal.aborted) {
      const leftMs = Math.max(this.#stopAtMs ?? 0, minAtMs) - env.clock.monotonicMs()
      if (leftMs <= 0) return
      await this.changed.wait(leftMs)
    }
  }

  #onHeartbeat(member: Member, assignment: readonly AssignedTopic[]): void {
    this.#fetching ??= this.#startFetching(member)
    if (assignment === this.#assignment) return
    this.#assignment = assignment
    this.#assign()
  }

  #onMetadataChange(): void {
    const { metadata } = this.#core
    const isUnassigned = (topic: string): boolean => {
      const topicId = metadata.cached(topic)?.topicId
      return topicId !== undefined && !this.#assignment.some(each => each.topicId === topicId)
    }
    if (this.#options.topics.some(isUnassigned)) this.#membership.expectAssignment()
    this.#assign()
  }

  #startFetching(member: Member): FetchComponents<K, V> {
    const {
      env,
      options: { retry },
    } = this.#core
    const { maxWaitMs, groupId } = this.#options
    const endsWaitOnRequest = member.isKlamm
    return {
      member,
      fetcher: new ShareFetcher({ retry, random: env.random, maxWaitMs, endsWaitOnRequest }),
      driver: new SessionDriver(this.#core, member, {
        options: this.#options,
        unprepared: this.#unprepared,
        onMessage: message => this.slots.add(message),
        retryLater: (lock, error, readAgain) => this.slots.retryLater(lock, error, readAgain),
        onRecordError: event => {
          env.log.warn('a share consumer cannot read a record', { groupId, ...event })
          this.#events.emit('recordError', event)
        },
        onAcknowledged: this.wake,
        onProgress: () => this.#onProgress(),
        onFailed: this.#onFailed,
        maxSuspicion: () => this.slots.maxSuspicion,
      }),
    }
  }

  #waitingReads(): WaitingReads<WaitingRecord> {
    let last: MessageLock
    return new WaitingReads(this.#core, {
      prepare: ({ lock, key, value }) => {
        last = lock
        return prepareRecord(this.#options, lock.owner.id.topic, key, value)
      },
      pass: (record, failure) => record.pass(failure),
      onOutage: error => {
        const { topic, partition } = last.owner.id
        this.#core.env.log.warn(error.message, { groupId: this.#options.groupId })
        this.#events.emit('prepareError', { topic, partition, offset: last.offset, error })
        // Apache Kafka would count a release as a delivery, so there the locks are renewed instead.
        if (this.#fetching?.member.isKlamm === true) this.#releaseUnprepared()
        this.wake()
      },
      onChange: () => this.#onProgress(),
    })
  }

  #releaseUnprepared(): void {
    for (const { lock } of this.#unprepared?.takeAll() ?? []) giveBack(lock)
  }

  /** Gives the fetcher the assigned partitions and their leaders. */
  #assign(): void {
    const { metadata, env } = this.#core
    const partitions: SharePartitionId[] = []
    let isComplete = true
    for (const { topicId, partitions: indexes } of this.#assignment) {
      const topic = metadata.nameOf(topicId)
      if (topic === undefined) isComplete = false
      else for (const partition of indexes) partitions.push({ topic, topicId, partition })
    }
    const leaderOf = ({ topic, topicId, partition }: SharePartitionId): number => {
      const info = metadata.cached(topic)
      return info?.topicId === topicId ? (info.partitions[partition]?.leaderId ?? -1) : -1
    }
    this.#fetching?.fetcher.assign(this.#stopAtMs === undefined ? partitions : [], leaderOf)
    isComplete &&= partitions.every(id => leaderOf(id) >= 0)
    if (isComplete) this.#lookupAtMs = Number.POSITIVE_INFINITY
    else this.#lookupAtMs = Math.min(this.#lookupAtMs, env.clock.monotonicMs())
    const hasChanged = JSON.stringify(partitions) !== JSON.stringify(this.#partitions)
    this.#partitions = partitions
    this.wake()
    if (!hasChanged) return
    this.#events.emit('assignment', {
      partitions: partitions.map(({ topic, partition }) => ({ topic, partition })),
    })
  }

  /**
   * Starts handlers as soon as a response arrives. New requests are deferred to the next event loop
   * iteration.
   */
  #onProgress(): void {
    this.#settleFinished()
    this.slots.start()
    this.wake()
  }

  #poll(): void {
    if (this.#fetching !== undefined && !this.#core.scope.signal.aborted) {
      const { fetcher, driver, member } = this.#fetching
      const nowMs = this.#core.env.clock.monotonicMs()
      this.slots.start()
      this.#releaseSurplus(member, nowMs)
      const free = this.#unprepared?.isBusy === true ? 0 : this.slots.free
      for (const plan of fetcher.takeRequests(free, nowMs)) driver.send(plan)
      if (nowMs >= this.#lookupAtMs) {
        this.#lookupAtMs = nowMs + leaderLookupMs
        this.#core.metadata.look()
      }
      this.#setTimer(
        Math.min(fetcher.nextDeadlineMs(nowMs), this.#surplusAtMs, this.#lookupAtMs),
        nowMs,
      )
      this.#settleFinished()
    }
    this.changed.notify()
  }

  /**
   * Releases fetched messages that have waited too long for a free handler.
   *
   * Apache Kafka counts every release as a delivery attempt, even if the message was never
   * processed. So with Kafka brokers, waiting messages are released only when the consumer stops.
   */
  #releaseSurplus({ isKlamm }: Member, nowMs: number): void {
    if (this.#stopAtMs !== undefined) this.#releaseUnprepared()
    if (this.#stopAtMs !== undefined) this.slots.releaseRetries()
    if (this.#stopAtMs !== undefined || nowMs >= this.#surplusAtMs) this.slots.releaseWaiting()
    if (this.slots.waiting === 0) this.#surplusAtMs = Number.POSITIVE_INFINITY
    else if (isKlamm) this.#surplusAtMs = Math.min(this.#surplusAtMs, nowMs + maxSurplusWaitMs)
  }

  #settleFinished(): void {
    for (const lock of this.#fetching?.fetcher.takeFinished() ?? []) {
      this.slots.onLockEnded(lock)
      const message = lock.message as ShareMessage<K, V> | undefined
      const error = message?.[settle]()
      if (message === undefined || error === undefined || this.slots.isWaiting(message)) continue
      // Every change of a leader ends its locks. The session logs an outage that lasts.
      const isRoutine = error.code === 'NOT_LEADER_OR_FOLLOWER' || error.code === 'ERR_CONNECTION'
      this.#core.env.log[isRoutine ? 'info' : 'warn'](error.message, {
        groupId: this.#options.groupId,
      })
      const name = lock.acknowledgement === undefined ? 'lockLost' : 'acknowledgeError'
      this.#events.emit(name, { message, error })
    }
  }

  /**
   * Sets the timer for `atMs`. If the existing timer fires earlier, it is left in place, so that
   * the timer is not replaced for every request.
   */
  #setTimer(atMs: number, nowMs: number): void {
    if (atMs >= this.#timerAtMs) return
    this.#timer?.cancel()
    this.#timerAtMs = atMs
    this.#timer = this.#core.env.clock.setTimer(Math.ceil(atMs - nowMs), () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY
      this.#poll()
    })
  }
}
