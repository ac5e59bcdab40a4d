import { expect, test } from 'vitest'
import {
  type Acl,
  type AclOperation,
  type AclResourceType,
  imageFromSnapshot,
} from '../../metadata/index.ts'
import { isAllowed, isAnyAllowed } from './authorizer.ts'

const reading: Acl = {
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: 'orders',
  principal: 'User:alice',
  host: '*',
  operation: 'read',
  permission: 'allow',
}

const policy = { superUsers: new Set(['User:root']), allowsWithoutAcl: false }

function imageOf(acls: readonly Partial<Acl>[]) {
  const records = acls.map(acl => ({ kind: 'acl', ...reading, ...acl }) as const)
  return imageFromSnapshot(records, { offset: 0, epoch: 0 }).acls
}

interface Question {
  readonly principal?: string
  readonly host?: string
  readonly operation?: AclOperation
  readonly type?: AclResourceType
  readonly name?: string
}

function ask(acls: readonly Partial<Acl>[], question: Question = {}, rules = policy): boolean {
  const { principal = 'User:alice', host = '10.1.2.3' } = question
  const { operation = 'read', type = 'topic', name = 'orders' } = question
  return isAllowed(imageOf(acls), rules, { principal, host }, operation, type, name)
}

test('what no rule allows is refused, also where there are rules for others', () => {
  expect(ask([])).toBe(false)
  expect(ask([{}])).toBe(true)
  expect(ask([{}], { principal: 'User:bob' })).toBe(false)
  expect(ask([{}], { operation: 'write' })).toBe(false)
  expect(ask([{}], { type: 'group' })).toBe(false)
  expect(ask([{}], { name: 'orders-eu' })).toBe(false)
})

test('a deny goes before every allow, however the resource is named', () => {
  const deny = { permission: 'deny' } as const
  expect(ask([{}, deny])).toBe(false)
  expect(ask([{}, { ...deny, resourceName: '*' }])).toBe(false)
  expect(ask([{}, { ...deny, resourceName: 'ord', patternType: 'prefixed' }])).toBe(false)
  expect(ask([{}, { ...deny, principal: 'User:*' }])).toBe(false)
  expect(ask([{}, { ...deny, operation: 'all' }])).toBe(false)
  expect(ask([{}, { ...deny, operation: 'write' }])).toBe(true)
})

test('a prefix covers what begins with it, a star everything, and neither more', () => {
  const prefix = { resourceName: 'ord', patternType: 'prefixed' } as const
  expect(ask([prefix])).toBe(true)
  expect(ask([prefix], { name: 'ord' })).toBe(true)
  expect(ask([prefix], { name: 'or' })).toBe(false)
  expect(ask([prefix], { name: 'border' })).toBe(false)
  expect(ask([{ resourceName: '*' }], { name: 'x' })).toBe(true)
  // As a prefix a star is a letter like others.
  expect(ask([{ resourceName: '*', patternType: 'prefixed' }])).toBe(false)
})

test('who may read may describe, and who must not read may all the same', () => {
  const describe = { operation: 'describe' } as const
  expect(ask([{}], describe)).toBe(true)
  expect(ask([{ operation: 'alterConfigs' }], { operation: 'describeConfigs' })).toBe(true)
  expect(ask([{ operation: 'alterConfigs' }], describe)).toBe(false)
  expect(ask([{ operation: 'create' }], describe)).toBe(false)
  expect(ask([{ operation: 'all' }], { operation: 'clusterAction' })).toBe(true)
  const write = { operation: 'write' } as const
  expect(ask([write, { permission: 'deny' }], describe)).toBe(true)
})

test('hosts are addresses, or blocks of them', () => {
  const from = (host: string, client: string) => ask([{ host }], { host: client })
  expect(from('10.1.2.3', '10.1.2.3')).toBe(true)
  expect(from('10.1.2.3', '10.1.2.4')).toBe(false)
  expect(from('10.0.0.0/8', '10.1.2.3')).toBe(true)
  expect(from('10.0.0.0/8', '11.1.2.3')).toBe(false)
  expect(from('10.0.0.0/8', '::ffff:10.1.2.3')).toBe(true)
  expect(from('10.1.2.3', '::ffff:10.1.2.3')).toBe(true)
  expect(from('fd00::/8', 'fd12::1')).toBe(true)
  expect(from('fd00::/8', '10.1.2.3')).toBe(false)
  expect(from('0.0.0.0/0', 'not an address')).toBe(false)
  expect(from('*', 'not an address')).toBe(true)
})

test('super users need no rule, and none holds them', () => {
  expect(ask([], { principal: 'User:root' })).toBe(true)
  expect(ask([{ principal: 'User:*', permission: 'deny' }], { principal: 'User:root' })).toBe(true)
})

test('what no ACL is about can be open to everybody', () => {
  const open = { ...policy, allowsWithoutAcl: true }
  expect(ask([], {}, open)).toBe(true)
  expect(ask([{ principal: 'User:bob' }], {}, open)).toBe(false)
  expect(ask([{ resourceName: '*', principal: 'User:bob' }], {}, open)).toBe(false)
  expect(ask([{ principal: 'User:bob' }], { name: 'other' }, open)).toBe(true)
})

test.each<[boolean, readonly Partial<Acl>[]]>([
  [false, []],
  [true, [{}]],
  [false, [{ operation: 'write' }]],
  [false, [{ resourceType: 'group' }]],
  [false, [{ principal: 'User:bob' }]],
  [true, [{ resourceName: 'o', patternType: 'prefixed' }]],
  [true, [{ resourceName: '*' }]],
  [false, [{}, { permission: 'deny' }]],
  [false, [{}, { permission: 'deny', resourceName: '*' }]],
  [false, [{}, { permission: 'deny', resourceName: 'ord', patternType: 'prefixed' }]],
  // Some other name with this prefix is open.
  [true, [{ patternType: 'prefixed' }, { permission: 'deny' }]],
  [true, [{ resourceName: '*' }, { permission: 'deny' }]],
])('whether anything may be read: %s with %j', (expected, acls) => {
  const asker = { principal: 'User:alice', host: '10.1.2.3' }
  expect(isAnyAllowed(imageOf(acls), policy, asker, 'read', 'topic')).toBe(expected)
})
