// Clients that never read their responses, and that disconnect, while others produce, consume and
// delete records. The broker's buffers stay bounded and are all given back (RES-4).

import { zeroUuid } from '@klamm/base'
import type { ByteStream } from '@klamm/base/env'
import { Kafka } from '@klamm/client'
import { encodeRequest, Fetch } from '@klamm/protocol'
import { SimWorld } from '@klamm/sim'
import { memoryLimits, minMemoryBytes } from '../../../packages/broker/src/config/memory-limits.ts'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { checkReleasedBuffers } from '../checkers/released-buffers.ts'
import { demand } from '../violation.ts'

const memory = { totalBytes: minMemoryBytes, heapBytes: 2 ** 30 }
const [count, valueBytes] = [60, 20_000]
const textOf = (i: number): string => `${i} `.padEnd(valueBytes, `${i % 10}`)

function fetchOf(topic: string, fetchOffset: number): Uint8Array[] {
  const unknown = { currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 }
  const partition = { partition: 0, fetchOffset, partitionMaxBytes: 300_000, highWatermark: -1 }
  const partitions = [{ ...partition, ...unknown, replicaDirectoryId: zeroUuid }]
  return encodeRequest(Fetch, 11, 1, 'deaf', {
    ...{ clusterId: null, replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } },
    ...{ sessionId: 0, sessionEpoch: -1, forgottenTopicsData: [], rackId: '', isolationLevel: 0 },
    ...{ maxBytes: 1e7, maxWaitMs: 60_000, minBytes: 1 },
    topics: [{ topic, topicId: zeroUuid, partitions }],
  })
}

/** Resolves to the most memory that the broker's buffers have had. */
export async function readsWithoutReading(seed: number): Promise<number> {
  const world = new SimWorld({ seed, disk: { reads: { cacheBytes: 500_000, readMs: 0.2 } } })
  const cluster = new SimCluster({
    ...{ world, brokerIds: [1], memory, storeSizes: { cacheBytes: 100_000 } },
    config: new Map([['offsets.topic.num.partitions', '1']]),
  })
  const env = world.node('client').start()
  const { random, network, clock } = env
  const kafka = new Kafka({ brokers: 'broker-1:9092', env, logger: 'silent' })
  const seen: string[] = []
  const run = async (): Promise<void> => {
    await kafka.admin().createTopics({ topics: [{ topic: 'full' }, { topic: 'empty' }] })
    const [producer, consumer] = [
      kafka.producer(),
      kafka.consumer({ groupId: 'g', fromBeginning: true }),
    ]
    await consumer.subscribe({ topics: ['full'] })
    void consumer.run({ eachMessage: async ({ value }) => void seen.push(`${value}`) })
    const streams: ByteStream[] = []
    for (let i = 0; i < count; i++) {
      await producer.send({ topic: 'full', messages: [{ value: textOf(i) }] })
      const stream = await network.connect(cluster.address(1))
      stream.handle({ onData() {}, onClose() {} })
      stream.pause()
      streams.push(stream)
      // The other responses wait in the broker behind this one.
      if (random.chance(0.7)) stream.write(fetchOf('empty', 0))
      for (let n = 0; n < 5; n++) stream.write(fetchOf('full', random.below(i + 1)))
      if (random.chance(0.3)) random.pick(streams).destroy()
      const partitions = [{ partition: 0, offset: Math.max(0, seen.length - 20) }]
      if (random.chance(0.1)) await kafka.admin().deleteTopicRecords({ topic: 'full', partitions })
    }
    for (const stream of streams.filter(() => random.chance(0.5))) stream.destroy()
    while (seen.length < count) await clock.sleep(100)
    await Promise.all([producer.close(), consumer.close()])
  }
  cluster.start(1)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 60_000)
  let [mostBytes, outcome] = [0, [] as PromiseSettledResult<void>[]]
  void Promise.allSettled([run()]).then(settled => {
    outcome = settled
  })
  await world.scheduler.runUntilTrue(() => {
    mostBytes = Math.max(mostBytes, cluster.node(1).buffers?.usedBytes ?? 0)
    return outcome.length + cluster.failures.length > 0
  }, 600_000)
  if (cluster.failures[0]) throw cluster.failures[0].error
  if (outcome[0]?.status === 'rejected') throw outcome[0].reason
  const isComplete = seen.length === count && seen.every((text, i) => text === textOf(i))
  demand('RES-4', isComplete, () => `the consumer has ${seen.length} records, or wrong ones`)
  // A buffer can be twice as large as the records that are counted, and be rounded up.
  const maxBytes = 2.5 * memoryLimits(memory).responses
  demand('RES-4', mostBytes <= maxBytes, () => `unread responses hold ${mostBytes} bytes`)
  await checkReleasedBuffers(cluster)
  return mostBytes
}
