// Tests that partition reassignments respect the replication throttle, and do not block clients.

import { setTimeout as sleep } from 'node:timers/promises'
import { liftThrottles, movePartitions, throttleMoves } from '@klamm/cluster/moves'
import { expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

const mib = 1024 * 1024

test('a throttled reassignment is slow, does not block producers, and removes its throttle', async () => {
  // Allow a burst of one second's worth of the throttle rate instead of ten, so that the test needs
  // less data.
  await using cluster = await testCluster({ config: { 'replication.quota.window.num': 2 } })
  const kafka = cluster.client()
  await using admin = kafka.admin()
  await using producer = kafka.producer()
  const topics = [{ topic: 'heavy', replicaAssignment: [{ partition: 0, replicas: [1, 2] }] }]
  await admin.createTopics({ topics })
  const value = Buffer.alloc(mib / 2, 'x')
  for (let i = 0; i < 8; i++) await producer.send({ topic: 'heavy', messages: [{ value }] })

  let isMoving = true
  let sentMeanwhile = 0
  const load = (async () => {
    for (; isMoving; sentMeanwhile++) {
      await producer.send({ topic: 'heavy', messages: [{ value: 'small' }] })
      await sleep(5)
    }
  })()
  const beganMs = performance.now()
  const moves = [{ topic: 'heavy', partition: 0, replicas: [1, 3] }]
  await movePartitions(admin, moves, { throttle: mib })
  const tookMs = performance.now() - beganMs
  isMoving = false
  await load

  // The data takes four seconds at the throttle rate, minus the burst allowance and the last fetch.
  expect(tookMs).toBeGreaterThan(2_000)
  expect(sentMeanwhile).toBeGreaterThan(10)
  const [moved] = await admin.describeTopics(['heavy'])
  expect(moved?.partitions[0]?.isr.toSorted()).toEqual([1, 3])
  const [ofBrokers] = await admin.describeConfigs({ resources: [{ type: 'broker', name: '' }] })
  expect(ofBrokers?.configs.size).toBe(0)
  expect(await liftThrottles(admin)).toEqual([])
})

test('removes the throttle even if a topic is deleted during its throttled reassignment', async () => {
  await using cluster = await testCluster({ mode: 'inline', durability: 'memory' })
  await using admin = cluster.client().admin()
  const topics = ['stays', 'goes'].map(topic => {
    return { topic, replicaAssignment: [{ partition: 0, replicas: [1] }] }
  })
  await admin.createTopics({ topics })
  const moves = topics.map(({ topic }) => ({ topic, partition: 0, replicas: [2] }))
  {
    await using _throttle = await throttleMoves(admin, moves, mib)
    await admin.deleteTopics({ topics: ['goes'] })
  }
  expect(await liftThrottles(admin)).toEqual([])
})

test('movePartitions() rejects when the reassignment is cancelled', async () => {
  await using cluster = await testCluster({ mode: 'inline', durability: 'memory' })
  await using admin = cluster.client().admin()
  const at = { topic: 'heavy', partition: 0 }
  const replicaAssignment = [{ partition: 0, replicas: [1] }]
  await admin.createTopics({ topics: [{ topic: 'heavy', replicaAssignment }] })
  // Isolate broker 2, so that the reassignment is still in progress when it is cancelled.
  await cluster.faults.isolate(2)
  const moving = expect(movePartitions(admin, [{ ...at, replicas: [2] }])).rejects.toThrow(
    'the reassignment of heavy-0 was cancelled: its replicas are on brokers 1',
  )
  await eventually(async () => {
    const moves = await admin.listPartitionReassignments([at])
    return moves.length > 0 ? true : undefined
  }, 'a move')
  await admin.alterPartitionReassignments([{ ...at, replicas: null }])
  await moving
})
