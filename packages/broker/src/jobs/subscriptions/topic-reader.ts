// Reads a subscription's topic into its store, and reports its lag. A reader is replaced when the
// topic's leaders or the subscription's generation change, so none of its tasks handles that.

import { assert, Backoff } from '@klamm/base'
import { NetworkError, Notifier, TaskScope, TimeoutError, untilAborted } from '@klamm/base/env'
import { errorCodes, KafkaError } from '@klamm/protocol'
import { queueNameOf } from '@klamm/protocol/queue-name'
import { noLeader } from '../../metadata/index.ts'
import type { FeedServices } from '../forwarding/forwarders.ts'
import { addLateEvents, type LateRead, nextLateRead } from '../rules/late-events.ts'
import { clipPeriods, expirePeriods, expiringPeriods } from '../rules/passing-over.ts'
import { addEvents, type TopicEntry, unreadableMs, wantsEntry } from '../rules/subscribing.ts'
import type { SenderServices } from '../serving/outbox-sender.ts'
import type { StoreLeader } from '../serving/store-leader.ts'
import type { Subscription } from '../state/meta.ts'
import type { SourceTopic, Store } from '../state/store.ts'
import { addPartitions, resetOffset } from '../state/subscription.ts'
import { entriesOf } from './fetched-events.ts'
import { checked, type Fetched, TopicRequests } from './topic-requests.ts'

export type ReaderServices = SenderServices & FeedServices

const retryBackoff = { initialMs: 20, maxMs: 500 }
/** A disk gets space, and an idle worker connects, without a change of the store. */
const recheckMs = 1_000
/** A subscription that takes no events fetches this often, to notice the ones that it misses. */
const refetchMs = 10_000
const lagIntervalMs = 1_000
/** The offsets of a group without members expire, and an operator can change them. */
const lagRefreshMs = 5 * 60_000

export class TopicReader implements AsyncDisposable {
  readonly #leader: StoreLeader
  readonly #services: ReaderServices
  readonly #own: Subscription
  readonly #scope: TaskScope
  readonly #requests: TopicRequests
  readonly #changes: Notifier
  readonly #queue: string
  /** See `Store.readFailures`. */
  readonly #failures = new Map<number, number>()
  /** See `Store.refusedReads`. */
  readonly #refused = new Set<number>()
  /** The start of each partition's log, as of its last fetch. */
  readonly #starts: number[] = []
  #readsLate = false

  constructor(leader: StoreLeader, services: ReaderServices, own: Subscription, from: SourceTopic) {
    this.#leader = leader
    this.#services = services
    this.#own = own
    this.#scope = new TaskScope((_task, error) => services.onFailure(error))
    this.#requests = new TopicRequests(services, from, this.#scope.signal)
    this.#changes = new Notifier(leader.clock)
    this.#queue = queueNameOf(leader.partition.topicName)
  }

