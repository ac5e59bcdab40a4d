// A leader that only clients can reach, while its partition moves to other brokers. Its session has
// not expired, so it is unaware of the move. The worst case is a leader that was also the
// controller, because it asks itself whether it is fenced.

import { Kafka } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { expect, test } from 'vitest'
import { Registration } from '../../../packages/broker/src/quorum/registration.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { method } from '../mutations/mutation.ts'
import { RawReader } from '../raw/raw-reader.ts'

const limitMs = 60_000
const topic = 'orders'
const message = { topic, messages: [{ value: 'x' }] }

interface Case {
  readonly how: 'reassigned' | 'unregistered'
  readonly wasController: boolean
  readonly seed?: number
}

/** Returns the violations detected by a client without leader epochs; see raw-reader.ts. */
async function found({ how, wasController, seed = 1 }: Case): Promise<readonly unknown[]> {
  const world = new SimWorld({ seed })
  const { network, scheduler } = world
  const settle = <T>(work: Promise<T>): Promise<T> => scheduler.settle(work, limitMs)
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config: new Map() })
  for (const id of cluster.brokerIds) cluster.start(id)
  expect(await scheduler.runUntilTrue(() => cluster.isReady(), limitMs)).toBe(true)
  const isActive = (id: number) => cluster.broker(id)?.quorum.controller.isActive === true
  const [leader = 1] = cluster.brokerIds.filter(id => isActive(id) === wasController)
  const others = cluster.brokerIds.filter(id => id !== leader)
  const client = (name: string): Kafka => {
    const brokers = others.map(id => `broker-${id}:9092`)
    return new Kafka({ brokers, env: world.node(name).start() })
  }
  const admin = client('admin').admin()
  const replicaAssignment = [{ partition: 0, replicas: [leader, ...others] }]
  await settle(admin.createTopics({ topics: [{ topic, replicaAssignment }] }))
  await settle(client('producer').producer().send(message))
  for (const other of others) {
    network.block(`broker-${leader}`, `broker-${other}`, ['peer'])
    network.block(`broker-${other}`, `broker-${leader}`, ['peer'])
  }
  expect(await scheduler.runUntilTrue(() => others.some(isActive), limitMs)).toBe(true)
  if (how === 'unregistered') await settle(admin.unregisterBroker(leader))
  else await settle(admin.alterPartitionReassignments([{ topic, partition: 0, replicas: others }]))
  // Use a new producer: the first one would keep retrying with the old leader.
  await settle(client('another producer').producer().send(message))
  const reader = new RawReader({
    env: world.node('reader').start(),
    random: world.random('reader'),
    bootstrap: [{ host: `broker-${leader}`, port: 9092 }],
    topic,
    checkers: { toldEnd: () => 2 },
  })
  reader.start()
  await scheduler.runFor(5_000)
  await settle(reader.stop())
  return reader.failures
}

test.each<Case>([
  { how: 'reassigned', wasController: false },
  { how: 'unregistered', wasController: false },
  ...[1, 2, 3, 4, 5, 6].map(seed => ({ how: 'reassigned', wasController: true, seed }) as const),
])(
  'a stale $how leader does not report records as lost (controller: $wasController, $seed)',
  async each => {
    expect(await found(each)).toEqual([])
  },
)

test('the reader detects a stale leader that does report records as lost', async () => {
  const undo = method(Registration.prototype, 'confirmNotFenced', () => async () => true)
  try {
    const failures = await found({ how: 'reassigned', wasController: false })
    expect(failures).toMatchObject([{ invariant: 'REP-12' }])
  } finally {
    undo()
  }
})
