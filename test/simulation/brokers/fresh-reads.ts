// The controller confirms a change while one broker's disk is slow, and a client asks that broker
// at once. The answer must include the change (META-2).

import { Kafka } from '@klamm/client'
import { Metadata } from '@klamm/protocol'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { RawConnection } from '../raw/raw-connection.ts'
import { demand } from '../violation.ts'

const limitMs = 60_000

/** Three brokers, of which one has a slow disk and is not the controller. */
export interface SlowFollower {
  /** Stalls the follower's disk for `stallMs`, and creates a topic through the controller. */
  create(topic: string, stallMs: number): Promise<void>
  /** The topics in the follower's Metadata response, and how long the response took. */
  list(): Promise<{ readonly topics: readonly (string | null)[]; readonly tookMs: number }>
  sleep(ms: number): Promise<void>
}

export async function startSlowFollower(seed: number): Promise<SlowFollower> {
  const world = new SimWorld({ seed })
  const { scheduler } = world
  const settle = <T>(work: Promise<T>): Promise<T> => scheduler.settle(work, limitMs)
  const brokerIds = [1, 2, 3]
  const cluster = new SimCluster({ world, brokerIds, config: new Map() })
  for (const id of brokerIds) cluster.start(id)
  await scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
  const controllerId = cluster.running[0]?.quorum.controllerId
  const followerId = brokerIds.filter(id => id !== controllerId)[seed % 2] ?? 0
  const env = world.node('client').start()
  const admin = new Kafka({ brokers: [`broker-${controllerId}:9092`], env }).admin()
  const address = { kind: 'tcp' as const, host: `broker-${followerId}`, port: 9092 }
  const follower = await settle(
    RawConnection.open(env.network, address, new AbortController().signal),
  )
  const allTopics = {
    topics: null,
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  return {
    async create(topic, stallMs) {
      cluster.node(followerId).disk.stall(stallMs)
      const replicaAssignment = [{ partition: 0, replicas: [controllerId ?? 0] }]
      const topics = [{ topic, replicaAssignment }]
      await settle(admin.createTopics({ topics, waitForLeaders: false }))
    },
    async list() {
      const beganMs = env.clock.monotonicMs()
      const { topics } = await settle(follower.request(Metadata, 12, allTopics))
      return { topics: topics.map(({ name }) => name), tookMs: env.clock.monotonicMs() - beganMs }
    },
    sleep: ms => settle(env.clock.sleep(ms)),
  }
}

/** Rejects with a violation of META-2 if the slow broker omits a topic that was just created. */
export async function runFreshReads(seed: number): Promise<void> {
  const follower = await startSlowFollower(seed)
  for (const stallMs of [20, 100, 300]) {
    const topic = `after-${stallMs}`
    await follower.create(topic, stallMs)
    const { topics } = await follower.list()
    demand('META-2', topics.includes(topic), () => `${topic} was created, but is not listed`)
  }
}
