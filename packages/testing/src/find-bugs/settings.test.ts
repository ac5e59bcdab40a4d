import { expect, test } from 'vitest'
import { faultsAt, nameOf } from './plan.ts'
import { type Settings, settingsOf } from './settings.ts'

const settings = (options: object): Settings =>
  settingsOf({ command: 'true', act() {}, check() {}, ...options })

test.each([
  ['postgres://a:p@ss@localhost/db?x=1', 5432, 'postgres://a:p@ss@localhost:9/db?x=1'],
  ['postgresql+psycopg://[::1]/db', 5432, 'postgresql+psycopg://127.0.0.1:9/db'],
  ['jdbc:postgresql://127.0.0.1:6/db', 6, 'jdbc:postgresql://127.0.0.1:9/db'],
  ['localhost:6379', 6379, 'localhost:9'],
  ['http://allowed.invalid', 80, 'http://127.0.0.1:9'],
])('only the address in %s changes', (DB, port, changed) => {
  const [found] = settings({ dependencies: { DB }, allowHosts: ['allowed.invalid'] }).dependencies
  expect([found?.port, found?.through(9)]).toEqual([port, changed])
})

test.each([
  [{ dependencies: { DB: 'postgres://a:secret@127.0.0.1.invalid/a' } }, 'name it in allowHosts'],
  [{ dependencies: { DB: 'postgres://a:secret@localhost/a?host=b.invalid' } }, 'bypass the relay'],
  [{ dependencies: { DB: 'host=a password=secret' } }, 'must be host:port'],
  [{ dependencies: { DB: undefined } }, 'DB has no value'],
  [{ dependencies: { 'redis://:secret@localhost': undefined } }, 'named by its variable'],
  [{ command: [] }, 'command must be'],
  [{ check: 'true' }, 'check must be a function'],
  [{ only: 'crash' }, 'only must be'],
  [{ only: 'freeze:DB GET' }, 'instances must be 2'],
  [{ instance: 2 }, 'instances'],
])('%j is refused without its password', (options, message) => {
  expect(() => settings(options)).toThrow(message)
  expect(() => settings(options)).not.toThrow('secret')
})

test('the passwords of URLs and variables are hidden', () => {
  const dependencies = { A: 'redis://:a%21b@localhost', B: 'http://localhost?password=qqq' }
  const { redact } = settings({ dependencies, env: { PGPASSWORD: 'zzzz' } })
  expect(redact('a%21b a!b qqq zzzz x://u:other@h')).toBe('*** *** *** *** x://u:***@h')
})

test('the name of a pair of faults selects that pair', () => {
  const pair = faultsAt(['API GET /a/*', 'API GET /a/*'], 1).slice(1, 3)
  expect(nameOf(pair)).toBe('kill:API GET /a/*#2 + fail:API GET /a/*')
  expect(settings({ only: nameOf(pair) }).only).toEqual(pair)
})

test.each([
  ['SMTP request', 5],
  ['DB encrypted request', 5],
  ['DB INSERT INTO request', 3],
])('of five times %s, %i get faults', (point, count) => {
  expect(faultsAt(Array(5).fill(point), 1).at(-1)?.nth).toBe(count)
})
