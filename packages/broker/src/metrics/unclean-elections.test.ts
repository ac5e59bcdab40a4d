// Tests which elections count as unclean, and which broker counts them.

import { expect, test } from 'vitest'
import { changesBetween, MetadataImage } from '../metadata/index.ts'
import { TestCluster } from '../metadata/testing/test-cluster.ts'
import { UncleanElections } from './unclean-elections.ts'

/** Runs `happens` with one partition on brokers 1 and 2, and returns each broker's count. */
function counted(unclean: boolean, happens: (cluster: TestCluster) => void): number[] {
  const staticConfigs = new Map([['unclean.leader.election.enable', `${unclean}`]])
  const cluster = new TestCluster({ staticConfigs })
  const counters = [1, 2].map(brokerId => new UncleanElections(brokerId))
  let before = MetadataImage.empty
  cluster.onCommitted = () => {
    for (const counter of counters) counter.publish(changesBetween(before, cluster.image))
    before = cluster.image
  }
  cluster.start([1, 2, 3])
  cluster.createPartition('a', [1, 2])
  happens(cluster)
  return counters.map(({ count }) => count)
}

test('the election of an in-sync replica is not counted', () => {
  expect(counted(true, cluster => cluster.kill([1]))).toEqual([0, 0])
})

test('the election of an out-of-sync replica is counted only by the new leader', () => {
  const elected = (cluster: TestCluster): void => {
    cluster.kill([2])
    cluster.kill([1])
    cluster.start([2])
  }
  expect(counted(true, elected)).toEqual([0, 1])
  expect(counted(false, elected)).toEqual([0, 0])
})
