import { setTimeout as sleep } from 'node:timers/promises'
import { temporaryDirectory } from '@klamm/base/fixture'
import type { Cluster } from '@klamm/cluster'
import {
  Admin,
  Consumer,
  Producer,
  stringDeserializers,
  stringSerializers,
} from '@platformatic/kafka'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { compareReplicas } from '../compare-replicas.ts'
import { eventually } from '../eventually.ts'
import { testCluster } from '../test-cluster.ts'

const topic = 'ledger'
const partitionCount = 12
/** The pause is short enough that, with twelve producers, a request is almost always in flight. */
const sendPauseMs = 20
const rounds = 2

let cluster: Cluster
let dataDirectory: string

beforeAll(async () => {
  dataDirectory = temporaryDirectory()
  cluster = await testCluster({ mode: 'process', dataDirectory })
  const admin = new Admin(base('admin'))
  await admin.createTopics({ topics: [topic], partitions: partitionCount, replicas: 3 })
  await admin.close()
})

afterAll(async () => {
  await cluster?.close()
})

/**
 * The paused broker, which is omitted from the bootstrap list. This client keeps sending requests
 * to any broker that accepts its connection, and the kernel accepts connections even for a stopped
 * process.
 */
let stillBrokerId = -1

function base(clientId: string, brokers = cluster.brokers) {
  const asked = brokers.filter(({ brokerId }) => brokerId !== stillBrokerId)
  return {
    clientId,
    bootstrapBrokers: asked.map(({ host, port }) => `${host}:${port}`),
    retries: 60,
    retryDelay: 100,
    requestTimeout: 5_000,
    connectTimeout: 2_000,
  }
}

interface Closable {
  close(force: boolean): Promise<void>
}

/**
 * Sends records with unique values until it is stopped. The records of a failed send may or may not
 * be stored.
 */
class Load {
  readonly acked = new Map<number, string[]>()
  readonly #loops: Promise<void>[] = []
  readonly #producers = new Set<Closable>()
  #isStopped = false

  start(): void {
    for (let partition = 0; partition < partitionCount; partition++) {
      this.acked.set(partition, this.acked.get(partition) ?? [])
      this.#loops.push(this.#run(partition))
    }
  }

  get ackedCount(): number {
    return [...this.acked.values()].reduce((sum, list) => sum + list.length, 0)
  }

  /**
   * Closes all producers, so that pending sends fail and new producers connect to responsive
   * brokers.
   */
  async renew(): Promise<void> {
    await Promise.all([...this.#producers].map(each => each.close(true).catch(() => undefined)))
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
  }

  async #run(partition: number): Promise<void> {
    let producer = this.#newProducer(partition)
    for (let i = 0; !this.#isStopped; i++) {
      const values = Array.from({ length: 5 }, (_, k) => `${partition}/${i}/${k}`)
      try {
        await producer.send({ messages: values.map(value => ({ topic, partition, value })) })
        this.acked.get(partition)?.push(...values)
        await sleep(sendPauseMs)
      } catch {
        // These values may have been written, so they are never sent again.
        this.#producers.delete(producer)
        await producer.close(true).catch(() => undefined)
        producer = this.#newProducer(partition)
      }
    }
    await producer.close(true).catch(() => undefined)
  }

  #newProducer(partition: number) {
    const producer = new Producer({
      ...base(`producer-${partition}`),
      serializers: stringSerializers,
      idempotent: true,
      acks: -1,
    })
    this.#producers.add(producer)
    return producer
  }
}

/**
 * Returns the broker that leads the most partitions, and the controller, according to the metadata
 * of one of `brokers`.
 */
