// Performs the I/O for a `ShareMembership`: sends heartbeats to the group coordinator until the
// member leaves the group.

import { uuidFrom } from '@klamm/base'
import { Notifier } from '@klamm/base/env'
import { ApiVersions, errorNameOf, ShareGroupHeartbeat } from '@klamm/protocol'
import { CoordinatorClient, codeOf, leaveTimeoutMs } from '../consumer/group/coordinator-client.ts'
import type { GroupFailure } from '../consumer/group/core/error-actions.ts'
import type { ClientCore } from '../core.ts'
import { KafkaError } from '../errors.ts'
import { topicError } from '../metadata/metadata.ts'
import { apiVersionsBody } from '../network/channel.ts'
import {
  type AssignedTopic,
  type ShareHeartbeat,
  type ShareHeartbeatResult,
  ShareMembership,
} from './core/share-membership.ts'
import type { ResolvedShareOptions } from './share-options.ts'
import type { Member } from './share-requests.ts'

const advice: { readonly [error in GroupFailure]?: string } = {
  UNSUPPORTED_VERSION:
    'the cluster must support share groups (KIP-932) and have the share.version feature enabled',
  GROUP_ID_NOT_FOUND: 'a group of another type has this id; choose another groupId',
  GROUP_MAX_SIZE_REACHED: 'run fewer consumers, or raise the broker config group.share.max.size',
}

export class MembershipDriver {
  readonly #core: ClientCore
  readonly #options: ResolvedShareOptions<unknown, unknown>
  readonly #membership: ShareMembership
  readonly #coordinator: CoordinatorClient
  readonly #wake: Notifier
  readonly #memberId: string
  /** This member's identity; undefined until a coordinator has responded. */
  #member: Member | undefined
  /** The coordinator's explanation of the last error. */
  #errorMessage: string | null = null

  constructor(core: ClientCore, options: ResolvedShareOptions<unknown, unknown>) {
    this.#core = core
    this.#options = options
    this.#membership = new ShareMembership(core.options.retry, core.env.random)
    this.#coordinator = new CoordinatorClient(core, options.groupId)
    this.#wake = new Notifier(core.env.clock)
    this.#memberId = uuidFrom(core.env.random)
  }

  /**
   * Sends heartbeats until the signal aborts or a fatal error occurs. Never resolves; a fatal error
   * rejects the promise with a KafkaError.
   */
  async run(
    signal: AbortSignal,
    onHeartbeat: (member: Member, assignment: readonly AssignedTopic[]) => void,
  ): Promise<never> {
    const { coordinators, metadata, clientId, diagnostics } = this.#core
    const { groupId, topics } = this.#options
    const membership = this.#membership
    const { problem } = this.#coordinator
    this.#core.env.clock.beforeSkip?.(() => this.#wake.notify(), signal)
    for (;;) {
      const result = await this.#send(membership.heartbeat, signal)
      signal.throwIfAborted()
      const topicCount = topics.filter(topic => metadata.cached(topic) !== undefined).length
      const isFailure = typeof result === 'string'
      const next = isFailure
        ? membership.onFailure(result)
        : membership.onResponse(result, topicCount)
      if (next.kind === 'fail') throw this.#errorOf(isFailure ? result : 'UNKNOWN_SERVER_ERROR')
      if (next.kind === 'findCoordinator') coordinators.forget('group', groupId)
      if (!isFailure && this.#member !== undefined) {
        if (diagnostics.heartbeat.hasSubscribers) {
          diagnostics.heartbeat.publish({ clientId, groupId, generationId: result.memberEpoch })
        }
        const missing = topics.find(topic => metadata.cached(topic) === undefined)
        if (missing === undefined) problem.succeeded('topics')
        else problem.failed(topicError(missing, 'UNKNOWN_TOPIC_OR_PARTITION'), 'topics')
        onHeartbeat(this.#member, membership.assignment)
      }
      await this.#wake.wait(next.waitMs, signal)
    }
  }

  /** Sends the next heartbeat now, because the subscribed topics have new partitions. */
  expectAssignment(): void {
    this.#membership.expectAssignment()
    this.#wake.notify()
  }

  /**
   * Tries once to leave the group. If the request fails, the coordinator removes the member when
   * the member's session times out.
   */
  async leave(signal: AbortSignal): Promise<void> {
    if (this.#member === undefined) return
    await this.#send({ memberEpoch: -1, isFull: false, timeoutMs: leaveTimeoutMs }, signal)
  }

  #send(
    { memberEpoch, isFull, timeoutMs }: ShareHeartbeat,
    signal: AbortSignal,
  ): Promise<ShareHeartbeatResult | GroupFailure> {
    const { brokers } = this.#core
    const { groupId, topics, rackId = null } = this.#options
    const memberId = this.#memberId
    const subscription = isFull
      ? { rackId, subscribedTopicNames: topics }
      : { rackId: null, subscribedTopicNames: null }
    const body = { groupId, memberId, memberEpoch, ...subscription }
    const options = { signal, timeoutMs }
    const request = async (brokerId: number): Promise<ShareHeartbeatResult | GroupFailure> => {
      if (this.#member === undefined) {
        const { supportedFeatures } = await brokers.request(
          brokerId,
          ApiVersions,
          apiVersionsBody,
          options,
        )
        const isKlamm = supportedFeatures.some(({ name }) => name === 'klamm.version')
        this.#member = { groupId, memberId, isKlamm }
      }
      const response = await brokers.request(brokerId, ShareGroupHeartbeat, body, options)
      const error = errorNameOf(response.errorCode)
      this.#errorMessage = response.errorMessage
      if (error !== 'NONE') return error
      return { ...response, assignment: response.assignment?.topicPartitions ?? null }
    }
    this.#errorMessage = null
    return this.#coordinator.send(signal, request, timeoutMs)
  }

  #errorOf(error: GroupFailure): KafkaError {
    const cause = error === 'UNSUPPORTED_VERSION' ? this.#coordinator.cause : undefined
    if (KafkaError.is(cause) && cause.code !== 'ERR_UNSUPPORTED_VERSION') return cause
    const why = this.#errorMessage ? `${error} (${this.#errorMessage})` : error
    const what = `membership in share group ${this.#options.groupId} failed: ${why}`
    // Klamm returns GROUP_MAX_SIZE_REACHED for several different limits, and its error message
    // already says what to do, so do not append the generic advice.
    const isExplained = error === 'GROUP_MAX_SIZE_REACHED' && this.#member?.isKlamm === true
    const message = isExplained || advice[error] === undefined ? what : `${what}: ${advice[error]}`
    return new KafkaError(codeOf(error), message, { fatal: true, retriable: false, cause })
  }
}
