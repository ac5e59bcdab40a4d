// Tests how command-line options are converted to ACLs.

import { expect, test } from 'vitest'
import { aclsOf } from './acl.ts'

test('applies an operation to the resources that support it, and fails if none does', () => {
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
