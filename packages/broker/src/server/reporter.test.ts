// How the broker reports partitions that have too few in-sync replicas.

import { TestClock } from '@klamm/base/testing'
import { expect, test } from 'vitest'
import { TestCluster } from '../metadata/testing/test-cluster.ts'
import { RaftMeter } from '../metrics/raft-meter.ts'
import type { Partition } from '../partition/partition.ts'
import { appendTo, brokers, openReplica, partitionImage } from '../partition/testing/replica.ts'
import { settled } from '../testing/turns.ts'
import { type StateReport, stateReport } from './reporter.ts'

function reportOf({ image }: TestCluster, minInSync: number, replica?: Partition): StateReport {
  const quorum = {
    image,
    controller: { isActive: false },
    status: {
      role: 'follower',
      term: 1,
      leader: undefined,
      votedFor: undefined,
      commitIndex: 0,
      lastIndex: 0,
    },
    rates: new RaftMeter(new TestClock()).rates(),
  } as const
  return stateReport({
    brokerId: 1,
    staticConfigs: new Map([['min.insync.replicas', `${minInSync}`]]),
    partitions: { get: () => replica, traffic: () => [] },
    groups: { report: () => [] },
    quorum,
  })
}

test('a partition is under min ISR only if some of its assigned replicas are out of sync', () => {
  const cluster = new TestCluster()
  cluster.start([1, 2])
  cluster.createPartition('single', [1])
  cluster.createPartition('double', [1, 2])
  expect(reportOf(cluster, 2).cluster.underMinIsr.count).toBe(0)
  cluster.kill([2])
  const { cluster: told, replicas } = reportOf(cluster, 2)
  expect(told.underMinIsr).toEqual({ count: 1, examples: ['double-0'] })
  const minima = Object.fromEntries(replicas.map(({ topic, leads }) => [topic, leads?.minInSync]))
  expect(minima).toEqual({ single: 1, double: 2 })
})

test('an open transaction is reported as lag, and as late after 20 minutes', async () => {
  const cluster = new TestCluster()
  cluster.start([1])
  cluster.createPartition('orders', [1])
  const { partition, clock } = await openReplica()
  appendTo(partition.log, 0, { producerId: 5, producerEpoch: 0, isTransactional: true })
  await settled()
  partition.lead(partitionImage({ replicas: [1], isr: [1] }), brokers)
  const leads = () => reportOf(cluster, 1, partition).replicas[0]?.leads
  clock.advance(20 * 60_000)
  expect(leads()).toMatchObject({ lastStableOffsetLag: 1, hasLateTransaction: false })
  clock.advance(1)
  expect(leads()?.hasLateTransaction).toBe(true)
})
