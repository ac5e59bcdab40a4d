// Tests both YAML readers (broker file and provisioning file) with typical input and mistakes.

import { inspect } from 'node:util'
import { ConfigError } from '@klamm/base/env'
import { readBrokerFile } from '@klamm/node/settings/broker-file'
import { expect, test } from 'vitest'
import { checkProvision, parseProvision } from './spec.ts'

const broker = `id: 1
cluster: 4kq2Jt0hQ3GmDq0mVvY0dw
zone: zone-a
data: ./data
clients: { listen: 127.0.0.1:9092 }
peers: { listen: 127.0.0.1:9192 }
voters: { 1: 127.0.0.1:9192 }
`

function errorOf(read: () => unknown): ConfigError {
  try {
    read()
  } catch (error) {
    if (error instanceof ConfigError) return error
    throw error
  }
  throw new Error('the file was accepted')
}

test.each([
  ['users:\n  - name: a\n\tpassword: hunter2', 'line 10, column 1: YAML does not allow tabs'],
  ['users:\n  - name: a\n    password: *hunter2', 'line 10, column 15'],
  ['users:\n  - name: a\n    password: !hunter2', 'line 10, column 15'],
  ['users:\n  - name: a\n    password: &hunter2', 'line 10'],
  ['users:\n  - name: a\n    password: |hunter2', 'line 10'],
  ['users:\n  - name: a\n    password: @hunter2', 'line 10, column 15'],
  ['users:\n  - name: a\n    password: {hunter2}', 'line 10'],
  ['users:\n  - name: a\n    password: "\\uhunter2"', 'line 10'],
  ['users:\n  - name: a\n    password: "hunter2', 'line 1'],
  ['users:\n  - name: a\n    password: x: hunter2', 'line 10'],
  ['users:\n  - name: a\n    password:hunter2', 'line 10'],
  ['users: [{ name: a, password:hunter2 }]', 'line 8, column 20'],
  ['users: [{ name: a, password: x,hunter2 }]', 'line 8, column 32'],
  ['users: [a:hunter2]', 'users.0 must be a map'],
  ['config:\n  ssl.key.password=hunter2', 'config must be a map'],
  ['config:\n  ssl.key.password: !hunter2', 'line 9'],
  ['config:\n  ssl.key.password=hunter2:', 'config.ssl.key.password=… has no value'],
  ['config:\n  sasl.jaas.config=M password="hunter2": []', 'must be a string, number or boolean'],
  ['config:\n  num.partitions: 5\n    ssl.key.password=hunter2', 'line 10, column 5'],
  ['config:\n  super.users: User:a\n    ssl.key.password:hunter2', 'line 10, column 5'],
  ['logLevel: info\n  metricsToken:hunter2', 'line 9, column 3: this line continues the value'],
  ['logLevel: info metricsToken:hunter2', "got 'info metricsToken:…'"],
  ['metricsToken: hunter2', 'metricsToken must have a length of at least 16'],
])('the error for %j does not contain the password', (lines, message) => {
  const error = errorOf(() => readBrokerFile(`${broker}${lines}\n`))
  expect(error.message).toContain(message)
  expect(inspect(error)).not.toContain('hunter2')
})

test.each(['007', '1e3', '0x1F', '1.50', 'True', '12345678901234567890'])(
  'the password %s is read as written',
  password => {
    const { users, config } = readBrokerFile(
      `${broker}allowUnauthenticated: true\nusers: [{ name: 1, password: ${password} }]\n` +
        `config: { ssl.key.password: ${password} }`,
    )
    expect(users).toEqual([{ name: '1', password }])
    expect(config.get('ssl.key.password')).toBe(password)
  },
)

test('config values keep their YAML types, and 64-bit integers are not rounded', () => {
  expect(parseProvision('config: { a: 9223372036854775807, b: 24, c: 1e3, d: True }')).toEqual({
    config: { a: '9223372036854775807', b: 24, c: 1_000, d: true },
  })
})

