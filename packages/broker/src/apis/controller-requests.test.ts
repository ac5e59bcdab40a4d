// Tests broker-to-controller requests: registration, heartbeats, ISR changes and producer ids.

import { oneUuid } from '@klamm/base'
import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import { allocateProducerIds } from './allocate-producer-ids.ts'
import { alterPartition } from './alter-partition.ts'
import { assignReplicasToDirs } from './assign-replicas-to-dirs.ts'
import { brokerHeartbeat } from './broker-heartbeat.ts'
import { brokerRegistration } from './broker-registration.ts'
import { handlers } from './index.ts'
import { ask, versionsOf } from './testing/ask.ts'
import { clusterOf, servicesOf } from './testing/cluster.ts'

for (const apiVersion of versionsOf(brokerRegistration)) {
  test(`version ${apiVersion} of BrokerRegistration grants an epoch`, async () => {
    const cluster = clusterOf()
    const request = {
      brokerId: 4,
      clusterId: 'test',
      incarnationId: 'AQAAAAAAAAAAAAAAAAAAAQ',
      listeners: [{ name: 'PLAINTEXT', host: 'h', port: 9094, securityProtocol: 0 }],
      features: [{ name: 'group.version', minSupportedVersion: 0, maxSupportedVersion: 1 }],
      rack: 'zone-b',
      logDirs: ['AgAAAAAAAAAAAAAAAAAAAQ'],
    }
    const epoch = cluster.nextOffset
    const services = servicesOf(cluster)
    const response = await ask(brokerRegistration, services, { apiVersion }, request)
    expect(response).toMatchObject({ errorCode: errorCodes.NONE, brokerEpoch: epoch })
    expect(cluster.image.cluster.broker(4)).toMatchObject({
      epoch,
      zone: 'zone-b',
      fenced: true,
      endpoints: [{ listener: 'PLAINTEXT', host: 'h', port: 9094, securityProtocol: 0 }],
      features: [{ name: 'group.version', minLevel: 0, maxLevel: 1 }],
      logDirs: apiVersion >= 2 ? ['AgAAAAAAAAAAAAAAAAAAAQ'] : [],
    })
    const stranger = { ...request, clusterId: 'other' }
    expect(await ask(brokerRegistration, services, { apiVersion }, stranger)).toMatchObject({
      errorCode: errorCodes.INCONSISTENT_CLUSTER_ID,
      brokerEpoch: -1,
    })
  })
}

test('the controller logs the address of a broker whose release is too old', async () => {
  const cluster = clusterOf()
  cluster.useAllFeatures()
  const services = servicesOf(cluster)
  const logged: unknown[] = []
  const log = { ...services.log, warn: (_: string, fields: unknown) => void logged.push(fields) }
  const listeners = [{ name: 'PLAINTEXT', host: 'old', port: 9094, securityProtocol: 0 }]
  const request = { brokerId: 4, clusterId: 'test', listeners }
  await ask(brokerRegistration, { ...services, log }, { apiVersion: 4 }, request)
  const reason = expect.stringContaining('which the broker does not support')
  expect(logged).toEqual([{ brokerId: 4, addresses: ['old:9094'], reason }])
})

for (const apiVersion of versionsOf(brokerHeartbeat)) {
  test(`version ${apiVersion} of BrokerHeartbeat fences, unfences and allows shutdown`, async () => {
    const cluster = clusterOf()
    const beat = (wants: object, brokerEpoch = cluster.brokerEpoch(3)) => {
      const request = {
        brokerId: 3,
        brokerEpoch,
        currentMetadataOffset: cluster.nextOffset - 1,
        ...wants,
      }
      return ask(brokerHeartbeat, servicesOf(cluster), { apiVersion }, request)
    }
    expect(await beat({ wantFence: true })).toMatchObject({ isFenced: true, isCaughtUp: true })
    expect(await beat({})).toMatchObject({ isFenced: false, shouldShutDown: false })
    expect(await beat({ wantShutDown: true })).toMatchObject({ shouldShutDown: true })
    expect(await beat({}, 77)).toMatchObject({ errorCode: errorCodes.STALE_BROKER_EPOCH })
  })
}

