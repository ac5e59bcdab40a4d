// Tests the admin requests that move replicas and leadership, against a single controller:
// AlterPartitionReassignments, ListPartitionReassignments, ElectLeaders and UnregisterBroker.

import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { TestCluster } from '../metadata/testing/test-cluster.ts'
import { alterPartitionReassignments } from './alter-partition-reassignments.ts'
import { electLeaders } from './elect-leaders.ts'
import { listPartitionReassignments } from './list-partition-reassignments.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { clusterOf, servicesOf } from './testing/cluster.ts'
import { unregisterBroker } from './unregister-broker.ts'

/** Creates topic `a` with two partitions, whose replicas are [1, 2] and [2, 1]. */
function withTopic(): TestCluster {
  const cluster = clusterOf()
  const assignments = [
    { partitionIndex: 0, brokerIds: [1, 2] },
    { partitionIndex: 1, brokerIds: [2, 1] },
  ]
  cluster.createTopic('a', { assignments })
  return cluster
}

const moveTo = (replicas: readonly number[] | null, partitionIndex = 0) => ({
  topics: [{ name: 'a', partitions: [{ partitionIndex, replicas }] }],
})

for (const apiVersion of versionsOf(alterPartitionReassignments)) {
  test(`version ${apiVersion} starts a reassignment, which is listed until cancelled`, async () => {
    const services = servicesOf(withTopic())
    const alter = async (request: ReturnType<typeof moveTo>) => {
      const answer = await ask(alterPartitionReassignments, services, { apiVersion }, request)
      return answer.responses[0]?.partitions[0]?.errorCode
    }
    const list = async (topics: { name: string; partitionIndexes: number[] }[] | null) => {
      const options = { apiVersion: 0 }
      return (await ask(listPartitionReassignments, services, options, { topics })).topics
    }
    expect(await alter(moveTo([3, 1]))).toBe(errorCodes.NONE)
    const move = { partitionIndex: 0, addingReplicas: [3], removingReplicas: [2] }
    expect(await list(null)).toMatchObject([{ name: 'a', partitions: [move] }])
    expect(await list([{ name: 'a', partitionIndexes: [1] }])).toEqual([])
    expect(await list([{ name: 'b', partitionIndexes: [0] }])).toEqual([])
    expect(await alter(moveTo(null))).toBe(errorCodes.NONE)
    expect(await list(null)).toEqual([])
    expect(await alter(moveTo(null))).toBe(errorCodes.NO_REASSIGNMENT_IN_PROGRESS)
    expect(await alter(moveTo([1], 7))).toBe(errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
  })
}

test('rejects a replication factor change if the request does not allow it', async () => {
  const services = servicesOf(withTopic())
  const request = { ...moveTo([1, 2, 3]), allowReplicationFactorChange: false }
  const fixed = await ask(alterPartitionReassignments, services, { apiVersion: 1 }, request)
  expect(fixed.responses[0]?.partitions[0]).toMatchObject({
    errorCode: errorCodes.INVALID_REPLICATION_FACTOR,
    errorMessage:
      'The replication factor would change from 2 to 3, which the request does not allow.',
  })
  const free = await ask(alterPartitionReassignments, services, { apiVersion: 0 }, request)
  expect(free.responses[0]?.partitions[0]?.errorCode).toBe(errorCodes.NONE)
})

for (const apiVersion of versionsOf(electLeaders)) {
  test(`version ${apiVersion} moves leadership back to the preferred leader`, async () => {
    const cluster = withTopic()
    const services = servicesOf(cluster)
    cluster.kill([1])
    cluster.start([1], 'zone-a')
    const elect = async (topicPartitions: { topic: string; partitions: number[] }[] | null) => {
      const answer = await ask(electLeaders, services, { apiVersion }, { topicPartitions })
      return answer.replicaElectionResults
    }
    const result = (partitionId: number, errorCode: number) => ({ partitionId, errorCode })
    // Broker 1 has not rejoined the ISR yet.
    expect(await elect([{ topic: 'a', partitions: [0, 1] }])).toMatchObject([
      {
        topic: 'a',
        partitionResult: [
          result(0, errorCodes.PREFERRED_LEADER_NOT_AVAILABLE),
          result(1, errorCodes.ELECTION_NOT_NEEDED),
        ],
      },
    ])
    cluster.proposeIsr('a', [2, 1])
    expect(await elect(null)).toMatchObject([
      { topic: 'a', partitionResult: [result(0, errorCodes.NONE)] },
    ])
    expect(cluster.partition('a').leader).toBe(1)
  })
}

test('rejects an unknown election type', async () => {
  const request = { electionType: 7, topicPartitions: null }
  const answer = await ask(electLeaders, servicesOf(withTopic()), { apiVersion: 2 }, request)
  expect(answer.errorCode).toBe(errorCodes.INVALID_REQUEST)
})

test('UnregisterBroker removes a broker’s registration and its leadership', async () => {
  const cluster = withTopic()
  const unregister = async () => {
    const options = { apiVersion: 0 }
    const answer = await ask(unregisterBroker, servicesOf(cluster), options, { brokerId: 1 })
    return answer.errorCode
  }
  expect(await unregister()).toBe(errorCodes.NONE)
  expect(cluster.partition('a')).toMatchObject({ leader: 2, isr: [2] })
  expect(await unregister()).toBe(errorCodes.BROKER_ID_NOT_REGISTERED)
})
