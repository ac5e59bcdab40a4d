// Fills a topic of large batches and one of small batches at the same time, and replays them with
// kcat while a third topic is written.

import { execFile, spawn } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Producer } from '@klamm/client'
import { Trickle } from '../queues/service/trickle.ts'
import { type Brokers, brokerIds } from './brokers.ts'
import { startTurn, type Turn } from './turn.ts'
import type { Source } from './volume.ts'

export const storedTopics = ['large', 'small'] as const
export type StoredTopic = (typeof storedTopics)[number]

/** `four` and `busy` read `large`: with four readers at once, and beside two busy cores. */
export const topicWorks = [...storedTopics, 'four', 'busy'] as const
export type TopicWork = (typeof topicWorks)[number]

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

/** Waits for the brokers, and creates `live` and these topics, each with its partition count. */
export async function createTopics(
  brokers: Brokers,
  counts: Readonly<Record<string, number>>,
): Promise<void> {
  const all = Object.entries({ ...counts, live: partitionCounts.live })
  const replicationFactor = brokerIds.length
  const topics = all.map(([topic, numPartitions]) => ({ topic, numPartitions, replicationFactor }))
  await brokers.until('the topics', async () => {
    await brokers.admin.createTopics({ topics, ifNotExists: true })
    return true
  })
  await balance(brokers)
}

/** Fills the topics unless an earlier run has. */
export async function fillTopics(brokers: Brokers): Promise<void> {
  await createTopics(brokers, partitionCounts)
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
  const topics = await admin.describeTopics(await admin.listTopics())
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

/** Resolves with the number of records. `last` limits them to that many of each partition. */
export async function replay(
  { bootstrap }: Brokers,
  topic: string,
  { stop, last }: { readonly stop?: AbortSignal; readonly last?: number } = {},
): Promise<number> {
  // With its default queue, librdkafka pauses for a second whenever it is ahead of the output.
  const configs = [
    'fetch.wait.max.ms=50',
    'queued.max.messages.kbytes=1000000',
    'queued.min.messages=2000000',
  ]
  const from = last === undefined ? 'beginning' : `-${last}`
  const args = ['-b', bootstrap, '-C', '-t', topic, '-o', from, '-e', '-q', '-f', '.']
  return (await run('kcat', [...args, ...configs.flatMap(each => ['-X', each])], stop)).length
}

/** Replays the topics beside sends, at least once, so that the brokers compile that code. */
export async function warmUp(
  brokers: Brokers,
  topics: readonly string[],
  ms: number,
): Promise<void> {
  await using producer = brokers.kafka.producer()
  const sends = new Trickle(500, n => sendLive(producer, n))
  const endMs = performance.now() + ms
  do {
    for (const topic of topics) await replay(brokers, topic)
  } while (performance.now() < endMs)
  await sends.stop()
}

export async function replayTurn(brokers: Brokers, work: TopicWork, source: Source): Promise<Turn> {
  const { site, settings, admin } = brokers
  const topic = work === 'small' ? work : 'large'
  await balance(brokers)
  const ends = (await admin.fetchTopicOffsets(topic)).map(({ high }) => high)
  // The further readers start at other places, so that they do not simply share their reads.
  const shares = work === 'four' ? [0.25, 0.5, 0.75] : []
  const lasts = shares.map(share => Math.ceil((share * sumOf(ends)) / ends.length))
  return await measureReplay(brokers, {
    async prepare() {
      const stack = new DisposableStack()
      stack.use(await settings.volume.readFrom(source, site.directory))
      if (work === 'busy') for (const _ of [1, 2]) stack.use(busyCore())
      return stack
    },
    async read() {
      const further = lasts.map(last => replay(brokers, topic, { last }))
      return sumOf(await Promise.all([replay(brokers, topic), ...further]))
    },
    records: sumOf(ends) + sumOf(lasts.flatMap(last => ends.map(end => Math.min(end, last)))),
    recordBytes: fills[topic].bytes,
  })
}

const sumOf = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

function busyCore(): Disposable {
  // It also ends if this process is killed.
  const child = spawn('sh', ['-c', 'while kill -0 $PPID; do :; done'], { stdio: 'ignore' })
  return { [Symbol.dispose]: () => void child.kill('SIGKILL') }
}

export interface Replay {
  /** Sets up the conditions, which last until the result is disposed of. */
  prepare(): Promise<Disposable>
  /** Resolves with the number of records that it has read. */
  read(): Promise<number>
  /** How many it must read. */
  readonly records: number
  readonly recordBytes: number
}

export async function measureReplay(
  brokers: Brokers,
  { prepare, read, records, recordBytes }: Replay,
): Promise<Turn> {
  const { site, settings, kafka } = brokers
  using _conditions = await prepare()
  await using producer = kafka.producer()
  for (let n = 0; n < partitionCounts.live; n++) await sendLive(producer, n)
  const end = startTurn(site, settings.volume, brokers.pids())
  const sends = new Trickle(100, n => sendLive(producer, n))
  const count = await read()
  const figures = end()
  await sends.stop()
  brokers.check()
  if (count !== records) throw new Error(`kcat read ${count} of ${records} records`)
  return { ...figures, latenciesMs: sends.take(), deliveredMb: (records * recordBytes) / 1e6 }
}
