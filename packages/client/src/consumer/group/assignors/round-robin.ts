// The round-robin assignor: each partition of each topic goes to the next member that subscribes to
// the topic.

import {
  type Assignor,
  type AssignorInput,
  assignableTopics,
  type GroupAssignment,
  sortedMembers,
} from './assignor.ts'
import { partitionsOf, type TopicPartition } from './partitions.ts'

/** Equivalent to Java's RoundRobinAssignor. */
export const roundRobin: Assignor = { name: 'roundrobin', isCooperative: false, assign }

/**
 * The round-robin assignor under the name that KafkaJS uses for its only assignor, so that this
 * client can be in the same group as KafkaJS consumers.
 */
export const kafkaJsRoundRobin: Assignor = {
  name: 'RoundRobinAssigner',
  isCooperative: false,
  assign,
}

function assign(input: AssignorInput): GroupAssignment {
  const members = sortedMembers(input.members)
  const dealt = members.map((): TopicPartition[] => [])
  let next = 0
  for (const topic of assignableTopics(input)) {
    const count = input.partitionCounts.get(topic) ?? 0
    for (let partition = 0; partition < count; partition++) {
      // Terminates because every assignable topic has a subscriber.
      while (members[next]?.topics.includes(topic) !== true) next = (next + 1) % members.length
      dealt[next]?.push({ topic, partition })
      next = (next + 1) % members.length
    }
  }
  return new Map(members.map(({ memberId }, index) => [memberId, partitionsOf(dealt[index] ?? [])]))
}
