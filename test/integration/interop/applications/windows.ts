// Counts one input by key and minute, with Kafka Streams and in a queue's state as
// examples/counts-per-minute does, while brokers are killed. Both must arrive at the same counts.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { json, type Kafka, string } from '@klamm/client'
import { readStable } from '../read-committed.ts'
import { feed, killBrokers, progress, type Trial } from './trial.ts'

const keys = ['ache', 'berg', 'fels', 'klamm', 'see']
const options = { state: json<number>(), partitions: 3 }

export async function windows(trial: Trial): Promise<string> {
  const { site, jvms } = trial
  const [input, output] = [await site.newTopic(2), await site.newTopic(2)]
  await jvms.compile('MinuteCount.java')
  jvms.start('windows', 'MinuteCount', {
    input,
    output,
    'application.id': site.newName(),
    'bootstrap.servers': site.brokers.join(','),
    'processing.guarantee': 'exactly_once_v2',
    'state.dir': join(jvms.directory, 'windows'),
  })
  await using counts = await site.kafka.queue(site.newName(), options)
  counts.worker((_, { state }) => state.set((state.value ?? 0) + 1), { concurrency: 100 })
  const stop = new AbortController()
  const running = feedQueue(site.kafka, input, counts.topic, stop.signal)
  running.catch(() => {})
  const startMs = Date.now() - 3_600_000
  let total = 0
  await using feeding = feed(async round => {
    // The records are spread over ten minutes, in no order.
    const messages = keys.slice(round % 3).map((key, i) => {
      return { key, value: '', timestamp: startMs + (((round + i) * 37_001) % 600_000) }
    })
    await site.producer.send({ topic: input, messages })
    total += messages.length
  })
  await progress(trial, output)
  await killBrokers(trial, output)
  await feeding.stop()
  let [theirs, ours] = [new Map<unknown, number>(), new Map<unknown, number>()]
  const isComplete = (all: Map<unknown, number>): boolean =>
    [...all.values()].reduce((sum, count) => sum + count, 0) >= total
  await jvms.until('all counts', async () => {
    theirs = new Map((await readStable(site, output)).map(({ key, value }) => [key, Number(value)]))
    const { states } = await counts.getStates({ limit: 1_000 })
    ours = new Map(states.map(({ key, value = 0 }) => [key, value]))
    return isComplete(theirs) && isComplete(ours)
  })
  stop.abort()
  await running
  assert.deepEqual(ours, theirs)
  return `${total} records have the same counts in ${ours.size} windows`
}

async function feedQueue(kafka: Kafka, topic: string, queue: string, signal: AbortSignal) {
  await using pipeline = kafka.pipeline({
    consumer: { groupId: `${queue}-feed`, topics: [topic], key: string() },
  })
  await pipeline.run({
    signal,
    eachMessage({ key, timestamp }, output) {
      const minute = new Date(timestamp).toISOString().slice(0, 16)
      output.enqueue({ topic: queue, key: `${key} ${minute}`, value: '' })
    },
  })
}
