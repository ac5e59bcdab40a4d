// The dimensions in which a cluster can be large: how to fill one, and the small request whose cost
// should not depend on its size.

import { once } from 'node:events'
import { connect } from 'node:net'
import type { Admin, Producer } from '@klamm/client'
import {
  BatchBuilder,
  decodeResponse,
  encodeRequest,
  errorNameOf,
  FrameReader,
  Produce,
} from '@klamm/protocol'

/** For requests that create thousands of partitions or offsets. */
const patiently = { timeoutMs: 180_000 }

export interface Clients {
  readonly admin: Admin
  readonly producer: Producer
}

export interface Dimension {
  /** What the measured request does. */
  readonly request: string
  readonly sizes: readonly number[]
  /** Memory is reported per `unit`, of which a size has `unitsPerSize` times as many. */
  readonly unit: string
  readonly unitsPerSize: number
  readonly requestsPerRound: number
  readonly brokersPerZone?: (size: number) => number
  /** Creates what all sizes have, before the memory is first measured. */
  prepare?(clients: Clients): Promise<unknown>
  fill(clients: Clients, size: number): Promise<unknown>
  /** `n` counts the requests. */
  send(clients: Clients, size: number, n: number): Promise<unknown>
}

const partitionsPerTopic = 100
const partitionsOfBrokers = 600
const offsetsPerGroup = 1_000
/** A prime, so that requests visit all partitions or groups before they repeat one. */
const stride = 7_919

export const dimensions: Readonly<Record<string, Dimension>> = {
  partitions: {
    request: 'acks=all to a quiet partition',
    sizes: [200, 2_000, 20_000],
    unit: 'replica',
    unitsPerSize: 3,
    requestsPerRound: 200,
    fill: fillPartitions,
    send: sendToQuiet,
  },
  brokers: {
    request: `acks=all to one of ${partitionsOfBrokers} partitions`,
    sizes: [3, 30],
    unit: 'broker',
    unitsPerSize: 1,
    requestsPerRound: 200,
    brokersPerZone: size => size / 3,
    fill: clients => fillPartitions(clients, partitionsOfBrokers),
    send: (clients, _size, n) => sendToQuiet(clients, partitionsOfBrokers, n),
  },
  topics: {
    request: 'create and delete a topic with a config',
    sizes: [1_000, 10_000],
    unit: 'topic',
    unitsPerSize: 1,
    requestsPerRound: 20,
    fill: ({ admin }, size) =>
      inParallel(size / 100, 1, first => {
        const names = range(100).map(i => `topic-${first}-${i}`)
        return createTopics(admin, names, 1)
      }),
    async send({ admin }, _size, n) {
      await createTopics(admin, [`new-${n}`], 1)
      await admin.deleteTopics({ topics: [`new-${n}`] })
    },
  },
  groups: {
    request: 'commit an offset',
    sizes: [10_000, 100_000],
    unit: 'group',
    unitsPerSize: 1,
    requestsPerRound: 100,
    prepare: prepareOffsets,
    fill: ({ admin }, size) => inParallel(size, 100, group => commit(admin, group, 1, 0)),
    send: ({ admin }, size, n) => commit(admin, (n * stride) % size, 1, n),
  },
  offsets: {
    request: 'commit an offset',
    sizes: [100_000, 1_000_000],
    unit: 'offset',
    unitsPerSize: 1,
    requestsPerRound: 100,
    prepare: prepareOffsets,
    fill: ({ admin }, size) =>
      inParallel(size / offsetsPerGroup, 4, group => commit(admin, group, offsetsPerGroup, 0)),
    send: ({ admin }, size, n) => commit(admin, (n * stride) % (size / offsetsPerGroup), 1, n),
  },
  producers: {
    request: 'acks=all to the partition that holds the producer state',
    sizes: [10_000, 100_000],
    unit: 'producer id',
    unitsPerSize: 1,
    requestsPerRound: 200,
    prepare: ({ admin }) => createTopics(admin, ['topic-0'], 1),
    fill: fillProducers,
    send: (clients, _size, n) => sendToQuiet(clients, 1, n),
  },
}

/** Every partition gets one record, so that it has an index and producer state. */
function fillPartitions({ admin, producer }: Clients, size: number): Promise<void> {
  return inParallel(size / partitionsPerTopic, 1, async i => {
    const topic = `topic-${i}`
    await createTopics(admin, [topic], partitionsPerTopic)
    const messages = range(partitionsPerTopic).map(partition => ({ partition, value: 'a' }))
    await producer.send({ topic, messages })
  })
}

function sendToQuiet({ producer }: Clients, size: number, n: number): Promise<unknown> {
  const index = (n * stride) % size
  const topic = `topic-${Math.floor(index / partitionsPerTopic)}`
  return producer.send({ topic, messages: [{ partition: index % partitionsPerTopic, value: 'a' }] })
}

function createTopics(admin: Admin, names: readonly string[], numPartitions: number) {
  const configs = { 'retention.ms': '86400000' }
  const topics = names.map(topic => ({ topic, numPartitions, replicationFactor: 3, configs }))
  return admin.createTopics({ topics }, patiently)
}

async function prepareOffsets({ admin }: Clients): Promise<void> {
  await createTopics(admin, ['topic-0'], offsetsPerGroup)
  await commit(admin, 0, 1, 0)
}

function commit(admin: Admin, group: number, count: number, offset: number): Promise<unknown> {
  const partitions = range(count).map(partition => ({ partition, offset }))
  return admin.setOffsets({ groupId: `group-${group}`, topic: 'topic-0', partitions }, patiently)
}

/** Writes one batch per producer id over a plain socket, since a client for each takes too long. */
async function fillProducers({ admin }: Clients, size: number): Promise<void> {
  const [topic] = await admin.describeTopics(['topic-0'])
  const { brokers } = await admin.describeCluster()
  const leader = brokers.find(({ brokerId }) => brokerId === topic?.partitions[0]?.leaderId)
  const socket = connect(leader?.port ?? 0, leader?.host)
  const frames = new FrameReader()
  socket.on('data', (chunk: Buffer) => frames.push(chunk))
  const [version, window, firstId] = [9, 100, 1_000_000]
  for (let first = 0; first < size; first += window) {
    for (const i of range(window)) {
      const body = produceRequest(firstId + first + i)
      socket.write(Buffer.concat(encodeRequest(Produce, version, i, 'bench', body)))
    }
    for (let received = 0; received < window;) {
      const frame = frames.next()
      if (frame === undefined) {
        await once(socket, 'data')
        continue
      }
      received += 1
      const { responses } = decodeResponse(Produce, version, frame).body
      const error = errorNameOf(responses[0]?.partitionResponses[0]?.errorCode ?? -1)
      if (error !== 'NONE') throw new Error(`a batch of a new producer failed with ${error}`)
    }
  }
  socket.destroy()
}

function produceRequest(producerId: number) {
  const builder = new BatchBuilder()
  builder.append({ key: null, value: new Uint8Array(1), timestamp: Date.now() })
  const batch = builder.build({ producerId, producerEpoch: 0, baseSequence: 0 })
  const partitionData = [{ index: 0, records: [batch] }]
  const topicData = [{ name: 'topic-0', topicId: '', partitionData }]
  return { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
}

async function inParallel(
  count: number,
  concurrency: number,
  run: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0
  await Promise.all(
    range(concurrency).map(async () => {
      while (next < count) await run(next++)
    }),
  )
}

function range(length: number): number[] {
  return Array.from({ length }, (_, i) => i)
}
