// A member of a consumer group (KIP-848) that a test steps through its heartbeats.

import type {
  ConsumerHeartbeatReply,
  ConsumerHeartbeatRequest,
} from '../group/core/consumer/types.ts'
import type { TestShard } from './test-shard.ts'

type Fields = Partial<ConsumerHeartbeatRequest>

export class TestMember {
  readonly memberId: string
  shard: TestShard
  epoch = 0
  /** The assignment of the latest response that had one. */
  assignment: ConsumerHeartbeatReply['assignment'] = []
  readonly #fields: Fields

  /** `fields` are sent when joining. The group id and instance id are sent in every heartbeat. */
  constructor(shard: TestShard, memberId: string, fields: Fields = {}) {
    this.shard = shard
    this.memberId = memberId
    this.#fields = fields
  }

  /** The member's partitions, formatted as `t-0 t-1`. */
  get partitions(): string {
    return (this.assignment ?? [])
      .flatMap(({ topicId, partitions }) => partitions.map(index => `${topicId}-${index}`))
      .sort()
      .join(' ')
  }

  join(): ConsumerHeartbeatReply {
    const full = { rebalanceTimeoutMs: 30_000, topics: ['t'], owned: [], ...this.#fields }
    return this.send({ ...full, memberEpoch: 0 })
  }

  /** Sends a heartbeat that reports no change, apart from `fields`. */
  send(fields: Fields = {}): ConsumerHeartbeatReply {
    const { groupId = 'g', instanceId, runId } = this.#fields
    const identity = { groupId, instanceId, runId, memberId: this.memberId }
    const { reply } = this.shard.consumerHeartbeat({
      ...identity,
      memberEpoch: this.epoch,
      ...fields,
    })
    if (reply.error === 'NONE') this.epoch = reply.memberEpoch
    this.assignment = reply.assignment ?? this.assignment
    return reply
  }

  /** Reports that the member owns exactly its assignment. */
  confirm(): ConsumerHeartbeatReply {
    return this.send({ owned: this.assignment })
  }
}

/** Lets the members reconcile. Returns their partitions. */
export function settle(...members: readonly TestMember[]): string[] {
  for (let round = 0; round < 3; round++) for (const member of members) member.confirm()
  return members.map(({ partitions }) => partitions)
}

/** A stable group whose members have joined in this order. */
export function formGroup<Ids extends readonly string[]>(
  shard: TestShard,
  ...memberIds: Ids
): { [I in keyof Ids]: TestMember } {
  const members = memberIds.map(memberId => new TestMember(shard, memberId))
  for (const member of members) member.join()
  settle(...members)
  return members as { [I in keyof Ids]: TestMember }
}
