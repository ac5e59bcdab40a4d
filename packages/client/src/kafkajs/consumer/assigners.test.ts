import { expect, test } from 'vitest'
import { AssignerProtocol } from './assigner-protocol.ts'
import { PartitionAssigners } from './assigners.ts'

test('an application can call the round-robin assigner itself', async () => {
  const cluster = { findTopicPartitionMetadata: () => new Array(3).fill({}) }
  const assigner = PartitionAssigners.roundRobin({ cluster })
  const { metadata: memberMetadata } = assigner.protocol({ topics: ['orders'] })
  const members = ['a', 'b'].map(memberId => ({ memberId, memberMetadata }))
  const assigned = await assigner.assign({ members, topics: ['orders'] })
  expect(
    assigned.map(({ memberId, memberAssignment }) => [
      memberId,
      AssignerProtocol.MemberAssignment.decode(memberAssignment)?.assignment,
    ]),
  ).toEqual([
    ['a', { orders: [0, 2] }],
    ['b', { orders: [1] }],
  ])
})
