// Sends the requests that the `ShareFetcher` plans, and feeds the responses to its sessions.

import {
  type ErrorName,
  errorNameOf,
  isInvalidMetadata,
  ShareAcknowledge,
  type ShareAcknowledgeResponse,
  ShareFetch,
  type ShareFetchResponse,
} from '@klamm/protocol'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { readAcquired } from './acquired-records.ts'
import type { SharePartitionId } from './core/acquisition.ts'
import type { LockSettings } from './core/partition-locks.ts'
import {
  type AcknowledgePlan,
  type FetchPlan,
  keyOf,
  type SharePlan,
} from './core/share-session.ts'
import { MessageBuilder, type MessageTarget } from './message-builder.ts'
import type { ShareMessage } from './share-message.ts'
import { acknowledgeRequest, fetchRequest, type Member } from './share-requests.ts'

type AnyMessage = ShareMessage<unknown, unknown>
type Response = ShareFetchResponse | ShareAcknowledgeResponse

export interface SessionListener<K, V> extends MessageTarget<K, V> {
  /** Called when a request has completed and its result has been applied to the `ShareFetcher`. */
  readonly onProgress: () => void
  readonly onFailed: (error: KafkaError) => void
  readonly maxSuspicion: () => number
}

/** Errors that no retry can fix. */
const fatalErrors: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'GROUP_AUTHORIZATION_FAILED',
  'TOPIC_AUTHORIZATION_FAILED',
  'UNSUPPORTED_VERSION',
])

/** The first ShareFetch version that supports lock renewal (KIP-1222). */
const renewalVersion = 2

const noBytes = new Uint8Array(0)

export class SessionDriver<K, V> {
  readonly #core: ClientCore
  readonly #member: Member
  readonly #listener: SessionListener<K, V>

  constructor(core: ClientCore, member: Member, listener: SessionListener<K, V>) {
    this.#core = core
    this.#member = member
    this.#listener = listener
  }

