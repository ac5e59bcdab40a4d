// A queue that is a share group on ordinary topics of Klamm, as releases before 0.3.0 created it.
// It writes the records that a migration reads, and drives the share groups and schedule topics.

import { Buffer } from 'node:buffer'
import { EventEmitter } from 'node:events'
import {
  type AddOptions,
  type BulkJob,
  type JobOptions,
  type Kafka,
  KafkaError,
  type Producer,
  type QueueOptions,
  type RepeatOptions,
  type ShareConsumer,
  type ShareMessage,
  UnrecoverableError,
} from '@klamm/client'
import { type ClientCore, describeSharePartition, topicsOf } from '@klamm/client/internal'
import { readRanges } from '../../../packages/client/src/queue/cluster/log-reader.ts'
import { givenGroupConfigs } from '../../../packages/client/src/queue/options/settings.ts'
import { randomId } from '../../../packages/client/src/queue/payloads/records.ts'
import {
  baseGroupConfigs,
  topicConfigs,
} from '../../../packages/client/src/queue/setup/base-configs.ts'
import { offsetRange } from '../../../packages/client/src/queue/topic-records/offset-ranges.ts'

type Settings = Pick<
  QueueOptions,
  'attempts' | 'backoff' | 'limiter' | 'ordered' | 'priorities' | 'partitions' | 'replicationFactor'
>

export interface ShareJob<Data> {
  readonly id: string
  readonly name: string
  readonly data: Data
  readonly attemptsMade: number
}

type Handler<Data> = (job: ShareJob<Data>, context: { readonly signal: AbortSignal }) => unknown

export interface ShareWorker<Data> {
  on(name: 'completed', listener: (job: ShareJob<Data>) => void): unknown
  on(name: 'error', listener: (error: Error) => void): unknown
  close(): Promise<void>
}

export async function createShareQueue(
  kafka: Kafka,
  name: string,
  settings: Settings = {},
): Promise<void> {
  await using admin = kafka.admin()
  const { partitions = 1, replicationFactor, priorities } = settings
  const topics = topicsOf(name)
  const configs = topicConfigs(topics, true)
  const create = (role: keyof typeof topics, layout: object) =>
    admin.createTopics({ topics: [{ topic: topics[role], configs: configs[role], ...layout }] })
  await create('dead', { numPartitions: 1, replicationFactor })
  const group = { ...baseGroupConfigs(topics, true), ...givenGroupConfigs(topics, settings, true) }
  await admin.alterConfigs({ resources: [{ type: 'group', name, configs: group }] })
  const counts = { normal: partitions, events: 1, control: 2, later: 1 }
  for (const [role, numPartitions] of Object.entries(counts)) {
    await create(role as keyof typeof counts, { numPartitions, replicationFactor })
  }
  await using core = kafka.core()
  const { partitions: replicaAssignment } = await core.metadata.topic(name)
  for (const role of priorities ? (['high', 'low'] as const) : []) {
    await create(role, { replicaAssignment })
  }
}

/** Its workers do not read cancellations. Call `createShareQueue` first. */
export class ShareQueue<Data = unknown> {
  readonly #kafka: Kafka
  readonly #topics: ReturnType<typeof topicsOf>
  readonly #core: ClientCore
  readonly #producer: Producer
  readonly #consumers = new Set<ShareConsumer>()
  readonly #instance: string
  #count = 0

  constructor(kafka: Kafka, name: string) {
    this.#kafka = kafka
    this.#topics = topicsOf(name)
    this.#core = kafka.core()
    this.#producer = kafka.producer({ allowAutoTopicCreation: false })
    this.#instance = randomId(this.#core.env.random, 10)
  }

