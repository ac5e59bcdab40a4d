// Programs with a share consumer's default options, whose database is away for a while, and among
// whose records are some that always fail, cannot be read, or kill the process.
//
// SHR-8 a record ends only by its handler or as a dead letter, and retries back off

import { json, Kafka, type ShareConsumerOptions, type ShareMessage } from '@klamm/client'
import { SimWorld } from '@klamm/sim'
import { SimCluster } from '../../../packages/testing/src/simulation/sim-cluster.ts'
import { readAll } from '../handler-failures/failing-handlers.ts'
import { passForApacheKafka } from '../queue/apache-kafka.ts'
import { demand } from '../violation.ts'

/** What goes wrong until the program is repaired. Only `outage` affects all records. */
export type Trouble = 'outage' | 'throws' | 'releases' | 'unreadable' | 'kills' | 'freezes'

export interface FailingOptions {
  readonly trouble: Trouble
  readonly onApacheKafka?: boolean
  readonly hasDeadLetterTopic?: boolean
  /** By default, the seed chooses. */
  readonly troubleMs?: number
  readonly consumer?: Pick<ShareConsumerOptions, 'attempts'>
}

const brokers = ['broker-1:9092']
const topic = 'orders'
const deadLetterTopic = 'dlq.orders'
const count = 20
const guilty = 4
const deliveryLimit = 5
const limitMs = 60_000
/** The longest back-off, a lock, and the records that run alone. */
const recoveryMs = 120_000
const config = new Map([
  ['offsets.topic.num.partitions', '1'],
  ['share.coordinator.state.topic.num.partitions', '1'],
])

interface Run extends FailingOptions {
  readonly world: SimWorld
  readonly repairAtMs: number
  readonly processed: Set<number>
  /** The `deliveryCount` of each try of the guilty record. */
  readonly tries: number[]
}

/** Resolves with the delivery counts of the guilty record. Rejects if SHR-8 is violated. */
export async function runFailingRecords(seed: number, options: FailingOptions): Promise<number[]> {
  using _ = options.onApacheKafka ? passForApacheKafka() : undefined
  const world = new SimWorld({ seed })
  const { scheduler } = world
  const cluster = new SimCluster({ world, brokerIds: [1], config })
  cluster.start(1)
  await scheduler.runUntilTrue(() => cluster.isReady(), limitMs)
  const env = world.node('operator').start()
  const kafka = new Kafka({ brokers, env })
  await scheduler.settle(fill(kafka, options), limitMs)
  const { troubleMs = env.random.pick([20_000, 200_000, 400_000]) } = options
  const repairAtMs = scheduler.nowMs + troubleMs
  const run: Run = { ...options, world, repairAtMs, processed: new Set(), tries: [] }
  startProcess(run, env.random.pick([1, 5, 50]))
  await scheduler.runFor(troubleMs + recoveryMs)

  const dead = options.hasDeadLetterTopic ? await scheduler.settle(deadOf(kafka), limitMs) : []
  const lost = Array.from({ length: count }, (_, n) => n).filter(n => !run.processed.has(n))
  const expected = options.hasDeadLetterTopic ? `${guilty}` : ''
  demand('SHR-8', `${lost}` === expected && `${dead}` === expected, () => {
    return `after the trouble '${options.trouble}', [${lost}] are unprocessed and [${dead}] dead letters`
  })
  const hasLimit = options.hasDeadLetterTopic === true && options.trouble === 'throws'
  demand('SHR-3', !hasLimit || run.tries.length <= deliveryLimit, () => {
    return `a record was delivered ${run.tries.length} times, above the limit`
  })
  // Six doublings lead to the longest back-off, which jitter shortens to 48 s at most.
  const most = (8 + troubleMs / 48_000) * (options.consumer?.attempts ?? 1)
  demand('SHR-8', run.tries.length <= most, () => {
    return `a record was tried ${run.tries.length} times in ${troubleMs} ms`
  })
  return run.tries
}

async function fill(kafka: Kafka, { hasDeadLetterTopic }: FailingOptions): Promise<void> {
  await using admin = kafka.admin()
  const forGroups = { 'errors.deadletterqueue.group.enable': 'true' }
  await admin.createTopics({
    topics: [
      { topic, numPartitions: 1 },
      { topic: deadLetterTopic, numPartitions: 1, configs: forGroups },
    ],
  })
  const configs = {
    'share.auto.offset.reset': 'earliest',
    ...(hasDeadLetterTopic && { 'errors.deadletterqueue.topic.name': deadLetterTopic }),
  }
  await admin.alterConfigs({ resources: [{ type: 'group', name: topic, configs }] })
  await using producer = kafka.producer()
  const messages = Array.from({ length: count }, (_, n) => ({ value: `${n}` }))
  await producer.send({ topic, messages })
}

async function deadOf(kafka: Kafka): Promise<string[]> {
  const letters = await readAll(kafka, deadLetterTopic)
  return letters.map(({ headers }) => `${headers.get('__dlq.errors.offset')}`)
}

function startProcess(run: Run, concurrency: number): void {
  const { scheduler, network } = run.world
  const node = run.world.node('program')
  const env = node.start()
  const has = (trouble: Trouble, n: number | null): boolean =>
    trouble === run.trouble && n === guilty && scheduler.nowMs < run.repairAtMs
  const value = {
    deserialize(bytes: Uint8Array): number {
      const n = json<number>().deserialize(bytes, { topic, field: 'value' })
      if (has('unreadable', n)) throw new Error('a format of the next version')
      return n
    },
  }
  const eachMessage = async (message: ShareMessage<Buffer, number>): Promise<void> => {
    const { value: n, deliveryCount, signal } = message
    if (n === guilty) run.tries.push(deliveryCount)
    if (has('outage', guilty) || has('throws', n)) throw new Error('no database')
    if (has('releases', n)) return void message.release()
    if (has('freezes', n)) network.clog('program', 'broker-1', 35_000)
    if (has('kills', n)) {
      env.clock.setTimer(200, () => {
        node.crash('process')
        scheduler.after(1_000, () => startProcess(run, concurrency))
      })
    }
    await env.clock.sleep(has('freezes', n) ? 35_000 : 500)
    if (!signal.aborted) run.processed.add(n ?? -1)
  }
  void new Kafka({ brokers, env })
    .shareConsumer({ groupId: topic, topics: [topic], value, ...run.consumer })
    .run({ eachMessage, concurrency })
}
