import { expect, test } from 'vitest'
import { PilotedCluster } from '../metadata/testing/piloted-cluster.ts'
import { diagnose, isDispensable, type PeerState } from './peer-states.ts'

const peer = (brokerId: number, kind: PeerState['kind'], isVoter = true): PeerState => {
  return { brokerId, address: undefined, kind, isVoter }
}

test.each([
  ['absent', /if those are lost, stop this instance/],
  ['member', /if those are lost, recover from broker 1 unless/],
] as const)('a standby without records advises on a last voter that is %s', (kind, advice) => {
  const states = {
    self: peer(4, 'member', false),
    others: [peer(1, kind), peer(2, 'absent'), peer(3, 'absent')],
    ...{ controller: undefined, isMajorityRunning: false, hasReplacements: false },
  }
  expect(diagnose(states, true)).toMatch(advice)
})

test('a broker that waits only for its vote is not dispensable, but one that copies is', () => {
  const cluster = new PilotedCluster()
  cluster.up([1, 2])
  cluster.run(2_000)
  for (const name of ['orders', 'events']) cluster.create(name)
  // Its replica says nothing about the copies of the others.
  cluster.create('scratch', { replicationFactor: 1 })
  cluster.run(2_000)
  cluster.isReplicating = false
  cluster.up([3])
  for (let i = 0; i < 40 && !cluster.roles?.needed.includes(2); i++) cluster.run(250)
  expect(cluster.roles?.needed).toEqual([2, 3])
  expect(isDispensable(cluster.image, 2, [1])).toBe(false)
  cluster.run(2_000)
  cluster.proposeIsr('orders', [1, 2, 3])
  expect(cluster.partition('orders').isr).toContain(3)
  expect(isDispensable(cluster.image, 3, [1])).toBe(true)
})
