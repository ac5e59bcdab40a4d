// Tests groups with custom partition assigners, and groups with members on both KafkaJS and
// `@klamm/client/kafkajs`.

import type { Cluster } from '@klamm/cluster'
import theirs from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { testCluster } from '../test-cluster.ts'
import { type Library, maxWaitTimeInMs, programsOn, until } from './kafkajs-programs.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await testCluster()
})

afterAll(() => cluster?.close())

const { kafkaOf, same, fill } = programsOn(() => cluster)

/**
 * A custom assigner, written as KafkaJS's documentation describes. It assigns all partitions to the
 * member with the highest number in its `userData`, and looks up the partitions in `cluster`.
 */
function highestFirst(library: Library, number: number): theirs.PartitionAssigner {
  const { MemberMetadata, MemberAssignment } = library.AssignerProtocol
  return ({ cluster }) => ({
    name: 'HighestFirst',
    version: 1,
    async assign({ members, topics }) {
      const numbers = members.map(({ memberId, memberMetadata }) => {
        const { userData } = MemberMetadata.decode(memberMetadata) ?? {}
        return { memberId, number: Number(userData) }
      })
      const [winner] = numbers.sort((a, b) => b.number - a.number)
      const assignment = Object.fromEntries(
        topics.map(topic => {
          const partitions = cluster.findTopicPartitionMetadata(topic)
          return [topic, partitions.map(({ partitionId }) => partitionId).sort()]
        }),
      )
      return members.map(({ memberId }) => {
        const own = memberId === winner?.memberId ? assignment : {}
        const userData = Buffer.alloc(0)
        const encoded = MemberAssignment.encode({ version: 1, assignment: own, userData })
        return { memberId, memberAssignment: encoded }
      })
    },
    protocol({ topics }) {
      const userData = Buffer.from(`${number}`)
      const metadata = MemberMetadata.encode({ version: 1, topics, userData })
      return { name: 'HighestFirst', metadata }
    },
  })
}

test.each([
  ['its own', (library: Library) => library],
  ["KafkaJS's", () => theirs],
] as const)(
  'a custom assigner assigns partitions to members of %s library',
  async (name, other) => {
    const assigned = await same(`assigner-${name.length}`, 3, async (library, topic) => {
      const members = [library, other(library)].map((each, number) => {
        return kafkaOf(each).consumer({
          groupId: topic,
          maxWaitTimeInMs,
          heartbeatInterval: 100,
          partitionAssigners: [highestFirst(each, number), each.PartitionAssigners.roundRobin],
        })
      })
      const last: (theirs.ConsumerGroupJoinEvent['payload'] | undefined)[] = [undefined, undefined]
      for (const [index, consumer] of members.entries()) {
        consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
          last[index] = payload
        })
        await consumer.connect()
        await consumer.subscribe({ topic })
        await consumer.run({ eachMessage: async () => {} })
      }
      const partitionsOf = (index: number) => last[index]?.memberAssignment[topic]?.length ?? 0
      await until(() => partitionsOf(0) === 0 && partitionsOf(1) === 3, 'the higher number')
      const { groupProtocol } = last[1] ?? {}
      await Promise.all(members.map(each => each.disconnect()))
      return groupProtocol
    })
    expect(assigned).toBe('HighestFirst')
  },
)

test('members on both libraries share a group, whichever of them is the leader', async () => {
  const counts = await same('shared', 4, async (library, topic) => {
    const members = [library, theirs].map(each => {
      return kafkaOf(each).consumer({ groupId: topic, maxWaitTimeInMs, heartbeatInterval: 100 })
    })
    const seen: string[][] = [[], []]
    const partitions = [0, 0]
    for (const [index, consumer] of members.entries()) {
      consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
        partitions[index] = payload.memberAssignment[topic]?.length ?? 0
      })
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({
        eachMessage: async ({ message }) => {
          seen[index]?.push(`${message.value}`)
        },
      })
    }
    await until(() => partitions.every(count => count === 2), 'two partitions each')
    await fill(library, topic, 3)
    await until(() => seen.flat().length >= 3, 'three messages')
    await Promise.all(members.map(each => each.disconnect()))
    return seen.flat().sort()
  })
  expect(counts).toEqual(['v0', 'v1', 'v2'])
})
