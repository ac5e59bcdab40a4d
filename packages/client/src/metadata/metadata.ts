// The client's metadata cache: brokers, topics and partition leaders. It is read synchronously and
// filled by Metadata requests to any broker.

import { type Uuid, zeroUuid } from '@klamm/base'
import {
  type ErrorName,
  errorNameOf,
  Metadata as MetadataApi,
  type MetadataResponse,
} from '@klamm/protocol'
import { isHandedOver, KafkaError } from '../errors.ts'
import { createdTopicMs, unknownTopicMs } from '../limits.ts'
import { requestAnyBroker } from '../network/any-broker.ts'
import type { BrokerEndpoint } from '../network/brokers.ts'
import { retrying } from '../network/retry.ts'
import { within } from '../network/with-timeout.ts'
import { Batcher } from './batcher.ts'
import type { CoordinatorsDependencies } from './coordinators.ts'
import { Refresher } from './refresher.ts'
import { TopicCache } from './topic-cache.ts'
import type { TopicInfo } from './topic-info.ts'
import { type MetadataChange, type Watch, WatchedTopics, type WatchOptions } from './watch.ts'

export type { TopicInfo } from './topic-info.ts'
export type { MetadataChange, Watch } from './watch.ts'

export interface TopicOptions {
  readonly signal?: AbortSignal | undefined
  /** How long to wait for the topic. Default: the client's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined
  /** Whether the broker may create a topic that does not exist. Default: false. */
  readonly allowAutoTopicCreation?: boolean | undefined
  /** Called for each failure that will be retried. */
  readonly onRetry?: ((error: unknown) => void) | undefined
}

export interface MetadataDependencies extends CoordinatorsDependencies {
  readonly metadataMaxAgeMs: number
}

type Found = ReadonlyMap<string, TopicInfo | KafkaError>

export class Metadata implements Disposable {
  /** @private Called whenever `topic` has fetched a topic's metadata. */
  onTopicLoaded: ((name: string) => void) | undefined
  readonly #deps: MetadataDependencies
  readonly #cache = new TopicCache()
  readonly #watches = new Set<WatchedTopics>()
  readonly #refresher: Refresher
  readonly #ask = new Batcher(names => this.#request(names, false))
  readonly #requestAndCreate = new Batcher(names => this.#request(names, true))
  readonly #requestAll = new Batcher(() => this.#request(null, false))
  #clusterId: string | undefined
  /** True if the broker that responded last may be partitioned from the cluster. */
  #isSourceStale = false

