// How requests and responses are filtered for a principal that is only partly authorized.

import { zeroUuid } from '@klamm/base'
import {
  CreateTopics,
  errorCodes,
  FindCoordinator,
  Heartbeat,
  JoinGroup,
  ListGroups,
  OffsetFetch,
  type RequestOf,
} from '@klamm/protocol'
import { expect, test, vi } from 'vitest'
import { alterConfigs } from '../apis/alter-configs.ts'
import { createTopics } from '../apis/create-topics.ts'
import { deleteTopics } from '../apis/delete-topics.ts'
import { describeGroups } from '../apis/describe-groups.ts'
import { incrementalAlterConfigs } from '../apis/incremental-alter-configs.ts'
import { initProducerId } from '../apis/init-producer-id.ts'
import { offsetCommit } from '../apis/offset-commit.ts'
import { ask } from '../apis/testing/ask.ts'
import { clusterOf, servicesOf } from '../apis/testing/cluster.ts'
import { fakeGroups } from '../apis/testing/fake-groups.ts'
import { metadataOf } from '../apis/testing/metadata.ts'
import type { Acl } from '../metadata/index.ts'
import { Access, type AccessSource } from '../security/authorization/access.ts'
import { accessOf, aliceMay } from '../security/authorization/testing/access-of.ts'
import { type Handler, handler, type ServedSchema } from './handler.ts'

const { NONE, TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED } = errorCodes

const ownTopic = aliceMay({ resourceType: 'topic', resourceName: 'own' })
const ownGroup = aliceMay({ resourceType: 'group', resourceName: 'own' })

type Writable<T> = { -readonly [K in keyof T]: T[K] }

/** A fake handler that returns the given response and records its requests. */
function answering<S extends ServedSchema>(
  schema: S,
  response: Awaited<ReturnType<Handler<unknown, S>['handle']>>,
  refuse: Handler<unknown, S>['refuse'] = () => {
    throw new Error('the request must not be denied')
  },
) {
  const handle = vi.fn((_needs: unknown, _context: unknown, _request: RequestOf<S>) => response)
  const { versions } = schema
  return { handle, api: handler<unknown, S>({ schema, versions, handle, refuse }) }
}

test('does not call the handler for a request that is denied as a whole', async () => {
  const refuse = (_request: unknown, errorCode: number) => ({ throttleTimeMs: 0, errorCode })
  const { handle, api } = answering(Heartbeat, { throttleTimeMs: 0, errorCode: NONE }, refuse)
  const options = { apiVersion: 4, access: accessOf([ownGroup]) }
  expect(await ask(api, undefined, options, { groupId: 'own' })).toMatchObject({ errorCode: NONE })
  expect(await ask(api, undefined, options, { groupId: 'theirs' })).toMatchObject({
    errorCode: GROUP_AUTHORIZATION_FAILED,
  })
  expect(handle).toHaveBeenCalledOnce()
})

test('denies topics individually, whether or not they exist, and preserves their order', async () => {
  const cluster = clusterOf()
  for (const name of ['own', 'theirs']) cluster.createPartition(name, [1])
  const topicNames = ['none', 'own', 'theirs']
  const response = await ask(
    deleteTopics,
    servicesOf(cluster),
    { apiVersion: 5, access: accessOf([ownTopic]) },
    { topicNames },
  )
  expect(response.responses.map(({ name, errorCode }) => [name, errorCode])).toEqual([
    ['none', TOPIC_AUTHORIZATION_FAILED],
    ['own', NONE],
    ['theirs', TOPIC_AUTHORIZATION_FAILED],
  ])
  expect(cluster.image.topics.sortedNames()).toEqual(['theirs'])
})

test('authorizes a topic id by the name of the topic that currently has that id', async () => {
  const cluster = clusterOf()
  const ids = ['own', 'theirs'].map(name => cluster.createPartition(name, [1]).topicId)
  const topicNames = new Map([
    [ids[0] ?? '', 'own'],
    [ids[1] ?? '', 'theirs'],
  ])
  const unknown = 'AAAAAAAAAAAAAAAAAAAAAw'
  const topics = [unknown, ...ids].map(topicId => ({ name: null, topicId }))
  const access = accessOf([ownTopic], { topicNames })
  const { responses } = await ask(
    deleteTopics,
    servicesOf(cluster),
    { apiVersion: 6, access },
    { topics },
  )
  expect(responses.map(({ errorCode }) => errorCode)).toEqual([
    errorCodes.UNKNOWN_TOPIC_ID,
    NONE,
    TOPIC_AUTHORIZATION_FAILED,
  ])
  // The response must not reveal the name of the denied topic.
  expect(responses[2]?.name).toBeNull()
})

