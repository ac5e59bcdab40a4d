// Which rules a command line stands for.

import { expect, test } from 'vitest'
import { aclsOf } from './acl.ts'

test('an operation is allowed on what knows it, and refused where nothing does', () => {
  const both = { user: 'alice', topic: 'orders-*', group: 'billing', allow: ['read', 'write'] }
  const rules = aclsOf(both as Parameters<typeof aclsOf>[0])
  expect(rules.map(({ operation, resourceType }) => `${operation} ${resourceType}`)).toEqual([
    'read topic',
    'read group',
    'write topic',
  ])
  expect(() => aclsOf({ user: 'alice', group: 'billing', deny: ['write'] })).toThrow(
    'operation write does not apply to a group',
  )
  expect(() => aclsOf({ user: 'alice', topic: 'orders' })).toThrow(
    '--allow or --deny must be given',
  )
})
