import { expect, test } from 'vitest'
import { type ClusterSpec, checkSpec } from '../spec.ts'
import { restoredRecord } from './cluster-record.ts'

function started(zonesById: Record<number, string>, spec: ClusterSpec) {
  const brokers = Object.entries(zonesById).map(([id, zone]) => {
    return { brokerId: Number(id), zone, directoryId: id, isVoter: true }
  })
  const record = restoredRecord({ clusterId: 'c', brokers, nextBrokerId: 10 }, checkSpec(spec))
  return record.brokers.map(({ brokerId, zone, portOffset = brokerId - 1 }) => [zone, portOffset])
}

test('restored brokers that shared a zone still do, and get consecutive ports', () => {
  const spec = { zones: ['x', 'y'], brokersPerZone: 2 }
  expect(started({ 0: 'a', 2: 'a', 5: 'b', 9: 'b' }, spec)).toEqual([
    ['x', 0],
    ['x', 1],
    ['y', 2],
    ['y', 3],
  ])
})

test('a cluster with an added broker starts with its first spec, but not with other zones', () => {
  const grown = { 1: 'x', 2: 'y', 3: 'x' }
  expect(started(grown, { zones: ['x', 'y'] }).map(([zone]) => zone)).toEqual(['x', 'y', 'x'])
  expect(() => started(grown, { zones: 2 })).toThrow('holds 3 restored brokers, not 2')
  expect(() => started(grown, { zones: ['x', 'y'], brokersPerZone: 2 })).toThrow('not 4')
})
