// Fills a topic of large batches and one of small batches at the same time, and replays them with
// kcat while a third topic is written.

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Producer } from '@klamm/client'
import { Trickle } from '../queues/service/trickle.ts'
import { type Brokers, brokerIds } from './brokers.ts'
import { startTurn, type Turn } from './turn.ts'
import type { Source } from './volume.ts'

export const storedTopics = ['large', 'small'] as const
export type StoredTopic = (typeof storedTopics)[number]

const partitionCounts = { large: 12, small: 12, live: 3 }
const fillMs = 60_000
/** Keys spread the records over all partitions, so that most batches have a single record. */
const fills = {
  large: { perSecond: 5_000, bytes: 1_000, flags: [] },
  small: { perSecond: 500, bytes: 500, flags: ['--keys', '1000'] },
}
const command = join(import.meta.dirname, '../../../packages/cli/src/main.ts')

const exited = new AbortController()
process.once('exit', () => exited.abort())

async function run(file: string, args: readonly string[], stop = exited.signal): Promise<string> {
  const signal = AbortSignal.any([exited.signal, stop])
  const options = { signal, killSignal: 'SIGKILL', maxBuffer: 2 ** 28 } as const
  return (await promisify(execFile)(file, args, options)).stdout
}

/** Waits for the brokers, and fills the topics unless an earlier run has. */
export async function fillTopics(brokers: Brokers): Promise<void> {
  const topics = Object.entries(partitionCounts).map(([topic, numPartitions]) => ({
    topic,
    numPartitions,
    replicationFactor: brokerIds.length,
  }))
  await brokers.until('the topics', async () => {
    await brokers.admin.createTopics({ topics, ifNotExists: true })
    return true
  })
  await balance(brokers)
  const { scale, fillSpeed } = brokers.settings
  const duration = `${Math.ceil((fillMs * scale) / fillSpeed)}ms`
  const fill = (topic: StoredTopic): Promise<string> => {
    const { perSecond, bytes, flags } = fills[topic]
    return run(process.execPath, [
      ...[command, 'bench', 'produce', '--brokers', brokers.bootstrap, '--topic', topic],
      ...['--rate', `${Math.ceil(perSecond * fillSpeed)}`, '--size', `${bytes}`, ...flags],
      ...['--duration', duration, '--warm-up', '0'],
    ])
  }
  await brokers.site.fillOnce(() => Promise.all(storedTopics.map(fill)))
}

export async function partitionsOf({ admin }: Brokers) {
  const topics = await admin.describeTopics(Object.keys(partitionCounts))
  return topics.flatMap(({ topic, partitions }) => partitions.map(each => ({ ...each, topic })))
}

/** Undoes what a restart or a demotion has done to leaders and in-sync replicas. */
export function balance(brokers: Brokers): Promise<void> {
  return brokers.until('in-sync replicas and preferred leaders', async () => {
    const partitions = await partitionsOf(brokers)
    if (partitions.some(({ isr }) => isr.length < brokerIds.length)) return false
    if (partitions.every(({ leaderId, replicas }) => leaderId === replicas[0])) return true
    await brokers.admin.electLeaders({ partitions })
    return false
  })
}

export function sendLive(producer: Producer, n: number, value = 'x'): Promise<unknown> {
  return producer.send({
    topic: 'live',
    messages: [{ partition: n % partitionCounts.live, value }],
  })
}

/** Resolves with the number of records. */
export async function replay(
  { bootstrap }: Brokers,
  topic: StoredTopic,
  stop?: AbortSignal,
): Promise<number> {
  // With its default queue, librdkafka pauses for a second whenever it is ahead of the output.
  const configs = [
    'fetch.wait.max.ms=50',
    'queued.max.messages.kbytes=1000000',
    'queued.min.messages=2000000',
  ]
  const args = ['-b', bootstrap, '-C', '-t', topic, '-o', 'beginning', '-e', '-q', '-f', '.']
  return (await run('kcat', [...args, ...configs.flatMap(each => ['-X', each])], stop)).length
}

/** Replays both topics beside sends, at least once, so that the brokers compile that code. */
export async function warmUp(brokers: Brokers, ms: number): Promise<void> {
  await using producer = brokers.kafka.producer()
  const sends = new Trickle(500, n => sendLive(producer, n))
  const endMs = performance.now() + ms
  do {
    for (const topic of storedTopics) await replay(brokers, topic)
  } while (performance.now() < endMs)
  await sends.stop()
}

export async function replayTurn(
  brokers: Brokers,
  topic: StoredTopic,
  source: Source,
): Promise<Turn> {
  const { site, settings, admin, kafka } = brokers
  await balance(brokers)
  const stored = (await admin.fetchTopicOffsets(topic)).reduce((sum, { high }) => sum + high, 0)
  using _source = await settings.volume.readFrom(source, site.directory)
  await using producer = kafka.producer()
  for (let n = 0; n < partitionCounts.live; n++) await sendLive(producer, n)
  const end = startTurn(site, settings.volume, brokers.pids())
  const sends = new Trickle(100, n => sendLive(producer, n))
  const records = await replay(brokers, topic)
  const figures = end()
  await sends.stop()
  brokers.check()
  if (records !== stored) throw new Error(`kcat read ${records} of ${stored} records of ${topic}`)
  return {
    ...figures,
    latenciesMs: sends.take(),
    deliveredMb: (records * fills[topic].bytes) / 1e6,
  }
}