test('the AlterConfigs permission alone does not allow changing access control configs', async () => {
  const cluster = aliceMay({ resourceType: 'cluster', resourceName: 'kafka-cluster' })
  const errorsOf = async (
    operations: readonly Acl['operation'][],
    name: string,
    value: string,
    resourceName = '',
  ) => {
    const access = accessOf(operations.map(operation => ({ ...cluster, operation })))
    const configs = [{ name, configOperation: 0, value }]
    const request = { resources: [{ resourceType: 4, resourceName, configs }] }
    const needs = servicesOf(clusterOf())
    const some = await ask(incrementalAlterConfigs, needs, { apiVersion: 1, access }, request)
    const all = await ask(alterConfigs, needs, { apiVersion: 2, access }, request)
    return [some, all].map(({ responses }) => responses[0]?.errorCode)
  }
  const refused = errorCodes.CLUSTER_AUTHORIZATION_FAILED
  const asSuperUser = ['super.users', 'User:alice'] as const
  expect(await errorsOf(['alterConfigs'], ...asSuperUser)).toEqual([refused, refused])
  expect(await errorsOf(['alterConfigs', 'alter'], ...asSuperUser)).toEqual([NONE, NONE])
  const fromAnywhere = ['allowed.connections', '0.0.0.0/0:*', '1'] as const
  expect(await errorsOf(['alterConfigs'], ...fromAnywhere)).toEqual([refused, refused])
  // The older AlterConfigs API resets all omitted configs, including super.users, to their
  // defaults.
  expect(await errorsOf(['alterConfigs'], 'log.retention.ms', '5')).toEqual([NONE, refused])
})

test('permission on all topics does not allow creating, altering or deleting the audit log', async () => {
  const everyTopic = aliceMay({ resourceType: 'topic', resourceName: '*' })
  const creating = aliceMay({ resourceType: 'cluster', resourceName: 'kafka-cluster' })
  const errorsOf = async (name: string, operation: Acl['operation']) => {
    const cluster = clusterOf()
    const needs = servicesOf(cluster)
    const access = accessOf([everyTopic, { ...creating, operation }])
    const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
    const created = await ask(createTopics, needs, { apiVersion: 5, access }, { topics: [topic] })
    if (cluster.image.topics.byName(name) === undefined) cluster.createPartition(name, [1])
    const resource = { resourceType: 2, resourceName: name }
    const configs = [{ name: 'retention.ms', configOperation: 0, value: '1' }]
    const request = { resources: [{ ...resource, configs }] }
    const some = await ask(incrementalAlterConfigs, needs, { apiVersion: 1, access }, request)
    const all = await ask(alterConfigs, needs, { apiVersion: 2, access }, request)
    const topicNames = [name]
    const deleted = await ask(deleteTopics, needs, { apiVersion: 5, access }, { topicNames })
    const answers = [...created.topics, ...some.responses, ...all.responses, ...deleted.responses]
    return answers.map(({ errorCode }) => errorCode)
  }
  const refused = errorCodes.CLUSTER_AUTHORIZATION_FAILED
  expect(await errorsOf('orders', 'create')).toEqual([NONE, NONE, NONE, NONE])
  expect(await errorsOf('__audit_log', 'create')).toEqual([refused, refused, refused, refused])
  expect(await errorsOf('__audit_log', 'alter')).toEqual([NONE, NONE, NONE, NONE])
})

