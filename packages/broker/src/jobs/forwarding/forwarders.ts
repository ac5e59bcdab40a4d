// Sends a store what is written to the other topics of its queue: jobs with a priority, the results
// and progress of share consumers, and for a migration the deduplication windows and cancellations.
// It runs on the leaders of those topics, and does nothing while they get no records.

import { Buffer } from 'node:buffer'
import { Backoff } from '@klamm/base'
import {
  Deadline,
  NetworkError,
  Notifier,
  StorageError,
  TaskScope,
  TimeoutError,
} from '@klamm/base/env'
import { AlterJobs, KafkaError, queueTopicConfigs } from '@klamm/protocol'
import { isTrue, nameOf } from '../../config/topic-config.ts'
import type { ShareState } from '../../coordinator/share/core/share-state.ts'
import type { PartitionId } from '../../coordinator/share/core/types.ts'
import {
  type MetadataChanges,
  type MetadataImage,
  noLeader,
  type TopicImage,
} from '../../metadata/index.ts'
import type { PartitionLeader } from '../../partition/core/partition-leader.ts'
import type { Partition } from '../../partition/partition.ts'
import type { TakeOverServices } from '../migration/take-over.ts'
import { MetadataReaders } from '../serving/metadata-readers.ts'
import type { SenderServices } from '../serving/outbox-sender.ts'
import type { Forwarded } from './core/forwarded.ts'
import { type ForwardedTopic, forwardedTopics, readItems } from './forwarded-records.ts'

export type ForwardingServices = TakeOverServices &
  Pick<SenderServices, 'random' | 'image' | 'send'>

const forwardedTopicName = new RegExp(`^(.+)\\.(${forwardedTopics.join('|')})$`)
const responseTimeoutMs = 30_000
const retryBackoff = { initialMs: 20, maxMs: 500 }
/** Each deletion costs a storage transaction. */
const deletionIntervalMs = 1_000
/** How often a store is told that its events have a reader. */
const readerNoticeMs = 60_000

export function sourceOf({ topicId, partition }: PartitionId): string {
  return `${topicId}:${partition}`
}

function hasJobs(kind: ForwardedTopic): boolean {
  return kind === 'high' || kind === 'low'
}

/** The partitions of the topic whose records go to a store's partition; none of a foreign topic. */
export function sourcesOf(
  image: MetadataImage,
  store: { readonly topic: string; readonly partition: number },
  kind: ForwardedTopic,
): PartitionId[] {
  const topic = image.topics.byName(`${store.topic}.${kind}`)
  const count = image.topics.byName(store.topic)?.partitions.length
  if (topic === undefined || count === undefined) return []
  const groupOf = (name: string) =>
    nameOf(image.configs.of('topic', name).get(queueTopicConfigs.queueGroup))
  if (!hasJobs(kind)) return [{ topicId: topic.id, partition: 0 }]
  if (groupOf(topic.name) !== groupOf(store.topic)) return []
  const own = [...topic.partitions.keys()].filter(index => index % count === store.partition)
  return own.map(partition => ({ topicId: topic.id, partition }))
}

export class Forwarders implements AsyncDisposable {
  readonly services: ForwardingServices
  /** The local replicas whose names fit. */
  readonly #candidates = new Set<Partition>()
  readonly #forwarders = new Map<Partition, Forwarder>()
  readonly #readers = new MetadataReaders<Partition>()
  readonly #changed = new Set<Partition>()
  #isClosed = false

  constructor(services: ForwardingServices) {
    this.services = services
  }

