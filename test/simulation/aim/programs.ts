// Twelve small programs with one ordinary bug each, and their corrected twins. Their tests state
// only the outcome: none has a fault or a sleep.

import assert from 'node:assert/strict'
import { json, outboxTableSql } from 'klamm'
import { defaultClient, defineQueue, defineTopic, typed } from 'klamm/queue'
import type { Simulation, StartProgram } from 'klamm/simulation'
import { emptyDatabase, postgres, type Sql } from './database.ts'

const ids = [1, 2, 3, 4, 5, 6]
const jobs = defineQueue('billing', {
  jobs: { charge: { data: typed<number>() } },
})
const events = defineTopic('shop', { events: { placed: typed<number>() } })

interface Program {
  readonly input: keyof typeof inputs
  readonly instances?: number
  readonly start: StartProgram
  /** A query and its rows. Default: one effect for each order. */
  readonly outcome?: readonly [string, readonly number[]]
}

const inputs = {
  async messages() {
    const messages = ids.map(id => ({ value: `${id}` }))
    await (await defaultClient()).producer().send({ topic: 'orders', messages })
  },
  async jobs() {
    for (const id of ids) await jobs.add('charge', id)
  },
  async events() {
    for (const id of ids) await events.publish('placed', id, { key: `${id % 2}` })
  },
}

const insert = 'INSERT INTO effects VALUES ($1)'
const insertOnce = 'INSERT INTO effects VALUES ($1, $1) ON CONFLICT DO NOTHING'
const mark = 'INSERT INTO marks VALUES ($1) ON CONFLICT DO NOTHING RETURNING id'
const values = 'SELECT value FROM accounts ORDER BY id'

async function consumerOf(topic: string) {
  const options = { groupId: `of-${topic}`, topics: [topic], fromBeginning: true }
  return (await defaultClient()).consumer({ ...options, value: json<number>() })
}

async function consume(topic: string, handle: (id: number) => Promise<unknown>): Promise<void> {
  const consumer = await consumerOf(topic)
  await consumer.run({ eachMessage: async ({ value }) => void (await handle(value!)) })
}

async function work(handle: (id: number) => Promise<unknown>): Promise<void> {
  await jobs.worker({ charge: async ({ data }) => void (await handle(data)) })
}

async function subscribe(handle: (id: number) => Promise<unknown>): Promise<void> {
  const placed = async ({ data }: { data: number }) => void (await handle(data))
  await events.subscribe('ledger', { placed }, { from: 'start' })
}

