// Tests Kafka's connection configs, and how addresses are normalized for per-IP limits.

import { present } from '@klamm/base'
import { expect, test } from 'vitest'
import { problemWith } from '../config/definition.ts'
import { brokerDefinitions } from '../config/definitions.ts'
import { maxConnections } from '../limits.ts'
import { hostOf } from '../security/remote-host.ts'
import { connectionLimits, mayConnect, rejectionReason } from './connection-limits.ts'

function limitsOf(configs: Readonly<Record<string, string>>) {
  const nothing = new Map<string, string>()
  return connectionLimits({
    broker: nothing,
    brokerDefault: nothing,
    static: new Map(Object.entries(configs)),
  })
}

test('the defaults are Kafka’s, capped at the broker’s own connection limit', () => {
  const limits = limitsOf({})
  expect(limits.idle.maxIdleMs).toBe(600_000)
  expect(limits.maxConnections).toBe(maxConnections)
  expect(limits.maxConnectionsPerIp).toBe(2_147_483_647)
  expect(limitsOf({ 'connections.max.idle.ms': '-1' }).idle.maxIdleMs).toBe(Infinity)
})

test('rejects a connection limit or creation rate of 0, which would lock everyone out', () => {
  for (const name of ['max.connections', 'max.connection.creation.rate']) {
    const definition = present(brokerDefinitions.get(name), name)
    expect([name, problemWith(definition, '0') !== undefined]).toEqual([name, true])
    expect([name, problemWith(definition, '1')]).toEqual([name, undefined])
  }
})

test('rejects a connection beyond the total limit or the per-IP limit', () => {
  const limits = limitsOf({ 'max.connections': '5', 'max.connections.per.ip': '2' })
  expect(rejectionReason(limits, 4, 1, '10.0.0.1')).toBeUndefined()
  expect(rejectionReason(limits, 5, 0, '10.0.0.1')).toBe('too many connections')
  expect(rejectionReason(limits, 4, 2, '10.0.0.1')).toBe('too many connections from 10.0.0.1')
})

test('an override can raise or lower the limit for one address', () => {
  const limits = limitsOf({
    'max.connections.per.ip': '2',
    'max.connections.per.ip.overrides': '10.0.0.1:3, 0:0:0:0:0:0:0:1:0, nonsense, x:y',
  })
  expect(rejectionReason(limits, 0, 2, '10.0.0.1')).toBeUndefined()
  expect(rejectionReason(limits, 0, 3, '10.0.0.1')).toBeDefined()
  expect(rejectionReason(limits, 0, 0, '::1')).toBeDefined()
  expect(rejectionReason(limits, 0, 1, 'nonsense')).toBeUndefined()
})

test('allowed.connections matches CIDR block and port; malformed entries match nothing', () => {
  const sources = '10.0.0.0/8:9092, ::1:*, 10.1.2.3:9094, x, localhost:9092, 10.0.0.0/99:*'
  const limits = limitsOf({ 'allowed.connections': sources })
  const outcomes = (
    [
      ['10.1.2.3', 9092],
      ['10.1.2.3', 9094],
      ['10.1.2.4', 9094],
      ['11.0.0.1', 9092],
      ['::1', 1],
    ] as const
  ).map(([host, port]) => mayConnect(limits, host, port))
  expect(outcomes).toEqual([true, true, false, false, true])
  expect(mayConnect(limitsOf({}), '11.0.0.1', 1)).toBe(true)
  expect(mayConnect(limitsOf({ 'allowed.connections': 'everybody' }), '::1', 1)).toBe(false)
})

test.each([
  ['', true],
  ['10.0.0.0/8:9092, ::1:*, 2001:db8::/32:9094, *:9095', true],
  ['localhost:9092', false],
  ['10.0.0.0/8', false],
  ['10.0.0.7', false],
  ['10/8:9092', false],
  ['10.0.0.0/8:0', false],
  ['10.0.0.0/8:65536', false],
  ['10.0.0.0/8:9092, ::1', false],
])('allowed.connections=%o is valid: %s', (value, isValid) => {
  const definition = present(brokerDefinitions.get('allowed.connections'), 'the config')
  expect(problemWith(definition, value) === undefined).toBe(isValid)
})

test.each([
  ['127.0.0.1:51234', '127.0.0.1'],
  ['[::1]:51234', '::1'],
  ['[::ffff:10.0.0.1]:51234', '10.0.0.1'],
  ['[fe80::ffff:1]:1', 'fe80::ffff:1'],
  ['local:7', 'local'],
  ['client-1', 'client-1'],
])('%s is counted as %s', (remoteAddress, host) => {
  expect(hostOf(remoteAddress)).toBe(host)
})
