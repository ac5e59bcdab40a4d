// Which elections may have lost something, and who counts them.

import { expect, test } from 'vitest'
import { changesBetween, MetadataImage } from '../metadata/index.ts'
import { TestCluster } from '../metadata/testing/test-cluster.ts'
import { UncleanElections } from './unclean-elections.ts'

/** One partition on 1 and 2; brokers die and start as it says. Counts of 1 and 2 afterwards. */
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

test('a leader that was in sync is elected without a loss', () => {
  expect(counted(true, cluster => cluster.kill([1]))).toEqual([0, 0])
})

test('one that was not is counted, by itself alone', () => {
  const elected = (cluster: TestCluster): void => {
    cluster.kill([2])
    cluster.kill([1])
    cluster.start([2])
  }
  expect(counted(true, elected)).toEqual([0, 1])
  expect(counted(false, elected)).toEqual([0, 0])
})
