// Coordinates a run: starts the broker and one process per client, runs the clients alternately,
// and computes the ratios.

import { siblingUrl } from '@klamm/base/node'
import { type Admin, Kafka } from '@klamm/client'
import { interleave } from '../rounds.ts'
import type { Task, Turn } from './client-main.ts'
import { benchRecords, type ConsumeLoad, type Load, partitions } from './load.ts'
import { Peer } from './peer.ts'

/** By file name. The first client is compared with the others. */
const clients = ['klamm', 'kafkajs', 'platformatic', 'confluent'] as const

export type ClientName = (typeof clients)[number]

export interface LoadResult {
  readonly load: Load
  readonly clients: readonly ClientResult[]
}

export interface ClientResult {
  readonly name: ClientName
  /** One per round. */
  readonly turns: readonly Turn[]
}

export interface MatrixOptions {
  readonly rounds: number
  readonly loads: readonly Load[]
  /** External brokers to use instead of starting one. */
  readonly brokers: readonly string[] | undefined
  readonly onLoad: (load: Load) => void
}

/** Warm-up runs, which compile code and open connections. */
const warmUpRounds = 1

export async function runMatrix(options: MatrixOptions): Promise<LoadResult[]> {
  await using stack = new AsyncDisposableStack()
  const brokers = options.brokers ?? (await startBroker(stack))
  const peers = clients.map(name =>
    stack.use(new Peer<Task, Turn>(entry('client-main'), [name, ...brokers])),
  )
  const kafka = new Kafka({ brokers })
  const admin = stack.use(kafka.admin())
  const results: LoadResult[] = []
  for (const load of options.loads) {
    options.onLoad(load)
    const topics = new Topics(kafka, admin, load)
    const turns = await interleave(peers, { rounds: options.rounds, warmUpRounds }, async peer =>
      peer.ask({ load, topic: await topics.next() }),
    )
    await topics.remove()
    results.push({ load, clients: clients.map((name, i) => ({ name, turns: turns[i] ?? [] })) })
  }
  return results
}

async function startBroker(stack: AsyncDisposableStack): Promise<readonly string[]> {
  const broker = stack.use(new Peer<object, readonly string[]>(entry('cluster-main'), []))
  return broker.ask({})
}

function entry(name: string): URL {
  return siblingUrl(name, import.meta.url)
}

/**
 * All consumers read one topic. Each producer run gets a new topic and the previous one is deleted,
 * or the in-memory broker would grow to gigabytes.
 */
class Topics {
  readonly load: Load
  readonly #kafka: Kafka
  readonly #admin: Admin
  #topic: string | undefined
  #count = 0

  constructor(kafka: Kafka, admin: Admin, load: Load) {
    this.#kafka = kafka
    this.#admin = admin
    this.load = load
  }

  async next(): Promise<string> {
    const { load } = this
    if (this.#topic !== undefined && load.kind === 'consume') return this.#topic
    await this.remove()
    this.#count += 1
    const topic = `${load.name}-${process.pid}-${this.#count}`
    await this.#admin.createTopics({ topics: [{ topic, numPartitions: partitions }] })
    if (load.kind === 'consume') await fill(this.#kafka, topic, load)
    this.#topic = topic
    return topic
  }

  async remove(): Promise<void> {
    if (this.#topic !== undefined) await this.#admin.deleteTopics({ topics: [this.#topic] })
    this.#topic = undefined
  }
}

/** As a busy producer would: in batches of about 100 kB. */
async function fill(kafka: Kafka, topic: string, load: ConsumeLoad): Promise<void> {
  await using producer = kafka.producer({ compression: load.codec })
  const recordsPerSend = Math.round((partitions * 100_000) / load.valueBytes)
  const records = benchRecords(recordsPerSend, load.valueBytes)
  for (let left = load.records; left > 0; left -= recordsPerSend) {
    await producer.send({ topic, messages: records.slice(0, left) })
  }
}
