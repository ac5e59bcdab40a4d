// Sends the requests of a classic group's member to the coordinator. Each method returns a response
// or a `GroupError` that `ClassicMembership` can handle.

import {
  type ApiSchema,
  DescribeGroups,
  errorNameOf,
  Heartbeat,
  JoinGroup,
  type JoinGroupRequest,
  type JoinGroupResponse,
  LeaveGroup,
  type ResponseOf,
  SyncGroup,
} from '@klamm/protocol'
import type { ClientCore } from '../../../core.ts'
import { KafkaError } from '../../../errors.ts'
import { silentMs } from '../../../limits.ts'
import type { RequestBody } from '../../../network/brokers.ts'
import type { ResolvedConsumerOptions } from '../../consumer-options.ts'
import { listOf, type Partitions, partitionsOf } from '../assignors/partitions.ts'
import { CoordinatorClient, leaveTimeoutMs } from '../coordinator-client.ts'
import type { MemberIdentity } from '../core/effects.ts'
import type { GroupError } from '../core/error-actions.ts'
import type { JoinResult, MemberAssignment } from './core/effects.ts'
import { noAssignment, type OwnAssignment, readAssignment } from './leader.ts'

/**
 * JoinGroup and SyncGroup requests time out after the rebalance timeout plus this margin, in ms.
 */
const graceMs = 5_000

/**
 * The time at which a request was sent. The coordinator restarts the member's session timer only
 * after it receives the request, so it is safe to count the session timeout from this time.
 */
interface Sent {
  readonly sentAtMs: number
}

type MemberOptions = Pick<
  ResolvedConsumerOptions<unknown, unknown>,
  'groupInstanceId' | 'sessionTimeoutMs' | 'rebalanceTimeoutMs' | 'heartbeatIntervalMs'
>

export class ClassicRequests {
  readonly #core: ClientCore
  readonly #groupId: string
  readonly #options: MemberOptions
  readonly #coordinator: CoordinatorClient

  constructor(core: ClientCore, groupId: string, options: MemberOptions) {
    this.#core = core
    this.#groupId = groupId
    this.#options = options
    this.#coordinator = new CoordinatorClient(core, groupId)
  }

  /**
   * The last non-retriable error that arose in the client rather than at a broker. Requests return
   * only a generic error code for such an error. If that code ends the consumer's group membership,
   * this error explains what really happened.
   */
  get cause(): unknown {
    return this.#coordinator.cause
  }

