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

test('denies access unless an ACL matches the principal, operation and resource', () => {
  expect(ask([])).toBe(false)
  expect(ask([{}])).toBe(true)
  expect(ask([{}], { principal: 'User:bob' })).toBe(false)
  expect(ask([{}], { operation: 'write' })).toBe(false)
  expect(ask([{}], { type: 'group' })).toBe(false)
  expect(ask([{}], { name: 'orders-eu' })).toBe(false)
})

test('a deny ACL overrides every allow ACL, whatever its resource pattern', () => {
  const deny = { permission: 'deny' } as const
  expect(ask([{}, deny])).toBe(false)
  expect(ask([{}, { ...deny, resourceName: '*' }])).toBe(false)
  expect(ask([{}, { ...deny, resourceName: 'ord', patternType: 'prefixed' }])).toBe(false)
  expect(ask([{}, { ...deny, principal: 'User:*' }])).toBe(false)
  expect(ask([{}, { ...deny, operation: 'all' }])).toBe(false)
  expect(ask([{}, { ...deny, operation: 'write' }])).toBe(true)
})

test('a prefix matches only names that start with it, and a literal * matches all names', () => {
  const prefix = { resourceName: 'ord', patternType: 'prefixed' } as const
  expect(ask([prefix])).toBe(true)
  expect(ask([prefix], { name: 'ord' })).toBe(true)
  expect(ask([prefix], { name: 'or' })).toBe(false)
  expect(ask([prefix], { name: 'border' })).toBe(false)
  expect(ask([{ resourceName: '*' }], { name: 'x' })).toBe(true)
  // In a prefixed pattern, `*` is an ordinary character.
  expect(ask([{ resourceName: '*', patternType: 'prefixed' }])).toBe(false)
})

test('allowing Read implies Describe, but denying Read does not deny Describe', () => {
  const describe = { operation: 'describe' } as const
  expect(ask([{}], describe)).toBe(true)
  expect(ask([{ operation: 'alterConfigs' }], { operation: 'describeConfigs' })).toBe(true)
  expect(ask([{ operation: 'alterConfigs' }], describe)).toBe(false)
  expect(ask([{ operation: 'create' }], describe)).toBe(false)
  expect(ask([{ operation: 'all' }], { operation: 'clusterAction' })).toBe(true)
  const write = { operation: 'write' } as const
  expect(ask([write, { permission: 'deny' }], describe)).toBe(true)
})

test('an ACL’s host can be an IP address or a CIDR block', () => {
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

test('super users need no ACL, and deny ACLs do not apply to them', () => {
  expect(ask([], { principal: 'User:root' })).toBe(true)
  expect(ask([{ principal: 'User:*', permission: 'deny' }], { principal: 'User:root' })).toBe(true)
})

test('a resource without any ACL can be configured to allow all principals', () => {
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
  // Other names with this prefix are still allowed.
  [true, [{ patternType: 'prefixed' }, { permission: 'deny' }]],
  [true, [{ resourceName: '*' }, { permission: 'deny' }]],
])('isAnyAllowed() returns %s for reading topics with the ACLs %j', (expected, acls) => {
  const asker = { principal: 'User:alice', host: '10.1.2.3' }
  expect(isAnyAllowed(imageOf(acls), policy, asker, 'read', 'topic')).toBe(expected)
})