  constructor(deps: MetadataDependencies) {
    this.#deps = deps
    const { env, scope, metadataMaxAgeMs, retry } = deps
    this.#refresher = new Refresher({
      clock: env.clock,
      random: env.random,
      log: env.log,
      scope,
      maxAgeMs: metadataMaxAgeMs,
      retry,
      refresh: signal => this.refresh(signal),
      isAnyWatched: () => this.#watches.size > 0,
      isAnyMissing: () => this.#isAnyMissing(),
    })
  }

  /** Keyed by broker id. Empty until the first response. */
  get brokers(): ReadonlyMap<number, BrokerEndpoint> {
    return this.#deps.brokers.known
  }

  /** Undefined until the first response. */
  get clusterId(): string | undefined {
    return this.#clusterId
  }

  /** Returns the cached topic even if stale, for hot paths. Undefined if the topic is unknown. */
  cached(topic: string): TopicInfo | undefined {
    return this.#cache.get(topic)
  }

  /** Looks up a cached topic's name by its id. */
  nameOf(topicId: Uuid): string | undefined {
    return this.#cache.nameOf(topicId)
  }

  /**
   * Returns the topic's metadata, from the cache if the cached copy is fresh. Transient failures
   * are retried, for example while the topic is being created or no broker is reachable. The method
   * does not wait for every partition to have a leader. A partition without one has `leaderId` -1.
   *
   * Rejects with:
   * - UNKNOWN_TOPIC_OR_PARTITION if the topic stays unknown for 2 s, or 10 s with auto-creation
   * - INVALID_TOPIC_EXCEPTION, TOPIC_AUTHORIZATION_FAILED, ERR_ABORTED or ERR_CLOSED
   * - the error of the last attempt, if the retries run out
   */
  async topic(name: string, options: TopicOptions = {}): Promise<TopicInfo> {
    const { clock } = this.#deps.env
    const fresh = this.#cache.fresh(name, clock.monotonicMs() - this.#deps.metadataMaxAgeMs)
    if (fresh !== undefined) return fresh
    const mayCreate = options.allowAutoTopicCreation ?? false
    const unknownUntilMs = clock.monotonicMs() + (mayCreate ? createdTopicMs : unknownTopicMs)
    return this.#retrying(options, `fetching metadata for ${name}`, unknownUntilMs, async () => {
      const found = (await (mayCreate ? this.#requestAndCreate : this.#ask).ask([name])).get(name)
      if (found === undefined) throw topicError(name, 'UNKNOWN_TOPIC_OR_PARTITION')
      if (KafkaError.is(found)) throw found
      this.onTopicLoaded?.(name)
      return found
    })
  }

  /**
   * Fetches metadata for the named topics, or for all topics, bypassing the cache. Topics that do
   * not exist are omitted. Any other per-topic error rejects the promise, as in `topic()`.
   */
  async topics(names: Iterable<string> | 'all', options: TopicOptions = {}): Promise<TopicInfo[]> {
    const list = names === 'all' ? 'all' : [...new Set(names)]
    if (list.length === 0) return []
    return this.#retrying(options, 'fetching topic metadata', 0, async () => {
      const ask = options.allowAutoTopicCreation === true ? this.#requestAndCreate : this.#ask
      const found = await (list === 'all' ? this.#requestAll.ask([]) : ask.ask(list))
      const topics: TopicInfo[] = []
      for (const name of list === 'all' ? found.keys() : list) {
        const topic = found.get(name)
        if (topic === undefined) continue
        if (!KafkaError.is(topic)) topics.push(topic)
        else if (topic.code !== 'UNKNOWN_TOPIC_OR_PARTITION') throw topic
      }
      return topics
    })
  }

  /**
   * Marks a topic (by default, all topics) as stale, for example after NOT_LEADER_OR_FOLLOWER, and
   * starts a background refresh. `cached()` still returns the stale entry, whereas `topic()`
   * fetches it again. Calls are coalesced into one request, and a failed refresh is retried with
   * backoff.
   */
  invalidate(topic?: string): void {
    if (topic !== undefined) this.#cache.invalidate(topic)
    else for (const name of this.#cache.names()) this.#cache.invalidate(name)
    this.look()
  }

  /**
   * Invalidates a topic whose metadata came from a broker that is known to lag behind. The next
   * Metadata request goes to a random broker, even if that requires a new connection.
   */
  distrust(topic: string): void {
    this.#isSourceStale = true
    this.invalidate(topic)
  }

  /** Schedules a background refresh without invalidating anything. */
  look(): void {
    this.#deps.problem?.suspect()
    this.#refresher.soon()
  }

  /** Fetches all cached and watched topics once, without retries. Rejects with KafkaError. */
  async refresh(signal?: AbortSignal): Promise<void> {
    const names = new Set(this.#cache.names())
    let isAll = false
    for (const { topics } of this.#watches) {
      if (topics === 'all') isAll = true
      else for (const name of topics) names.add(name)
    }
    const asked = isAll ? this.#requestAll.ask([]) : this.#ask.ask(names)
    const { env, requestTimeoutMs } = this.#deps
    await within(asked, env.clock, requestTimeoutMs, 'metadata', { signal })
  }

  /**
   * Applies a leader hint from a response (KIP-951). Ignored if the epoch is not newer than the
   * cached one or the leader's address is unknown. Returns whether the cache changed.
   */
  leaderHint(
    topic: string,
    partition: number,
    leaderId: number,
    leaderEpoch: number,
    endpoints: readonly BrokerEndpoint[] = [],
  ): boolean {
    const { brokers } = this.#deps
    if (endpoints.length > 0) brokers.learn(endpoints)
    if (leaderId < 0 || !brokers.known.has(leaderId)) return false
    const info = this.#cache.setLeader(topic, partition, leaderId, leaderEpoch)
    if (info === undefined) return false
    this.#notify({ changed: [info], gone: [] })
    return true
  }

  /** Refreshes the topics' metadata every `metadataMaxAgeMs`, and sooner after `invalidate()`. */
  watch(topics: Iterable<string> | 'all', options: WatchOptions = {}): Watch {
    const events = {
      onUpdate: () => {
        if (watch.looksForMissing && this.#isAnyOld(watch.topics)) this.#refresher.now()
        else this.#refresher.whenOld()
      },
      onDispose: () => {
        this.#watches.delete(watch)
        if (this.#watches.size === 0) this.#refresher.cancelScheduled()
      },
    }
    const watch = new WatchedTopics(events, options)
    this.#watches.add(watch)
    watch.update(topics)
    return watch
  }

  /** Replaces `metadataMaxAgeMs` as the interval for watched topics, from the next refresh on. */
  refreshEvery(intervalMs: number): void {
    this.#refresher.maxAgeMs = intervalMs
  }

  /** Stops scheduling refreshes. */
  [Symbol.dispose](): void {
    this.#refresher[Symbol.dispose]()
  }

  /**
   * Retries until the timeout. An unknown topic is retried only until `unknownUntilMs`, a monotonic
   * time.
   */
  #retrying<T>(
    options: TopicOptions,
    what: string,
    unknownUntilMs: number,
    attempt: () => Promise<T>,
  ): Promise<T> {
    const { env, requestTimeoutMs, retry, scope, problem } = this.#deps
    const { clock } = env
    const deadlineMs = clock.monotonicMs() + (options.timeoutMs ?? requestTimeoutMs)
    const isRetriable = (error: unknown): boolean => {
      if (!KafkaError.is(error)) return false
      // Retry after a malformed response only if the client already knows a broker. Otherwise the
      // bootstrap address is probably wrong.
      if (error.code === 'ERR_PROTOCOL') return this.#deps.brokers.known.size > 0
      if (!error.retriable || isHandedOver(error)) return false
      if (error.code !== 'UNKNOWN_TOPIC_OR_PARTITION') return true
      return clock.monotonicMs() < unknownUntilMs
    }
    const { signal, onRetry } = options
    const closed = scope.signal
    return retrying(env, { retry, deadlineMs, signal, closed, isRetriable, onRetry, problem }, () =>
      within(attempt(), clock, Math.max(0, deadlineMs - clock.monotonicMs()), what, options),
    )
  }

  async #request(names: readonly string[] | null, mayCreate: boolean): Promise<Found> {
    const { brokers, env } = this.#deps
    const problem = this.#deps.problem?.of('reaching the cluster')
    const body = {
      topics: names === null ? null : names.map(name => ({ name, topicId: zeroUuid })),
      allowAutoTopicCreation: mayCreate,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    }
    const options = { ...this.#deps, avoided: this.#isSourceStale ? new Set<number>() : undefined }
    this.#isSourceStale = false
    const startMs = env.clock.monotonicMs()
    const asked = requestAnyBroker(options, (target, timeoutMs) =>
      brokers.request(target, MetadataApi, body, { timeoutMs }),
    )
    asked.catch(error => problem?.failed(error, '', env.clock.monotonicMs() - startMs))
    const response = await asked
    problem?.answered(errorNameOf(response.errorCode))
    if (response.errorCode !== 0) {
      const code = errorNameOf(response.errorCode)
      // The known brokers are obsolete: start again from the bootstrap addresses (KIP-1102).
      if (code === 'REBOOTSTRAP_REQUIRED') brokers.learn([], { isComplete: true })
      throw new KafkaError(code, `Metadata: ${code}`, { retriable: true })
    }
    return this.#apply(response, names === null)
  }

  #apply(response: MetadataResponse, isAll: boolean): Found {
    const { brokers, env } = this.#deps
    // A broker that has just started may return an empty broker list.
    if (response.brokers.length > 0) {
      const endpoints = response.brokers.map(({ nodeId, host, port, rack }) => {
        return { id: nodeId, host, port, rack }
      })
      brokers.learn(endpoints, { isComplete: true })
    }
    if (response.clusterId !== null) this.#clusterId = response.clusterId
    const nowMs = env.clock.monotonicMs()
    const found = new Map<string, TopicInfo | KafkaError>()
    const change = { changed: [] as TopicInfo[], gone: [] as string[] }
    for (const topic of response.topics) {
      const { name } = topic
      if (name === null) continue
      if (topic.errorCode === 0) {
        const { info, hasChanged } = this.#cache.learn(topic, name, nowMs)
        if (hasChanged) change.changed.push(info)
        found.set(name, info)
      } else {
        const code = errorNameOf(topic.errorCode)
        if (code === 'UNKNOWN_TOPIC_OR_PARTITION' && this.#cache.forget(name)) {
          change.gone.push(name)
        }
        found.set(name, topicError(name, code))
      }
    }
    if (isAll) {
      for (const name of [...this.#cache.names()]) {
        if (!found.has(name) && this.#cache.forget(name)) change.gone.push(name)
      }
    }
    if (change.changed.length > 0) this.#refresher.foundChange()
    this.#notify(change)
    for (const [name, topic] of found) this.#checkUsable(name, topic)
    return found
  }

  /** A client that waits for a topic or a leader keeps refreshing it, so each answer counts. */
  #checkUsable(name: string, topic: TopicInfo | KafkaError): void {
    const isMissing = KafkaError.is(topic)
    const isUsed = ({ topics, isNeeded }: WatchedTopics): boolean =>
      topics === 'all' ? !isMissing : topics.has(name) && (isNeeded || !isMissing)
    const problem = this.#deps.problem?.of('using a topic')
    if (!isMissing && topic.partitions.every(each => each?.leaderId !== -1))
      problem?.succeeded(name)
    else if ([...this.#watches].some(isUsed))
      problem?.failed(isMissing ? topic : 'LEADER_NOT_AVAILABLE', name)
  }

  #notify(change: MetadataChange): void {
    if (change.changed.length === 0 && change.gone.length === 0) return
    for (const watch of [...this.#watches]) watch.notify(change)
  }

  #isAnyOld(topics: ReadonlySet<string> | 'all'): boolean {
    if (topics === 'all') return true
    const sinceMs = this.#deps.env.clock.monotonicMs() - this.#deps.metadataMaxAgeMs
    for (const name of topics) if (this.#cache.fresh(name, sinceMs) === undefined) return true
    return false
  }

  #isAnyMissing(): boolean {
    for (const { topics, looksForMissing } of this.#watches) {
      if (topics === 'all' || !looksForMissing) continue
      for (const name of topics) if (this.#cache.get(name) === undefined) return true
    }
    return false
  }
}

export function topicError(name: string, code: ErrorName): KafkaError {
  const isUnknown = code === 'UNKNOWN_TOPIC_OR_PARTITION'
  const message = isUnknown
    ? `topic ${name} does not exist`
    : `cannot fetch metadata for ${name}: ${code}`
  return new KafkaError(code, message, { topic: name })
}