  /**
   * Sends a planned request. Requests to the same broker are written in the order in which `send`
   * was called.
   */
  send(plan: SharePlan<AnyMessage>): void {
    this.#core.scope.spawn('share session', async () => {
      try {
        await (plan.kind === 'fetch' ? this.#fetch(plan) : this.#acknowledge(plan))
      } catch (error) {
        this.#onNoResponse(plan, error)
      }
      this.#listener.onProgress()
    })
  }

  async #fetch(plan: FetchPlan<AnyMessage>): Promise<void> {
    const { brokers, options } = this.#core
    const { session } = plan
    let canRenew = false
    const body = (version: number) => {
      canRenew = version >= renewalVersion && this.#listener.options.renewLocks
      return fetchRequest(
        this.#member,
        plan,
        this.#listener.options.maxBytes,
        this.#listener.maxSuspicion(),
      )
    }
    const timeoutMs = options.requestTimeoutMs + plan.maxWaitMs
    const response = await brokers.request(session.brokerId, ShareFetch, body, {
      lane: 'fetch',
      timeoutMs,
    })
    if (!this.#isUsable(plan, response)) return
    if (response.responses.every(({ partitions }) => partitions.every(each => !each.errorCode)))
      this.#core.problem.of('consuming').succeeded(`broker ${session.brokerId}`)
    const terms = this.#termsOf(response, canRenew)
    let records = 0
    let bytes = 0
    for (const { topicId, partitions } of response.responses) {
      for (const data of partitions) {
        const locks = session.locksOf(topicId, data.partitionIndex)
        if (locks === undefined) continue
        const error = errorNameOf(data.errorCode)
        session.onPartitionFetched(locks.id, error, terms.nowMs)
        if (error !== 'NONE')
          this.#onPartitionError(`broker ${session.brokerId}`, locks.id, data, response)
        if (data.acquiredRecords.length === 0) continue
        const batches = data.records?.[0] ?? noBytes
        readAcquired(
          batches,
          data.acquiredRecords,
          new MessageBuilder(this.#listener, locks, terms),
        )
        for (const range of data.acquiredRecords)
          records += range.lastOffset - range.firstOffset + 1
        bytes += batches.length
      }
    }
    session.onFetched(records)
    const { consumerFetch } = this.#core.diagnostics
    if (!consumerFetch.hasSubscribers) return
    const who = { clientId: this.#core.clientId, groupId: this.#member.groupId }
    const durationMs = terms.nowMs - plan.sentAtMs
    consumerFetch.publish({ ...who, brokerId: session.brokerId, records, bytes, durationMs })
  }

  async #acknowledge(plan: AcknowledgePlan<AnyMessage>): Promise<void> {
    const { session } = plan
    const body = acknowledgeRequest(this.#member, plan)
    const response = await this.#core.brokers.request(session.brokerId, ShareAcknowledge, body, {
      lane: 'fetch',
    })
    if (!this.#isUsable(plan, response)) return
    const errors = new Map<string, ErrorName>()
    for (const { topicId, partitions } of response.responses) {
      for (const data of partitions) {
        errors.set(keyOf(topicId, data.partitionIndex), errorNameOf(data.errorCode))
        const id =
          data.errorCode === 0 ? undefined : session.locksOf(topicId, data.partitionIndex)?.id
        if (id !== undefined)
          this.#onPartitionError(`broker ${session.brokerId}`, id, data, response)
      }
    }
    const errorOf = (id: SharePartitionId): ErrorName =>
      errors.get(keyOf(id.topicId, id.partition)) ?? 'UNKNOWN_SERVER_ERROR'
    session.onAcknowledged(errorOf, this.#termsOf(response, true))
  }

  #termsOf({ acquisitionLockTimeoutMs }: Response, canRenew: boolean): LockSettings {
    const nowMs = this.#core.env.clock.monotonicMs()
    return { nowMs, durationMs: acquisitionLockTimeoutMs, canRenew }
  }

  /**
   * Returns false if the response belongs to a session that has ended, or has a top-level error. A
   * top-level error also ends the session and is reported.
   */
  #isUsable(plan: SharePlan<AnyMessage>, response: Response): boolean {
    if (!plan.session.isCurrent(plan)) return false
    const error = errorNameOf(response.errorCode)
    if (error === 'NONE') return true
    plan.session.onFailed(error, this.#core.env.clock.monotonicMs())
    this.#report(`broker ${plan.session.brokerId}`, error, response.errorMessage)
    return false
  }

  #onPartitionError(
    broker: string,
    { topic, partition }: SharePartitionId,
    data: ShareAcknowledgeResponse['responses'][number]['partitions'][number],
    { nodeEndpoints }: Response,
  ): void {
    const error = errorNameOf(data.errorCode)
    if (!isInvalidMetadata(error)) {
      this.#report(broker, error, data.errorMessage, `${topic}-${partition}`)
      return
    }
    this.#core.problem.of('consuming').failed(error, broker)
    const { metadata } = this.#core
    const { leaderId, leaderEpoch } = data.currentLeader
    const endpoints = nodeEndpoints.map(({ nodeId, ...address }) => ({ id: nodeId, ...address }))
    const isHinted =
      endpoints.length > 0 &&
      metadata.leaderHint(topic, partition, leaderId, leaderEpoch, endpoints)
    if (!isHinted) metadata.distrust(topic)
  }

  #report(broker: string, error: ErrorName, detail: string | null, source = broker): void {
    const why = detail ? `${error} (${detail})` : error
    const message = `share group ${this.#member.groupId} cannot consume from ${source}: ${why}`
    if (fatalErrors.has(error)) {
      this.#listener.onFailed(new KafkaError(error, message, { fatal: true }))
    } else if (error !== 'INVALID_RECORD_STATE') {
      // That error is a lost lock, which is reported with its message.
      this.#core.problem.of('consuming').failed(new KafkaError(error, message), broker)
    }
  }

  #onNoResponse(plan: SharePlan<AnyMessage>, error: unknown): void {
    const { env, metadata, scope } = this.#core
    if (!plan.session.isCurrent(plan)) return
    plan.session.onFailed(scope.signal.aborted ? 'CLOSED' : 'DISCONNECTED', env.clock.monotonicMs())
    if (scope.signal.aborted) return
    this.#core.problem.of('consuming').failed(error, `broker ${plan.session.brokerId}`)
    if (!KafkaError.is(error)) {
      const message = `the share consumer failed to process a response: ${error}`
      this.#listener.onFailed(
        new KafkaError('ERR_PROTOCOL', message, { cause: error, fatal: true }),
      )
    } else if (error.retriable || error.code === 'ERR_PROTOCOL') metadata.invalidate()
    else this.#listener.onFailed(error)
  }
}
