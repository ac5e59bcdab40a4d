// The outbox, with `pg` on a PostgreSQL server that this file starts.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { spawn } from '@klamm/base/fixture'
import {
  bytes,
  type Kafka,
  type OutboxOptions,
  outboxTableSql,
  type Queryable,
  type Queue,
  type QueueOptions,
} from '@klamm/client'
import { defineTopic, typed } from '@klamm/client/queue'
import type { Cluster } from '@klamm/cluster'
import pg from 'pg'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { Sdk } from '../../../packages/client/src/opentelemetry/testing/sdk.ts'
import { testCluster } from '../test-cluster.ts'
import { type Db, libraries } from './libraries.ts'
import { postgresPrograms, startPostgres } from './postgres.ts'

const resources = new AsyncDisposableStack()
const patiently = { timeout: 60_000 }
let cluster: Cluster
let kafka: Kafka
let pool: pg.Pool
let url: string

beforeAll(async () => {
  if (postgresPrograms === undefined) {
    console.warn('PostgreSQL is not installed, so the tests of the outbox are skipped')
    return
  }
  url = resources.use(await startPostgres(postgresPrograms)).url
  pool = resources.adopt(new pg.Pool({ connectionString: url }), each => each.end())
  cluster = resources.use(await testCluster({ zones: 1 }))
  kafka = cluster.client()
})

beforeEach(({ skip }) => skip(postgresPrograms === undefined, 'install postgresql'))

afterAll(() => resources.disposeAsync())

/** A queue with an outbox table of the same name. */
async function queueWithTable<Data>(name: string, options: QueueOptions<Data> = {}) {
  await pool.query(outboxTableSql(name))
  return await kafka.queue(name, { ...options, outboxTable: name })
}

const relay = (table: string, options: Partial<OutboxOptions> = {}) =>
  kafka.outbox({ pool, table, pollInterval: 20, ...options })

async function transaction<T>(end: 'COMMIT' | 'ROLLBACK', work: (db: Queryable) => Promise<T>) {
  const db = await pool.connect()
  try {
    await db.query('BEGIN')
    const result = await work(db)
    await db.query(end)
    return result
  } finally {
    db.release(true)
  }
}

async function relayAll(table: string): Promise<void> {
  await using outbox = await relay(table)
  await expect.poll(() => outbox.getCounts(), patiently).toMatchObject({ pending: 0 })
}

async function dataIn<Data, Result>(queue: Queue<Data, Result>): Promise<(Data | undefined)[]> {
  return (await queue.getJobs({ order: 'oldest', limit: 10_000 })).jobs.map(({ data }) => data)
}

test('a commit gives one job and a rollback none, also if an earlier row commits last', async () => {
  await using queue = await kafka.queue<string, string>('mail')
  await using outbox = await kafka.outbox({ pool, createTable: true, pollInterval: 20 })
  queue.worker(({ data }) => `sent ${data}`)
  await transaction('ROLLBACK', db => queue.add('send', 'never', { db }))
  const slow = await transaction('COMMIT', async db => {
    const job = await queue.add('send', 'slow', { db })
    const quick = await transaction('COMMIT', db => queue.add('send', 'quick', { db }))
    expect(await quick.waitUntilFinished()).toBe('sent quick')
    expect(await queue.getJob(job.id)).toBeUndefined()
    return job
  })
  expect(await slow.waitUntilFinished()).toBe('sent slow')
  const empty = { pending: 0, rejected: 0, oldestPendingAt: undefined }
  await expect.poll(() => outbox.getCounts(), patiently).toEqual(empty)
  expect(await dataIn(queue)).toEqual(['quick', 'slow'])
})

test('a job keeps its options, its bytes and any text', async () => {
  await using queue = await queueWithTable<Uint8Array>('options', { data: bytes() })
  const data = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte))
  const name = "a\0b'); DROP TABLE options; -- \\ 😀"
  const backoff = { type: 'exponential', delay: 10, maxDelay: 90, jitter: 0.5 } as const
  const opts = { priority: -7, attempts: 9, timeout: 1_234, backoff }
  const [jobId, runAt] = [`${name} id`, Date.UTC(2099, 0)]
  await queue.add(name, data, { ...opts, jobId, runAt, group: name, db: pool, autocommit: true })
  await queue.add('duplicate', data, { jobId, db: pool, autocommit: true })
  const before = Date.now()
  const delayed = await queue.add('later', Buffer.alloc(0), {
    delay: 3_600_000,
    db: pool,
    autocommit: true,
  })
  const after = Date.now()
  await relayAll('options')
  expect(await queue.getJob(jobId)).toMatchObject({ name, data, opts, runAt, group: name })
  const dueAt = (await queue.getJob(delayed.id))?.runAt ?? 0
  expect(dueAt - 3_600_000).toBeGreaterThanOrEqual(before)
  expect(dueAt - 3_600_000).toBeLessThanOrEqual(after)
  expect((await queue.getJobCounts()).delayed).toBe(2)
})

