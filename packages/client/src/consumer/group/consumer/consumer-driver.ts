// Drives the `ConsumerMembership` state machine (`groupProtocol: 'consumer'`, KIP-848): sends the
// member's heartbeats to the coordinator, and passes the ids of the subscribed topics to the state
// machine.

import { backoffMs, uuidFrom } from '@klamm/base'
import { ConsumerGroupDescribe, ConsumerGroupHeartbeat, errorNameOf } from '@klamm/protocol'
import type { ClientCore } from '../../../core.ts'
import { KafkaError } from '../../../errors.ts'
import type { ResolvedConsumerOptions } from '../../consumer-options.ts'
import { CoordinatorClient, codeOf, leaveTimeoutMs } from '../coordinator-client.ts'
import { type Failure, GroupDriver, type GroupListener } from '../group-driver.ts'
import { ConsumerMembership, instanceIdWaitMs } from './core/consumer-membership.ts'
import type { ConsumerEffect, Heartbeat, HeartbeatResult } from './core/effects.ts'

/**
 * The minimum request timeout. Even with a short heartbeat interval, the coordinator needs time to
 * replicate a change.
 */
const minRequestTimeoutMs = 2_000

export class ConsumerDriver extends GroupDriver<ConsumerEffect> {
  protected readonly membership: ConsumerMembership
  readonly #options: ResolvedConsumerOptions<unknown, unknown>
  readonly #coordinator: CoordinatorClient
  /** The consumer's topics; undefined before `start`. */
  #topics: ReadonlySet<string> | undefined
  #hasJoined = false
  /** The coordinator's explanation of the last error. */
  #errorMessage: string | null = null

  constructor(
    core: ClientCore,
    options: ResolvedConsumerOptions<unknown, unknown>,
    groupId: string,
    listener: GroupListener,
  ) {
    super(core, groupId, listener)
    this.#options = options
    const { groupInstanceId, groupRemoteAssignor: assignor } = options
    const { random } = core.env
    this.membership = new ConsumerMembership(
      { memberId: uuidFrom(random), groupInstanceId, assignor, retry: core.options.retry },
      random,
    )
    this.#coordinator = new CoordinatorClient(core, groupId)
  }

