import { ConfigError } from '@klamm/base/env'
import { voterCount } from '@klamm/broker/config'
import { expect, test } from 'vitest'
import { emptiestZone, planCluster } from './plan.ts'
import { checkSpec } from './spec.ts'

test('an empty spec yields three zones with one in-memory broker each', () => {
  const nodes = planCluster(checkSpec({}))
  expect(nodes).toEqual([
    { brokerId: 1, zone: 'zone-a', isVoter: true },
    { brokerId: 2, zone: 'zone-b', isVoter: true },
    { brokerId: 3, zone: 'zone-c', isVoter: true },
  ])
  expect(checkSpec({}).durability).toBe('memory')
})

test('brokers are assigned to zones round-robin, which spreads the voters across zones', () => {
  const nodes = planCluster(checkSpec({ zones: ['x', 'y'], brokersPerZone: 3 }))
  expect(nodes.map(({ zone }) => zone)).toEqual(['x', 'y', 'x', 'y', 'x', 'y'])
  expect(nodes.filter(({ isVoter }) => isVoter)).toHaveLength(5)
})

test('the number of voters is odd and never greater than the number of brokers', () => {
  for (let brokers = 1; brokers <= 90; brokers++) {
    expect(voterCount(brokers) % 2).toBe(1)
    expect(voterCount(brokers)).toBeLessThanOrEqual(brokers)
  }
})

test('durability defaults to fsync if a data directory is set', () => {
  expect(checkSpec({ dataDirectory: 'data' }).durability).toBe('fsync')
  expect(checkSpec({ dataDirectory: 'data', durability: 'os' }).durability).toBe('os')
})

test.each([
  [{ zones: 0 }, 'zones'],
  [{ brokersPerZone: 1.5 }, 'brokersPerZone'],
  [{ zones: ['a', 'a'] }, 'zones: the names must be unique'],
  [{ durability: 'fsync' as const }, 'needs a data directory'],
  [{ port: 65_535 }, 'need consecutive ports'],
  [{ brokers: 3 } as object, 'brokers'],
])('rejects an invalid spec and gives the reason: %j', (spec, reason) => {
  expect(() => checkSpec(spec)).toThrow(ConfigError)
  expect(() => checkSpec(spec)).toThrow(reason)
})

test('a new broker is placed in the zone with the fewest brokers', () => {
  const brokers = ['a', 'b', 'c', 'a'].map(zone => ({ zone }))
  expect(emptiestZone(['a', 'b', 'c'], brokers)).toBe('b')
  expect(emptiestZone(['a', 'b', 'c'], [{ zone: 'a' }, { zone: 'b' }])).toBe('c')
})