test('a job has the trace context of its add, not that of the relay', async () => {
  await using queue = await queueWithTable('traced')
  await using core = kafka.core()
  let sends = 0
  const ignore = () => {}
  const subscriber = {
    start: ({ headers }: { headers: object }) =>
      Object.assign(headers, { traceparent: `${++sends}` }),
    ...{ end: ignore, asyncStart: ignore, asyncEnd: ignore, error: ignore },
  }
  core.diagnostics.producerSend.subscribe(subscriber)
  try {
    await queue.add('job', 1, { db: pool, autocommit: true })
    await relayAll('traced')
  } finally {
    core.diagnostics.producerSend.unsubscribe(subscriber)
  }
  await using consumer = kafka.consumer({ groupId: 'g', topics: ['traced'], fromBeginning: true })
  for await (const { headers } of consumer.messages())
    return expect(`${headers.get('traceparent')}`).toBe('1')
  expect.unreachable()
})

test('rows that a killed relay has added are not added again, whatever became of the jobs', async () => {
  await using queue = await queueWithTable<string>('killed', { partitions: 2 })
  const jobs = [
    { name: 'job', data: 'plain' },
    { name: 'job', data: 'removed', opts: { jobId: 'removed' } },
    { name: 'job', data: 'never deduplicated', opts: { jobId: 'a', dedupFor: 0 } },
    { name: 'job', data: 'finished', opts: { jobId: 'b', dedupFor: 'finished', group: 'g' } },
  ] as const
  await transaction('COMMIT', db => queue.addBulk(jobs, { db }))
  const args = [cluster.bootstrapServers.join(), url, 'killed']
  const child = spawn(process.execPath, [`${import.meta.dirname}/main.ts`, ...args], {
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  expect(await once(child, 'exit')).toEqual([null, 'SIGKILL'])
  expect((await pool.query('SELECT FROM killed')).rowCount).toBe(4)
  expect(await queue.remove('removed')).toBe(true)
  await queue.cancel('b')
  await relayAll('killed')
  expect((await dataIn(queue)).sort()).toEqual(['finished', 'never deduplicated', 'plain'])
  expect((await queue.getSummary()).totals.added).toBe(4)
})

test('several relays add each job once and in order, although their leases and deletes fail', async () => {
  await using queue = await queueWithTable<number>('shared', { ordered: true })
  let deletes = 0
  const query: Queryable['query'] = (text, values) =>
    text.startsWith('DELETE') && ++deletes % 2 === 1
      ? Promise.reject(new Error('the connection was lost'))
      : pool.query(text, values)
  await using relays = new AsyncDisposableStack()
  const errors = new Set<string>()
  for (let i = 0; i < 3; i++) {
    const outbox = relays.use(await relay('shared', { pool: { query }, lease: 1 }))
    outbox.on('error', ({ message }) => errors.add(message))
  }
  const numbers = Array.from({ length: 1_800 }, (_, i) => i)
  for (const part of [numbers.slice(0, 1_200), numbers.slice(1_200)]) {
    const jobs = part.map(data => ({ name: 'job', data, opts: { key: `${data % 7}` } }))
    await transaction('COMMIT', db => queue.addBulk(jobs, { db }))
  }
  await expect
    .poll(async () => (await pool.query('SELECT FROM shared')).rowCount, patiently)
    .toBe(0)
  expect(errors).toEqual(new Set(['the connection was lost']))
  const seen: number[] = []
  for (let cursor: string | undefined, isFirst = true; isFirst || cursor; isFirst = false) {
    const page = await queue.getJobs({ order: 'oldest', limit: 1_000, cursor })
    seen.push(...page.jobs.map(({ data }) => data as number))
    cursor = page.cursor
  }
  expect(seen).toEqual(numbers)
})

test('a rejected row is set aside and reported, and can be retried', async () => {
  await using queue = await queueWithTable<string>('strict')
  const limit = (value: number) =>
    kafka.admin().alterConfigs({
      resources: [{ type: 'topic', name: 'strict', configs: { 'max.message.bytes': value } }],
    })
  await limit(2_000)
  await expect
    .poll(() => queue.add('probe', 'x'.repeat(3_000)).then(() => '', String))
    .toMatch(/max/)
  await queue.drain()
  const large = 'x'.repeat(3_000)
  for (const [jobId, data] of Object.entries({ large, damaged: '', unknown: '', small: 'small' })) {
    await queue.add('job', data, { jobId, db: pool, autocommit: true })
  }
  await pool.query(`UPDATE strict SET job = 'null' WHERE job_id = 'damaged'`)
  await pool.query(`UPDATE strict SET job = '{"id":"x","name":7}' WHERE job_id = 'unknown'`)
  await using outbox = await relay('strict')
  const reported: string[] = []
  outbox.on('rejected', ({ id }) => reported.push(id))
  await expect.poll(() => outbox.getCounts(), patiently).toMatchObject({ pending: 0, rejected: 3 })
  expect(reported.sort()).toEqual(['damaged', 'large', 'unknown'])
  expect(await outbox.getRejected()).toMatchObject([
    { queue: 'strict', id: 'unknown', error: expect.stringContaining('name must be a string') },
    { id: 'damaged', error: 'the column job is not a job in JSON' },
    { id: 'large', error: expect.stringContaining('max.message.bytes') },
  ])
  expect(await dataIn(queue)).toEqual(['small'])
  await limit(10_000)
  await expect
    .poll(async () => (await outbox.retryRejected()) && (await queue.getJob('large')), patiently)
    .toMatchObject({ data: large })
})

test('the rows of a missing queue wait for it, and hold up no other queue', async () => {
  await using present = await queueWithTable('both')
  const open = () => kafka.queue('absent', { outboxTable: 'both' })
  const deleted = await open()
  await deleted.add('job', 'kept', { db: pool, autocommit: true })
  await deleted.delete()
  await present.add('job', 'passes', { db: pool, autocommit: true })
  await using outbox = await relay('both', { lease: 100 })
  const errors: string[] = []
  outbox.on('error', ({ message }) => errors.push(message))
  await expect.poll(() => dataIn(present), patiently).toEqual(['passes'])
  await expect.poll(() => errors[0], patiently).toMatch(/keeps the jobs.*absent does not exist/)
  expect(await outbox.getCounts()).toMatchObject({
    pending: 1,
    oldestPendingAt: expect.any(Number),
  })
  await using created = await open()
  await expect.poll(() => dataIn(created), patiently).toEqual(['kept'])
})

test('a missing table is a clear error, and any name can be created by relays at once', async () => {
  await pool.query('CREATE SCHEMA "My App"')
  const table = 'My App.out"; DROP TABLE x; --$1'
  await using queue = await kafka.queue('odd', { outboxTable: table })
  const missing = /table "My App"."out""; DROP TABLE x; --\$1" does not exist; run outboxTableSql/
  await expect(queue.add('job', 1, { db: pool, autocommit: true })).rejects.toThrow(missing)
  await expect(relay(table)).rejects.toThrow(missing)
  await using relays = new AsyncDisposableStack()
  for (const each of await Promise.all([1, 2, 3].map(() => relay(table, { createTable: true })))) {
    relays.use(each)
  }
  await queue.add('job', 1, { db: pool, autocommit: true })
  await expect.poll(() => dataIn(queue), patiently).toEqual([1])
})

test('invalid arguments insert nothing, and do not spoil the transaction', async () => {
  await using queue = await queueWithTable<string>('checked')
  await transaction('COMMIT', async db => {
    const jobs = ['fits', 'x'.repeat(2_000_000)].map(data => ({ name: 'job', data }))
    await expect(queue.addBulk(jobs, { db })).rejects.toMatchObject({ code: 'MESSAGE_TOO_LARGE' })
    await expect(queue.add('job', '', { db, key: 'a' })).rejects.toThrow('ordered: true')
    const send = () => Promise.resolve([])
    await expect(queue.add('job', '', { db, transaction: { send } })).rejects.toThrow('not both')
    expect((await db.query('SELECT FROM checked', [])).rows).toEqual([])
  })
  const secret = 'postgres://user:secret@db' as never
  await expect(kafka.outbox({ pool: secret })).rejects.toThrow(/^pool must be((?!secret).)*$/)
  await expect(relay('a.b.c')).rejects.toThrow('table must be a name or schema.name')
  await expect(kafka.queue('q', { outboxTable: 'x'.repeat(64) })).rejects.toThrow('63 bytes')
})

test('a connection of pg is refused as db outside a transaction', async () => {
  await using queue = await queueWithTable<string>('unbegun')
  await using stack = new AsyncDisposableStack()
  const db = stack.adopt(await pool.connect(), each => each.release(true))
  const refusal = /db is not in a transaction.*BEGIN.*autocommit: true/
  await expect(queue.add('job', 'early', { db })).rejects.toThrow(refusal)
  await queue.add('job', 'alone', { db, autocommit: true })
  // pg sends its queries in order, so BEGIN need not be awaited.
  await Promise.all([db.query('BEGIN'), queue.add('job', 'inside', { db })])
  await db.query('COMMIT')
  await expect(queue.add('job', 'late', { db })).rejects.toThrow(refusal)
  await relayAll('unbegun')
  expect(await dataIn(queue)).toEqual(['alone', 'inside'])
})

test.for(Object.entries(libraries))(
  '%s: a commit gives one job, a rollback none, and its pool relays but is refused as db',
  async ([name, open]) => {
    await using library = await open(url)
    const table = `${name.replace('.', '')} "$1?" $$ a$b :c`
    await using queue = await kafka.queue<string>(name, { outboxTable: table })
    const add = (data: string) => (db: Db) => queue.add('job', data, { db, jobId: data })
    await expect(library.transaction(add('early'))).rejects.toThrow('run outboxTableSql()')
    await expect(add('pooled')(library.pool)).rejects.toThrow(/db is a pool.*autocommit: true/)
    await using outbox = await relay(table, { pool: library.pool, createTable: true })
    const reported: string[] = []
    outbox.on('error', ({ message }) => reported.push(message))
    outbox.on('rejected', ({ id }) => reported.push(id))
    const rolledBack = library.transaction(async db => {
      await add('never')(db)
      throw new Error('changed my mind')
    })
    await expect(rolledBack).rejects.toThrow('changed my mind')
    const odd = "$2 ? :a \\ ' \0 😀"
    await library.transaction(add(odd))
    await queue.add('job', 'alone', { db: library.pool, autocommit: true })
    const damaged = `(queue, job_id, job) VALUES ($1, 'damaged', 'null')`
    await pool.query(`INSERT INTO ${pg.escapeIdentifier(table)} ${damaged}`, [name])
    await expect
      .poll(() => outbox.getCounts(), patiently)
      .toMatchObject({ pending: 0, rejected: 1 })
    expect(await dataIn(queue)).toEqual([odd, 'alone'])
    expect(await outbox.getRejected()).toMatchObject([{ queue: name, id: 'damaged' }])
    await expect.poll(() => reported, patiently).toEqual(['damaged'])
    expect(await outbox.retryRejected()).toBe(1)
  },
)

/** A proxy for PostgreSQL. `silence` makes its open connections drop all bytes. */
async function startProxy() {
  const pairs: (readonly [client: Socket, server: Socket])[] = []
  const proxy = createServer(client => {
    const server = connect(Number(new URL(url).port), '127.0.0.1')
    for (const each of [client, server]) each.on('error', () => {})
    client.pipe(server).pipe(client)
    pairs.push([client, server])
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  return {
    url: url.replace(/:\d+/, `:${(proxy.address() as AddressInfo).port}`),
    silence() {
      for (const [client, server] of pairs) {
        client.unpipe(server).resume()
        server.unpipe(client).resume()
      }
    },
    [Symbol.dispose]() {
      for (const socket of pairs.flat()) socket.destroy()
      proxy.close()
    },
  }
}

test('a relay whose only connection goes silent says so, and goes on with a new one', async () => {
  await using queue = await queueWithTable<string>('silent')
  using proxy = await startProxy()
  await using stack = new AsyncDisposableStack()
  const own = stack.adopt(new pg.Pool({ connectionString: proxy.url, max: 1 }), each => each.end())
  await own.query('SELECT 1')
  const outbox = stack.use(await relay('silent', { pool: own, queryTimeout: 2_000 }))
  const errors: string[] = []
  outbox.on('error', ({ message }) => errors.push(message))
  proxy.silence()
  await transaction('COMMIT', db => queue.add('job', 'after', { db }))
  await expect.poll(() => dataIn(queue), patiently).toEqual(['after'])
  expect(errors[0]).toMatch(/took more than 2000 ms|timeout/)
})

test('a relay emits the loss of an idle connection of its pool, until it is closed', async () => {
  await using queue = await queueWithTable<string>('idle')
  await using stack = new AsyncDisposableStack()
  const config = { connectionString: url, idleTimeoutMillis: 0 }
  const own = stack.adopt(new pg.Pool(config), each => each.end())
  const outbox = stack.use(await relay('idle', { pool: own }))
  const errors: string[] = []
  outbox.on('error', ({ message }) => errors.push(message))
  const client = await own.connect()
  const { rows } = await client.query('SELECT pg_backend_pid() AS pid')
  // The pool uses the connection that was returned last, so this one stays idle.
  const other = await own.connect()
  client.release()
  other.release()
  await pool.query('SELECT pg_terminate_backend($1)', [rows[0].pid])
  await expect.poll(() => errors[0], patiently).toMatch(/terminat/i)
  await transaction('COMMIT', db => queue.add('job', 'after', { db }))
  await expect.poll(() => dataIn(queue), patiently).toEqual(['after'])
  await outbox.close()
  expect(own.listenerCount('error')).toBe(0)
})

async function topicWithTable(name: string) {
  await pool.query(outboxTableSql(name))
  const events = { noted: typed<string>() }
  return defineTopic(name, { client: kafka, events, partitions: 3, outboxTable: name })
}

test('a committed event is handled once and in order, although its row is sent twice', async () => {
  const topic = await topicWithTable('events')
  const seen: string[] = []
  await using _worker = await topic.subscribe('all', ({ data }) => void seen.push(data))
  await transaction('ROLLBACK', db => topic.publish('noted', 'never', { db }))
  await transaction('COMMIT', async db => {
    for (const data of ['1', '2', '3']) await topic.publish('noted', data, { key: 'a\0', db })
    await topic.publish('noted', 'keyless', { db })
  })
  await pool.query('CREATE TABLE events_copy AS SELECT * FROM events')
  await relayAll('events')
  await expect.poll(() => seen.length, patiently).toBe(4)
  // As if the relay had died before it deleted the rows.
  await pool.query('INSERT INTO events OVERRIDING SYSTEM VALUE SELECT * FROM events_copy')
  await relayAll('events')
  const all = topic.subscription('all')
  const expectEachOnce = async (): Promise<void> => {
    await expect.poll(() => all.describe(), patiently).toMatchObject({ lag: 0 })
    expect(seen).toHaveLength(4)
    expect(seen.splice(0).filter(data => data !== 'keyless')).toEqual(['1', '2', '3'])
  }
  await expectEachOnce()
  await all.replay({ from: 'start' })
  await expectEachOnce()
})

test('an event has the trace context of its publish, not that of the relay', async () => {
  using sdk = new Sdk()
  const topic = await topicWithTable('traces')
  const seen: unknown[] = []
  await using _worker = await topic.subscribe('all', ({ headers }) =>
    seen.push(headers.traceparent),
  )
  await topic.publish('noted', 'a', { db: pool, autocommit: true })
  const { spanId } = sdk.named('send traces').spanContext()
  await relayAll('traces')
  await expect.poll(() => seen, patiently).toEqual([expect.stringContaining(spanId)])
})

test('a refused event is set aside, and no event is free for a relay of 0.5.0', async () => {
  const topic = await topicWithTable('refusing')
  const call = { key: 'a', db: pool, autocommit: true }
  for (const data of ['first', 'x'.repeat(5_000), 'last']) await topic.publish('noted', data, call)
  await using admin = kafka.admin()
  const configs = { 'max.message.bytes': 2_000 }
  await admin.alterConfigs({ resources: [{ type: 'topic', name: topic.name, configs }] })
  const free =
    'SELECT FROM refusing WHERE leased_until IS NULL OR leased_until <= clock_timestamp()'
  expect((await pool.query(free)).rowCount).toBe(0)
  await using outbox = await relay('refusing')
  await expect.poll(() => outbox.getCounts(), patiently).toMatchObject({ pending: 0 })
  expect(await outbox.getRejected()).toMatchObject([
    { queue: 'refusing', isEvent: true, id: 'noted a' },
  ])
  expect((await pool.query(free)).rowCount).toBe(0)
  expect(await topic.publish('noted', 'next', { key: 'a' })).toMatchObject({ offset: 2 })
})
