// The settings that a broker's config file accepts, and the errors for invalid ones.

import { expect, test } from 'vitest'
import { readBrokerFile } from './broker-file.ts'

const whole = `
id: 2
cluster: 4kq2Jt0hQ3GmDq0mVvY0dw
zone: zone-b
data: ./data
clients: { listen: 127.0.0.1:9092 }
peers: { listen: '[::1]:9192', advertise: broker-2:9192 }
voters: { 1: broker-1:9192, 2: broker-2:9192 }
metrics: 127.0.0.1:9500
config: { log.retention.hours: 24 }
`

test('reads the broker’s identity, its addresses and the voters’ addresses', () => {
  expect(readBrokerFile(whole)).toEqual({
    brokerId: 2,
    clusterId: '4kq2Jt0hQ3GmDq0mVvY0dw',
    mayBootstrap: true,
    zone: 'zone-b',
    dataDirectory: './data',
    listeners: [
      {
        name: 'PLAINTEXT',
        protocol: 'PLAINTEXT',
        host: '127.0.0.1',
        port: 9092,
        advertised: { host: '127.0.0.1', port: 9092 },
      },
    ],
    users: [],
    peers: { listen: tcp('::1', 9192), advertised: tcp('broker-2', 9192), tls: undefined },
    voters: new Map([
      [1, tcp('broker-1', 9192)],
      [2, tcp('broker-2', 9192)],
    ]),
    durability: 'fsync',
    logLevel: 'info',
    metrics: tcp('127.0.0.1', 9500),
    metricsToken: undefined,
    slowRequestMs: 1_000,
    config: new Map([
      ['klamm.demotion.enable', 'true'],
      ['default.replication.factor', '2'],
      ['min.insync.replicas', '1'],
      ['log.retention.hours', '24'],
    ]),
  })
})

function tcp(host: string, port: number) {
  return { kind: 'tcp', host, port }
}

test.each([
  ['zone: zone-b', 'zoen: zone-b', "unknown name 'zoen'; did you mean 'zone'?"],
  ['{ listen: 127', '{ lisen: 127', "clients: unknown name 'lisen'; did you mean 'listen'?"],
  ['data: ./data', '', 'dataDirectory is required'],
  ['metrics: 127.0.0.1:9500', 'metrics: {}', 'metrics must be a string'],
  ['log.retention.hours', 'log.retention.hors', "did you mean 'log.retention.hours'?"],
  ['hours: 24', 'hours: soon', 'log.retention.hours'],
  ['127.0.0.1:9092', '127.0.0.1', 'clients.listen must be host:port'],
  [
    '127.0.0.1:9092',
    '9093',
    "clients.listen must be host:port, such as 127.0.0.1:9093, got '9093'",
  ],
  ['1: broker-1:9192', '1: 9192:9192', 'voters.1 must be host:port'],
  [
    '1: broker-1:9192',
    'one: broker-1:9192',
    'voters.one is not a valid key: it must be a broker id',
  ],
  ['127.0.0.1:9092', '10.0.0.1:9092', 'allowUnauthenticated: true'],
  ['127.0.0.1:9500', '10.0.0.1:9500', 'allowUnauthenticated: metrics'],
  ["'[::1]:9192'", "'10.0.0.2:9192'", 'could impersonate a broker'],
  ["'[::1]:9192'", "'[::1]:9192', tsl: {}", "peers: unknown name 'tsl'; did you mean 'tls'?"],
  ['4kq2Jt0hQ3GmDq0mVvY0dw', 'orders', 'cluster must be an id of 22 characters'],
  ['{ 1: broker-1:9192, 2: broker-2:9192 }', '{}', 'voters must list at least one broker'],
  ['voters: {', 'voters: {{', 'line 9'],
])('rejects the file if `%s` is replaced with `%s`', (right, wrong, reason) => {
  const text = whole.replace(right, wrong)
  expect(text).not.toBe(whole)
  expect(() => readBrokerFile(text)).toThrow(reason)
})

test('a broker can listen on 0.0.0.0 but cannot advertise it', () => {
  const open = whole.replace('127.0.0.1:9092', '0.0.0.0:9092')
  const text = `${open}\nallowUnauthenticated: true`
  expect(() => readBrokerFile(text)).toThrow("that clients can reach, got '0.0.0.0'")
  const named = text.replace('0.0.0.0:9092', '0.0.0.0:9092, advertise: b:9092')
  expect(readBrokerFile(named).listeners[0]?.advertised).toMatchObject({ host: 'b', port: 9092 })
})

test('allowUnauthenticated: metrics does not also allow unauthenticated clients', () => {
  const metrics = `${whole.replace('127.0.0.1:9500', '10.0.0.1:9500')}\nallowUnauthenticated: metrics`
  expect(readBrokerFile(metrics).metrics?.host).toBe('10.0.0.1')
  expect(() => readBrokerFile(metrics.replace('127.0.0.1:9092', '10.0.0.1:9092'))).toThrow(
    'PLAINTEXT listener has no authentication',
  )
})

test('metrics that require a token may listen on a non-loopback address', () => {
  const open = whole.replace('127.0.0.1:9500', '10.0.0.1:9500')
  expect(readBrokerFile(`${open}metricsToken: 0123456789abcdef`).metricsToken).toHaveLength(16)
  expect(() => readBrokerFile(`${open}metricsToken: short`)).toThrow('metricsToken')
})

test('the client listener requires SASL, and the peer port a secret, if users are configured', () => {
  const file = `${whole}\nusers: [{ name: alice, password: x }]`
  expect(() => readBrokerFile(file)).toThrow('through the peer port')
  const withSecret = file.replace('peers: {', `peers: { secret: ${'s'.repeat(32)},`)
  const [listener] = readBrokerFile(withSecret).listeners
  expect(listener?.protocol).toBe('SASL_PLAINTEXT')
})

test('a secret in the place of peers is not quoted', () => {
  const file = whole.replace(/peers: .*/, 'peers: hunter2')
  expect(() => readBrokerFile(file)).toThrow(/^(?!.*hunter2).*peers must be a map/)
})
