// A rollback and a second upgrade of one broker: each release continues the batch index and the
// journal that the other has left. There are no other replicas that could hide a loss.

import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka, string } from '@klamm/client'
import { type BrokerHost, BrokerProcesses } from '../../chaos/broker-processes.ts'
import { ProxyNetwork } from '../../chaos/proxy-network.ts'
import { eventually } from '../../integration/eventually.ts'
import { hasJournal } from './small-writes.ts'

const partitionCount = 200
/** Each round writes one batch to each partition. A store gets an index after 65,536 batches. */
const indexedRounds = 350

/** The expected records of each partition of each topic, as `offset value`. */
type Contents = Map<string, string[][]>

export async function rollBackAndUpgrade(directory: string, checkout: string): Promise<void> {
  mkdirSync(directory)
  const host: BrokerHost = { brokerId: 1, checkout }
  await using brokers = await BrokerProcesses.start(directory, [host], new ProxyNetwork())
  const kafka = new Kafka({ brokers: brokers.bootstrapServers })
  const expected: Contents = new Map()
  const restartAs = async (next: string | undefined, signal: 'SIGTERM' | 'SIGKILL') => {
    await brokers.stop(1, signal)
    host.checkout = next
    assert.ok(await brokers.start(1), 'the broker must start')
    for (const [topic, partitions] of expected) {
      assert.deepEqual(await read(kafka, topic, partitions.length), partitions)
    }
  }
  await create(kafka, expected, 'kept', partitionCount)
  await create(kafka, expected, 'replaced', 1)
  await restartAs(undefined, 'SIGTERM')
  await append(kafka, expected, 'kept', indexedRounds)
  await append(kafka, expected, 'replaced', 5)
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    await restartAs(checkout, 'SIGTERM')
    assert.ok(existsSync(join(directory, 'broker-1', 'index')), 'the batch index must exist')
    await changeIndexedLogs(kafka, expected)
    await restartAs(undefined, signal)
    await append(kafka, expected, 'kept', 1)
  }
  await restartAs(undefined, 'SIGTERM')
  // An index rebuild would hide an incorrect replay of the earlier release's records.
  const log = (): string => readFileSync(join(directory, 'broker-1.log'), 'utf8')
  assert.doesNotMatch(log(), /rebuilding the batch index/)
  await eventually(async () => {
    await append(kafka, expected, 'replaced', 1)
    return hasJournal(directory, 1) || undefined
  }, 'a journal')
  // Only the journal has these records when the broker is killed.
  await append(kafka, expected, 'replaced', 5)
  await restartAs(checkout, 'SIGKILL')
  await restartAs(undefined, 'SIGKILL')
}

/** Appends to logs, deletes the start of one, and replaces another. */
async function changeIndexedLogs(kafka: Kafka, expected: Contents): Promise<void> {
  await append(kafka, expected, 'kept', 3)
  await using admin = kafka.admin()
  const first = expected.get('kept')?.[0] ?? []
  first.splice(0, 100)
  const offset = Number.parseInt(first[0] ?? '', 10)
  await admin.deleteTopicRecords({ topic: 'kept', partitions: [{ partition: 0, offset }] })
  await admin.deleteTopics({ topics: ['replaced'] })
  await create(kafka, expected, 'replaced', 1)
  await append(kafka, expected, 'replaced', 2)
}

async function create(kafka: Kafka, expected: Contents, topic: string, count: number) {
  await using admin = kafka.admin()
  const configs = { 'min.insync.replicas': 1 }
  await admin.createTopics({ topics: [{ topic, numPartitions: count, configs }] })
  expected.set(topic, emptyPartitions(count))
}

async function append(kafka: Kafka, expected: Contents, topic: string, rounds: number) {
  const partitions = expected.get(topic) ?? []
  await using producer = kafka.producer()
  for (let round = 0; round < rounds; round++) {
    const messages = partitions.map((records, partition) => {
      const offset = Number.parseInt(records.at(-1) ?? '-1', 10) + 1
      const value = `${partition}:${Date.now()}`
      records.push(`${offset} ${value}`)
      return { partition, value }
    })
    await producer.send({ topic, messages })
  }
}

async function read(kafka: Kafka, topic: string, count: number): Promise<string[][]> {
  const partitions = emptyPartitions(count)
  const options = { topics: [topic], fromBeginning: true, value: string() }
  const consumer = kafka.consumer({ ...options, partitions: 'all' })
  const running = consumer.run({
    eachMessage: ({ partition, offset, value }) => {
      partitions[partition]?.push(`${offset} ${value}`)
    },
  })
  await Promise.race([running, consumer.caughtUp()])
  await consumer.close()
  await running
  return partitions
}

function emptyPartitions(count: number): string[][] {
  return Array.from({ length: count }, () => [])
}