const programs: Readonly<Record<string, (sql: Sql, hasBug: boolean) => Program>> = {
  'consumer: not idempotent': (sql, hasBug) => ({
    input: 'messages',
    start: () => consume('orders', id => sql(hasBug ? insert : insertOnce, id)),
  }),
  'consumer: commits before the work': (sql, hasBug) => ({
    input: 'messages',
    async start() {
      for await (const message of (await consumerOf('orders')).messages()) {
        if (hasBug) await message.commit()
        await sql(insertOnce, message.value)
      }
    },
  }),
  'consumer: a send without await': (sql, hasBug) => ({
    input: 'messages',
    async start({ client }) {
      const producer = client().producer()
      await work(id => sql(insertOnce, id))
      await consume('orders', async id => {
        await producer.send({ topic: 'audit', messages: [{ value: `${id}` }] })
        const added = jobs.add('charge', id)
        if (hasBug) added.catch(() => {})
        else await added
      })
    },
  }),
  'job: marked as done before the work': (sql, hasBug) => ({
    input: 'jobs',
    start: () =>
      work(async id => {
        if ((await sql('SELECT id FROM marks WHERE id = $1', id)).length > 0) return
        for (const text of hasBug ? [mark, insertOnce] : [insertOnce, mark]) await sql(text, id)
      }),
  }),
  'job: a write without await': (sql, hasBug) => ({
    input: 'jobs',
    start: () =>
      work(async id => {
        const written = sql(insertOnce, id)
        if (hasBug) written.catch(() => {})
        else await written
        await sql(mark, id)
      }),
  }),
  'job: check, then act, on two instances': (sql, hasBug) => ({
    input: 'jobs',
    instances: 2,
    start: () =>
      work(async id => {
        if ((await sql('SELECT id FROM effects WHERE id = $1', id)).length > 0) return
        await sql(hasBug ? insert : insertOnce, id)
      }),
  }),
  'job: a write and a publish without the outbox': (sql, hasBug) => ({
    input: 'jobs',
    async start({ client, real }) {
      await subscribe(id => sql(insertOnce, id))
      if (hasBug) {
        return await work(async id => {
          if ((await sql(mark, id)).length > 0) await events.publish('placed', id)
        })
      }
      const pool = {
        query: (text: string, all: unknown[]) => real(() => postgres.query(text, all)),
      }
      await real(() => postgres.exec(outboxTableSql()))
      // A lease follows the database's clock, which is real.
      await client().outbox({ pool, lease: 1, pollInterval: 1_000 })
      await work(id =>
        real(() =>
          postgres.transaction(async db => {
            const { rows } = await db.query(mark, [id])
            if (rows.length > 0) await events.publish('placed', id, { db })
          }),
        ),
      )
    },
  }),
  'subscription: a stale owner’s write': (sql, hasBug) => ({
    input: 'events',
    instances: 2,
    start() {
      const update = 'UPDATE accounts SET value = $1 WHERE id = $1 % 2'
      return subscribe(id => sql(hasBug ? update : `${update} AND value < $1`, id))
    },
    outcome: [values, [6, 5]],
  }),
  'subscription: two writes without a transaction': (sql, hasBug) => ({
    input: 'events',
    start: () =>
      subscribe(async id => {
        const add = 'UPDATE accounts SET value = value + $1 WHERE id = 0'
        if (!hasBug) return await sql(`WITH m AS (${mark}) ${add} AND EXISTS (TABLE m)`, id)
        if ((await sql('SELECT id FROM marks WHERE id = $1', id)).length > 0) return undefined
        await sql(add, id)
        return await sql(mark, id)
      }),
    outcome: [values, [21, 0]],
  }),
  'subscription: duplicates are remembered in memory': (sql, hasBug) => ({
    input: 'events',
    start() {
      const seen = new Set<number>()
      return subscribe(async id => {
        if (!seen.has(id)) await sql(hasBug ? insert : insertOnce, id)
        seen.add(id)
      })
    },
  }),
  'steps: an effect outside a step': (sql, hasBug) => ({
    input: 'jobs',
    async start() {
      const setStatus = (id: number, status: number) =>
        sql(
          'INSERT INTO accounts VALUES (10 + $1, $2) ON CONFLICT (id) DO UPDATE SET value = $2',
          id,
          status,
        )
      await jobs.worker({
        async charge({ data }, { step }) {
          if (hasBug) await setStatus(data, 1)
          else await step.run('open', () => setStatus(data, 1))
          await step.run('pay', () => setStatus(data, 2))
          await step.run('mail', () => sql(insertOnce, data))
        },
      })
    },
    outcome: ['SELECT id - 10 FROM accounts WHERE value = 2 ORDER BY id', ids],
  }),
  'steps: an idempotency key that changes': (sql, hasBug) => ({
    input: 'jobs',
    async start() {
      const newKey = () => Math.floor(Math.random() * 1e9)
      const pay = 'INSERT INTO effects VALUES ($1, $2) ON CONFLICT DO NOTHING'
      await jobs.worker({
        async charge({ data }, { step }) {
          await step.run('reserve', () => sql(mark, data))
          const key = hasBug ? newKey() : await step.run('key', newKey)
          await step.run('pay', () => sql(pay, data, key))
        },
      })
    },
  }),
}

export const programNames: readonly string[] = Object.keys(programs)

/** The body for `simulate`. */
export function testOf(name: string, hasBug: boolean): (world: Simulation) => Promise<void> {
  return async world => {
    const sql = await emptyDatabase(world)
    const { input, instances = 1, start, outcome } = programs[name]!(sql, hasBug)
    const [query, expected] = outcome ?? ['SELECT id FROM effects ORDER BY id', ids]
    for (let i = 1; i <= instances; i++) world.program(`billing-${i}`, start)
    await inputs[input]()
    await world.heal()
    await world.until(async () => (await sql(query)).length >= expected.length)
    assert.deepEqual(await sql(query), expected)
  }
}