test('accepts any letter case, quoted numbers, yes/no booleans and empty sections', () => {
  const text = `${broker.replace('id: 1', 'ID: "1"').replace('zone-a', '01')}
Durability: OS
log_level: WARN
allowUnauthenticated: no
config:
users:
`
  expect(readBrokerFile(`---\n${text}---\n`)).toEqual({
    ...readBrokerFile(broker),
    zone: '01',
    durability: 'os',
    logLevel: 'warn',
  })
})

test('a value may continue on the next line', () => {
  const text = 'config:\n  a: User:a;\n    User:b\n  b: Module required\n    password="x";'
  expect(parseProvision(text).config).toEqual({
    a: 'User:a; User:b',
    b: 'Module required password="x";',
  })
})

test('an anchor may be used by many topics, and merged', () => {
  const others = Array.from({ length: 500 }, (_, i) => `  - { <<: *first, name: t${i} }\n`)
  const { topics } = parseProvision(
    `topics:\n  - &first { name: a, partitions: 3 }\n${others.join('')}`,
  )
  expect(topics).toHaveLength(501)
  expect(topics?.at(-1)).toEqual({ name: 't499', partitions: 3 })
})

const aliasLevels = Array.from(
  { length: 9 },
  (_, i) => `a${i + 1}: &a${i + 1} [${Array(9).fill(`*a${i}`)}]`,
)
const manyKeys = Array.from({ length: 1_000 }, (_, i) => `key${i}: 1`)

test.each([
  ['nested aliases', `a0: &a0 [x]\n${aliasLevels.join('\n')}`, 'more than 200000 values'],
  [
    'aliases of a long string',
    `a: [&a ${'x'.repeat(1e5)}${', *a'.repeat(99)}]`,
    '4000000 characters',
  ],
  ['an ordered map', 'topics: !!omap [a: b]', 'line 1, column 16: the tags !!omap and !!pairs'],
  ['an alias inside its anchor', 'a: &a [*a]', 'limit of 32 levels'],
  ['a map merged into itself', 'a: &a { <<: *a }', 'limit of 32 levels'],
  ['nested brackets', `a: ${'['.repeat(20_000)}${']'.repeat(20_000)}`, 'limit of 32 levels'],
  ['nested lists', `a:\n${'- '.repeat(20_000)}x`, 'limit of 32 levels'],
  ['a megabyte', 'a: b\n'.repeat(200_000), 'must be at most 524288 bytes, got 1000000'],
  ['an endless list', `a: [${'1,'.repeat(200_000)}]`, 'limit of 250000 YAML tokens'],
  ['a non-breaking space', '# a\nname:\u00a0a', 'line 2, column 6: this is a non-breaking space'],
  ['a thousand unknown keys', manyKeys.join('\n'), 'more problems'],
  ['a repeated key', 'name: a\nName: b', 'line 2, column 1: this key is already set'],
  ['two documents', 'name: a\n---\nname: b', 'line 3, column 1: a second YAML document'],
  ['a list', '- a', 'must be a YAML map'],
  ['only comments', '# later\n', 'the file is empty'],
  ['a key named __proto__', '__proto__: { name: a }', 'name is required'],
])('%s: rejected with a short one-line error', (_kind, text, message) => {
  const error = errorOf(() => checkProvision(parseProvision(text)))
  expect(error.message).toContain(message)
  expect(error.message).toMatch(/^.{1,500}$/)
})

test('the error for the wrong kind of file identifies it and where its keys belong', () => {
  const server = '# Kafka\n\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092\nlog.dirs=./data\n'
  expect(() => readBrokerFile(server)).toThrow(/server\.properties.*log\.dirs with 'data'/)
  expect(() => parseProvision(server)).toThrow(/server\.properties.*access\.listeners/)
  expect(() => readBrokerFile('listeners = PLAINTEXT://:9092\n')).toThrow('server.properties')
  expect(() => readBrokerFile('security.protocol=SSL\n')).toThrow('--command-config')
  expect(() => readBrokerFile('name: a\nnetwork: {}')).toThrow('klamm provision apply')
  expect(() => parseProvision(broker)).toThrow('klamm broker --config')
})
