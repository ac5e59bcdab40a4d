// Turns the examples into services. One that starts its own cluster gets the search's instead, and
// one that keeps its results in memory gets PostgreSQL.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { readFile } from '../../../scripts/repository.ts'
import { eventually } from '../eventually.ts'
import {
  changed,
  committed,
  expectRecorded,
  load,
  type Program,
  type Programs,
  part,
  post,
  type Run,
  recorded,
  send,
  using,
} from './program.ts'

const textOf = (path: string) => readFile(`examples/${path}`)
const filesOf = (folder: string, ...names: string[]) =>
  Object.fromEntries(names.map(name => [name, textOf(`${folder}/${name}`)]))
const stop = "const stop = new AbortController()\nprocess.once('SIGTERM', () => stop.abort())"
const queueImports = "import { defineQueue, typed, UnrecoverableError } from 'klamm'"
const sleepImport = "import { setTimeout as sleep } from 'node:timers/promises'"

/** A queue of the file `queues.ts`. */
const queueOf = async (run: Run, name: string) => (await load(run, 'queues.ts'))[name]

async function resultOf(run: Run, name: string, id = run.id): Promise<unknown> {
  const queue = await queueOf(run, name)
  assert.equal((await queue.getJob(id))?.state, 'completed')
  return await queue.waitUntilFinished(id)
}

/** What a reader shows of a job's output. */
async function outputOf(run: Run, name: string): Promise<string> {
  await resultOf(run, name)
  let shown: { value: string }[] = []
  const onVoid = (isVoid: (entry: unknown) => boolean) => {
    shown = shown.filter(entry => !isVoid(entry))
  }
  for await (const entry of (await queueOf(run, name)).output(run.id, { onVoid })) shown.push(entry)
  return shown.map(({ value }) => value).join('')
}

const webhookIds = new Map<string, string>()
const webhooks: Program = {
  modulesOf: 'examples/background-tasks',
  hasReceiver: true,
  ready: 'service: ',
  files: {
    ...filesOf('background-tasks', 'service.ts', 'stop-signal.ts', 'webhooks.ts'),
    // Only the service knows the address of the receiver's relay.
    'worker.ts': changed(textOf('background-tasks/worker.ts'), {
      'fetch(url,': 'fetch(process.env.RECEIVER_URL,',
    }),
    'main.ts': "import './worker.ts'\nimport './service.ts'",
  },
  async act({ url, id }) {
    const response = await post(`${url}/webhooks`, JSON.stringify({ url, body: id }))
    webhookIds.set(id, ((await response.json()) as { id: string }).id)
  },
  async check(run) {
    await expectRecorded(run, JSON.stringify(run.id))
    await using queue = await run.cluster.client().queue('webhooks', { create: false })
    assert.equal((await queue.getJob(`${webhookIds.get(run.id)}`))?.state, 'completed')
  },
}

const counts: Program = {
  topics: { views: { numPartitions: 2 } },
  files: {
    ...filesOf('counts-per-minute', 'counts.ts'),
    'queues.ts': `${queueImports}\nexport ${changed(
      part(textOf('counts-per-minute/counts.ts'), 'const counts', 'await counts.worker'),
      { '(name,': "('view-counts',", 'client: kafka,': '' },
    )}`,
    'main.ts': using(
      'kafka',
      "import { feed, openCounts } from './counts.ts'",
      stop,
      "const counts = await openCounts(kafka, 'view-counts')",
      "await feed(kafka, 'views', counts.name, stop.signal)",
      'await counts.close()',
    ),
  },
  async act({ id, cluster }) {
    await using producer = cluster.client().producer()
    const view = { key: id, value: 'a view', timestamp: Date.parse('2026-03-01T12:00Z') }
    await producer.send({ topic: 'views', messages: [view, view] })
  },
  async check(run) {
    assert.equal(await (await queueOf(run, 'counts')).getState(`${run.id} 2026-03-01T12:00`), 2)
  },
}

/** One of the three readers of the orders, which runs until SIGTERM. */
function reader(file: string, call: string, changes: Record<string, string>) {
  const code = changed(textOf(`one-topic-three-readers/${file}`), {
    'consumer.caughtUp()': "new Promise(resolve => process.once('SIGTERM', resolve))",
    ...changes,
  })
  return {
    topics: { orders: { numPartitions: 2, configs: { 'retention.ms': -1 } } },
    files: {
      ...filesOf('one-topic-three-readers', 'orders.ts'),
      'main.ts': using('db, kafka', code, `await ${call}`),
    },
    act(run: Run) {
      const order = { id: run.id, customer: 'ada', item: 'lamp', cents: 900, discountCents: 100 }
      return send(run, 'orders', JSON.stringify(order))
    },
  }
}