test('an offset commit requires permission on the group and on each topic', async () => {
  const topics = ['own', 'theirs'].map((name, i) => ({ name, id: `${i}`.repeat(22), leaders: [1] }))
  const commitOffsets = vi.fn(async () => ({
    topics: [{ topic: 'own', partitions: [{ partition: 0, error: 'NONE' as const }] }],
  }))
  const groups = fakeGroups({ commitOffsets })
  const needs = { groups, metadata: metadataOf(topics), hasCaughtUp: () => true }
  const partition = {
    partitionIndex: 0,
    committedOffset: 5,
    committedLeaderEpoch: -1,
    commitTimestamp: -1,
    committedMetadata: null,
  }
  const request = {
    groupId: 'own',
    topics: topics.map(({ name }) => ({ name, topicId: zeroUuid, partitions: [partition] })),
  }
  const errorsOf = async (acls: readonly Acl[]) => {
    const options = { apiVersion: 9, access: accessOf(acls) }
    const response = await ask(offsetCommit, needs, options, request)
    return response.topics.map(topic => topic.partitions[0]?.errorCode)
  }
  expect(await errorsOf([ownTopic])).toEqual(Array(2).fill(GROUP_AUTHORIZATION_FAILED))
  expect(commitOffsets).not.toHaveBeenCalled()
  expect(await errorsOf([ownTopic, ownGroup])).toEqual([NONE, TOPIC_AUTHORIZATION_FAILED])
  expect(commitOffsets).toHaveBeenCalledExactlyOnceWith(
    expect.objectContaining({ topics: [expect.objectContaining({ topic: 'own' })] }),
    expect.anything(),
  )
})

test('OffsetFetch denies unauthorized topics if requested by name, and otherwise omits them', async () => {
  const committed = (name: string) => {
    const partition = { partitionIndex: 0, committedOffset: 7, committedLeaderEpoch: 1 }
    const partitions = [{ ...partition, metadata: 'm', errorCode: NONE }]
    return { name, topicId: zeroUuid, partitions }
  }
  const topics = ['own', 'theirs'].map(committed)
  const group = { groupId: 'own', errorCode: NONE, topics, klammHasStarted: false }
  const response = { throttleTimeMs: 0, errorCode: NONE, topics: [], groups: [group] }
  const { api } = answering(OffsetFetch, response)
  const access = accessOf([ownTopic, ownGroup])
  const topic = (name: string) => ({ name, topicId: zeroUuid, partitionIndexes: [0] })
  const asked = (topics: readonly ReturnType<typeof topic>[] | null) => ({
    groups: [{ groupId: 'own', memberId: null, memberEpoch: -1, topics }],
  })
  const some = await ask(api, undefined, { apiVersion: 9, access }, asked(['own', 'x'].map(topic)))
  expect(some.groups[0]?.topics).toMatchObject([
    { name: 'own', partitions: [{ committedOffset: 7 }] },
    { partitions: [{ committedOffset: -1, metadata: '', errorCode: TOPIC_AUTHORIZATION_FAILED }] },
  ])
  const all = await ask(api, undefined, { apiVersion: 9, access }, asked(null))
  expect(all.groups[0]?.topics.map(({ name }) => name)).toEqual(['own'])
})

test('lists the groups a client may describe, or all groups if it may describe the cluster', async () => {
  const groups = ['own', 'theirs'].map(groupId => {
    return { groupId, protocolType: 'consumer', groupState: 'Empty', groupType: 'classic' }
  })
  const { api } = answering(ListGroups, { throttleTimeMs: 0, errorCode: NONE, groups })
  const listed = async (acls: readonly Acl[]) => {
    const response = await ask(api, undefined, { apiVersion: 5, access: accessOf(acls) }, {})
    return response.groups.map(({ groupId }) => groupId)
  }
  expect(await listed([ownGroup])).toEqual(['own'])
  const cluster = aliceMay({ resourceType: 'cluster', resourceName: 'kafka-cluster' })
  expect(await listed([cluster])).toEqual(['own', 'theirs'])
})

test('CreateTopics returns a topic’s configs only to a client that may describe them', async () => {
  const created = {
    name: 'own',
    topicId: zeroUuid,
    errorCode: NONE,
    errorMessage: null,
    topicConfigErrorCode: NONE,
    numPartitions: 3,
    replicationFactor: 2,
    configs: [],
  }
  const { api } = answering(CreateTopics, { throttleTimeMs: 0, topics: [created] })
  const asked = {
    name: 'own',
    numPartitions: 3,
    replicationFactor: 2,
    assignments: [],
    configs: [],
  }
  const told = async (acl: Partial<Acl>) => {
    const access = accessOf([{ ...ownTopic, ...acl }])
    const response = await ask(api, undefined, { apiVersion: 7, access }, { topics: [asked] })
    return response.topics[0]
  }
  expect(await told({})).toMatchObject({ numPartitions: 3, topicConfigErrorCode: NONE })
  expect(await told({ operation: 'create' })).toMatchObject({
    errorCode: NONE,
    numPartitions: -1,
    topicConfigErrorCode: TOPIC_AUTHORIZATION_FAILED,
  })
})

