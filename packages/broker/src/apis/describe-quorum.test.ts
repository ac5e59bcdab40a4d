// Tests DescribeQuorum with a fixed Raft status in which broker 1 is the leader.

import { type DescribeQuorumResponse, errorCodes } from '@klamm/protocol'
import type { Status } from '@klamm/raft'
import { expect, test } from 'vitest'
import { describeQuorum } from './describe-quorum.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { clusterOf, servicesOf } from './testing/cluster.ts'

const directoryId = 'ZGlyZWN0b3J5LW9mLTEtMA'
const id = (nodeId: number) => ({ nodeId, directoryId })

const status = {
  id: id(1),
  role: 'leader',
  term: 7,
  commitIndex: 40,
  lastIndex: 41,
  configuration: { voters: [id(1), id(2)] },
  followers: [
    { id: id(2), isVoter: true, matchIndex: 41, lastContactMs: 900 },
    { id: id(3), isVoter: false, matchIndex: 30, lastContactMs: undefined },
  ],
} as unknown as Status

function services(seen: Partial<Status> = {}) {
  const clock = { wallMs: () => 50_000, monotonicMs: () => 1_000 }
  return {
    ...servicesOf(clusterOf()),
    clock,
    quorumStatus: () => ({ ...status, ...seen }),
  } as never
}

type Replicas = DescribeQuorumResponse['topics'][number]['partitions'][number]['observers']

const topics = [
  { topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }, { partitionIndex: 1 }] },
  { topicName: 'other', partitions: [{ partitionIndex: 0 }] },
]

for (const apiVersion of versionsOf(describeQuorum)) {
  test(`version ${apiVersion} returns voters, observers and their log end offsets`, async () => {
    const response = await ask(describeQuorum, services(), { apiVersion }, { topics })
    const [found, second] = response.topics[0]?.partitions ?? []
    expect(found).toMatchObject({ leaderId: 1, leaderEpoch: 7, highWatermark: 41 })
    const ends = (replicas: Replicas = []) =>
      replicas.map(({ replicaId, logEndOffset }) => [replicaId, logEndOffset])
    expect(ends(found?.currentVoters)).toEqual([
      [1, 42],
      [2, 42],
    ])
    expect(ends(found?.observers)).toEqual([[3, 31]])
    expect(found?.currentVoters[1]?.lastFetchTimestamp).toBe(apiVersion >= 1 ? 49_900 : -1)
    expect(second?.errorCode).toBe(errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
    expect(response.topics[1]?.partitions[0]?.errorCode).toBe(second?.errorCode)
  })
}

test('returns NOT_CONTROLLER if the broker is no longer the quorum leader', async () => {
  const response = await ask(
    describeQuorum,
    services({ role: 'follower' }),
    { apiVersion: 2 },
    { topics },
  )
  expect(response.errorCode).toBe(errorCodes.NOT_CONTROLLER)
})
