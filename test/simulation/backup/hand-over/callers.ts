// The application of one instance: it writes to that instance only, and notes what it is told.

import type { Env } from '@klamm/base/env'
import { Kafka, KafkaError } from '@klamm/client'
import { type Instance, port } from './instance.ts'

export interface Write {
  /** A `tombstone` is a key of a compacted topic that was set and then deleted. */
  readonly kind: 'record' | 'acks=1' | 'job' | 'tombstone'
  readonly id: string
  readonly instance: Instance
  /** On the simulator's clock. */
  readonly sentMs: number
  readonly acknowledgedMs: number
}

export interface Stored {
  readonly records: readonly string[]
  readonly jobs: ReadonlySet<string>
  /** The keys of the compacted topic that have a value. */
  readonly keys: ReadonlySet<string>
}

export const topics = { records: 'records', table: 'table', rolling: 'rolling' }

export class Callers {
  readonly #env: Env
  readonly #instance: Instance
  readonly #kafka: Kafka
  readonly #onWrite: (write: Write) => void
  isStopped = false

  constructor(env: Env, instance: Instance, onWrite: (write: Write) => void) {
    this.#env = env
    this.#instance = instance
    this.#kafka = new Kafka({ brokers: [`${instance.node.name}:${port}`], env })
    this.#onWrite = onWrite
  }

  /** Rejects if a call fails with anything but a KafkaError. */
  async run(): Promise<void> {
    const kafka = this.#kafka
    const admin = kafka.admin()
    const producer = kafka.producer()
    const quick = kafka.producer({ acks: 1, idempotent: false })
    const send = (topic: string, key: string, value: string | null, by = producer) =>
      by.send({ topic, messages: [{ partition: 0, key, value }] })
    await Promise.all([
      this.#repeat(undefined, 1_000, () => createTopics(kafka)),
      this.#repeat('record', 150, id => send(topics.records, id, id)),
      this.#repeat('acks=1', 150, id => send(topics.records, id, id, quick)),
      this.#repeat('job', 200, async id =>
        (await kafka.queue('jobs')).add('job', id, { jobId: id }),
      ),
      this.#repeat('tombstone', 100, async id => {
        await send(topics.table, id, id)
        await this.#env.clock.sleep(this.#env.random.below(600))
        await send(topics.table, id, null)
      }),
      // Its start moves, also past what a successor has downloaded.
      this.#repeat(undefined, 400, async id => {
        const [sent] = await send(topics.rolling, id, id)
        const offset = Math.max(0, Number(sent?.offset) - this.#env.random.below(8))
        const partitions = [{ partition: 0, offset }]
        await admin.deleteTopicRecords({ topic: topics.rolling, partitions })
      }),
    ])
  }

  async #repeat(
    kind: Write['kind'] | undefined,
    pauseMs: number,
    write: (id: string) => Promise<unknown>,
  ): Promise<void> {
    const { clock, random } = this.#env
    const instance = this.#instance
    const { name, incarnation } = instance.node
    for (let n = 0; !this.isStopped; n++) {
      const id = `${name}-${incarnation}-${kind?.replace('=', '')}-${n}`
      const sentMs = clock.monotonicMs()
      try {
        await write(id)
        if (kind) this.#onWrite({ kind, id, instance, sentMs, acknowledgedMs: clock.monotonicMs() })
      } catch (error) {
        if (!KafkaError.is(error)) throw error
      }
      await clock.sleep(1 + random.below(pauseMs))
    }
  }
}

async function createTopics(kafka: Kafka): Promise<void> {
  await using admin = kafka.admin()
  const existing = await admin.listTopics()
  for (const topic of Object.values(topics).filter(each => !existing.includes(each))) {
    const configs = topic === topics.table ? { 'cleanup.policy': 'compact' } : {}
    await admin.createTopics({ topics: [{ topic, numPartitions: 1, configs }] })
  }
}

/** Reads through a client all that the instance has. */
export async function readStored(
  env: Env,
  { node }: Instance,
  jobIds: readonly string[],
): Promise<Stored> {
  const kafka = new Kafka({ brokers: [`${node.name}:${port}`], env })
  await createTopics(kafka)
  const records = (await readTopic(kafka, topics.records)).map(({ key }) => key)
  const table = new Map((await readTopic(kafka, topics.table)).map(each => [each.key, each.isSet]))
  await readTopic(kafka, topics.rolling)
  const queue = await kafka.queue('jobs')
  const jobs = new Set<string>()
  for (const id of jobIds) if ((await queue.getJob(id)) !== undefined) jobs.add(id)
  return { records, jobs, keys: new Set([...table.keys()].filter(key => table.get(key))) }
}

async function readTopic(kafka: Kafka, topic: string) {
  await kafka.producer().send({ topic, messages: [{ partition: 0, key: 'end', value: 'end' }] })
  await using consumer = kafka.consumer({ groupId: topic, topics: [topic], fromBeginning: true })
  const read: { readonly key: string; readonly isSet: boolean }[] = []
  for await (const { key, value } of consumer.messages()) {
    if (`${key}` === 'end') break
    read.push({ key: `${key}`, isSet: value !== null })
  }
  return read
}