test('finding a transaction coordinator requires permission on the transactional id', async () => {
  const refuse = (request: RequestOf<typeof FindCoordinator>, errorCode: number) => ({
    ...found([]),
    coordinators: request.coordinatorKeys.map(key => ({ ...coordinator, key, errorCode })),
  })
  const coordinator = { nodeId: 1, host: 'h', port: 1, errorMessage: null }
  const found = (keys: readonly string[]) => ({
    throttleTimeMs: 0,
    errorCode: NONE,
    errorMessage: null,
    nodeId: -1,
    host: '',
    port: -1,
    coordinators: keys.map(key => ({ ...coordinator, key, errorCode: NONE })),
  })
  const { api } = answering(FindCoordinator, found(['own']), refuse)
  const errorsOf = async (keyType: number) => {
    const request = { keyType, coordinatorKeys: ['own'] }
    const access = accessOf([ownGroup])
    const { coordinators } = await ask(api, undefined, { apiVersion: 6, access }, request)
    return coordinators.map(({ errorCode }) => errorCode)
  }
  expect(await errorsOf(0)).toEqual([NONE])
  expect(await errorsOf(1)).toContain(errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
})

test('InitProducerId requires Write on any topic, or IdempotentWrite on the cluster', async () => {
  const producerIds = { next: async () => 5 }
  const transactions = { initProducerId: () => Promise.reject(new Error('not transactional')) }
  const errorOf = async (acls: readonly Acl[]) => {
    const options = { apiVersion: 4, access: accessOf(acls) }
    const request = { transactionalId: null, producerId: -1, producerEpoch: -1 }
    return (await ask(initProducerId, { producerIds, transactions }, options, request)).errorCode
  }
  expect(await errorsAre(errorOf)).toEqual([errorCodes.CLUSTER_AUTHORIZATION_FAILED, NONE, NONE])
})

function errorsAre(errorOf: (acls: readonly Acl[]) => Promise<number>): Promise<number[]> {
  const cluster = aliceMay({ resourceType: 'cluster', resourceName: 'kafka-cluster' })
  const idempotent = { ...cluster, operation: 'idempotentWrite' } as const
  return Promise.all([[ownGroup], [ownTopic], [idempotent]].map(errorOf))
}

test('a client that loses permission while JoinGroup is pending gets no member details', async () => {
  const { acls } = metadataOf([]).image
  const policy = { superUsers: new Set<string>(), allowsWithoutAcl: true }
  const source: Writable<AccessSource> = {
    rules: { acls, policy },
    topicName: () => undefined,
    onCached: () => {},
  }
  const access = new Access({ principal: 'User:alice', host: '' }, source)
  const nobody = {
    throttleTimeMs: 0,
    errorCode: NONE,
    generationId: 1,
    protocolType: null,
    protocolName: null,
    leader: 'm',
    skipAssignment: false,
    memberId: 'm',
    members: [],
  }
  const joined = Promise.withResolvers<typeof nobody>()
  const api = handler({
    schema: JoinGroup,
    versions: [0, 9],
    handle: () => joined.promise,
    refuse: (_request, errorCode) => ({ ...nobody, memberId: '', errorCode }),
  })
  const answer = ask(api, undefined, { apiVersion: 9, access }, { groupId: 'own' })
  source.rules = { acls, policy: { ...policy, allowsWithoutAcl: false } }
  joined.resolve(nobody)
  expect(await answer).toMatchObject({ errorCode: GROUP_AUTHORIZATION_FAILED, memberId: '' })
})

test('DescribeGroups denies unauthorized groups without revealing their state', async () => {
  const describe = vi.fn(async (ids: readonly string[]) => {
    return ids.map(groupId => ({
      groupId,
      error: 'NONE' as const,
      state: 'Empty',
      protocolType: '',
      protocolName: '',
      members: [],
    }))
  })
  const needs = { groups: fakeGroups({ describeGroups: describe as never }) }
  const { groups } = await ask(
    describeGroups,
    needs,
    { apiVersion: 6, access: accessOf([{ ...ownGroup, operation: 'read' }]) },
    { groups: ['theirs', 'own'], includeAuthorizedOperations: true },
  )
  expect(groups).toMatchObject([
    { groupId: 'theirs', errorCode: GROUP_AUTHORIZATION_FAILED, groupState: '' },
    // READ is bit 3, and implies DESCRIBE, bit 8.
    { groupId: 'own', errorCode: NONE, authorizedOperations: (1 << 3) | (1 << 8) },
  ])
})