  start(topics: ReadonlySet<string>): void {
    this.#topics = topics
    this.input(nowMs => this.membership.start(this.#subscribedTopics, nowMs))
  }

  subscribe(topics: ReadonlySet<string>): void {
    if (this.#topics === undefined) return
    this.#topics = topics
    this.input(nowMs => this.membership.subscribe(this.#subscribedTopics, nowMs))
  }

  onMetadataChange(topics: ReadonlySet<string>): void {
    this.subscribe(topics)
  }

  /**
   * Asks the coordinator, with ConsumerGroupDescribe, whether this member already has all the
   * partitions that it will get. A heartbeat response cannot show this. The coordinator may not
   * have computed the assignment yet, or other members may still have to give up partitions.
   */
  override async hasTargetAssignment(attempt: number, signal: AbortSignal): Promise<boolean> {
    const { brokers, env, options } = this.core
    const body = { groupIds: [this.groupId], includeAuthorizedOperations: false }
    const result = await this.#coordinator.send(signal, async brokerId => {
      const { groups } = await brokers.request(brokerId, ConsumerGroupDescribe, body, { signal })
      const [group] = groups
      if (group === undefined) return 'UNKNOWN_SERVER_ERROR'
      return group.errorCode === 0 ? group : errorNameOf(group.errorCode)
    })
    if (this.input(nowMs => this.membership.onDescribeResponse(result, nowMs))) return true
    await env.clock.sleep(backoffMs(options.retry, attempt, env.random), signal)
    return false
  }

  protected perform(effect: ConsumerEffect): void {
    const { scope, metadata, env } = this.core
    switch (effect.kind) {
      case 'heartbeat':
        if (effect.request.memberEpoch === 0) this.rebalanceStarts(this.#hasJoined)
        scope.spawn('heartbeat', async signal => {
          const timeoutMs = Math.max(minRequestTimeoutMs, this.membership.sessionTimeoutMs / 3)
          const result = await this.#send(effect.request, Math.floor(timeoutMs), signal)
          this.#hasJoined ||= result.error === 'NONE'
          this.input(nowMs => this.membership.onHeartbeatResponse(effect.token, result, nowMs))
        })
        break
      case 'leave':
        scope.spawn('leave', signal => this.#leave(effect.request, signal))
        break
      case 'refreshMetadata':
        metadata.invalidate()
        break
      case 'instanceIdInUse': {
        const message = 'groupInstanceId is held by another member: waiting for its session to end'
        const { groupInstanceId } = this.#options
        env.log.warn(message, { groupId: this.groupId, groupInstanceId })
        break
      }
      default:
        this.performCommon(effect)
    }
  }

  protected errorOf({ error, during }: Failure): KafkaError {
    const isGeneric = error === 'UNKNOWN_SERVER_ERROR' || error === 'UNSUPPORTED_VERSION'
    const cause = isGeneric ? this.#coordinator.cause : undefined
    if (KafkaError.is(cause) && cause.code !== 'ERR_UNSUPPORTED_VERSION') return cause
    const code = codeOf(error)
    const why = this.#errorMessage ? ` (${this.#errorMessage})` : ''
    const advice = this.#adviceFor(error)
    const what = `membership in group ${this.groupId} failed (${during}): ${error}${why}`
    const message = advice === undefined ? what : `${what}: ${advice}`
    return new KafkaError(code, message, { fatal: true, retriable: false, cause })
  }

  #adviceFor(error: Failure['error']): string | undefined {
    const { groupInstanceId, groupRemoteAssignor } = this.#options
    switch (error) {
      case 'UNSUPPORTED_VERSION':
        return (
          "the cluster does not support groupProtocol 'consumer' (KIP-848); use 'classic', or " +
          'upgrade the cluster and enable its feature group.version'
        )
      case 'UNSUPPORTED_ASSIGNOR':
        return (
          'groupRemoteAssignor must be listed in the broker config group.consumer.assignors, ' +
          `got '${groupRemoteAssignor}'`
        )
      case 'UNRELEASED_INSTANCE_ID':
        return (
          `another consumer has used groupInstanceId '${groupInstanceId}' for the last ` +
          `${instanceIdWaitMs / 1_000} s; give each consumer a unique groupInstanceId`
        )
      case 'GROUP_ID_NOT_FOUND':
        return (
          "the group cannot be converted to groupProtocol 'consumer'; stop its other members, " +
          "or use groupProtocol 'classic'"
        )
      default:
        return undefined
    }
  }

  get #subscribedTopics() {
    const topics = [...(this.#topics ?? [])]
    return new Map(topics.map(topic => [topic, this.core.metadata.cached(topic)?.topicId]))
  }

  async #leave(request: Heartbeat, signal: AbortSignal): Promise<void> {
    const { env, options } = this.core
    for (;;) {
      const { error } = await this.#send(request, options.requestTimeoutMs, signal, leaveTimeoutMs)
      if (this.input(() => this.membership.onLeaveResponse(error))) return
      await env.clock.sleep(options.retry.initialMs, signal)
    }
  }

  async #send(
    { memberEpoch, isFull, topics, owned }: Heartbeat,
    timeoutMs: number,
    signal: AbortSignal,
    findTimeoutMs = timeoutMs,
  ): Promise<HeartbeatResult> {
    const { groupInstanceId, rackId, rebalanceTimeoutMs, groupRemoteAssignor } = this.#options
    const body = {
      groupId: this.groupId,
      memberId: this.membership.memberId,
      memberEpoch,
      instanceId: groupInstanceId ?? null,
      rackId: isFull ? (rackId ?? null) : null,
      rebalanceTimeoutMs: isFull ? rebalanceTimeoutMs : -1,
      subscribedTopicNames: topics,
      // The client matches topic patterns itself, so that a pattern means the same with the classic
      // and the KIP-848 group protocol.
      subscribedTopicRegex: null,
      serverAssignor: isFull ? (groupRemoteAssignor ?? null) : null,
      topicPartitions: owned,
    }
    const request = async (brokerId: number): Promise<HeartbeatResult> => {
      const sentAtMs = this.nowMs
      const { brokers } = this.core
      const options = { timeoutMs, signal }
      const response = await brokers.request(brokerId, ConsumerGroupHeartbeat, body, options)
      const error = errorNameOf(response.errorCode)
      this.#errorMessage = response.errorMessage
      if (error !== 'NONE') return { error }
      const assignment = response.assignment?.topicPartitions ?? null
      return { ...response, error, sentAtMs, assignment }
    }
    this.#errorMessage = null
    const result = await this.#coordinator.send(signal, request, findTimeoutMs)
    return typeof result === 'string' ? { error: result } : result
  }
}
