// A simulated cluster with an object store and one tiered partition, and what its tests do to it.

import { assert, present, type Random } from '@klamm/base'
import { Kafka } from '@klamm/client'
import { errorNameOf, Fetch, ListOffsets, zeroUuid } from '@klamm/protocol'
import { SimObjectStore, SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { RawClient } from '../raw/raw-client.ts'

export const topic = 'history'
export const brokers = [1, 2, 3].map(id => `broker-${id}:9092`)
export const limitMs = 180_000
export const localBytes = 1_000
export const tiered = { 'remote.storage.enable': 'true', 'local.retention.bytes': `${localBytes}` }

export const clusterOptions = {
  brokerIds: [1, 2, 3],
  config: new Map([
    ['default.replication.factor', '3'],
    ['log.retention.check.interval.ms', '1000'],
    ['group.initial.rebalance.delay.ms', '0'],
    ['offsets.topic.num.partitions', '1'],
    ['share.coordinator.state.topic.num.partitions', '1'],
    ['transaction.state.log.num.partitions', '1'],
  ]),
  backup: {
    intervalMs: 500,
    retentionMs: 8_000,
    sizes: { extentBytes: 600, objectBytes: 2_000, pageExtents: 2 },
  },
}

export interface SiteOptions {
  readonly seed?: number
  readonly configs?: Readonly<Record<string, string>>
  readonly replicas?: readonly number[]
}

export type Site = Awaited<ReturnType<typeof startSite>>

export async function startSite({ seed = 1, configs, replicas = [1, 2, 3] }: SiteOptions = {}) {
  const world = new SimWorld({ seed })
  const bucket = new SimObjectStore(world.scheduler, world.random('objects'))
  const site = await siteOn(new SimCluster({ ...clusterOptions, world, objects: bucket }))
  const replicaAssignment = [{ partition: 0, replicas }]
  const topics = [{ topic, replicaAssignment, configs: { ...tiered, ...configs } }]
  await site.settle(site.admin.createTopics({ topics }))
  return { ...site, bucket }
}

export async function siteOn(cluster: SimCluster) {
  const { world } = cluster
  const settle = <T>(work: Promise<T>) => world.scheduler.settle(work, limitMs)
  const until = async (isTrue: () => boolean): Promise<void> => {
    await world.scheduler.runUntilTrue(() => cluster.failures.length > 0 || isTrue(), limitMs)
    if (cluster.failures.length > 0) throw cluster.failures[0]?.error
    assert(isTrue(), 'the awaited condition must come true')
  }
  for (const id of cluster.brokerIds) cluster.start(id)
  await until(() => cluster.isReady())
  const env = world.node('client').start()
  const kafka = new Kafka({ brokers, env })
  const [admin, producer] = [kafka.admin(), kafka.producer()]
  const replicas = () =>
    cluster.running.flatMap(({ partitions }) => partitions.all).filter(p => p.topicName === topic)
  const findLeader = () => replicas().find(each => each.leader !== undefined)
  const leader = () => present(findLeader(), 'the partition has a leader')
  const raw = new RawClient({ env, random: world.random('raw'), bootstrap: [] })
  const site = { cluster, world, env, kafka, admin, settle, until, replicas, findLeader, leader }
  return {
    ...site,
    ...rawRequests(raw, () => leader().brokerId, settle),
    ...consumers(kafka, world.random('groups'), until, settle),
    sleep: (ms: number) => settle(env.clock.sleep(ms)),
    /** Sends the values in batches of `perBatch`, with timestamps from `timeOf`. */
    async send(values: readonly string[], timeOf?: (i: number) => number, perBatch = 3) {
      const all = values.map((value, i) => ({ partition: 0, value, timestamp: timeOf?.(i) }))
      for (let i = 0; i < all.length; i += perBatch) {
        await settle(producer.send({ topic, messages: all.slice(i, i + perBatch) }))
      }
    },
    offloaded: () =>
      until(
        () => findLeader() !== undefined && replicas().every(p => p.log.sizeBytes < 2 * localBytes),
      ),
    configure: (configs: Readonly<Record<string, string>>, name = topic) =>
      settle(admin.alterConfigs({ resources: [{ type: 'topic', name, configs }] })),
    deleteBefore: (offset: number) =>
      settle(admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset }] })),
  }
}

type Settle = <T>(work: Promise<T>) => Promise<T>

function consumers(
  kafka: Kafka,
  random: Random,
  until: (isTrue: () => boolean) => Promise<unknown>,
  settle: Settle,
) {
  function consume(isolationLevel: 'read_committed' | 'read_uncommitted' = 'read_committed') {
    const values: string[] = []
    const groupId = `readers-${random.below(2 ** 30)}`
    const consumer = kafka.consumer({
      groupId,
      topics: [topic],
      fromBeginning: true,
      isolationLevel,
    })
    void consumer.run({ eachMessage: message => void values.push(`${message.value}`) })
    return { values, consumer }
  }
  return {
    consume,
    /** Reads from the beginning up to the value `last`. */
    async readUpTo(last: string | undefined, isolationLevel?: 'read_uncommitted') {
      const { values, consumer } = consume(isolationLevel)
      await until(() => values.at(-1) === last)
      await settle(consumer.close())
      return values
    },
  }
}

function rawRequests(raw: RawClient, leaderId: () => number, settle: Settle) {
  const address = () => ({ host: `broker-${leaderId()}`, port: 9092 })
  return {
    /** Resolves with the offset, or with the name of the error. */
    async listOffset(timestamp: number): Promise<number | string> {
      const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }]
      const topics = [{ name: topic, partitions }]
      const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: 0 }
      const response = await settle(raw.ask(address(), to => to.request(ListOffsets, 11, request)))
      const { errorCode = -1, offset = -1 } = response?.topics[0]?.partitions[0] ?? {}
      return errorCode === 0 ? offset : errorNameOf(errorCode)
    },
    async fetch(fetchOffset: number) {
      const unknown = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 }
      const wanted = { partition: 0, fetchOffset, partitionMaxBytes: 300, highWatermark: -1 }
      const partitions = [{ ...unknown, ...wanted, replicaDirectoryId: zeroUuid }]
      const request = {
        ...{ clusterId: null, replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } },
        ...{ maxWaitMs: 1_000, minBytes: 1, maxBytes: 300, isolationLevel: 0, rackId: '' },
        ...{ sessionId: 0, sessionEpoch: -1, forgottenTopicsData: [] },
        topics: [{ topic, topicId: zeroUuid, partitions }],
      }
      const response = await settle(raw.ask(address(), to => to.request(Fetch, 11, request)))
      const answer = present(response?.responses[0]?.partitions[0], 'the leader answers')
      const bytes = (answer.records ?? []).reduce((sum, each) => sum + each.length, 0)
      return { error: errorNameOf(answer.errorCode), start: answer.logStartOffset, bytes }
    },
  }
}

export function numbered(count: number, prefix = 'record'): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}-${`${i}`.padStart(20, '0')}`)
}