  /** The offset up to which the store has the records of a priority topic, as far as is known. */
  positionOf(partition: Partition): number {
    return Math.max(partition.log.logStartOffset, this.#forwarders.get(partition)?.position ?? 0)
  }

  /** Call when a replica is opened or removed, and when its role changes. */
  onReplica(partition: Partition, exists = this.#candidates.has(partition)): void {
    const store = forwardedTopicName.exec(partition.topicName)?.[1]
    if (store === undefined) return
    this.#readers.set(partition, exists ? [store, partition.topicName] : [])
    if (exists) this.#candidates.add(partition)
    else this.#candidates.delete(partition)
    // New metadata becomes current only after all publishers have returned.
    if (this.#changed.size === 0) void Promise.resolve().then(() => this.#update())
    this.#changed.add(partition)
  }

  metadataChanged(changes: MetadataChanges): void {
    this.#readers.changed(changes)
    for (const partition of this.#readers.takeOutdated()) this.onReplica(partition)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#forwarders.values()].map(each => each[Symbol.asyncDispose]()))
  }

  #update(): void {
    for (const partition of this.#changed) {
      this.#changed.delete(partition)
      if (this.#isClosed) continue
      const route = this.#candidates.has(partition) ? this.#routeOf(partition) : undefined
      const before = this.#forwarders.get(partition)
      const isSame =
        route?.leader === before?.route.leader &&
        route?.store.id === before?.route.store.id &&
        route?.targets.join() === before?.route.targets.join()
      if (isSame) continue
      before?.stop()
      if (before !== undefined) this.services.release(before)
      if (route === undefined) this.#forwarders.delete(partition)
      else this.#forwarders.set(partition, new Forwarder(partition, route, this.services).start())
    }
  }

  #routeOf({ leader, topicName, partitionIndex }: Partition): Route | undefined {
    if (leader === undefined) return undefined
    const image = this.services.image()
    const [, topic = '', suffix] = forwardedTopicName.exec(topicName) ?? []
    const kind = suffix as ForwardedTopic
    const store = image.topics.byName(topic)
    const configs = image.configs.of('topic', topic)
    if (store === undefined || !isTrue(configs.get(queueTopicConfigs.store))) return undefined
    const targets = [...store.partitions.keys()].filter(partition =>
      sourcesOf(image, { topic, partition }, kind).some(each => each.partition === partitionIndex),
    )
    const inherits = hasJobs(kind) && isTrue(configs.get(queueTopicConfigs.upgraded))
    return targets.length === 0 ? undefined : { leader, kind, store, targets, inherits }
  }
}

interface Route {
  readonly leader: PartitionLeader
  readonly kind: ForwardedTopic
  readonly store: Pick<TopicImage, 'id' | 'name'>
  /** The partitions of the store. */
  readonly targets: readonly number[]
  /** Whether the share group may have finished some of the records. */
  readonly inherits: boolean
}

/** One partition, for one leader epoch. */
class Forwarder implements AsyncDisposable {
  readonly route: Route
  /** The latest position that a store has reported. */
  position = 0
  readonly #partition: Partition
  readonly #services: ForwardingServices
  readonly #scope: TaskScope
  readonly #news: Notifier
  readonly #epochStart: number
  #unsubscribe: (() => void) | undefined
  #readMs = Number.NEGATIVE_INFINITY
  #deletionMs = 0

  constructor(partition: Partition, route: Route, services: ForwardingServices) {
    this.route = route
    this.#partition = partition
    this.#services = services
    this.#news = new Notifier(services.clock)
    this.#epochStart = partition.log.logEndOffset
    // A corrupt log has closed its replica.
    this.#scope = new TaskScope((_task, error) => {
      if (!(error instanceof StorageError && error.code === 'corrupt')) services.onFailure(error)
    })
  }

  start(): this {
    this.#unsubscribe = this.#partition.subscribe('consumer', () => this.#news.notify())
    if (this.route.kind === 'job-events') {
      this.#partition.hooks.onConsumer = () => this.#noteReader()
    }
    for (const target of this.route.targets) {
      this.#scope.spawn('forward to a job store', signal => this.#run(target, signal))
    }
    return this
  }

