// Tests the admin calls for log directories, features, ACLs, quotas, SCRAM credentials and group
// members: which broker receives each request, and how the responses are decoded.

import {
  AlterClientQuotas,
  AlterReplicaLogDirs,
  AlterUserScramCredentials,
  ApiVersions,
  CreateAcls,
  DeleteAcls,
  DescribeAcls,
  DescribeClientQuotas,
  DescribeLogDirs,
  DescribeUserScramCredentials,
  errorCodes,
  LeaveGroup,
  UpdateFeatures,
} from '@klamm/protocol'
import { expect, test } from 'vitest'
import { openCore } from '../core.ts'
import { FakeCluster } from '../testing/fake-cluster.ts'
import { Admin } from './admin.ts'

const throttleTimeMs = 0
const fine = { errorCode: 0, errorMessage: null }

function adminOf(fake: FakeCluster): Admin {
  return new Admin(openCore(fake.options()))
}

test('describes each broker’s log directories, and reports a broker that is down', async () => {
  await using fake = new FakeCluster({ topics: { t: 1 } })
  await using admin = adminOf(fake)
  const room = { totalBytes: 100, usableBytes: 50, isCordoned: true }
  fake.on(DescribeLogDirs, (_, { brokerId }) => {
    const replica = { partitionIndex: 0, partitionSize: 9, offsetLag: 1, isFutureKey: false }
    const topics = [{ name: 't', partitions: [replica] }]
    const results = [{ errorCode: 0, logDir: `/data-${brokerId}`, topics, ...room }]
    return { throttleTimeMs, errorCode: 0, results }
  })
  const [first] = await fake.settle(admin.describeLogDirs())
  const replicas = [{ topic: 't', partition: 0, sizeBytes: 9, offsetLag: 1, isFuture: false }]
  expect(first).toEqual({
    brokerId: 1,
    logDirs: [{ path: '/data-1', error: undefined, replicas, ...room }],
  })
  fake.kill(3)
  const options = { failures: 'return', timeoutMs: 2_000 } as const
  const query = { brokerIds: [2, 3], partitions: [{ topic: 't', partition: 0 }] }
  const outcomes = await fake.settle(admin.describeLogDirs(query, options))
  expect(outcomes.map(({ key, error }) => [key, error?.code])).toEqual([
    [2, undefined],
    [3, 'ERR_CONNECTION'],
  ])
})

test('sends AlterReplicaLogDirs to the broker that hosts the replicas', async () => {
  await using fake = new FakeCluster({ topics: { t: 2 } })
  await using admin = adminOf(fake)
  fake.on(AlterReplicaLogDirs, ({ dirs }) => {
    const results = dirs.flatMap(({ topics }) =>
      topics.map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map(partitionIndex => {
          const isRefused = partitionIndex === 1
          return { partitionIndex, errorCode: isRefused ? errorCodes.LOG_DIR_NOT_FOUND : 0 }
        }),
      })),
    )
    return { throttleTimeMs, results }
  })
  const moves = [0, 1].map(partition => ({ topic: 't', partition, brokerId: 2, path: '/d' }))
  const outcomes = await fake.settle(admin.alterReplicaLogDirs(moves, { failures: 'return' }))
  expect(outcomes.map(({ error }) => error?.code)).toEqual([undefined, 'LOG_DIR_NOT_FOUND'])
  expect(fake.requests(AlterReplicaLogDirs).map(({ brokerId }) => brokerId)).toEqual([2])
})

test('describes finalized and supported feature levels, and reports a failed update', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(ApiVersions, request => {
    if (request.clientSoftwareVersion !== '0') return undefined
    return {
      errorCode: 0,
      apiKeys: [],
      throttleTimeMs,
      supportedFeatures: [{ name: 'group.version', minVersion: 0, maxVersion: 1 }],
      finalizedFeaturesEpoch: 1,
      finalizedFeatures: [{ name: 'metadata.version', maxVersionLevel: 7, minVersionLevel: 7 }],
      zkMigrationReady: false,
      klammUnordered: false,
    }
  })
  expect(await fake.settle(admin.describeFeatures())).toEqual([
    { name: 'group.version', level: 0, supported: { min: 0, max: 1 } },
    { name: 'metadata.version', level: 7, supported: undefined },
  ])
  const error = { errorCode: errorCodes.FEATURE_UPDATE_FAILED, errorMessage: 'too high' }
  fake.on(UpdateFeatures, () => ({ throttleTimeMs, ...error, results: [] }))
  const updates = [{ name: 'group.version', level: 9 }]
  const rejected = await fake.rejection(admin.updateFeatures({ updates }))
  expect(rejected).toMatchObject({ code: 'FEATURE_UPDATE_FAILED' })
  expect(rejected.message).toContain('too high')
})