async function leadership(
  brokers = cluster.brokers,
): Promise<{ mostLeading: number; controller: number }> {
  const admin = new Admin(base('admin', brokers))
  try {
    const metadata = await admin.metadata({ topics: [topic], forceUpdate: true })
    const led = new Map<number, number>()
    for (const { leader } of metadata.topics.get(topic)?.partitions ?? []) {
      led.set(leader, (led.get(leader) ?? 0) + 1)
    }
    const [most] = [...led].sort((a, b) => b[1] - a[1])
    return { mostLeading: most?.[0] ?? -1, controller: metadata.controllerId }
  } finally {
    await admin.close()
  }
}

async function killAndRestart(load: Load, brokerId: number): Promise<void> {
  await cluster.kill(brokerId)
  const before = load.ackedCount
  await eventually(
    async () => (load.ackedCount > before + 200 ? true : undefined),
    'acknowledgements after the kill',
  )
  await cluster.restart(brokerId)
}

/**
 * Simulates a machine that is swapping: the broker stops responding, and then resumes while it
 * still considers itself the leader.
 */
async function pauseAndResume(load: Load, brokerId: number): Promise<void> {
  stillBrokerId = brokerId
  cluster.pause(brokerId)
  await eventually(
    async () => ((await leadership()).mostLeading === brokerId ? undefined : true),
    'a new leader',
  )
  await load.renew()
  const before = load.ackedCount
  await eventually(
    async () => (load.ackedCount > before + 200 ? true : undefined),
    'acknowledgements during the pause',
  )
  cluster.resume(brokerId)
  stillBrokerId = -1
  // Until the broker learns of the new leaders, it reports its own stale end offsets to consumers.
  const itself = cluster.brokers.filter(broker => broker.brokerId === brokerId)
  await eventually(
    async () => ((await leadership(itself)).mostLeading === brokerId ? undefined : true),
    'the resumed broker learning of the new leader',
  )
}

async function readAll(): Promise<Map<number, string[]>> {
  const admin = new Admin(base('admin'))
  const consumer = new Consumer({
    ...base('reader'),
    groupId: `reader-${Date.now()}`,
    deserializers: stringDeserializers,
  })
  const ends = await consumer.listOffsets({ topics: [topic] })
  const expected = (ends.get(topic) ?? []).reduce((sum, end) => sum + Number(end), 0)
  const stream = await consumer.consume({ topics: [topic], mode: 'earliest', autocommit: false })
  const read = new Map<number, string[]>()
  let count = 0
  for await (const { partition, value } of stream) {
    const list = read.get(partition) ?? []
    list.push(value)
    read.set(partition, list)
    count += 1
    if (count === expected) break
  }
  await consumer.close(true)
  await admin.close()
  return read
}

function expectOnceAndInOrder(read: Map<number, string[]>, acked: Map<number, string[]>): void {
  for (const [partition, values] of acked) {
    const found = read.get(partition) ?? []
    expect(new Set(found).size).toBe(found.length)
    const positions = new Map(found.map((value, i) => [value, i]))
    const missing = values.filter(value => !positions.has(value))
    expect(missing).toEqual([])
    const order = values.map(value => positions.get(value) ?? -1)
    expect(order).toEqual([...order].sort((a, b) => a - b))
  }
}

test('kills and pauses under load: no acknowledged record is lost, duplicated or reordered', async () => {
  const load = new Load()
  load.start()
  for (let round = 0; round < rounds; round++) {
    await killAndRestart(load, (await leadership()).mostLeading)
    await killAndRestart(load, (await leadership()).controller)
    await pauseAndResume(load, (await leadership()).mostLeading)
  }
  await load.stop()
  expect(load.ackedCount).toBeGreaterThan(600)
  expectOnceAndInOrder(await readAll(), load.acked)
  for (const brokerId of cluster.brokerIds) await cluster.kill(brokerId)
  await Promise.all(cluster.brokerIds.map(brokerId => cluster.restart(brokerId)))
  await cluster.ready()
  expectOnceAndInOrder(await readAll(), load.acked)
  await cluster.close()
  expect(cluster.failures).toEqual([])
  await compareReplicas(dataDirectory, cluster.brokerIds)
})
