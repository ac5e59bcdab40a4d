// Raw producers pipeline valid, malformed and highly compressed batches into a simulated cluster
// whose brokers crash. Afterwards every replica must hold only readable batches with true max
// timestamps (REC-1), in the order in which each connection sent them (REC-2).

import { Buffer } from 'node:buffer'
import type { Random } from '@klamm/base'
import { Kafka } from '@klamm/client'
import { compressionNames, errorCodes, Produce, RecordsError, readRecords } from '@klamm/protocol'
import { malformedRecords, rawBatch } from '@klamm/protocol/testing'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { batchesOf, type ReadBatch, type Replica } from '../checkers/log-reading.ts'
import { RawClient } from '../raw/raw-client.ts'
import { demand, Violation } from '../violation.ts'

export interface Tally {
  acknowledged: number
  rejected: number
}

const topic = 'orders'
const limitMs = 600_000
const rounds = 12
/** More than the broker decompresses on its event loop. */
const largeValue = new Uint8Array(4.5 * 2 ** 20)

/** Runs the scenario. Rejects with a `Violation` if an invariant is broken. */
export async function produceMalformed(seed: number): Promise<Tally> {
  const world = new SimWorld({ seed })
  const { scheduler } = world
  const cluster = new SimCluster({ world, brokerIds: [1, 2, 3], config: new Map() })
  for (const id of cluster.brokerIds) cluster.start(id)
  await scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
  const bootstrap = cluster.brokerIds.map(id => ({ host: `broker-${id}`, port: 9092 }))
  const brokers = bootstrap.map(({ host, port }) => `${host}:${port}`)
  const admin = new Kafka({ brokers, env: world.node('admin').start() }).admin()
  const topics = [{ topic, numPartitions: 1, replicationFactor: 3 }]
  await scheduler.settle(admin.createTopics({ topics }), limitMs)
  const tally = { acknowledged: 0, rejected: 0 }
  const producing = Promise.all(
    ['a', 'b', 'c'].map(name => {
      const [env, random] = [world.node(name).start(), world.random(name)]
      return produce(new RawClient({ env, random, bootstrap }), name, tally)
    }),
  )
  const random = world.random('faults')
  await scheduler.runFor(random.below(1_500))
  const victim = cluster.brokerIds.find(id => replicaOf(cluster, id)?.leader !== undefined) ?? 1
  cluster.crash(victim, 'process')
  await scheduler.runFor(random.below(5_000))
  cluster.start(victim)
  await scheduler.settle(producing, limitMs)
  await scheduler.runFor(5_000)
  demand('REC-1', cluster.failures.length === 0, () => `${cluster.failures[0]?.error}`)
  for (const id of cluster.brokerIds) {
    const replica = replicaOf(cluster, id)
    if (replica !== undefined) check(replica)
  }
  return tally
}

function replicaOf(cluster: SimCluster, brokerId: number): Replica | undefined {
  return [...(cluster.broker(brokerId)?.partitions ?? [])].find(each => each.topicName === topic)
}

/** Each round sends a few batches concurrently on one connection, and never retries them. */
async function produce(client: RawClient, name: string, tally: Tally): Promise<void> {
  const { random, env } = client
  for (let round = 0, attempt = 0; round < rounds; await client.pause()) {
    const metadata = await client.topic(topic)
    const leader = metadata?.leaders.get(0)
    if (metadata === undefined || leader === undefined) continue
    attempt += 1
    const batches = Array.from({ length: 5 }, (_, i) =>
      randomBatch(random, `${name}${attempt}/${i}`, Math.floor(env.clock.wallMs())),
    )
    const responses = await client.ask(leader, connection =>
      Promise.all(
        batches.map(batch => {
          const partitionData = [{ index: 0, records: [batch] }]
          const topicData = [{ name: topic, topicId: metadata.topicId, partitionData }]
          const request = { transactionalId: null, acks: -1, timeoutMs: 3_000, topicData }
          return connection.request(Produce, 13, request)
        }),
      ),
    )
    if (responses === undefined) continue
    round += 1
    for (const response of responses) {
      const errorCode = response.responses[0]?.partitionResponses[0]?.errorCode
      if (errorCode === errorCodes.NONE) tally.acknowledged += 1
      if (errorCode === errorCodes.INVALID_RECORD) tally.rejected += 1
    }
  }
  client.close()
}

function randomBatch(random: Random, key: string, baseTimestamp: number): Uint8Array {
  const common = {
    compression: random.pick(compressionNames),
    baseTimestamp,
    maxTimestamp: baseTimestamp + random.pick([-1_000, 0, 1_000]),
  }
  if (random.chance(0.3)) {
    return rawBatch({ ...random.pick(Object.values(malformedRecords)), ...common })
  }
  if (random.chance(0.9)) return rawBatch({ ...common, records: [{ offsetDelta: 0, key }] })
  const records = [{ offsetDelta: 0, key, value: largeValue }]
  return rawBatch({ ...common, compression: 'zstd', records })
}

function check(replica: Replica): void {
  const lastIndexes = new Map<string, number>()
  for (const batch of batchesOf(replica, 0, replica.log.logEndOffset)) {
    const records = readable(batch)
    const maxTimestamp = Math.max(...records.map(({ timestamp }) => timestamp))
    demand('REC-1', maxTimestamp === batch.header.maxTimestamp, () => {
      return `the batch at offset ${batch.baseOffset} has a false max timestamp`
    })
    const [pipeline = '', index] = `${Buffer.from(records[0]?.key ?? [])}`.split('/')
    demand('REC-2', Number(index) > (lastIndexes.get(pipeline) ?? -1), () => {
      return `batch ${index} of ${pipeline} was appended after a later one`
    })
    lastIndexes.set(pipeline, Number(index))
  }
}

function readable({ bytes, baseOffset }: ReadBatch) {
  try {
    return [...readRecords(bytes)]
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
    throw new Violation(
      'REC-1',
      `the batch at offset ${baseOffset} is unreadable: ${error.message}`,
    )
  }
}
