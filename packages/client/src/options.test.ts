// Tests which client options are accepted, and the errors for invalid ones.

import { expect, test } from 'vitest'
import { KafkaError } from './errors.ts'
import { type KafkaOptions, resolveOptions } from './options.ts'

test.each([
  ['a:1', { kind: 'tcp', host: 'a', port: 1 }],
  ['broker.example', { kind: 'tcp', host: 'broker.example', port: 9092 }],
  ['[::1]:9093', { kind: 'tcp', host: '::1', port: 9093 }],
  ['[fe80::1]', { kind: 'tcp', host: 'fe80::1', port: 9092 }],
  ['::1', { kind: 'tcp', host: '::1', port: 9092 }],
  ['1:2:3:4:5:6:7:8', { kind: 'tcp', host: '1:2:3:4:5:6:7:8', port: 9092 }],
  ['unix:/run/klamm.sock', { kind: 'unix', path: '/run/klamm.sock' }],
])('parses %s as a broker address', (text, address) => {
  expect(resolveOptions({ brokers: text }).bootstrap).toEqual([address])
})

test('accepts addresses as an array or a comma-separated string', () => {
  const expected = ['a', 'b'].map(host => ({ kind: 'tcp', host, port: 9092 }))
  expect(resolveOptions({ brokers: 'a, b' }).bootstrap).toEqual(expected)
  expect(resolveOptions({ brokers: ['a', 'b'] }).bootstrap).toEqual(expected)
})

test.each<[unknown, string]>([
  ['9093', '127.0.0.1:9093'],
  [9093, '127.0.0.1:9093'],
  [[9093], '127.0.0.1:9093'],
  [['a:1', ' 9093 '], '127.0.0.1:9093'],
  ['localhost:9092,9093', '127.0.0.1:9093'],
  ['9093:9093', '127.0.0.1:9093'],
  [':9093', '127.0.0.1:9093'],
  ['[9093]', '127.0.0.1:9093'],
  ['127.1:9093', '127.0.0.1:9093'],
  ['0177.0.0.1:9093', '127.0.0.1:9093'],
  ['0x7f', '127.0.0.1:PORT'],
  ['127.0.0.1:9093:9093', 'must have the form host:port'],
  [{ host: 'a' }, 'must be a string or an array of strings'],
])('the parser rejects %j, which has no usable host', (brokers, message) => {
  const resolve = () => resolveOptions({ brokers: brokers as string })
  expect(resolve).toThrow(message)
  expect(resolve).toThrow(KafkaError)
})

test.each(['kafka://alice:secret@a:1', 'alice:secret@a:1'])(
  'the error for %s omits the password',
  brokers => {
    expect(() => resolveOptions({ brokers })).toThrow(/^(?!.*secret).*@a:1/)
  },
)

test('omitted options get their defaults', () => {
  expect(resolveOptions({ brokers: 'a' })).toMatchObject({
    clientId: 'klamm',
    connectionTimeoutMs: 10_000,
    requestTimeoutMs: 30_000,
    retry: { initialMs: 100, maxMs: 1_000 },
    metadataMaxAgeMs: 300_000,
  })
})

test('caps requestTimeoutMs at the largest int32', () => {
  const { requestTimeoutMs } = resolveOptions({ brokers: 'a', requestTimeoutMs: 2 ** 32 })
  expect(requestTimeoutMs).toBe(2 ** 31 - 1)
})

test.each<[Partial<KafkaOptions>, string]>([
  [{ brokers: '' }, 'brokers'],
  [{ brokers: [] }, 'brokers'],
  [{ brokers: undefined as never }, 'brokers'],
  [{ brokers: 'a:0' }, 'must be between 1 and 65535'],
  [{ brokers: 'a:70000' }, 'must be between 1 and 65535'],
  [{ brokers: 'a:b' }, 'a:b must have the form host:port'],
  [{ brokers: 'kafka://a:1' }, 'is a URL'],
  [{ brokers: 'unix:' }, 'must be followed by a socket path'],
  [{ requestTimeoutMs: 0 }, 'requestTimeoutMs'],
  [{ connectionTimeoutMs: Number.NaN }, 'connectionTimeoutMs'],
  [{ metadataMaxAgeMs: '5' as never }, 'metadataMaxAgeMs'],
  [{ retry: { initialMs: 10, maxMs: 1 } }, 'retry.maxMs'],
  [{ ssl: true, env: { network: {} as never } }, 'ssl'],
])('rejects %j with an error that names the problem', (options, message) => {
  const resolve = () => resolveOptions({ brokers: 'a', ...options })
  expect(resolve).toThrow(message)
  expect(resolve).toThrow(KafkaError)
})

test('a function is not taken for a host name', () => {
  const list = ['127.0.0.1:1']
  expect(() => resolveOptions({ brokers: (() => list) as never })).toThrow('got a function')
})