  async add(name: string, data: Data, opts?: JobOptions, { transaction }: AddOptions = {}) {
    const { delay, runAt, key, jobId, priority = 'normal' } = opts ?? {}
    const nowMs = this.#core.env.clock.wallMs()
    const id = jobId ?? `${nowMs.toString(36)}.${this.#instance}_${(this.#count++).toString(36)}`
    const atMs = delay ? nowMs + delay : runAt
    const isPlain = (atMs ?? jobId ?? key) === undefined
    const scheduling = {
      'klamm.at': atMs?.toString(),
      'klamm.priority': priority === 'normal' ? undefined : `${priority}`,
      'klamm.key': key,
      'klamm.added': jobId && `${nowMs}`,
      'klamm.dedup': jobId && '86400000',
    }
    const headers = { 'klamm.id': id, 'klamm.name': name, ...(!isPlain && scheduling) }
    const topic = this.#topics[isPlain ? (priority as 'high' | 'normal' | 'low') : 'later']
    const messages = [{ key: isPlain ? null : id, value: JSON.stringify(data), headers }]
    const [stored] = await (transaction ?? this.#producer).send({ topic, messages } as never)
    return { id, duplicate: stored?.isDropped === true }
  }

  async addBulk(jobs: readonly BulkJob<Data>[], options?: AddOptions) {
    const added = jobs.map(({ name, data, opts }) => this.add(name, data, opts, options))
    await Promise.allSettled(added)
    return await Promise.all(added)
  }

  async cancel(id: string): Promise<'removed' | 'requested'> {
    const headers = {
      'klamm.event': 'cancelled',
      'klamm.added': `${this.#core.env.clock.wallMs()}`,
    }
    const isRemoved = await this.#removeScheduled(id)
    const { control, events } = this.#topics
    for (const topic of isRemoved ? [events] : [control, events]) {
      await this.#producer.enqueue({ topic, partition: 0, key: id, value: null, headers })
    }
    return isRemoved ? 'removed' : 'requested'
  }

  async upsertJobScheduler(
    id: string,
    { pattern, missed }: RepeatOptions,
    { data }: { data: Data },
  ) {
    const headers = { 'klamm.name': id, 'klamm.cron': pattern, 'klamm.missed': missed }
    const record = { key: `scheduler:${id}`, value: JSON.stringify(data), headers }
    await this.#producer.enqueue({ topic: this.#topics.later, ...record })
  }

  removeJobScheduler(id: string): Promise<boolean> {
    return this.#removeScheduled(`scheduler:${id}`)
  }

  /** Marks the dead letters in this range of offsets as removed. */
  async removeDeadLetters(start: number, end: number): Promise<void> {
    const { topicId: key } = await this.#core.metadata.topic(this.#topics.dead)
    const value = JSON.stringify([[start, end]])
    await this.#producer.enqueue({ topic: this.#topics.control, partition: 1, key, value })
  }

  /** The unfinished jobs of normal priority. */
  async unfinished(): Promise<number> {
    const { normal: topic } = this.#topics
    let count = 0
    for (const partition of (await this.#core.metadata.topic(topic)).partitions.keys()) {
      const state = await describeSharePartition(
        { core: this.#core, name: topic },
        { topic, partition },
      )
      count += state.waiting + state.active + state.backingOff
    }
    return count
  }

  async deadData(): Promise<Data[]> {
    const at = { topic: this.#topics.dead, partition: 0 }
    const range = await offsetRange(this.#core, at)
    const data: Data[] = []
    for await (const records of readRanges(this.#core, at, range.end > 0 ? [range] : [])) {
      data.push(...records.map(({ value }) => JSON.parse(Buffer.from(value ?? []).toString())))
    }
    return data
  }

  worker(
    handler: Handler<Data>,
    { concurrency = 1, timeout }: { concurrency?: number; timeout?: number } = {},
  ): ShareWorker<Data> {
    const { high, normal, low } = this.#topics
    const events = new EventEmitter()
    const running = new Map<ShareMessage, AbortController>()
    const consumer = this.#kafka
      .shareConsumer({ groupId: normal, topics: [high, normal, low], slowHandlerMs: Infinity })
      .on('lockLost', ({ message }) => running.get(message)?.abort())
    const eachMessage = async (message: ShareMessage): Promise<void> => {
      const abort = new AbortController()
      const timer = timeout && this.#core.env.clock.setTimer(timeout, () => abort.abort())
      const job = jobOf<Data>(message)
      running.set(message, abort)
      try {
        const aborted = new Promise((_, reject) => abort.signal.addEventListener('abort', reject))
        const result = await Promise.race([handler(job, { signal: abort.signal }), aborted])
        const accepted = this.#report(job, result).then(() => message.accept())
        accepted.then(
          () => events.emit('completed', job),
          () => {},
        )
      } catch (error) {
        message[error instanceof UnrecoverableError ? 'reject' : 'release']({ error }).catch(
          () => {},
        )
      } finally {
        if (timer) timer.cancel()
        running.delete(message)
      }
    }
    this.#consumers.add(consumer)
    consumer
      .run({ eachMessage, concurrency, autoAccept: false })
      .catch(async (cause: KafkaError) => {
        await consumer.close({ timeoutMs: 0 })
        events.emit('error', new KafkaError(cause.code, cause.message, { cause, fatal: true }))
      })
    return {
      on: events.on.bind(events),
      close: () => consumer.close(),
    }
  }

  async close(options: { readonly timeoutMs?: number } = {}): Promise<void> {
    await Promise.all([...this.#consumers, this.#producer].map(each => each.close(options)))
    await this.#core[Symbol.asyncDispose]()
  }

  /** A result is stored before its job is acknowledged; other ends are not waited for. */
  async #report({ id }: ShareJob<Data>, result: unknown): Promise<void> {
    const record =
      result === undefined
        ? { value: JSON.stringify([id]), headers: { 'klamm.event': 'completed-many' } }
        : { key: id, value: JSON.stringify(result), headers: { 'klamm.event': 'completed' } }
    const sent = this.#producer
      .send({ topic: this.#topics.events, messages: [record] })
      .catch(() => {})
    if (result !== undefined) await sent
  }

  async #removeScheduled(key: string): Promise<boolean> {
    const tombstone = { topic: this.#topics.later, key, value: null }
    return (await this.#producer.enqueue(tombstone)).isDropped !== true
  }
}

function jobOf<Data>({ headers, value, deliveryCount }: ShareMessage): ShareJob<Data> {
  const text = (name: string): string => headers.get(`klamm.${name}`)?.toString() ?? ''
  const attemptsMade = Number(text('attempts')) + deliveryCount - 1
  return { id: text('id'), name: text('name'), data: JSON.parse(`${value}`), attemptsMade }
}