const billing: Program = {
  ...reader('billing.ts', 'writeInvoices(kafka)', {
    'eachMessage: (': 'eachMessage: async (',
    'invoices.set(order.id, order.cents - order.discountCents)':
      "await db.query('INSERT INTO invoices VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET cents = $2', [order.id, order.cents - order.discountCents])",
  }),
  tables: 'CREATE TABLE invoices (id text PRIMARY KEY, cents int)',
  async check({ id, db }) {
    const { rows } = await db.query('SELECT cents FROM invoices WHERE id = $1', [id])
    assert.deepEqual(rows, [{ cents: 800 }])
  },
}

/** Its SQLite is a file that both instances share. No fault reaches that. */
const search: Program = {
  ...reader('search.ts', 'updateIndex(kafka)', {
    "':memory:'": "'search.db', { timeout: 5_000 }",
    'VIRTUAL TABLE': 'VIRTUAL TABLE IF NOT EXISTS',
  }),
  async check({ id, directory }) {
    using index = new DatabaseSync(join(directory, 'search.db'), { timeout: 5_000 })
    assert.equal(index.prepare('SELECT id FROM orders WHERE id = ?').all(id).length, 1)
  },
}

const sagaText = textOf('saga/main.ts')
/** The example's `book` and `release`. */
const bookingsInSql = `const upsert = 'INSERT INTO bookings VALUES ($1, true) ON CONFLICT (key) DO UPDATE SET key = $1'
async function book(key) {
  const { rows } = await db.query(upsert + ' RETURNING is_booked', [key])
  if (!rows[0].is_booked) throw new UnrecoverableError(key + ' was already released')
}
async function release(key) {
  await db.query('INSERT INTO bookings VALUES ($1, false) ON CONFLICT (key) DO UPDATE SET is_booked = false', [key])
}`

/** Books one trip, and expects that it ends in one of `states`: with all bookings, or with none. */
function saga(card: string, states: string[], then: (run: Run) => Promise<unknown>): Program {
  return {
    tables: 'CREATE TABLE bookings (key text PRIMARY KEY, is_booked boolean)',
    files: {
      'queues.ts': [
        queueImports,
        changed(part(sagaText, 'const shared', '/** A call that throws'), {
          '{ client: cluster.client() }': '{}',
        }),
        'export { hotels, trips }',
      ].join('\n'),
      'main.ts': using(
        'closeOnSigterm, db',
        queueImports,
        "import { hotels, trips } from './queues.ts'",
        bookingsInSql,
        'closeOnSigterm(trips, hotels)',
        changed(part(sagaText, 'const undoOf', 'const cards'), {
          '\n    book(': '\n    return book(',
        }),
      ),
    },
    async act(run) {
      await (await queueOf(run, 'trips')).add('trip', { card }, { jobId: run.id })
      await then(run)
    },
    async check(run) {
      const { state } = (await (await queueOf(run, 'trips')).getJob(run.id)) ?? {}
      const query =
        "SELECT split_part(key, '/', 2) AS name FROM bookings WHERE is_booked AND key LIKE $1"
      const names = (await run.db.query(query, [`${run.id}/%`])).rows.map(({ name }) => name)
      assert.ok(states.includes(state), `the trip is ${state}`)
      const expected = state === 'completed' ? ['flight', 'payment', 'room'] : []
      assert.deepEqual(names.sort(), expected, `the trip is ${state}, with the bookings ${names}`)
    },
  }
}

/** Resolves when the trip's room is booked, or the trip has failed. */
const roomBooked = (run: Run) =>
  eventually(
    async () => {
      const query = 'SELECT FROM bookings WHERE key = $1'
      const { rowCount } = await run.db.query(query, [`${run.id}/room`])
      const trip = await (await queueOf(run, 'trips')).getJob(run.id)
      return rowCount === 1 || trip.state === 'dead' || undefined
    },
    'the room is booked',
    50_000,
  )

/** An example of one file, whose queue is on a cluster that it starts. */
function streaming(example: string, queue: string, model: string, end: string) {
  const text = textOf(`${example}/main.ts`)
  const definition = changed(part(text, `const ${queue} =`, `await ${queue}.worker`), {
    'client: cluster.client(),': '',
  })
  return {
    'queues.ts': `${queueImports}\nexport ${definition}`,
    'main.ts': using(
      'closeOnSigterm',
      sleepImport,
      `import { ${queue} } from './queues.ts'`,
      `closeOnSigterm(${queue})`,
      part(text, model, 'await using cluster').replace('length: 40', 'length: 2'),
      part(text, `await ${queue}.worker`, end),
    ),
  }
}

const chat: Program = {
  files: streaming('chat', 'chats', 'let calls', 'await using server'),
  async act(run) {
    const chats = await queueOf(run, 'chats')
    await chats.add('chat', undefined, { jobId: run.id })
    for (const text of ['hello', 'bye'])
      await chats.signal(run.id, 'message', text, { repeat: true })
  },
  async check(run) {
    assert.equal(await outputOf(run, 'chats'), 'you: hello\nbot: message 1 was "hello"\n')
  },
}

