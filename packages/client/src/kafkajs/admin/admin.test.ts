// Tests the requests and results of the KafkaJS-compatible admin client against the fake cluster:
// ACLs, reassignments and record deletion.

import {
  AlterPartitionReassignments,
  CreateAcls,
  DeleteAcls,
  DeleteRecords,
  DescribeAcls,
  errorCodes,
  ListPartitionReassignments,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { FakeCluster } from '../../testing/fake-cluster.ts'
import * as library from '../index.ts'

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, ResourcePatternTypes } = library

async function connected(cluster: FakeCluster): Promise<library.Admin> {
  const { env, bootstrap: brokers } = cluster
  const admin = new library.Kafka({ brokers, env, logLevel: library.logLevel.NOTHING }).admin()
  await cluster.settle(admin.connect())
  return admin
}

async function failure(cluster: FakeCluster, call: Promise<unknown>): Promise<unknown> {
  const outcome = call.then(
    () => 'nothing',
    (error: unknown) => error,
  )
  return cluster.settle(outcome)
}

const rule = {
  principal: 'User:alice',
  host: '*',
  operation: AclOperationTypes.READ,
  permissionType: AclPermissionTypes.ALLOW,
}
const resource = { resourceType: AclResourceTypes.TOPIC, resourceName: 't' }
const resourcePatternType = ResourcePatternTypes.LITERAL
const refused = errorCodes.SECURITY_DISABLED

test('createAcls() creates ACLs, and rejects with the first broker error', async () => {
  await using cluster = new FakeCluster()
  const admin = await connected(cluster)
  cluster.once(CreateAcls, {
    throttleTimeMs: 0,
    results: [{ errorCode: 0, errorMessage: null }],
  })
  const acl = [{ ...resource, resourcePatternType, ...rule }]
  expect(await cluster.settle(admin.createAcls({ acl }))).toBe(true)
  expect(cluster.requests(CreateAcls)[0]?.request.creations).toEqual(acl)
  const results = [{ errorCode: refused, errorMessage: 'there is no authorizer' }]
  cluster.once(CreateAcls, { throttleTimeMs: 0, results })
  expect(await failure(cluster, admin.createAcls({ acl }))).toMatchObject({
    name: 'KafkaJSProtocolError',
    type: 'SECURITY_DISABLED',
    code: refused,
    message: expect.stringContaining('there is no authorizer'),
  })
  await cluster.settle(admin.disconnect())
})

test('describes and deletes ACLs by filter, where an omitted field matches anything', async () => {
  await using cluster = new FakeCluster()
  const admin = await connected(cluster)
  const stored = { ...resource, patternType: resourcePatternType }
  cluster.on(DescribeAcls, () => {
    const resources = [{ ...stored, acls: [rule] }]
    return { throttleTimeMs: 0, errorCode: 0, errorMessage: null, resources }
  })
  cluster.on(DeleteAcls, () => {
    const matchingAcls = [{ errorCode: 0, errorMessage: null, ...stored, ...rule }]
    const filterResults = [{ errorCode: 0, errorMessage: null, matchingAcls }]
    return { throttleTimeMs: 0, filterResults }
  })
  const filter = {
    resourceType: AclResourceTypes.TOPIC,
    resourcePatternType: ResourcePatternTypes.MATCH,
    operation: AclOperationTypes.ANY,
    permissionType: AclPermissionTypes.ANY,
  }
  const { resources } = await cluster.settle(admin.describeAcls(filter))
  expect(resources).toEqual([{ ...resource, resourcePatternType, acls: [rule] }])
  expect(cluster.requests(DescribeAcls)[0]?.request).toMatchObject({
    resourceNameFilter: null,
    patternTypeFilter: 2,
    principalFilter: null,
  })
  const deleted = await cluster.settle(admin.deleteAcls({ filters: [filter] }))
  expect(deleted.filterResponses).toEqual([
    { errorCode: 0, matchingAcls: [{ errorCode: 0, ...resource, resourcePatternType, ...rule }] },
  ])
  await cluster.settle(admin.disconnect())
})

test('starts and lists reassignments, and reports failures in an aggregate error', async () => {
  await using cluster = new FakeCluster({ topics: { t: 2 } })
  const admin = await connected(cluster)
  const answer = (second: number) => ({
    throttleTimeMs: 0,
    allowReplicationFactorChange: true,
    errorCode: 0,
    errorMessage: null,
    responses: [
      {
        name: 't',
        partitions: [0, second].map((errorCode, partitionIndex) => {
          return { partitionIndex, errorCode, errorMessage: null }
        }),
      },
    ],
  })
  const partitionAssignment = [0, 1].map(partition => ({ partition, replicas: [1, 2] }))
  const topics = [{ topic: 't', partitionAssignment }]
  cluster.once(AlterPartitionReassignments, answer(0))
  await cluster.settle(admin.alterPartitionReassignments({ topics }))
  cluster.once(AlterPartitionReassignments, answer(errorCodes.INVALID_REPLICA_ASSIGNMENT))
  const error = await failure(cluster, admin.alterPartitionReassignments({ topics }))
  expect(error).toMatchObject({
    name: 'KafkaJSAggregateError',
    errors: [
      { name: 'KafkaJSAlterPartitionReassignmentsError', topic: 't', partition: 1, code: 39 },
    ],
  })
  const moving = { replicas: [1, 2], addingReplicas: [2], removingReplicas: [] }
  cluster.on(ListPartitionReassignments, () => ({
    throttleTimeMs: 0,
    errorCode: 0,
    errorMessage: null,
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, ...moving }] }],
  }))
  const found = await cluster.settle(admin.listPartitionReassignments())
  expect(found).toEqual({
    topics: [{ topic: 't', partitions: [{ partitionIndex: 0, ...moving }] }],
  })
  await cluster.settle(admin.disconnect())
})

test('a failed record deletion reports the partitions and their requested offsets', async () => {
  await using cluster = new FakeCluster({ topics: { t: 2 } })
  const admin = await connected(cluster)
  cluster.on(DeleteRecords, ({ topics }) => ({
    throttleTimeMs: 0,
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, offset }) => {
        const errorCode = offset > 5 ? errorCodes.OFFSET_OUT_OF_RANGE : 0
        return { partitionIndex, lowWatermark: offset, errorCode }
      }),
    })),
  }))
  const partitions = [
    { partition: 0, offset: '3' },
    { partition: 1, offset: '9' },
  ]
  const error = await failure(cluster, admin.deleteTopicRecords({ topic: 't', partitions }))
  expect(error).toBeInstanceOf(library.KafkaJSDeleteTopicRecordsError)
  expect(error).toMatchObject({
    retriable: false,
    partitions: [{ partition: 1, offset: '9', error: { type: 'OFFSET_OUT_OF_RANGE' } }],
  })
  await cluster.settle(admin.disconnect())
})
