// The defaults of a cluster spec, and the specs that are rejected.

import { expect, test } from 'vitest'
import { type ClusterSpec, checkSpec } from './spec.ts'

test('defaults to three zones, worker threads and in-memory storage', () => {
  const { mode, zones, brokersPerZone, durability } = checkSpec({})
  expect({ mode, zones, brokersPerZone, durability }).toEqual({
    mode: 'worker',
    zones: ['zone-a', 'zone-b', 'zone-c'],
    brokersPerZone: 1,
    durability: 'memory',
  })
  expect(checkSpec({ dataDirectory: 'data' }).durability).toBe('fsync')
})

test.each([
  [{ zones: 1 }, '1', '1'],
  [{ zones: 2 }, '2', '1'],
  [{ zones: 3 }, '3', '2'],
  [{ zones: 1, brokersPerZone: 3 }, '3', '2'],
  [{ zones: 3, brokersPerZone: 3 }, '3', '2'],
] satisfies [ClusterSpec, string, string][])(
  'with %j, topics default to %s replicas and min.insync.replicas=%s',
  (spec, replicas, inSync) => {
    const { config } = checkSpec(spec)
    expect(config.get('default.replication.factor')).toBe(replicas)
    expect(config.get('min.insync.replicas')).toBe(inSync)
    const said = checkSpec({ ...spec, config: { 'min.insync.replicas': 7 } })
    expect(said.config.get('min.insync.replicas')).toBe('7')
    expect(said.config.get('default.replication.factor')).toBe(replicas)
  },
)

test.each([
  [{ zones: 0 }, 'zones'],
  [{ zones: ['a', 'a'] }, 'zones: the names must be unique'],
  [{ zones: 3, port: 65_534 }, 'port: 3 brokers need consecutive ports up to 65536'],
  [{ durability: 'fsync' }, "durability: 'fsync' needs a data directory"],
  [{ host: '0.0.0.0' }, "that clients can reach, got '0.0.0.0'"],
  [{ host: '10.0.0.1' }, 'or set allowUnauthenticated: true'],
] satisfies [ClusterSpec, string][])('%j is rejected', (spec, reason) => {
  expect(() => checkSpec(spec)).toThrow(reason)
})

test('configuring users enables SASL, unless the listeners are set explicitly', () => {
  const users = [{ name: 'alice', password: 'secret' }]
  const protocolsOf = (config: Record<string, string>) =>
    checkSpec({ users, config }).listeners.map(({ protocol }) => protocol)
  expect(protocolsOf({})).toEqual(['SASL_PLAINTEXT'])
  expect(protocolsOf({ listeners: 'PLAINTEXT://127.0.0.1:0' })).toEqual(['PLAINTEXT'])
})