const liveOutput: Program = {
  files: streaming('live-output', 'answers', '/** Stands in', 'const app'),
  act: async run => (await queueOf(run, 'answers')).add('answer', 'Why?', { jobId: run.id }),
  check: async run => assert.equal(await outputOf(run, 'answers'), 'You asked: Why? I count 1 2.'),
}

/** The files of an app of the monorepo, beside its package of definitions. */
function app(name: string, ...names: string[]): Record<string, string> {
  const files = Object.entries(filesOf(`monorepo/apps/${name}`, ...names))
  return {
    ...Object.fromEntries(
      files.map(([file, text]) => [file, text.replace('@shop/jobs', './queues.ts')]),
    ),
    'queues.ts': textOf('monorepo/packages/jobs/index.ts'),
  }
}

async function review(run: Run): Promise<void> {
  const data = { product: run.id, email: 'ada@example.com', stars: 5 }
  await (await queueOf(run, 'reviews')).publish('posted', data)
}

const worker = app('worker', 'main.ts', 'handlers.ts', 'logging.ts')
const checkout: Program = {
  files: worker,
  ready: 'the worker is running',
  async act(run) {
    const orders = await queueOf(run, 'orders')
    const order = { id: run.id, email: 'ada@example.com', cents: 900 }
    await orders.add('checkout', order, { jobId: run.id })
    await orders.signal(run.id, 'paid', { reference: run.id })
  },
  async check(run) {
    assert.equal(await resultOf(run, 'orders'), `Received 900 cents with payment ${run.id}.`)
  },
}

const thanks: Program = {
  ready: 'the worker is running',
  files: {
    ...worker,
    'handlers.ts': using(
      'record',
      changed(worker['handlers.ts']!, {
        'Logging> = ({ data }, { log }) => {\n  log.info({ to: data.email }, ':
          "Logging> = async ({ data, id }) => {\n  await record(id + ' ' + ",
      }),
    ),
  },
  act: review,
  /** A review adds one job. */
  check: async run => assert.equal(new Set(await recorded(run)).size, 1),
}

const analytics = app('analytics', 'main.ts', 'ratings.ts')
const ratings: Program = {
  ready: 'analytics is running',
  files: {
    ...analytics,
    'main.ts': using('record', changed(analytics['main.ts']!, { '(console.log)': '(record)' })),
  },
  act: review,
  check: run => expectRecorded(run, `${run.id} got 5 stars`),
}

const shop: Program = {
  ready: 'listening',
  files: {
    ...filesOf('tests', 'shop.ts'),
    'main.ts': using(
      'record, serve',
      "import { openShop } from './shop.ts'",
      "const charge = order => record('charged ' + order)",
      'await using shop = await openShop({ charge, sendMail: record })',
      'await serve(shop.order)',
    ),
  },
  act: ({ url, id }) => post(url, id),
  check: run => expectRecorded(run, `charged ${run.id}`, `receipt for ${run.id}`),
}

const invoices: Program = {
  topics: { orders: { numPartitions: 2 }, invoices: {} },
  files: {
    ...filesOf('tests/bugs', 'billing.ts', 'variant.ts'),
    'main.ts': using(
      'kafka',
      "import { runBilling } from './billing.ts'",
      'await runBilling(kafka)',
    ),
  },
  act: run => send(run, 'orders'),
  check: async run => assert.notDeepEqual(await committed(run, 'invoices'), []),
}

/** Its bank ignores a charge whose key it has seen. */
const renewals: Program = {
  topics: { receipts: {} },
  files: {
    ...filesOf('tests/bugs', 'renewals.ts', 'variant.ts'),
    'main.ts': using(
      'kafka, record',
      "import { startRenewals } from './renewals.ts'",
      'await startRenewals(kafka, async (key = crypto.randomUUID()) => void (await record(key)))',
    ),
  },
  async act({ id, cluster }) {
    await using queue = await cluster.client().queue('renewals', { create: false })
    await queue.add('renew', id)
  },
  async check(run) {
    assert.notDeepEqual(await committed(run, 'receipts'), [])
    await using queue = await run.cluster.client().queue('renewals', { create: false })
    const { rowCount } = await run.db.query('SELECT DISTINCT text FROM results')
    assert.equal(rowCount, (await queue.getSummary()).totals.completed, 'a card was charged twice')
  },
}

export const examplePrograms: Programs = {
  webhooks,
  counts,
  billing,
  search,
  'saga-booked': saga('valid', ['completed', 'dead'], async run => {
    await roomBooked(run)
    await (await queueOf(run, 'hotels')).signal(run.id, 'confirmed', true)
  }),
  'saga-declined': saga('expired', ['dead'], async () => {}),
  'saga-cancelled': saga('valid', ['cancelled', 'dead'], async run => {
    await roomBooked(run)
    await (await queueOf(run, 'trips')).cancel(run.id, { children: true })
  }),
  chat,
  'live-output': liveOutput,
  checkout,
  thanks,
  ratings,
  shop,
  invoices,
  renewals,
}