for (const apiVersion of versionsOf(alterPartition)) {
  test(`version ${apiVersion} of AlterPartition changes the ISR and returns the state`, async () => {
    const cluster = clusterOf()
    const { topicId } = cluster.createPartition('t', [1, 2, 3])
    const propose = (partitionEpoch: number, ...ids: number[]) => ({
      brokerId: 1,
      brokerEpoch: cluster.brokerEpoch(1),
      topics: [
        {
          topicId,
          partitions: [
            {
              partitionIndex: 0,
              leaderEpoch: 0,
              newIsr: ids,
              newIsrWithEpochs: ids.map(id => ({
                brokerId: id,
                brokerEpoch: cluster.brokerEpoch(id),
              })),
              leaderRecoveryState: 0,
              partitionEpoch,
            },
          ],
        },
      ],
    })
    const services = servicesOf(cluster)
    const shrunk = await ask(alterPartition, services, { apiVersion }, propose(0, 1, 2))
    expect(shrunk.topics[0]?.partitions).toEqual([
      {
        partitionIndex: 0,
        errorCode: errorCodes.NONE,
        leaderId: 1,
        leaderEpoch: 0,
        isr: [1, 2],
        leaderRecoveryState: 0,
        partitionEpoch: 1,
      },
    ])
    // Versions before 3 carry no broker epochs, so they cannot add a replica to the ISR.
    const grown = await ask(alterPartition, services, { apiVersion }, propose(1, 1, 2, 3))
    expect(grown.topics[0]?.partitions[0]?.errorCode).toBe(
      errorCodes[apiVersion >= 3 ? 'NONE' : 'INELIGIBLE_REPLICA'],
    )
    const stale = { ...propose(2, 1), brokerEpoch: 77 }
    const refused = await ask(alterPartition, services, { apiVersion }, stale)
    expect(refused).toMatchObject({ errorCode: errorCodes.STALE_BROKER_EPOCH, topics: [] })
  })
}

test('AlterPartition rejects a change of the leader’s state from recovered to recovering', async () => {
  const cluster = clusterOf()
  const { topicId } = cluster.createPartition('t', [1])
  const partition = {
    partitionIndex: 0,
    leaderEpoch: 0,
    newIsr: [],
    newIsrWithEpochs: [{ brokerId: 1, brokerEpoch: cluster.brokerEpoch(1) }],
    leaderRecoveryState: 1,
    partitionEpoch: 0,
  }
  const request = {
    brokerId: 1,
    brokerEpoch: cluster.brokerEpoch(1),
    topics: [{ topicId, partitions: [partition] }],
  }
  const response = await ask(alterPartition, servicesOf(cluster), { apiVersion: 3 }, request)
  expect(response.topics[0]?.partitions[0]?.errorCode).toBe(errorCodes.INVALID_REQUEST)
})

test('AssignReplicasToDirs accepts only reports of lost replicas', async () => {
  const cluster = clusterOf()
  const { topicId } = cluster.createPartition('t', [1, 2, 3])
  const place = (id: string, partitionIndex: number) => ({
    id,
    topics: [{ topicId, partitions: [{ partitionIndex }] }],
  })
  const assign = (brokerEpoch: number, ...directories: ReturnType<typeof place>[]) =>
    ask(
      assignReplicasToDirs,
      servicesOf(cluster),
      { apiVersion: 0 },
      { brokerId: 1, brokerEpoch, directories },
    )
  const own = place('AgAAAAAAAAAAAAAAAAAAAQ', 0)
  const epoch = cluster.brokerEpoch(1)
  const answer = await assign(epoch, own, place(oneUuid, 0), place(oneUuid, 7))
  const codes = answer.directories.map(({ topics }) =>
    topics.flatMap(({ partitions }) => partitions.map(({ errorCode }) => errorCode)),
  )
  const { NONE, UNKNOWN_TOPIC_OR_PARTITION, INVALID_REQUEST, STALE_BROKER_EPOCH } = errorCodes
  expect(codes).toEqual([[NONE, UNKNOWN_TOPIC_OR_PARTITION], [INVALID_REQUEST]])
  expect(cluster.partition('t')).toMatchObject({ leader: 2, isr: [2, 3] })
  const stale = await assign(77, place(oneUuid, 0))
  expect(stale).toMatchObject({ errorCode: STALE_BROKER_EPOCH, directories: [] })
})

test('AllocateProducerIds allocates consecutive blocks of ids', async () => {
  const cluster = clusterOf()
  const next = (brokerEpoch = cluster.brokerEpoch(1)) =>
    ask(allocateProducerIds, servicesOf(cluster), { apiVersion: 0 }, { brokerId: 1, brokerEpoch })
  expect(await next()).toMatchObject({ producerIdStart: 0, producerIdLen: 1000 })
  expect(await next()).toMatchObject({ producerIdStart: 1000, producerIdLen: 1000 })
  expect(await next(77)).toMatchObject({ errorCode: errorCodes.STALE_BROKER_EPOCH })
})

test('requests whose retry would see their own effect are marked as not idempotent', () => {
  const names = handlers
    .filter(({ isIdempotent }) => !isIdempotent)
    .map(({ schema }) => schema.name)
  expect(names).toEqual([
    'CreateTopics',
    'DeleteTopics',
    'DeleteAcls',
    'CreatePartitions',
    'AlterUserScramCredentials',
    'UnregisterBroker',
    'AddRaftVoter',
    'RemoveRaftVoter',
  ])
})