  start(): this {
    const { leaders } = this.#requests.source
    this.#leader.store.readFailures = this.#failures
    this.#leader.store.refusedReads = this.#refused
    const known = [...this.#own.offsets.keys()]
    for (const brokerId of new Set(leaders.map(each => each.brokerId))) {
      const partitions = known.filter(each => leaders[each]?.brokerId === brokerId)
      if (brokerId === noLeader) this.#failed(partitions)
      if (brokerId === noLeader || partitions.length === 0) continue
      const unchecked = new Set(partitions)
      this.#repeat('read its topic', () =>
        this.#read(partitions, unchecked).catch((error: unknown) => {
          this.#failed(partitions)
          throw error
        }),
      )
    }
    if (known.length < leaders.length) this.#repeat('read new partitions', () => this.#grow())
    this.#repeat('report its lag', () => this.#reportLag())
    return this
  }

  storeChanged(): void {
    this.#changes.notify()
    if (this.#readsLate || nextLateRead(this.#leader.store, this.#own) === undefined) return
    this.#readsLate = true
    this.#repeat('deliver late events', () => this.#readLate())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]()
  }

  #repeat(task: string, work: () => Promise<void>): void {
    const { clock, random, log, warnings } = this.#services
    this.#scope.spawn(task, async signal => {
      const backoff = new Backoff(retryBackoff, random)
      let failingSinceMs: number | undefined
      // Let the commit that has started this task be appended.
      await Promise.resolve()
      while (!signal.aborted && this.#leader.isLeading) {
        try {
          await work()
          backoff.succeeded()
          failingSinceMs = undefined
        } catch (error) {
          if (![KafkaError, NetworkError, TimeoutError].some(type => error instanceof type))
            throw error
          failingSinceMs ??= clock.monotonicMs()
          if (clock.monotonicMs() - failingSinceMs >= unreadableMs) {
            const [message, queue] = [`a subscription cannot ${task}`, this.#queue]
            warnings.log(suppressed => log.warn(message, { queue, error, suppressed }))
          }
          await clock.sleep(backoff.failed(), signal)
        }
      }
    })
  }

  async #read(partitions: number[], unchecked: Set<number>): Promise<void> {
    for (const partition of unchecked) {
      await this.#checkEpoch(partition)
      unchecked.delete(partition)
    }
    // The first partition can fill the response.
    partitions.push(...partitions.splice(0, 1))
    const refused = await this.#fetchAndAdd(partitions)
    for (const each of partitions) this.#refused.delete(each)
    if (refused === undefined) return
    if (refused.event !== undefined) this.#refused.add(refused.partition)
    await this.#until(() => this.#wants(refused), refetchMs)
  }

  /** An unclean election may have replaced records that were read (KIP-320). */
  async #checkEpoch(partition: number): Promise<void> {
    const epoch = this.#own.epochs[partition] ?? -1
    const end = await this.#requests.endOfEpoch(partition, epoch)
    // Another task may have checked it meanwhile, and read on.
    if (epoch !== this.#own.epochs[partition]) return
    if (end >= 0 && end < this.#offsetOf(partition)) this.#reset(partition, end)
  }

  /** Reads one response of the records that the subscription has passed over. */
  async #readLate(): Promise<void> {
    const [own, { signal }] = [this.#own, this.#requests]
    let read = this.#leader.view(store => nextLateRead(store, own))
    if (read === undefined || !this.#wants({}))
      return void (await this.#changes.wait(read ? recheckMs : lagRefreshMs, signal))
    for (const entries of await this.#fetchLate(read)) {
      const expected: LateRead | undefined = read
      if (!expected || !(await this.#until(() => this.#wants({}), recheckMs))) return
      read = this.#change(store => addLateEvents(store, own, expected, entries))
      await untilAborted(this.#leader.committed(), signal)
    }
  }

  async #fetchLate({ period, partition, offset, to }: LateRead): Promise<Iterable<TopicEntry[]>> {
    if (offset >= to) return [[]]
    await this.#checkEpoch(partition)
    const offsets = this.#own.offsets.with(partition, offset)
    const [fetched] = await this.#requests.fetch([partition], offsets, true)
    if (fetched?.errorCode === errorCodes.OFFSET_OUT_OF_RANGE && fetched.logStartOffset > offset)
      return [[{ partition, nextOffset: fetched.logStartOffset, leaderEpoch: -1, isDeleted: true }]]
    const { generation } = period
    return entriesOf(this.#requests.source.topic, [checked(fetched)], { offsets, generation })
  }

  /** Returns the entry that the store has not taken in time. The rest is not kept in memory. */
  async #fetchAndAdd(partitions: readonly number[]): Promise<TopicEntry | undefined> {
    const { source, signal } = this.#requests
    // After a failure, a prompt response shows that it is over.
    const mayWait = !partitions.some(each => this.#failures.has(each))
    const all = await this.#requests.fetch(partitions, this.#own.offsets, mayWait)
    let isIdle = true
    for (const each of all) {
      if (each.errorCode === errorCodes.NONE) this.#failures.delete(each.partitionIndex)
      else this.#failed([each.partitionIndex])
      if (each.errorCode === errorCodes.OFFSET_OUT_OF_RANGE) await this.#returnToLog(each)
      if (each.logStartOffset > 0) this.#starts[each.partitionIndex] = each.logStartOffset
    }
    const expiring = this.#leader.view(store => expiringPeriods(store, this.#starts))
    if (expiring.length > 0 && this.#wants({}))
      this.#change(store => expirePeriods(store, this.#own, this.#starts))
    for (const entries of entriesOf(source.topic, all, this.#own)) {
      isIdle = false
      for (let [next] = entries; next !== undefined; [next] = entries) {
        const first = next
        if (!this.#wants(first)) {
          if (await this.#until(() => this.#wants(first), recheckMs)) continue
          return first
        }
        const count = this.#change(store => addEvents(store, this.#own, entries))
        entries.splice(0, count)
        await untilAborted(this.#leader.committed(), signal)
      }
    }
    // A partition with an error must not slow down the others.
    if (isIdle) all.forEach(checked)
    return undefined
  }

  async #returnToLog({ partitionIndex: partition, logStartOffset }: Fetched): Promise<void> {
    if (logStartOffset > this.#offsetOf(partition)) return this.#reset(partition, logStartOffset)
    const end = await this.#requests.highWatermark(partition)
    if (end < this.#offsetOf(partition)) this.#reset(partition, end)
  }

  #reset(partition: number, to: number): void {
    const { log, warnings } = this.#services
    const from = this.#offsetOf(partition)
    assert(to !== from, 'a reset must move the offset')
    this.#change(store => {
      resetOffset(store, this.#own, partition, to)
      if (to < from) clipPeriods(store, this.#own)
    })
    const message =
      to > from
        ? 'a subscription has missed events that were deleted from its topic'
        : 'the topic of a subscription has lost records; reading on from its new end'
    const fields = { queue: this.#queue, partition, from, to }
    warnings.log(suppressed => log.warn(message, { ...fields, suppressed }))
  }

  /** A key may have moved to a new partition, so the backlog of the old ones comes first. */
  async #grow(): Promise<void> {
    const own = this.#own
    const ends: number[] = []
    for (const each of own.offsets.keys()) ends.push(await this.#requests.highWatermark(each))
    await this.#until(() => ends.every((end, partition) => this.#offsetOf(partition) >= end))
    const added = this.#requests.source.leaders.slice(ends.length).map(() => 0)
    this.#change(store => addPartitions(store, own, added))
  }

  /** Tools subtract the offset from the log's end, so it stays behind by the unfinished jobs. */
  async #reportLag(): Promise<void> {
    const [own, { clock }, { source, signal }] = [this.#own, this.#leader, this.#requests]
    const current = (): number[] =>
      source.leaders.map((_, i) => Math.max(0, this.#offsetOf(i) - (own.unfinished[i] ?? 0)))
    const offsets = current()
    await untilAborted(this.#leader.committed(true), signal)
    await this.#requests.commit(this.#queue, offsets)
    await clock.sleep(lagIntervalMs, signal)
    await this.#until(() => current().join() !== offsets.join(), lagRefreshMs, lagRefreshMs)
  }

  #failed(partitions: readonly number[]): void {
    const nowMs = this.#leader.clock.monotonicMs()
    for (const each of partitions) this.#failures.set(each, this.#failures.get(each) ?? nowMs)
  }

  #offsetOf(partition: number): number {
    return this.#own.offsets[partition] ?? 0
  }

  #wants(entry: Partial<TopicEntry>): boolean {
    const leader = this.#leader
    // Asking for a client's space wakes a store on a full disk, and that would wake this reader.
    if (!leader.isReady || leader.writeError() || leader.partition.diskRejection('client'))
      return false
    return leader.view(store => wantsEntry(store, this.#own, entry))
  }

  #change<T>(work: (store: Store) => T): T {
    this.#scope.signal.throwIfAborted()
    const error = this.#leader.writeError()
    if (error !== undefined) throw error
    return this.#leader.change(work)
  }

  /** Tests after each change of the store, and at intervals. False after the timeout. */
  async #until(
    isMet: () => boolean,
    timeoutMs: number = Number.POSITIVE_INFINITY,
    intervalMs: number = recheckMs,
  ): Promise<boolean> {
    const { clock } = this.#leader
    const endMs = clock.monotonicMs() + timeoutMs
    while (!isMet()) {
      if (clock.monotonicMs() >= endMs) return false
      await this.#changes.wait(intervalMs, this.#scope.signal)
    }
    return true
  }
}
