import { expect, test } from 'vitest'
import { parseUsersFile } from './users-file.ts'

const parse = (text: string) => parseUsersFile(text, 'users.txt')
const alice = { name: 'alice', password: 'a secret' }

test.each(['# name:password', '  #old:carol', '; a:b', '// see https://example.com', '', ' \t'])(
  'the line %j does not become the first user',
  line => {
    expect(parse(`${line}\nalice:a secret\n`)).toEqual({ users: [alice], warnings: [] })
  },
)

test.each(['name:password', 'User : Password', '"username":"password"'])(
  'the header %j is skipped with a warning',
  line => {
    expect(parse(`${line}\nalice:a secret`)).toEqual({
      users: [alice],
      warnings: [expect.stringContaining('line 1 is a column header')],
    })
  },
)

test('user:password is an account when it is the only line, or follows another user', () => {
  const user = { name: 'user', password: 'password' }
  expect(parse('# test\nuser:password\n')).toEqual({ users: [user], warnings: [] })
  expect(parse('alice:a secret\nuser:password')).toEqual({ users: [alice, user], warnings: [] })
  expect(parse('alice:a secret\nname:password').users).toEqual([alice])
  expect(() => parse('name:password')).toThrow('has no users')
})

test('spaces around names and passwords are trimmed, and reported with the line', () => {
  expect(parse('\n alice :a secret\nbob: hunter two\ndan:pw\u00a0\n')).toEqual({
    users: [alice, { name: 'bob', password: 'hunter two' }, { name: 'dan', password: 'pw' }],
    warnings: [
      'users.txt: line 3: spaces around the password are ignored',
      'users.txt: line 4: spaces around the password are ignored',
    ],
  })
})

test('a password may contain colons and number signs', () => {
  expect(parse('a:#b:c#d')).toEqual({ users: [{ name: 'a', password: '#b:c#d' }], warnings: [] })
})

test.each([
  ['pw # the admin', 'part of the password'],
  ['p\u00a0w', 'non-breaking space'],
  ['"pw"', 'quotes are treated as part of the password'],
  ['$2y$05$abc', 'looks like a hash'],
])('the password %j is used as written, with a warning', (password, warning) => {
  expect(parse(`a:${password}`)).toEqual({
    users: [{ name: 'a', password }],
    warnings: [expect.stringContaining(warning)],
  })
})

test('a repeated line is harmless, and two passwords for one user are an error', () => {
  expect(parse('alice:a secret\nalice:a secret').users).toEqual([alice])
  expect(() => parse('a:1\nb:2\na:3')).toThrow(
    "line 3: user 'a' has a different password on line 1",
  )
})

test.each([
  ['alice=hunter2', 'no colon'],
  [':hunter2', 'user name is empty'],
  ['hunter2: ', 'password is empty'],
  ['ali\u200bce:hunter2', 'invisible character'],
])('%j is rejected with its line number and without its text', (line, reason) => {
  const text = `# users\n\n${line}\n`
  expect(() => parse(text)).toThrow(new RegExp(`^users.txt: line 3(?!.*hunter2).*${reason}`))
})

test.each(['', '# alice:secret\n'])('%j does not start a cluster without authentication', text => {
  expect(() => parse(text)).toThrow('users.txt has no users')
})
