// Tests how the group leader decodes the members' subscriptions and assigns partitions to them.

import { decodeAssignment, encodeSubscription } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from '../../../core.ts'
import { FakeCluster } from '../../../testing/fake-cluster.ts'
import { roundRobin } from '../assignors/round-robin.ts'
import { assignGroup } from './leader.ts'

const nothing = { userData: null, ownedPartitions: [], generationId: -1, rackId: null }

test('assigns partitions to a member whose subscription has a wrong version number', async () => {
  await using cluster = new FakeCluster({ topics: { t: 4 } })
  await using core = openCore(cluster.options())
  const member = (memberId: string, metadata: Uint8Array) => {
    return { memberId, groupInstanceId: undefined, metadata }
  }
  // KafkaJS writes the version of a custom assigner in front of the version 0 layout.
  const first = encodeSubscription({ topics: ['t'], ...nothing }, 0)
  const mislabelled = first.slice()
  mislabelled[1] = 1
  const members = [member('a', first), member('b', mislabelled), member('c', Uint8Array.of(9))]
  const { signal } = new AbortController()
  const { assignments } = await cluster.settle(assignGroup(core, roundRobin, members, signal))
  const assigned = assignments.map(({ memberId, assignment }) => {
    return [memberId, decodeAssignment(assignment).assignedPartitions[0]?.partitions]
  })
  expect(assigned).toEqual([
    ['a', [0, 2]],
    ['b', [1, 3]],
    ['c', undefined],
  ])
})
