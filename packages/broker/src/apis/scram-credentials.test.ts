// Tests AlterUserScramCredentials and DescribeUserScramCredentials, which must not expose secrets.

import { errorCodes } from '@klamm/protocol'
import { expect, test } from 'vitest'
import type { TestCluster } from '../metadata/testing/test-cluster.ts'
import { anonymous, owner, type Principal } from '../security/principal.ts'
import { alterUserScramCredentials } from './alter-user-scram-credentials.ts'
import { describeUserScramCredentials } from './describe-user-scram-credentials.ts'
import { ask } from './testing/ask.ts'
import { clusterOf, servicesOf } from './testing/cluster.ts'

const salt = Uint8Array.of(1, 2, 3)
const saltedPassword = new Uint8Array(64).fill(7)

const upsertion = (name: string, more: object = {}) => {
  return { name, mechanism: 2, iterations: 8_192, salt, saltedPassword, ...more }
}

const deletion = (name: string, mechanism = 2) => ({ name, mechanism })

function upgraded({ root = 'User:root', securityProtocol = 3 } = {}): TestCluster {
  const cluster = clusterOf({ 'super.users': root })
  cluster.register(4, { securityProtocol })
  cluster.useAllFeatures()
  return cluster
}

async function alter(
  cluster: TestCluster,
  upsertions: readonly ReturnType<typeof upsertion>[],
  deletions: readonly ReturnType<typeof deletion>[] = [],
  principal: Principal = anonymous,
) {
  const request = { upsertions, deletions }
  const services = { ...servicesOf(cluster), decoyKey: 'key' }
  const answer = await ask(
    alterUserScramCredentials,
    services,
    { apiVersion: 0, principal },
    request,
  )
  return answer.results.map(({ user, errorCode }) => [user, errorCode])
}

function describe(cluster: TestCluster, ...users: string[]) {
  const request = { users: users.length === 0 ? null : users.map(name => ({ name })) }
  return ask(describeUserScramCredentials, servicesOf(cluster), { apiVersion: 0 }, request)
}

const { NONE, DUPLICATE_RESOURCE, RESOURCE_NOT_FOUND } = errorCodes
const { UNACCEPTABLE_CREDENTIAL, UNSUPPORTED_SASL_MECHANISM } = errorCodes

test('creates, describes and deletes users without exposing salts or password hashes', async () => {
  const cluster = upgraded()
  expect(await alter(cluster, [upsertion('b'), upsertion('a', { mechanism: 1 })])).toEqual([
    ['b', NONE],
    ['a', NONE],
  ])
  const { results } = await describe(cluster)
  expect(results).toEqual([
    { user: 'a', errorCode: NONE, errorMessage: null, credentialInfos: [told(1)] },
    { user: 'b', errorCode: NONE, errorMessage: null, credentialInfos: [told(2)] },
  ])
  expect(await alter(cluster, [], [deletion('b'), deletion('a')])).toEqual([
    ['b', NONE],
    ['a', RESOURCE_NOT_FOUND],
  ])
  expect((await describe(cluster, 'a', 'b', 'a')).results.map(each => each.errorCode)).toEqual([
    DUPLICATE_RESOURCE,
    RESOURCE_NOT_FOUND,
  ])
})

function told(mechanism: number) {
  return { mechanism, iterations: 8_192 }
}

test('does not store the salted password, which could be used to authenticate', async () => {
  const cluster = upgraded()
  await alter(cluster, [upsertion('a')])
  const kept = JSON.stringify(cluster.image.toRecords())
  expect(kept).toContain('SCRAM-SHA-512')
  expect(kept).not.toContain(Buffer.from(saltedPassword).toString('base64'))
})

