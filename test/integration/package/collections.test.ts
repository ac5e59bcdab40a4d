// Counts V8's full collections in brokers that run as threads of an application, where Klamm sets
// no flag. V8 answers large buffers that are left to it with such collections.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawn } from '@klamm/base/fixture'
import { Kafka } from '@klamm/client'
import { beforeAll, expect, test } from 'vitest'
import { eventually } from '../eventually.ts'
import { buildTimeoutMs, installedApplication } from './installed.ts'
import { applicationDirectory } from './workplace.ts'

/** For all threads together, and one GB in each direction. */
const maxCollections = { producing: 30, consuming: 15 }

const topic = 'load'
const partitions = Array.from({ length: 12 }, (_, partition) => partition)
/** Few large records fill a batch of 128 KiB, so that the client costs little. */
const [recordsPerBatch, value] = [8, randomBytes(16_000)]
const batchesPerPartition = Math.ceil(1e9 / partitions.length / recordsPerBatch / value.length)
const recordCount = partitions.length * batchesPerPartition * recordsPerBatch

async function produce(kafka: Kafka): Promise<void> {
  await using producer = kafka.producer()
  const fill = async (partition: number): Promise<void> => {
    const messages = Array.from({ length: recordsPerBatch }, () => ({ partition, value }))
    for (let i = 0; i < batchesPerPartition; i++) await producer.send({ topic, messages })
  }
  await Promise.all(partitions.map(fill))
}

/** Resolves with the number of intact records. */
async function consume(kafka: Kafka): Promise<number> {
  await using consumer = kafka.consumer({
    groupId: 'readers',
    topics: [topic],
    fromBeginning: true,
  })
  let [count, intact] = [0, 0]
  for await (const message of consumer.messages()) {
    if (message.value?.equals(value)) intact++
    if (++count === recordCount) break
  }
  return intact
}

beforeAll(async () => void (await installedApplication()), buildTimeoutMs)

test('a GB through brokers in threads causes few full collections', {
  timeout: 600_000,
}, async () => {
  const [cwd, node] = [await applicationDirectory(), process.execPath]
  // V8 drops what a full pipe does not take.
  const output = openSync(join(cwd, 'trace'), 'a')
  const child = spawn(node, ['--trace-gc', 'threads.mjs'], { cwd, stdio: ['pipe', output, 2] })
  closeSync(output)
  const exited = once(child, 'exit')
  const trace = (): string => readFileSync(join(cwd, 'trace'), 'utf8')
  // Those with `(reduce)` shrink the heap of a thread that has become idle, whatever the bytes.
  const countSoFar = (): number => trace().match(/Mark-Compact \d/g)?.length ?? 0
  const brokers = await eventually(async () => /ready (\S+)\n/.exec(trace())?.[1], 'the brokers')
  const kafka = new Kafka({ brokers: brokers.split(','), logger: 'silent' })
  {
    await using admin = kafka.admin()
    const shape = { numPartitions: partitions.length, replicationFactor: 3 }
    await admin.createTopics({ topics: [{ topic, ...shape }] })
  }

  const atStart = countSoFar()
  await produce(kafka)
  const producing = countSoFar() - atStart
  expect(await consume(kafka)).toBe(recordCount)
  const consuming = countSoFar() - atStart - producing
  child.stdin?.end()
  await exited

  console.log('full collections:', { producing, consuming })
  expect(trace(), 'the trace must have the expected form').toMatch(/ ms: Scavenge \d/)
  expect.soft(producing).toBeLessThanOrEqual(maxCollections.producing)
  expect.soft(consuming).toBeLessThanOrEqual(maxCollections.consuming)
})
