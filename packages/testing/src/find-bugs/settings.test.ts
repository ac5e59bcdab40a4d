import { expect, test } from 'vitest'
import { cheapFirst, faultsAt, nameOf } from './plan.ts'
import { type Settings, settingsOf } from './settings.ts'

const settings = (options: object): Settings =>
  settingsOf({ command: 'true', act() {}, check() {}, ...options })

test.each([
  ['postgres://a:p@ss@localhost/db?x=1', 5432, 'postgres://a:p@ss@localhost:9/db?x=1'],
  ['postgresql+psycopg://[::1]/db', 5432, 'postgresql+psycopg://127.0.0.1:9/db'],
  ['jdbc:postgresql://127.0.0.1:6/db', 6, 'jdbc:postgresql://127.0.0.1:9/db'],
  ['localhost:6379', 6379, 'localhost:9'],
  ['jdbc:mariadb://localhost/db', 3306, 'jdbc:mariadb://localhost:9/db'],
  ['jdbc:oracle:thin:@//localhost:1521/x', 1521, 'jdbc:oracle:thin:@//localhost:9/x'],
  ['a:b@tcp(localhost:3306)/db?x=1', 3306, 'a:b@tcp(localhost:9)/db?x=1'],
  ['host=localhost dbname=a', 5432, 'host=localhost dbname=a port=9'],
  ['Host=localhost;Port=6;Database=a', 6, 'Host=localhost;Port=9;Database=a'],
  ['http://allowed.invalid', 80, 'http://127.0.0.1:9'],
])('only the address in %s changes', (DB, port, changed) => {
  const [found] = settings({ dependencies: { DB }, allowHosts: ['allowed.invalid'] }).dependencies
  expect([found?.port, found?.through(9)]).toEqual([port, { DB: changed }])
})

test.each([
  [{ dependencies: { DB: 'postgres://a:secret@127.0.0.1.invalid/a' } }, 'name it in allowHosts'],
  [{ dependencies: { DB: 'postgres://a:secret@localhost/a?host=b.invalid' } }, 'bypass the relay'],
  [{ dependencies: { DB: 'host=a password=secret' } }, 'must be host:port'],
  [{ dependencies: { DB: undefined } }, 'DB has no value'],
  [{ dependencies: { 'redis://:secret@localhost': undefined } }, 'named by its variable'],
  [{ dependencies: { A_PORT: '1' }, env: { A_HOST: 'a.invalid' } }, 'name it in allowHosts'],
  [{ dependencies: { A_HOST: 'localhost' } }, 'its port in a variable'],
  [{ relayPorts: { DB: 1 } }, 'Kafka or a variable of dependencies'],
  [{ relayPorts: { Kafka: 0 } }, 'relayPorts.Kafka must be'],
  [{ relayPorts: { Kafka: 9092 }, instances: 2 }, 'instances must be 1'],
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
  const pair = faultsAt(['API GET /api/*', 'API GET /api/*'], 1).slice(1, 3)
  expect(nameOf(pair)).toBe('kill:API GET /api/*#2 + fail:API GET /api/*')
  expect(settings({ only: nameOf(pair) }).only).toEqual(pair)
})

test.each([
  ['SMTP request', 5],
  ['DB encrypted request', 5],
  ['DB INSERT INTO request', 3],
])('of five times %s, %i get faults', (point, count) => {
  expect(faultsAt(Array(5).fill(point), 1).at(-1)?.nth).toBe(count)
})

test.each([
  [{ A_PORT: '5', A_HOST: '127.0.0.2' }, {}],
  [{ A_HOST: '127.0.0.2' }, { A_PORT: '5' }],
  [{ A_PORT: '5' }, { A_HOST: '127.0.0.2', B_HOST: 'b.invalid' }],
])('%j with the variables %j is one dependency', (dependencies, env) => {
  const found = settings({ dependencies, env }).dependencies
  expect(found).toMatchObject([{ host: '127.0.0.2', port: 5 }])
  expect(found[0]?.through(9)).toEqual({ A_HOST: '127.0.0.1', A_PORT: '9' })
})

test('a host and a port are paired whatever else their names contain', () => {
  const dependencies = { REPORTS_HOST: 'localhost', REPORTS_PORT: '5' }
  expect(settings({ dependencies }).dependencies).toMatchObject([{ variable: 'REPORTS_HOST' }])
})

test('the passwords of connection strings are hidden', () => {
  const dependencies = { A: 'u:one@tcp(localhost:1)/db', B: 'host=localhost port=1 password=two' }
  expect(settings({ dependencies }).redact('one two')).toBe('*** ***')
})

test.each([
  ['Host=localhost;Port=1;Pwd=hunter2', 'hunter2'],
  ['jdbc:oracle:thin:u/hunter2@localhost:1521:xe', 'hunter2'],
  ["host=localhost port=1 password='two words'", 'two words'],
])('the password of %s is hidden', (A, password) => {
  expect(settings({ dependencies: { A } }).redact(password)).toBe('***')
})

test('faults that restart the service come last if it starts slowly', () => {
  const plans = faultsAt(['DB GET'], 1).map(fault => [fault])
  const kinds = (startMs: number): string =>
    cheapFirst(plans, startMs)
      .map(([f]) => f?.kind)
      .join()
  expect([kinds(900), kinds(40_000)]).toEqual([
    'kill,fail,lose,delay,term',
    'fail,lose,delay,kill,term',
  ])
})
