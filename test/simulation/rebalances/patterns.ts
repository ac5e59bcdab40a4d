// The programs of docs/streams/partitions.md, on a database in memory. They run in the simulator
// and on real clusters. Each message has a unique value.

import type { Consumer, ConsumerOptions, Message, RunOptions, TopicPartition } from '@klamm/client'

/** The messages that count in a partition, and the offset after them. */
interface Row {
  readonly values: string[]
  next: number
}

/** It survives the programs. */
export class Database {
  readonly rows = new Map<string, Row>()
  readonly sink: string[] = []
  /** Each message that a handler has got, with repeats. */
  readonly delivered: string[] = []

  get stored(): string[] {
    return [...this.sink, ...[...this.rows.values()].flatMap(row => row.values)]
  }

  read(key: string): Row {
    const { values = [], next = 0 } = this.rows.get(key) ?? {}
    return { values: [...values], next }
  }
}

export interface Site {
  readonly db: Database
  readonly groupProtocol: 'classic' | 'consumer'
  /** Adds the group and the topics. */
  consumer(options: ConsumerOptions): Consumer
  /** The time that a call of the database takes. It rejects during an outage. */
  roundTrip(): Promise<void>
  readonly signal: AbortSignal
}

export const keyOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`
const valuesOf = (messages: readonly Message[]): string[] => messages.map(each => `${each.value}`)

/** The guide stops with `close`, which lets the running handlers finish. */
function runUntil(
  signal: AbortSignal,
  consumer: Consumer,
  options: RunOptions<Buffer, Buffer>,
): Promise<void> {
  const failed = Promise.withResolvers<void>()
  const running = Promise.race([consumer.run(options), failed.promise])
  const close = (): void => void consumer.close().catch(failed.reject)
  if (signal.aborted) close()
  else signal.addEventListener('abort', close, { once: true })
  return running
}

async function ownOffsets({ db, roundTrip, signal, ...site }: Site): Promise<void> {
  await using consumer = site.consumer({
    async onPartitionsAssigned(partitions) {
      await roundTrip()
      for (const each of partitions) consumer.seek({ ...each, offset: db.read(keyOf(each)).next })
    },
    autoCommit: false,
  })
  await runUntil(signal, consumer, {
    async eachBatch(batch) {
      db.delivered.push(...valuesOf(batch.messages))
      await roundTrip()
      const { values, next } = db.read(keyOf(batch))
      values.push(...valuesOf(batch.messages.filter(({ offset }) => offset >= next)))
      db.rows.set(keyOf(batch), { values, next: Math.max(next, batch.nextOffset) })
    },
  })
}

async function batchingSink({ db, roundTrip, signal, ...site }: Site): Promise<void> {
  await using consumer = site.consumer({})
  await runUntil(signal, consumer, {
    size: 7,
    maxWait: '3s',
    async eachBatch({ messages }) {
      db.delivered.push(...valuesOf(messages))
      await roundTrip()
      db.sink.push(...valuesOf(messages))
    },
  })
}

async function ownBuffer({ db, roundTrip, signal, ...site }: Site): Promise<void> {
  const buffers = new Map<string, Message[]>()
  const flush = async (partitions: readonly TopicPartition[]): Promise<void> => {
    for (const each of partitions) {
      await roundTrip()
      const messages = buffers.get(keyOf(each))?.splice(0) ?? []
      db.sink.push(...valuesOf(messages))
      await messages.at(-1)?.commit()
    }
  }
  await using consumer = site.consumer({
    autoCommit: false,
    onPartitionsAssigned: partitions => partitions.map(each => buffers.set(keyOf(each), [])),
    onPartitionsLost: partitions => partitions.map(each => buffers.delete(keyOf(each))),
    async onPartitionsRevoked(partitions, { commit }) {
      await flush(partitions)
      await commit()
    },
  })
  await runUntil(signal, consumer, {
    async eachMessage(message) {
      db.delivered.push(`${message.value}`)
      if (buffers.get(keyOf(message))!.length >= 20) await flush([message])
      buffers.get(keyOf(message))!.push(message)
    },
  })
}

async function state(site: Site, options: ConsumerOptions = {}): Promise<void> {
  const { db, roundTrip, signal } = site
  const rows = new Map<string, Row>()
  await using consumer = site.consumer({
    ...options,
    async onPartitionsAssigned(partitions, context) {
      options.onPartitionsAssigned?.(partitions, context)
      await roundTrip()
      for (const each of partitions) {
        rows.set(keyOf(each), db.read(keyOf(each)))
        consumer.seek({ ...each, offset: rows.get(keyOf(each))!.next })
      }
    },
    async onPartitionsRevoked(partitions) {
      await roundTrip()
      for (const key of partitions.map(keyOf)) {
        if (rows.get(key)!.next > db.read(key).next) db.rows.set(key, rows.get(key)!)
        rows.delete(key)
      }
    },
    onPartitionsLost: partitions => partitions.map(each => rows.delete(keyOf(each))),
  })
  await runUntil(signal, consumer, {
    async eachMessage(message) {
      db.delivered.push(`${message.value}`)
      const key = keyOf(message)
      const row = {
        values: [...rows.get(key)!.values, `${message.value}`],
        next: message.offset + 1,
      }
      if (row.values.length % 7 === 0) {
        await roundTrip()
        if (row.next > db.read(key).next) db.rows.set(key, row)
      }
      rows.set(key, row)
    },
  })
}

/** State for which a member needs the same partition numbers of both topics. */
function join(site: Site): Promise<void> {
  const isClassic = site.groupProtocol === 'classic'
  return state(site, {
    ...(isClassic ? { assignors: ['range'] } : { groupRemoteAssignor: 'range' }),
    onPartitionsAssigned(partitions) {
      const pairs = [...Map.groupBy(partitions, each => each.partition).values()]
      if (pairs.some(({ length }) => length !== 2)) throw new Error('a pair was separated')
    },
  })
}

async function byKey({ db, roundTrip, signal, ...site }: Site): Promise<void> {
  await using consumer = site.consumer({})
  await runUntil(signal, consumer, {
    size: 10,
    concurrency: 2,
    async eachBatch({ messages }) {
      db.delivered.push(...valuesOf(messages))
      const chains = [...Map.groupBy(messages, ({ key }) => `${key}`).values()].map(async chain => {
        for (const value of valuesOf(chain)) await roundTrip().then(() => db.sink.push(value))
      })
      await Promise.allSettled(chains)
      await Promise.all(chains)
    },
  })
}

/** `isExact`: the offsets are in the database, so a crash repeats no result. */
export const patterns = {
  ownOffsets: { run: ownOffsets, isExact: true },
  batchingSink: { run: batchingSink, isExact: false },
  ownBuffer: { run: ownBuffer, isExact: false },
  state: { run: state, isExact: true },
  join: { run: join, isExact: true },
  byKey: { run: byKey, isExact: false },
}

export type PatternName = keyof typeof patterns
