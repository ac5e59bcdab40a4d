import { expect, test } from 'vitest'
import type { Acl } from '../records/acl.ts'
import { TestCluster } from '../testing/test-cluster.ts'
import { maxAcls } from './acls.ts'
import type { AclFilter } from './types.ts'

const reading: Acl = {
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: 'orders',
  principal: 'User:alice',
  host: '*',
  operation: 'read',
  permission: 'allow',
}

const anything: AclFilter = {
  resourceType: undefined,
  resourceName: undefined,
  patternType: 'any',
  principal: undefined,
  host: undefined,
  operation: undefined,
  permission: undefined,
}

function upgraded(): TestCluster {
  const cluster = new TestCluster()
  cluster.useAllFeatures()
  return cluster
}

function create(cluster: TestCluster, acls: readonly Partial<Acl>[]) {
  const full = acls.map(acl => ({ ...reading, ...acl }))
  return cluster
    .commit(cluster.controller.createAcls(full))
    .map(({ error, message }) => message ?? error)
}

function remove(cluster: TestCluster, filters: readonly Partial<AclFilter>[]) {
  const full = filters.map(filter => ({ ...anything, ...filter }))
  return cluster
    .commit(cluster.controller.deleteAcls(full))
    .map(({ acls }) => acls.map(acl => acl.resourceName))
}

test('an existing ACL is not written again', () => {
  const c = upgraded()
  expect(create(c, [{}, {}, { host: '10.0.0.0/8' }])).toEqual(['NONE', 'NONE', 'NONE'])
  expect(c.log.at(-1)?.records).toHaveLength(2)
  const length = c.log.length
  expect(create(c, [{}])).toEqual(['NONE'])
  expect(c.log).toHaveLength(length)
  expect(c.replayed.acls.size).toBe(2)
})

test('rejects ACLs beyond the maximum count with POLICY_VIOLATION', () => {
  const asked = Array.from({ length: maxAcls + 1 }, (_, i) => ({
    ...reading,
    resourceName: `${i}`,
  }))
  const { records, reply } = upgraded().controller.createAcls(asked)
  expect(records).toHaveLength(maxAcls)
  expect(reply.slice(-2).map(({ error }) => error)).toEqual(['NONE', 'POLICY_VIOLATION'])
})

test('an invalid ACL does not prevent the others in the request from being created', () => {
  const c = upgraded()
  expect(create(c, [{ host: 'localhost' }, {}])).toEqual([
    expect.stringContaining('must be an IP address'),
    'NONE',
  ])
  expect(c.replayed.acls.all()).toEqual([reading])
})

test.each<[Partial<Acl>, string]>([
  [{ resourceName: '' }, 'should not be empty'],
  [{ resourceType: 'cluster' }, 'The only valid name'],
  [{ principal: 'alice' }, 'Could not parse principal'],
])('rejects an ACL with %j', (acl, message) => {
  expect(create(upgraded(), [acl])).toEqual([expect.stringContaining(message)])
})

test.each<[Partial<AclFilter>, readonly string[]]>([
  [{}, ['g', 'orders', 'ord', '*']],
  [{ resourceType: 'topic' }, ['orders', 'ord', '*']],
  [{ resourceName: 'orders' }, ['orders']],
  [{ resourceName: 'orders', patternType: 'match' }, ['orders', 'ord', '*']],
  [{ resourceName: 'ord', patternType: 'literal' }, []],
  [{ patternType: 'prefixed' }, ['ord']],
  [{ principal: 'User:bob' }, ['g']],
  [{ host: '10.0.0.1' }, ['*']],
  [{ operation: 'write' }, ['ord']],
  [{ permission: 'deny' }, ['*']],
])('the filter %j matches and deletes %j', (filter, names) => {
  const c = upgraded()
  create(c, [
    {},
    { resourceName: 'ord', patternType: 'prefixed', operation: 'write' },
    { resourceName: '*', host: '10.0.0.1', permission: 'deny' },
    { resourceName: 'g', resourceType: 'group', principal: 'User:bob' },
  ])
  expect(remove(c, [filter])[0]?.toSorted()).toEqual(names.toSorted())
  expect(c.replayed.acls.size).toBe(4 - names.length)
  expect(remove(c, [filter])).toEqual([[]])
})

test('an ACL that matches two filters is returned for both and deleted once', () => {
  const c = upgraded()
  create(c, [{}])
  expect(remove(c, [{}, { resourceName: 'orders' }])).toEqual([['orders'], ['orders']])
  expect(c.log.at(-1)?.records).toHaveLength(1)
})
