// The state of a member of a share group (KIP-932): builds the next heartbeat and applies its
// response. Several members can share a partition, so a member never has to revoke partitions or
// confirm an assignment. It also keeps fetching while it discovers its coordinator or rejoins.

import { Backoff, type BackoffOptions, type Random } from '@klamm/base'
import { actionFor, type GroupFailure } from '../../consumer/group/core/error-actions.ts'
import { firstAssignmentPollMs, minHeartbeatTimeoutMs } from './limits.ts'

export interface AssignedTopic {
  readonly topicId: string
  readonly partitions: readonly number[]
}

export interface ShareHeartbeat {
  readonly memberEpoch: number
  /**
   * Whether the heartbeat includes the subscription, which makes the coordinator resend the
   * assignment.
   */
  readonly isFull: boolean
  readonly timeoutMs: number
}

export interface ShareHeartbeatResult {
  readonly memberEpoch: number
  readonly heartbeatIntervalMs: number
  /** The member's new assignment, or null if the assignment is unchanged. */
  readonly assignment: readonly AssignedTopic[] | null
}

export type NextHeartbeat =
  { readonly kind: 'fail' } | { readonly kind: 'wait' | 'findCoordinator'; readonly waitMs: number }

export class ShareMembership {
  readonly #backoff: Backoff
  #memberEpoch = 0
  #isFull = true
  #intervalMs = 0
  #pollMs = firstAssignmentPollMs
  #assignment: readonly AssignedTopic[] = []

  constructor(retry: BackoffOptions, random: Random) {
    this.#backoff = new Backoff(retry, random)
  }

  /** Replaced whenever the coordinator sends an assignment. */
  get assignment(): readonly AssignedTopic[] {
    return this.#assignment
  }

  get heartbeat(): ShareHeartbeat {
    const timeoutMs = Math.max(minHeartbeatTimeoutMs, this.#intervalMs)
    return { memberEpoch: this.#memberEpoch, isFull: this.#isFull, timeoutMs }
  }

  /**
   * While the member waits for partitions, its heartbeat interval grows from a short initial value.
   * This method resets the interval to that value. It is called when a new assignment is likely,
   * such as after a subscribed topic was created or changed.
   */
  expectAssignment(): void {
    this.#pollMs = firstAssignmentPollMs
  }

  /** `topicCount` is the number of subscribed topics that exist. */
  onResponse(result: ShareHeartbeatResult, topicCount: number): NextHeartbeat {
    this.#backoff.succeeded()
    this.#isFull = false
    this.#memberEpoch = result.memberEpoch
    this.#intervalMs = Math.max(firstAssignmentPollMs, result.heartbeatIntervalMs)
    this.#assignment =
      result.assignment?.filter(each => each.partitions.length > 0) ?? this.#assignment
    if (this.#assignment.length >= Math.max(1, topicCount))
      return { kind: 'wait', waitMs: this.#intervalMs }
    // A subscribed topic has no assigned partitions yet. The coordinator may still be initializing
    // their share state. Send the next heartbeat early, to get the assignment as soon as it is
    // ready.
    const waitMs = Math.min(this.#pollMs, this.#intervalMs)
    this.#pollMs = waitMs * 1.5
    return { kind: 'wait', waitMs }
  }

  onFailure(error: GroupFailure): NextHeartbeat {
    // The coordinator may have processed the failed heartbeat, and the lost response may have held
    // a new assignment. Send a full heartbeat next, so that the coordinator resends the assignment.
    this.#isFull = true
    const action = actionFor(this.#memberEpoch === 0 ? 'consumerJoin' : 'consumerHeartbeat', error)
    if (action === 'fail') return { kind: 'fail' }
    if (action === 'resetGeneration') {
      this.#memberEpoch = 0
      this.expectAssignment()
    }
    return { kind: action === 'findCoordinator' ? action : 'wait', waitMs: this.#backoff.failed() }
  }
}