test('creates ACLs, describes them by filter, and deletes them', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  const acl = { principal: 'User:a', resourceType: 'topic', resourceName: 't' } as const
  const refused = { errorCode: errorCodes.SECURITY_DISABLED, errorMessage: 'no authorizer' }
  fake.on(CreateAcls, () => ({ throttleTimeMs, results: [fine, refused] }))
  const created = await fake.settle(
    admin.createAcls(
      [
        { ...acl, operation: 'read' },
        { ...acl, operation: 'write', permission: 'deny' },
      ],
      { failures: 'return' },
    ),
  )
  expect(created.map(({ error }) => error?.code)).toEqual([undefined, 'SECURITY_DISABLED'])
  expect(fake.requests(CreateAcls)[0]?.request.creations).toMatchObject([
    { resourceType: 2, resourcePatternType: 3, host: '*', operation: 3, permissionType: 3 },
    { operation: 4, permissionType: 2 },
  ])
  const resource = { resourceType: 2, resourceName: 't', patternType: 4 }
  const allowed = { principal: 'User:a', host: '*', operation: 3, permissionType: 3 }
  const resources = [{ ...resource, acls: [allowed] }]
  fake.on(DescribeAcls, () => ({ throttleTimeMs, ...fine, resources }))
  const described = { ...acl, patternType: 'prefixed', host: '*', operation: 'read' }
  expect(await fake.settle(admin.describeAcls({ patternType: 'covering' }))).toEqual([
    { ...described, permission: 'allow' },
  ])
  expect(fake.requests(DescribeAcls)[0]?.request).toMatchObject({
    resourceTypeFilter: 1,
    resourceNameFilter: null,
    patternTypeFilter: 2,
    operation: 1,
  })
  const matchingAcls = [{ ...fine, ...resource, ...allowed }]
  fake.on(DeleteAcls, () => ({ throttleTimeMs, filterResults: [{ ...fine, matchingAcls }] }))
  const [gone] = await fake.settle(admin.deleteAcls([{ principal: 'User:a' }]))
  expect(gone).toMatchObject([{ resourceName: 't', operation: 'read' }])
})

test('describes and alters quotas by entity, whatever the order of its components', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  const user = { entityType: 'user', entityName: null }
  const client = { entityType: 'client-id', entityName: 'c' }
  const values = [{ key: 'producer_byte_rate', value: 1.5 }]
  const entries = [{ entity: [user, client], values }]
  fake.on(DescribeClientQuotas, () => ({ throttleTimeMs, ...fine, entries }))
  const entity = { user: null, clientId: 'c' }
  const filter = { user: 'any', clientId: { name: 'c' } } as const
  expect(await fake.settle(admin.describeQuotas(filter))).toEqual([
    { entity, limits: { producer_byte_rate: 1.5 } },
  ])
  expect(fake.requests(DescribeClientQuotas)[0]?.request).toEqual({
    components: [
      { entityType: 'user', matchType: 2, match: null },
      { entityType: 'client-id', matchType: 0, match: 'c' },
    ],
    strict: true,
  })
  fake.on(AlterClientQuotas, () => {
    return { throttleTimeMs, entries: [{ ...fine, entity: [client, user] }] }
  })
  const limits = { producer_byte_rate: 2, consumer_byte_rate: undefined }
  await fake.settle(admin.alterQuotas({ quotas: [{ entity, limits }] }))
  expect(fake.requests(AlterClientQuotas)[0]?.request.entries[0]?.ops).toEqual([
    { key: 'producer_byte_rate', value: 2, remove: false },
    { key: 'consumer_byte_rate', value: 0, remove: true },
  ])
})

