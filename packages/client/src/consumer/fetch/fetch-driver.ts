// Sends the requests of the fetch state machine and passes the responses back to it. The driver
// makes no decisions of its own: `poll` does all pending work, and is called whenever the state may
// have changed.

import { zeroUuid } from '@klamm/base'
import type { Timer } from '@klamm/base/env'
import {
  errorCodes,
  errorNameOf,
  Fetch,
  type FetchRequest,
  type FetchResponse,
  type ItemOf,
} from '@klamm/protocol'
import type { ClientCore } from '../../core.ts'
import { KafkaError } from '../../errors.ts'
import type { TopicInfo } from '../../metadata/metadata.ts'
import type { ResolvedConsumerOptions } from '../consumer-options.ts'
import type { ConsumerEvents, EventHub } from '../events.ts'
import type { FetcherEffect, FetchPlan } from './core/effects.ts'
import type { FetchPartition } from './core/fetch-partition.ts'
import type { PartitionRequest } from './core/fetch-session.ts'
import { Fetcher } from './core/fetcher.ts'
import { requestOffsets, shouldRetry } from './offset-requests.ts'
import { OpenTransactions } from './open-transactions.ts'

/** The last Fetch version that identifies topics by name; later ones use topic ids. */
const lastVersionByName = 12

interface FetchDriverOptions {
  readonly core: ClientCore
  readonly options: ResolvedConsumerOptions<unknown, unknown>
  readonly events: EventHub
  /** Determines the start offsets of partitions, fetching committed offsets if needed. */
  readonly position: (partitions: readonly FetchPartition[]) => void
  /** Called when a partition may have new records or a newly known position. */
  readonly onProgress: (partition: FetchPartition) => void
  readonly onFailed: (error: KafkaError) => void
}

export class FetchDriver {
  readonly fetcher: Fetcher
  readonly #options: FetchDriverOptions
  readonly #core: ClientCore
  #timer: Timer | undefined
  #isStopped = false
  readonly #openTransactions: OpenTransactions | undefined
  #lastFetchAtMs: number | undefined

  constructor(given: FetchDriverOptions) {
    this.#options = given
    this.#core = given.core
    const { options, core } = given
    if (options.isReadCommitted) this.#openTransactions = new OpenTransactions(core.env)
    this.fetcher = new Fetcher(
      {
        maxBufferedBytes: options.maxBufferedBytes,
        maxBytesPerPartition: options.maxBytesPerPartition,
        maxFetchGrowth: options.maxFetchGrowth,
        resetPolicy: options.resetPolicy,
        isReadCommitted: options.isReadCommitted,
        readReplicaMs: core.options.metadataMaxAgeMs,
        retry: core.options.retry,
      },
      core.env.random,
    )
  }

  /** Wall-clock time of the last Fetch response. */
  get lastFetchAtMs(): number | undefined {
    return this.#lastFetchAtMs
  }

  /** Applies a topic's metadata; `topic` is undefined if it was deleted. */
  updateTopic(name: string, topic: TopicInfo | undefined): void {
    this.fetcher.updateTopic(name, topic)
  }