test.each([
  [[upsertion('')], [], UNACCEPTABLE_CREDENTIAL],
  [[upsertion('a', { iterations: 4_095 })], [], UNACCEPTABLE_CREDENTIAL],
  [[upsertion('a', { iterations: 16_385 })], [], UNACCEPTABLE_CREDENTIAL],
  [[upsertion('a', { mechanism: 3 })], [], UNSUPPORTED_SASL_MECHANISM],
  [[upsertion('a'), upsertion('a')], [], DUPLICATE_RESOURCE],
  [[upsertion('a')], [deletion('a', 1)], RESOURCE_NOT_FOUND],
])(
  'rejects upsertions %j with deletions %j and changes nothing',
  async (upsertions, deletions, errorCode) => {
    const cluster = upgraded()
    expect(await alter(cluster, upsertions, deletions)).toEqual([[upsertions[0]?.name, errorCode]])
    expect(cluster.image.users.isEmpty).toBe(true)
  },
)

test.each([
  ['a principal may create ACLs', { root: '' }],
  ['a listener uses SASL', { securityProtocol: 0 }],
])('the first user cannot be created until %s', async (_, options) => {
  const cluster = upgraded(options)
  expect(await alter(cluster, [upsertion('a')])).toEqual([['a', errorCodes.POLICY_VIOLATION]])
  expect(cluster.image.users.isEmpty).toBe(true)
})

test.each([
  { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' },
  { 'allow.everyone.if.no.acl.found': 'true' },
  { 'super.users': 'User:ANONYMOUS' },
])('without a SASL listener, a user is stored if %o keeps clients in', async config => {
  const cluster = clusterOf(config as Record<string, string>)
  cluster.useAllFeatures()
  expect(await alter(cluster, [upsertion('a')])).toEqual([['a', NONE]])
  expect((await describe(cluster)).results).toMatchObject([{ user: 'a' }])
})

test('an anonymous super user does not help the clients of an SSL listener', async () => {
  const cluster = upgraded({ root: 'User:ANONYMOUS', securityProtocol: 1 })
  expect(await alter(cluster, [upsertion('a')])).toEqual([['a', errorCodes.POLICY_VIOLATION]])
})

test('allow.everyone.if.no.acl.found does not help once an ACL is stored', async () => {
  const cluster = clusterOf({ 'allow.everyone.if.no.acl.found': 'true' })
  cluster.useAllFeatures()
  const acl = {
    resourceType: 'cluster',
    resourceName: 'kafka-cluster',
    patternType: 'literal',
    principal: 'User:a',
    host: '*',
    operation: 'all',
    permission: 'allow',
  } as const
  expect(cluster.commit(cluster.controller.createAcls([acl]))).toMatchObject([{ error: 'NONE' }])
  expect(await alter(cluster, [upsertion('a')])).toEqual([['a', errorCodes.POLICY_VIOLATION]])
})

test('a user cannot delete the last super user with a password, and the owner can', async () => {
  const cluster = upgraded({ root: 'User:root;User:second;User:no password' })
  const { POLICY_VIOLATION } = errorCodes
  const remove = async (principal: Principal, ...deletions: ReturnType<typeof deletion>[]) =>
    (await alter(cluster, [], deletions, principal)).map(([, errorCode]) => errorCode)
  const [root, bob] = [
    { type: 'User', name: 'root' },
    { type: 'User', name: 'bob' },
  ]
  const users = ['root', 'second', 'bob', 'eve'].map(name => upsertion(name))
  await alter(cluster, [...users, upsertion('root', { mechanism: 1 })])
  expect(await remove(root, deletion('root', 1))).toEqual([NONE])
  expect(await remove(root, deletion('second'), deletion('root'))).toEqual([NONE, POLICY_VIOLATION])
  expect(await remove(bob, deletion('root'))).toEqual([POLICY_VIOLATION])
  expect(await remove(owner, deletion('root'))).toEqual([NONE])
  expect(await remove(bob, deletion('eve'), deletion('bob'))).toEqual([NONE, POLICY_VIOLATION])
})

test('a client cannot change the declared users', async () => {
  const cluster = upgraded()
  await alter(cluster, [upsertion('root')])
  const klammDeclared = [{ name: 'root', before: null, after: null, credentials: [] }]
  const services = { ...servicesOf(cluster), decoyKey: 'key' }
  await ask(alterUserScramCredentials, services, { apiVersion: 0 }, { klammDeclared })
  expect(cluster.image.users.isEmpty).toBe(false)
})