test('deletes a user one mechanism at a time if the broker rejects both in one request', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  const [duplicateResource, resourceNotFound] = [92, 91]
  const held = new Set([2])
  fake.on(AlterUserScramCredentials, ({ deletions }) => {
    const isDeleted = deletions.length === 1 && held.delete(deletions[0]?.mechanism ?? 0)
    const errorCode = isDeleted ? 0 : deletions.length > 1 ? duplicateResource : resourceNotFound
    return { throttleTimeMs, results: [{ user: 'a', ...fine, errorCode }] }
  })
  const remove = () => admin.alterScramUsers([{ user: 'a', password: null }])
  expect(await fake.settle(remove())).toEqual(['a'])
  expect(held.size).toBe(0)
  expect(await fake.rejection(remove())).toMatchObject({ code: 'RESOURCE_NOT_FOUND' })
})

test('sends SCRAM passwords salted, and describes their mechanism and iterations', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.on(AlterUserScramCredentials, ({ deletions, upsertions }) => {
    const users = new Set([...deletions, ...upsertions].map(({ name }) => name))
    return { throttleTimeMs, results: [...users].map(user => ({ user, ...fine })) }
  })
  const credentialInfos = [{ mechanism: 1, iterations: 4_096 }]
  fake.on(DescribeUserScramCredentials, () => {
    return { throttleTimeMs, ...fine, results: [{ user: 'a', ...fine, credentialInfos }] }
  })
  const mechanism = 'scram-sha-256'
  const changed = admin.alterScramUsers([
    { user: 'a', mechanism, password: 'pencil' },
    { user: 'b', mechanism, password: null },
  ])
  // Salting the password takes real time, so advancing the virtual clock is not enough.
  while (fake.requests(AlterUserScramCredentials).length === 0) {
    await new Promise(resolve => setImmediate(resolve))
    await fake.run(1)
  }
  expect(await fake.settle(changed)).toEqual(['a', 'b'])
  const { upsertions, deletions } = fake.requests(AlterUserScramCredentials)[0]?.request ?? {}
  expect(deletions).toEqual([{ name: 'b', mechanism: 1 }])
  expect(upsertions).toMatchObject([{ name: 'a', mechanism: 1, iterations: 4_096 }])
  expect(upsertions?.[0]?.saltedPassword).toHaveLength(32)
  const weak = [{ user: 'a', mechanism, password: 'x', iterations: 1 }] as const
  expect(await fake.rejection(admin.alterScramUsers(weak))).toMatchObject({
    code: 'ERR_INVALID_ARGUMENT',
  })
  for (const password of ['x', null]) {
    const unknown = [{ user: 'a', mechanism: 'SCRAM-SHA-1' as never, password }]
    expect(await fake.rejection(admin.alterScramUsers(unknown))).toMatchObject({
      code: 'ERR_INVALID_ARGUMENT',
      message: expect.stringContaining('scram-sha-256 or scram-sha-512, got SCRAM-SHA-1'),
    })
  }
  const credentials = [{ mechanism, iterations: 4_096 }]
  expect(await fake.settle(admin.describeScramUsers())).toEqual([{ user: 'a', credentials }])
  expect(await fake.settle(admin.describeScramUsers(['a']))).toEqual([{ user: 'a', credentials }])
})

test('removes static members through the group coordinator', async () => {
  await using fake = new FakeCluster()
  await using admin = adminOf(fake)
  fake.setCoordinator('g', 2)
  fake.on(LeaveGroup, ({ members }) => ({
    throttleTimeMs,
    errorCode: 0,
    members: members.map(({ memberId, groupInstanceId }) => {
      const errorCode = groupInstanceId === 'i' ? 0 : errorCodes.UNKNOWN_MEMBER_ID
      return { memberId, groupInstanceId, errorCode }
    }),
  }))
  const members = [{ groupInstanceId: 'i' }, { memberId: 'm' }]
  const request = { groupId: 'g', members }
  const outcomes = await fake.settle(admin.removeMembers(request, { failures: 'return' }))
  expect(outcomes.map(({ error }) => error?.code)).toEqual([undefined, 'UNKNOWN_MEMBER_ID'])
  expect(fake.requests(LeaveGroup).map(({ brokerId }) => brokerId)).toEqual([2])
})

test('a quota for a name with a stray space is refused', async () => {
  await using fake = new FakeCluster()
  const quotas = [{ entity: { user: 'al ' }, limits: { producer_byte_rate: 1 } }]
  const error = await fake.rejection(new Admin(openCore(fake.options())).alterQuotas({ quotas }))
  expect(error.message).toBe('user must have no stray spaces or invisible characters, got "al "')
})