  /** Sends all requests that are due. */
  poll(): void {
    if (this.#isStopped) return
    const { fetcher } = this
    const nowMs = this.#core.env.clock.monotonicMs()
    const unpositioned = fetcher.positions.takeUnpositioned(nowMs)
    if (unpositioned.length > 0) this.#options.position(unpositioned)
    for (const request of fetcher.positions.takeRequests(nowMs)) {
      this.#core.scope.spawn('offsets', async signal => {
        await requestOffsets(this.#core, request, fetcher.positions, {
          isReadCommitted: this.#options.options.isReadCommitted,
          onGap: gap => this.#reportGap(gap),
          signal,
        })
        for (const { partition } of request.entries) this.#options.onProgress(partition)
        this.poll()
      })
    }
    for (const plan of fetcher.plans(nowMs)) {
      this.#core.scope.spawn('fetch', signal => this.#fetch(plan, signal))
    }
    this.#perform(fetcher.takeEffects())
    this.#setTimer(nowMs)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#timer = undefined
  }

  async #fetch(plan: FetchPlan, signal: AbortSignal): Promise<void> {
    const { core, fetcher } = { core: this.#core, fetcher: this.fetcher }
    const { clock } = core.env
    const { maxWaitMs } = this.#options.options
    const sentAtMs = clock.monotonicMs()
    try {
      const response = await core.brokers.request(plan.brokerId, Fetch, this.#request(plan), {
        signal,
        // An express fetch is an extra fetch that does not wait for data. It uses another
        // connection, so that it does not queue behind the fetch session's long-polling request.
        lane: plan.isExpress ? 'main' : 'fetch',
        timeoutMs: core.options.requestTimeoutMs + maxWaitMs,
        maxVersion: plan.request.usesTopicIds ? undefined : lastVersionByName,
      })
      this.#lastFetchAtMs = clock.wallMs()
      this.#onResponse(plan, response)
      this.#publish(plan, response, clock.monotonicMs() - sentAtMs)
    } catch (error) {
      if (signal.aborted) return
      if (!KafkaError.is(error)) throw error
      for (const key of plan.partitions.keys()) core.problem.of('consuming').failed(error, key)
      const failures = fetcher.onNoResponse(plan, clock.monotonicMs())
      if (!shouldRetry(error, failures)) this.#options.onFailed(error)
    }
    this.poll()
  }

  #request(plan: FetchPlan): FetchRequest {
    const { minBytes, maxWaitMs, isReadCommitted, rackId } = this.#options.options
    const { request, isExpress } = plan
    return {
      clusterId: null,
      replicaId: -1,
      replicaState: { replicaId: -1, replicaEpoch: -1 },
      maxWaitMs: isExpress ? 0 : maxWaitMs,
      minBytes: isExpress ? 0 : minBytes,
      maxBytes: plan.maxBytes,
      isolationLevel: isReadCommitted ? 1 : 0,
      sessionId: request.sessionId,
      sessionEpoch: request.sessionEpoch,
      topics: topicsOf(request.partitionRequests),
      forgottenTopicsData: forgottenOf(request.forgotten),
      rackId: plan.allowsReadReplica ? (rackId ?? '') : '',
    }
  }

  #onResponse(plan: FetchPlan, response: FetchResponse): void {
    const { fetcher } = this
    const nowMs = this.#core.env.clock.monotonicMs()
    let errors: Map<string, number> | undefined
    for (const { topic, topicId, partitions } of response.responses) {
      const name = topic === '' ? this.#core.metadata.nameOf(topicId) : topic
      if (name === undefined) continue
      for (const data of partitions) {
        const key = `${name}-${data.partitionIndex}`
        fetcher.onPartitionResponse(plan, key, data, nowMs)
        // An offset that is out of range has a warning of its own.
        if (data.errorCode !== 0 && data.errorCode !== errorCodes.OFFSET_OUT_OF_RANGE)
          errors = (errors ?? new Map()).set(key, data.errorCode)
      }
    }
    const problem = this.#core.problem.of('consuming')
    if (errors !== undefined || response.errorCode !== 0 || problem.isFailing) {
      for (const key of plan.partitions.keys())
        problem.answered(errorNameOf(errors?.get(key) ?? response.errorCode), key)
    }
    if (errors === undefined && response.errorCode === 0) this.#openTransactions?.check(plan)
    fetcher.onResponse(plan, errorNameOf(response.errorCode), response.sessionId, nowMs)
    for (const { partition } of plan.partitions.values()) this.#options.onProgress(partition)
    const hints = response.nodeEndpoints
    if (hints.length > 0) {
      const endpoints = hints.map(({ nodeId, host, port, rack }) => {
        return { id: nodeId, host, port, rack }
      })
      this.#core.brokers.learn(endpoints)
    }
  }

  #perform(effects: readonly FetcherEffect[]): void {
    const { metadata, env } = this.#core
    for (const effect of effects) {
      switch (effect.kind) {
        case 'refresh':
          metadata.invalidate(effect.topic)
          break
        case 'distrust':
          metadata.distrust(effect.topic)
          break
        case 'leaderHint': {
          const { topic, partition, leaderId, leaderEpoch } = effect
          metadata.leaderHint(topic, partition, leaderId, leaderEpoch)
          break
        }
        case 'warning':
          env.log.warn(effect.message)
          break
        default: {
          const { error, message, partition } = effect
          const where = { topic: partition.topic, partition: partition.partition, fatal: true }
          const code = error === 'NO_OFFSET' ? 'ERR_NO_OFFSET' : error
          this.#options.onFailed(new KafkaError(code, message, where))
        }
      }
    }
  }

  /** It counts offsets, of which compaction and transactions leave some without a message. */
  #reportGap(gap: ConsumerEvents['gap']): void {
    const { options, events } = this.#options
    const missed = `${gap.to - gap.from} messages of ${gap.topic}-${gap.partition}`
    const advice = "it continues at the oldest one that is left; raise the topic's retention"
    const message = `the consumer has skipped ${missed}: they were deleted, and ${advice}`
    this.#core.env.log.warn(message, { groupId: options.groupId, ...gap })
    events.emit('gap', gap)
  }

  #setTimer(nowMs: number): void {
    this.#timer?.cancel()
    const atMs = this.fetcher.nextDeadlineMs(nowMs)
    this.#timer =
      atMs === undefined
        ? undefined
        : this.#core.env.clock.setTimer(atMs - nowMs, () => {
            this.#timer = undefined
            this.poll()
          })
  }

  #publish(plan: FetchPlan, response: FetchResponse, durationMs: number): void {
    const { consumerFetch } = this.#core.diagnostics
    if (!consumerFetch.hasSubscribers) return
    let bytes = 0
    for (const { partitions } of response.responses) {
      for (const { records } of partitions) {
        for (const chunk of records ?? []) bytes += chunk.length
      }
    }
    const { clientId } = this.#core
    const { groupId } = this.#options.options
    consumerFetch.publish({ clientId, groupId, brokerId: plan.brokerId, bytes, durationMs })
  }
}

