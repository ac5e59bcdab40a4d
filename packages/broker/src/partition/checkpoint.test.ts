// How a replica restores its high watermark after a restart.

import { silentLogger } from '@klamm/base/env'
import { expect, onTestFinished, test, vi } from 'vitest'
import { staticLayers } from '../config/effective.ts'
import { topicConfig } from '../config/topic-config.ts'
import { ReplicaLog } from '../log/replica-log.ts'
import { TopicTraffic } from '../metrics/topic-traffic.ts'
import { settled } from '../testing/turns.ts'
import { Partition } from './partition.ts'
import { managed } from './testing/managed.ts'
import {
  appendTo,
  brokers,
  followerFetches,
  openReplica,
  partitionImage,
  type Replica,
  topicId,
} from './testing/replica.ts'

const configs = { 'min.insync.replicas': '2' }

/** A replica with four records, of which three are committed and checkpointed. */
async function checkpointed() {
  const replica = await openReplica(configs)
  const { partition } = replica
  partition.lead(partitionImage(), brokers)
  for (let i = 0; i < 4; i++) {
    appendTo(partition.log, 1)
    if (partition.leader !== undefined) partition.leaderAppended(partition.leader)
  }
  await settled()
  await followerFetches(replica, 3)
  expect(partition.highWatermark).toBe(3)
  partition.checkpoint()
  partition.stop('NOT_LEADER_OR_FOLLOWER')
  return replica
}

/** Reopens the replica from its store, as a restart does. */
function reopened({ store, clock }: Replica): Partition {
  return new Partition({
    topicId,
    topicName: 'orders',
    partitionIndex: 0,
    brokerId: 1,
    log: new ReplicaLog(store.log(`${topicId}-0`), clock),
    config: topicConfig(new Map(Object.entries(configs)), staticLayers(new Map())),
    clock,
    logger: silentLogger,
    replicaLagTimeMaxMs: 30_000,
    traffic: new TopicTraffic(),
    diskRejection: () => undefined,
    propose: () => undefined,
    onCorruption: () => undefined,
  })
}

test('a new leader below min ISR serves records up to the checkpointed high watermark', async () => {
  const partition = reopened(await checkpointed())
  partition.lead(partitionImage({ leaderEpoch: 2, isr: [1] }), brokers)
  expect(partition.readable()).toMatchObject({ highWatermark: 3, logEndOffset: 4 })
  // Clients may already have seen a larger high watermark, so none is reported (KIP-207).
  expect(partition.leader?.clientHighWatermark()).toBeUndefined()
})

test('a follower waits for the leader’s high watermark; truncation lowers the checkpoint', async () => {
  const replica = await checkpointed()
  const partition = reopened(replica)
  partition.follow(partitionImage({ leader: 2, leaderEpoch: 2 }))
  expect(partition.highWatermark).toBe(0)
  // The follower also keeps its checkpoint until the leader has responded.
  partition.checkpoint()
  expect(partition.log.checkpointedHighWatermark).toBe(3)
  await partition.log.truncate(2)
  const again = reopened(replica)
  again.lead(partitionImage({ leaderEpoch: 3, isr: [1] }), brokers)
  expect(again.highWatermark).toBe(2)
})

test('checkpoints high watermarks periodically and at shutdown', async () => {
  const { clock, cluster, store, manager, begin, publish, partition } = await managed()
  begin()
  cluster.createPartition('orders', [1])
  publish()
  const { log, leader, topicId: id } = partition('orders') ?? {}
  const append = async () => {
    if (log === undefined || leader === undefined) throw new Error('the replica must be the leader')
    appendTo(log, 0)
    partition('orders')?.leaderAppended(leader)
    await settled()
  }
  const noted = () => store.log(`${id}-0`).checkpointedHighWatermark
  await append()
  expect(noted()).toBe(0)
  clock.advance(5_000)
  expect(noted()).toBe(1)
  await append()
  await manager[Symbol.asyncDispose]()
  expect(noted()).toBe(2)
  expect(clock.pendingTimers).toBe(0)
})

test('checkpoints and lag checks visit only the replicas that have changed', async () => {
  const { clock, cluster, begin, publish, partition } = await managed()
  begin()
  for (const name of ['orders', 'idle-1', 'idle-2']) cluster.createPartition(name, [1, 2])
  publish()
  for (const name of ['orders', 'idle-1', 'idle-2']) {
    await followerFetches({ partition: partition(name) as Partition, clock }, 0)
  }
  clock.advance(30_000)
  const ticks = vi.spyOn(Partition.prototype, 'tick')
  const checkpoints = vi.spyOn(Partition.prototype, 'checkpoint')
  onTestFinished(() => void vi.restoreAllMocks())
  clock.advance(60_000)
  expect([ticks.mock.contexts, checkpoints.mock.contexts]).toEqual([[], []])

  const orders = partition('orders') as Partition
  appendTo(orders.log, 0)
  orders.leaderAppended(orders.leader!)
  clock.advance(15_000)
  expect(new Set([...ticks.mock.contexts, ...checkpoints.mock.contexts])).toEqual(new Set([orders]))
  // The follower has not fetched for longer than the maximum replica lag time.
  expect(publish()).toEqual(['propose orders'])
})
