// Principal mapping rules, in the syntax of Kafka's documentation (KIP-371).

import { expect, test } from 'vitest'
import { PrincipalRules } from './principal-rules.ts'

function nameOf(rules: string, certificateName: string): string | undefined {
  const parsed = PrincipalRules.parse(rules)
  if (typeof parsed === 'string') throw new Error(parsed)
  return parsed.userOf({ name: certificateName })?.name
}

const documented = [
  'RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/',
  'RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L',
  'RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L',
  'DEFAULT',
].join(',')

test.each([
  ['CN=serviceuser,OU=ServiceUsers,O=Unknown,L=Unknown,ST=Unknown,C=Unknown', 'serviceuser'],
  ['CN=adminUser,OU=Admin,O=Unknown,L=Unknown,ST=Unknown,C=Unknown', 'adminuser@admin'],
  ['CN=Other.User,O=X', 'other.user'],
  ['O=X', 'O=X'],
])('maps %s to %s', (certificateName, name) => {
  expect(nameOf(documented, certificateName)).toBe(name)
})

test('a pattern must match the whole name, so a partial match cannot impersonate a user', () => {
  expect(nameOf('RULE:CN=(admin)/$1/', 'CN=admin')).toBe('admin')
  expect(nameOf('RULE:CN=(admin)/$1/', 'CN=admin2')).toBeUndefined()
  expect(nameOf('RULE:CN=(admin)/$1/', 'O=CN=admin')).toBeUndefined()
})

const bothForms = {
  name: '1.2.840.113549.1.9.1=#1603614062,CN=al',
  alias: 'emailAddress=a@b,CN=al',
}

test.each([
  ['DEFAULT', bothForms],
  ['RULE:.*CN=(.*)/$1/', { name: 'al' }],
  ['RULE:1.2.840.*,CN=(.*)/$1/', { name: 'al' }],
  ['RULE:1.2.840.*,CN=(.*)/$1/,DEFAULT', { name: 'al', alias: bothForms.alias }],
  ['RULE:emailAddress=(.*),.*/$1/,RULE:.*/guest/', { name: 'a@b' }],
  ['RULE:.*CN=(.*)/team\\/$1/', { name: 'team/al', alias: 'team\\/al' }],
  ['RULE:O=(.*)/$1/', undefined],
])('`%s` maps a certificate subject that has both a name and an alias', (rules, user) => {
  expect((PrincipalRules.parse(rules) as PrincipalRules).userOf(bothForms)).toEqual(user)
})

test.each([
  ['CN=bob,OU=cn\\=admin', 'CN=bob,OU=cn=admin'],
  ['CN=bob,O=x\\,CN\\=admin', 'CN=bob,O=x\\,CN=admin'],
  ['CN=bob,1.2.840.113549.1.9.1=#160a636e3d61646d696e4078', 'CN=bob,emailAddress=cn=admin@x'],
])('text in a value of %s is not mistaken for another attribute', (name, alias) => {
  const userOf = (rules: string) =>
    (PrincipalRules.parse(rules) as PrincipalRules).userOf({ name, alias })
  expect(userOf(documented)).toEqual({ name: 'bob' })
  expect(userOf('RULE:(.*)/$1/')).toEqual({ name, alias })
  expect(userOf('DEFAULT')).toEqual({ name, alias })
})

test('a rule may match an equals sign in a value', () => {
  const rules = PrincipalRules.parse('RULE:CN=role=(.*)/$1/') as PrincipalRules
  expect(rules.userOf({ name: 'CN=role\\=a', alias: 'CN=role=a' })).toEqual({ name: 'a' })
})

test('a backslash escapes the next character of a replacement', () => {
  expect(nameOf('RULE:CN=(.*)/\\$1\\/$1/', 'CN=a')).toBe('$1/a')
})

test('quickly evaluates a name crafted to cause catastrophic backtracking', () => {
  // A backtracking regex engine would never finish this match.
  expect(nameOf('RULE:CN=(a+)+b/$1/', `CN=${'a'.repeat(50_000)}`)).toBeUndefined()
})

test.each(['RULE:a/b', 'CN', 'RULE:(/b/', 'DEFAULT x'])(
  '`%s` is rejected with an error message',
  rules => {
    expect(typeof PrincipalRules.parse(rules)).toBe('string')
  },
)