type RequestedTopic = ItemOf<FetchRequest['topics']>
type RequestedPartition = ItemOf<RequestedTopic['partitions']>

function topicsOf(partitionRequests: readonly PartitionRequest[]): RequestedTopic[] {
  const byTopic = new Map<string, { wanted: PartitionRequest; partitions: RequestedPartition[] }>()
  for (const wanted of partitionRequests) {
    const known = byTopic.getOrInsertComputed(wanted.topic, () => ({ wanted, partitions: [] }))
    known.partitions.push({
      partition: wanted.partition,
      currentLeaderEpoch: wanted.leaderEpoch,
      fetchOffset: wanted.fetchOffset,
      lastFetchedEpoch: -1,
      logStartOffset: -1,
      partitionMaxBytes: wanted.maxBytes,
      replicaDirectoryId: zeroUuid,
      highWatermark: Number.MAX_SAFE_INTEGER,
    })
  }
  return [...byTopic.values()].map(({ wanted, partitions }) => {
    return { topic: wanted.topic, topicId: wanted.topicId, partitions }
  })
}

function forgottenOf(
  partitionRequests: readonly PartitionRequest[],
): FetchRequest['forgottenTopicsData'] {
  const byTopic = new Map<string, { wanted: PartitionRequest; partitions: number[] }>()
  for (const wanted of partitionRequests) {
    // Use both the topic id and the name, because a re-created topic has a new id but the same
    // name.
    const key = `${wanted.topicId} ${wanted.topic}`
    const known = byTopic.getOrInsert(key, { wanted, partitions: [] })
    known.partitions.push(wanted.partition)
  }
  return [...byTopic.values()].map(({ wanted, partitions }) => {
    return { topic: wanted.topic, topicId: wanted.topicId, partitions }
  })
}