  /**
   * Sends JoinGroup. `protocols` is called just before the request is sent. The response arrives
   * once all members have joined.
   */
  async join(
    memberId: string,
    reason: string,
    protocols: () => JoinGroupRequest['protocols'],
    signal: AbortSignal,
  ): Promise<JoinResult & Sent> {
    const { groupInstanceId, sessionTimeoutMs, rebalanceTimeoutMs } = this.#options
    let sentAtMs = this.#nowMs
    const result = await this.#coordinator.send(signal, async brokerId => {
      sentAtMs = this.#nowMs
      const body = {
        groupId: this.#groupId,
        sessionTimeoutMs,
        rebalanceTimeoutMs,
        memberId,
        groupInstanceId: groupInstanceId ?? null,
        protocolType: 'consumer',
        protocols: protocols(),
        reason,
      }
      const bodyFor = (version: number) => {
        if (groupInstanceId !== undefined && version < 5) throw tooOldForStaticMembers()
        return body
      }
      return joinResult(await this.#sendBlocking(brokerId, JoinGroup, bodyFor, signal))
    })
    return { ...(typeof result === 'string' ? { ...noResponse, error: result } : result), sentAtMs }
  }

  /** Sends SyncGroup. The response arrives once the leader has sent the assignment. */
  async sync(
    identity: MemberIdentity,
    protocolName: string,
    assignments: readonly MemberAssignment[],
    signal: AbortSignal,
  ): Promise<{ readonly error: GroupError } & OwnAssignment & Sent> {
    let sentAtMs = this.#nowMs
    let assignment = noAssignment
    const error = await this.#coordinator.send(signal, async brokerId => {
      sentAtMs = this.#nowMs
      const protocol = { protocolType: 'consumer', protocolName, assignments }
      const body = { ...this.#member(identity), ...protocol }
      const response = await this.#sendBlocking(brokerId, SyncGroup, body, signal)
      const code = errorNameOf(response.errorCode)
      if (code === 'NONE') assignment = readAssignment(response.assignment)
      return code
    })
    return { error, ...assignment, sentAtMs }
  }

  async heartbeat(identity: MemberIdentity, signal: AbortSignal): Promise<GroupError> {
    const { sessionTimeoutMs, heartbeatIntervalMs } = this.#options
    const timeoutMs = Math.max(heartbeatIntervalMs, Math.floor(sessionTimeoutMs / 3))
    const request = async (brokerId: number): Promise<GroupError> => {
      const options = { timeoutMs, signal }
      const body = this.#member(identity)
      const response = await this.#core.brokers.request(brokerId, Heartbeat, body, options)
      return errorNameOf(response.errorCode)
    }
    return this.#coordinator.send(signal, request, timeoutMs)
  }

  async leave(memberId: string, signal: AbortSignal): Promise<GroupError> {
    const reason = 'the consumer is being closed'
    const request = async (brokerId: number): Promise<GroupError> => {
      const members = [{ memberId, groupInstanceId: null, reason }]
      const body = { groupId: this.#groupId, memberId, members }
      const response = await this.#core.brokers.request(brokerId, LeaveGroup, body, { signal })
      return errorNameOf(response.errorCode || (response.members[0]?.errorCode ?? 0))
    }
    return this.#coordinator.send(signal, request, leaveTimeoutMs)
  }

  /** Returns the partitions assigned across all members; undefined if DescribeGroups fails. */
  async assigned(signal: AbortSignal): Promise<Partitions | undefined> {
    const result = await this.#coordinator.send(signal, async brokerId => {
      const body = { groups: [this.#groupId], includeAuthorizedOperations: false }
      const { groups } = await this.#core.brokers.request(brokerId, DescribeGroups, body, {
        signal,
      })
      const [group] = groups
      if (group === undefined || group.errorCode !== 0) return undefined
      const parts = group.members.map(member => readAssignment(member.memberAssignment).partitions)
      return partitionsOf(parts.flatMap(listOf))
    })
    return typeof result === 'string' ? undefined : result
  }

  get #nowMs(): number {
    return this.#core.env.clock.monotonicMs()
  }

  /**
   * Sends JoinGroup or SyncGroup, which can take a long time. They use a separate connection so
   * that they do not block other requests. A frozen coordinator looks like a long rebalance, so the
   * member checks meanwhile whether the metadata still lists it.
   */
  #sendBlocking<S extends ApiSchema>(
    brokerId: number,
    schema: S,
    body: RequestBody<S>,
    signal: AbortSignal,
  ): Promise<ResponseOf<S>> {
    const { brokers, metadata, env } = this.#core
    const timeoutMs = this.#options.rebalanceTimeoutMs + graceMs
    const { promise, resolve, reject } = Promise.withResolvers<ResponseOf<S>>()
    let isOver = false
    const check = async (): Promise<void> => {
      // A refresh that fails is repeated by the next check.
      let cause = new KafkaError('REBALANCE_IN_PROGRESS', 'the rebalance waits for a member')
      await metadata.refresh(signal).catch(error => (cause = error))
      if (isOver) return
      this.#coordinator.problem.failed(cause)
      const message = `the coordinator, broker ${brokerId}, is no longer in the cluster metadata`
      if (brokers.known.has(brokerId)) timer = env.clock.setTimer(silentMs, () => void check())
      else reject(new KafkaError('ERR_CONNECTION', message, { brokerId }))
    }
    let timer = env.clock.setTimer(silentMs, () => void check())
    void brokers
      .request(brokerId, schema, body, { lane: 'coordinator', timeoutMs, signal })
      .then(resolve, reject)
      .finally(() => {
        isOver = true
        timer.cancel()
      })
    return promise
  }

  #member(identity: MemberIdentity) {
    const groupInstanceId = this.#options.groupInstanceId ?? null
    return { groupId: this.#groupId, ...identity, groupInstanceId }
  }
}

const noResponse: JoinResult = {
  error: 'LOST',
  memberId: '',
  generationId: -1,
  leader: '',
  protocolName: '',
  skipAssignment: false,
  members: [],
}

function joinResult(response: JoinGroupResponse): JoinResult {
  return {
    error: errorNameOf(response.errorCode),
    memberId: response.memberId,
    generationId: response.generationId,
    leader: response.leader,
    protocolName: response.protocolName ?? '',
    skipAssignment: response.skipAssignment,
    members: response.members.map(({ memberId, groupInstanceId, metadata }) => {
      return { memberId, groupInstanceId: groupInstanceId ?? undefined, metadata }
    }),
  }
}

function tooOldForStaticMembers(): KafkaError {
  return new KafkaError(
    'ERR_UNSUPPORTED_VERSION',
    'the broker does not support static membership (KIP-345)',
  )
}
