// A KIP-848 group of one member on the fake cluster. The test sets the member's target assignment;
// as in Kafka, the epoch rises only when the member no longer lists revoked partitions.

import {
  ConsumerGroupDescribe,
  ConsumerGroupHeartbeat,
  type ConsumerGroupHeartbeatRequest,
  type ConsumerGroupHeartbeatResponse,
  type ErrorName,
  errorCodes,
} from '@klamm/protocol'
import type { FakeCluster } from '../../testing/fake-cluster.ts'
import { responseWith } from '../../testing/response-with.ts'

type Partitions = readonly { readonly topicId: string; readonly partitions: readonly number[] }[]

export class FakeConsumerGroup {
  memberId: string | undefined
  memberEpoch = 0
  /** The owned partitions that the member last reported in a heartbeat. */
  owned: Partitions = []
  /** Whether the target is kept from the member, as if other members still had to revoke it. */
  isWithheld = false
  readonly #cluster: FakeCluster
  #target: Partitions = []
  #groupEpoch = 1

  constructor(cluster: FakeCluster) {
    this.#cluster = cluster
    cluster.on(ConsumerGroupHeartbeat, request => this.#heartbeat(request))
    cluster.on(ConsumerGroupDescribe, ({ groupIds: [groupId] }) => {
      const topicPartitions = this.#target.map(each => ({ ...each, topicName: '' }))
      const members = [{ memberId: this.memberId, targetAssignment: { topicPartitions } }]
      const epochs = { groupEpoch: this.#groupEpoch, assignmentEpoch: this.#groupEpoch }
      return responseWith(ConsumerGroupDescribe, { groups: [{ groupId, members, ...epochs }] })
    })
  }

  assign(partitionsByTopic: Readonly<Record<string, readonly number[]>>): void {
    this.#groupEpoch += 1
    this.#target = Object.entries(partitionsByTopic).map(([topic, partitions]) => {
      return { topicId: this.#cluster.topicId(topic), partitions }
    })
  }

  #heartbeat(request: ConsumerGroupHeartbeatRequest): ConsumerGroupHeartbeatResponse {
    const { memberId, memberEpoch } = request
    if (memberEpoch <= 0) this.memberId = memberEpoch === 0 ? memberId : undefined
    else if (memberId !== this.memberId) return heartbeatError('UNKNOWN_MEMBER_ID')
    this.owned = request.topicPartitions ?? this.owned
    const hasRevoked = this.owned.every(({ topicId, partitions }) => {
      const kept = this.#target.find(each => each.topicId === topicId)?.partitions ?? []
      return partitions.every(partition => kept.includes(partition))
    })
    if (hasRevoked) this.memberEpoch = this.#groupEpoch
    return {
      ...heartbeatError('NONE'),
      memberId,
      memberEpoch: this.memberEpoch,
      heartbeatIntervalMs: 5_000,
      assignment: { topicPartitions: this.isWithheld ? [] : this.#target },
    }
  }
}

export function heartbeatError(
  error: ErrorName,
  errorMessage: string | null = null,
): ConsumerGroupHeartbeatResponse {
  return responseWith(ConsumerGroupHeartbeat, { errorCode: errorCodes[error], errorMessage })
}
