// Sends records to a topic of one replica while a broker is dead, and checks where they are stored
// (IDEM-6). A seed selects the producer's options, the records and the timing.

import { Buffer } from 'node:buffer'
import { murmur2, partitionOfHash, type Random, seededRandom } from '@klamm/base'
import type { Env } from '@klamm/base/env'
import { Kafka, KafkaError, type Producer, type RecordMetadata } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { demand } from '../violation.ts'

const brokerIds = [1, 2, 3]
const brokers = brokerIds.map(id => `broker-${id}:9092`)
const partitions = 6
const topic = 't'

interface Sent {
  /** The partition that its key or its sender asks for. */
  readonly bound: number | undefined
  /** Whether it must be acknowledged while the broker is dead. */
  readonly mustMove: boolean
  result?: RecordMetadata | undefined
}

class Writer {
  readonly sent: Sent[] = []
  readonly calls: Promise<unknown>[] = []
  readonly #producer: Producer
  readonly #random: Random

  constructor(producer: Producer, random: Random) {
    this.#producer = producer
    this.#random = random
  }

  send(count: number, boundShare: number, mustMove = false): Promise<unknown> {
    const random = this.#random
    const first = this.sent.length
    const messages = Array.from({ length: count }, (_, i) => {
      const isBound = random.chance(boundShare)
      const key = isBound && random.chance(0.5) ? `${random.below(100)}` : undefined
      const partition = isBound && key === undefined ? random.below(partitions) : undefined
      const bound = key ? partitionOfHash(murmur2(Buffer.from(key)), partitions) : partition
      this.sent.push({ bound, mustMove })
      return { key, partition, value: `${first + i}` }
    })
    const call = this.#producer.send({ topic, messages }).then(
      results => {
        for (const [i, result] of results.entries()) this.sent[first + i]!.result = result
      },
      (error: unknown) => {
        if (!KafkaError.is(error)) throw error
      },
    )
    this.calls.push(call)
    return call
  }
}

/** The numbers of the stored records, by partition. */
async function readAll(kafka: Kafka, { clock }: Env): Promise<number[][]> {
  const logs = Array.from({ length: partitions }, (): number[] => [])
  const consumer = kafka.consumer({ groupId: 'reader', topics: [topic], fromBeginning: true })
  void consumer.run({
    eachMessage: ({ partition, value }) => void logs[partition]?.push(Number(`${value}`)),
  })
  await clock.sleep(20_000)
  await consumer.close()
  return logs
}

function check(sent: readonly Sent[], logs: readonly number[][], mayReorder: boolean): void {
  const seen = new Set<number>()
  for (const [partition, log] of logs.entries()) {
    let last = -1
    for (const number of log) {
      const { bound } = sent[number] as Sent
      demand('IDEM-6', !seen.has(number), () => `record ${number} is stored twice`)
      demand('IDEM-6', (bound ?? partition) === partition, () => `record ${number} has moved`)
      seen.add(number)
      if (mayReorder && bound === undefined) continue
      demand('IDEM-6', last < number, () => `record ${number} is stored behind ${last}`)
      last = number
    }
  }
  for (const [number, { result }] of sent.entries()) {
    const isThere =
      result === undefined ||
      result.offset < 0 ||
      logs[result.partition]?.[result.offset] === number
    demand('IDEM-6', isThere, () => `record ${number} is not where it was acknowledged`)
    demand('IDEM-6', seen.has(number), () => `record ${number} is not stored`)
  }
}

/** Even seeds allow reordering. One seed in three awaits each send, and one crashes under load. */
export async function runWithoutLeader(seed: number): Promise<void> {
  const world = new SimWorld({ seed })
  const config = new Map([['offsets.topic.num.partitions', '1']])
  const cluster = new SimCluster({ world, brokerIds, config })
  const random = seededRandom(seed)
  const env = world.node('app').start()
  const { clock } = env
  const kafka = new Kafka({ brokers, env })
  const [allowKeylessReordering, isAwaited] = [seed % 2 === 0, seed % 3 === 1]
  const producer = kafka.producer({ allowKeylessReordering, batchBytes: random.pick([150, 1e6]) })
  const writer = new Writer(producer, random)
  const dead = random.pick(brokerIds)
  const scene = async (): Promise<void> => {
    const topics = [{ topic, numPartitions: partitions, replicationFactor: 1 }]
    await kafka.admin().createTopics({ topics })
    await writer.send(30, 0.3)
    if (seed % 3 === 2) {
      // The broker stores these, but its responses are lost.
      world.network.block(`broker-${dead}`, 'app')
      void writer.send(12, 0)
      await clock.sleep(500)
    }
    cluster.crash(dead, 'process')
    world.network.heal()
    await clock.sleep(500)
    const mustMove = isAwaited || (allowKeylessReordering && seed % 3 === 0)
    for (let i = 0; i < 40; i++) {
      const isMixed = !isAwaited && random.chance(0.4)
      const count = isAwaited ? 1 : 1 + random.below(8)
      const call = writer.send(count, isMixed ? 0.5 : 0, mustMove && !isMixed)
      // The first calls are a burst, which is placed before the producer knows of the crash.
      if (isAwaited) await call
      else if (i >= 10) await clock.sleep(random.below(300))
    }
    await clock.sleep(30_000)
    const stuck = writer.sent.findIndex(({ mustMove, result }) => mustMove && result === undefined)
    demand('IDEM-6', stuck < 0, () => `record ${stuck} waits for a partition without a leader`)
    cluster.start(dead)
    await Promise.all(writer.calls)
    await writer.send(30, 0.3)
    check(writer.sent, await readAll(kafka, env), allowKeylessReordering)
  }
  for (const id of brokerIds) cluster.start(id)
  await world.scheduler.runUntilTrue(() => cluster.isReady(), 120_000)
  let isOver = false
  const done = Promise.allSettled([scene()]).finally(() => {
    isOver = true
  })
  await world.scheduler.runUntilTrue(() => isOver, 900_000)
  demand('IDEM-6', isOver, () => 'a send never settles')
  const [outcome] = await done
  if (outcome.status === 'rejected') throw outcome.reason
}