  stop(): void {
    this.#unsubscribe?.()
    this.#partition.hooks.onConsumer = undefined
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]()
  }

  #noteReader(): void {
    const nowMs = this.#services.clock.monotonicMs()
    if (nowMs < this.#readMs + readerNoticeMs) return
    this.#readMs = nowMs
    this.#news.notify()
  }

  async #run(target: number, signal: AbortSignal): Promise<void> {
    const partition = this.#partition
    const { clock, random, handOver } = this.#services
    const { leader, kind, inherits } = this.route
    const backoff = new Backoff(retryBackoff, random)
    /** Undefined until the store has been asked. */
    let position: number | null | undefined
    let state: ShareState | undefined
    let toldMs = Number.NEGATIVE_INFINITY
    while (partition.leader === leader) {
      signal.throwIfAborted()
      const readMs = this.#readMs
      const deletesInMs = this.#deleteForwarded()
      if ((position ?? 0) >= partition.lastStableOffset && readMs === toldMs) {
        await this.#news.wait(deletesInMs, signal)
        continue
      }
      const needsState = position === null && inherits
      if (needsState) state ??= await handOver(partition, signal)
      if (partition.leader !== leader) return
      const page =
        position === undefined || needsState
          ? { items: [], end: 0, state }
          : readItems(partition, kind, position ?? 0)
      const next = await this.#send(target, { ...page, isRead: readMs !== toldMs }, signal)
      if (next === undefined || (next ?? 0) < page.end) await clock.sleep(backoff.failed(), signal)
      else backoff.succeeded()
      if (next === undefined) continue
      position = next
      toldMs = readMs
      this.position = next ?? 0
    }
  }

  /** Deletes the jobs that the store has. Returns the time after which to do that, if not now. */
  #deleteForwarded(): number | undefined {
    const partition = this.#partition
    const offset = Math.min(this.position, partition.highWatermark)
    if (!hasJobs(this.route.kind) || offset <= partition.log.logStartOffset) return undefined
    const nowMs = this.#services.clock.monotonicMs()
    if (nowMs < this.#deletionMs) return Math.ceil(this.#deletionMs - nowMs)
    this.#deletionMs = nowMs + deletionIntervalMs
    partition.startAt(this.route.leader, offset)
    return undefined
  }

  #send(
    partitionIndex: number,
    part: Omit<Forwarded, 'epoch' | 'epochStart'>,
    signal: AbortSignal,
  ): Promise<number | null | undefined> {
    const { store, leader } = this.route
    const message: Forwarded = { ...part, epoch: leader.leaderEpoch, epochStart: this.#epochStart }
    const { topicId, partitionIndex: partition } = this.#partition
    const source = sourceOf({ topicId, partition })
    const to = { store, partitionIndex, source, timeoutMs: responseTimeoutMs }
    return feed(this.#services, to, message, signal)
  }
}

export type FeedServices = Pick<ForwardingServices, 'clock' | 'image' | 'send'>

interface FeedRoute extends Pick<Route, 'store'> {
  readonly partitionIndex: number
  readonly source: string
  readonly timeoutMs: number
}

/** Resolves with the store's position, or with undefined after a failure. */
export async function feed(
  { clock, image, send }: FeedServices,
  { store, partitionIndex, source, timeoutMs }: FeedRoute,
  message: Forwarded,
  signal: AbortSignal,
): Promise<number | null | undefined> {
  const brokerId = image().topics.byId(store.id)?.partitions[partitionIndex]?.leader ?? noLeader
  if (brokerId === noLeader) return undefined
  const operations = [{ op: 'feed', source, message: JSON.stringify(message) }]
  const body = Buffer.from(JSON.stringify({ operations }))
  using deadline = new Deadline(clock, timeoutMs, `forwarding to ${store.name}`, signal)
  try {
    const request = { topic: store.name, partitionIndex, body, data: [] }
    const response = await send(brokerId, AlterJobs, 0, request, deadline.signal)
    if (response.errorCode !== 0) return undefined
    return (JSON.parse(Buffer.from(response.body).toString()) as [number | null])[0]
  } catch (error) {
    const types = [KafkaError, NetworkError, TimeoutError]
    if (types.some(type => error instanceof type)) return undefined
    throw error
  }
}
