// Turns the main programs of the other guides into services, and says what each page promises.

import assert from 'node:assert/strict'
import {
  blockAfter,
  changed,
  committed,
  expectRecorded,
  load,
  type Programs,
  part,
  post,
  type Run,
  recorded,
  send,
  using,
} from './program.ts'

const consumerPage = 'docs/streams/consumer.md'
const transactionsPage = 'docs/streams/transactions.md'
const stopOnSigterm =
  "const stop = new AbortController()\nprocess.once('SIGTERM', () => stop.abort())"

/** A block whose first line is a comment with its name. */
const fileOf = (page: string, name: string) => blockAfter(page, `\`\`\`js\n// ${name}\n`)
const queues = fileOf('docs/start/first-job.md', 'queues.mjs')
const mailWorker = fileOf('docs/start/first-job.md', 'worker.mjs')
const outbox = blockAfter('docs/queues/outbox.md', '# Outbox')

const letters = {
  topics: { 'guide-letters': { numPartitions: 2 } },
  act: (run: Run) => send(run, 'guide-letters'),
  check: (run: Run) => expectRecorded(run, run.id),
}

export const guidePrograms: Programs = {
  consumer: {
    ...letters,
    files: {
      'main.ts': using(
        'kafka, record',
        "import { string } from 'klamm'",
        changed(part(blockAfter(consumerPage, '# Consumer'), 'await using consumer'), {
          'console.log(': 'await record(',
          'const stop = new AbortController()': stopOnSigterm,
        }),
      ),
    },
  },
  'manual-commit': {
    ...letters,
    files: {
      'main.ts': using(
        'closeOnSigterm, kafka, record',
        changed(blockAfter(consumerPage, '## Committing offsets'), {
          'for await': 'closeOnSigterm(careful)\nfor await',
          '// …process the message, then:': 'await record(String(message.value))',
          '  break\n': '',
        }),
      ),
    },
  },
  transfer: {
    topics: { debits: {}, credits: {} },
    ready: 'listening',
    files: {
      'main.ts': using(
        'exitIfFatal, kafka, serve',
        changed(
          part(blockAfter(transactionsPage, '## Writing atomically'), 'await using producer'),
          {
            "'transfers-1'": "'transfers-' + process.env.KLAMM_INSTANCE",
            'await producer.transaction(': 'await serve(key => producer.transaction(',
            "key: 'alice'": 'key',
            "key: 'bob'": 'key',
            '\n})': '\n}).catch(exitIfFatal))',
          },
        ),
      ),
    },
    act: ({ url, id }) => post(url, id),
    // A caller that gets no response repeats its transfer.
    async check(run) {
      const debits = await committed(run, 'debits')
      assert.notDeepEqual(debits, [])
      assert.deepEqual(await committed(run, 'credits'), debits)
    },
  },
  pipeline: {
    topics: { credits: { numPartitions: 2 }, receipts: {} },
    files: {
      'main.ts': using(
        'kafka',
        "import { string } from 'klamm'",
        changed(blockAfter(transactionsPage, '## Exactly-once processing'), {
          'stop.abort() //': '//',
          'const stop = new AbortController()': stopOnSigterm,
        }),
      ),
    },
    act: run => send(run, 'credits'),
    check: async run => assert.deepEqual(await committed(run, 'receipts'), [`received ${run.id}`]),
  },
  'first-job': {
    files: {
      'queues.mjs': queues,
      'main.ts': using('record', changed(mailWorker, { 'console.log(': 'record(' })),
    },
    async act(run) {
      const { mail } = await load(run, 'queues.mjs')
      const data = { to: `${run.id}@example.com`, at: new Date(2026, 5) }
      await mail.add('welcome', data, { delay: '1s' })
    },
    check: run => expectRecorded(run, `${run.id}@example.com signed up in 2026`),
  },
  'first-topic': {
    files: {
      'topics.mjs': fileOf('docs/start/first-topic.md', 'topics.mjs'),
      'main.ts': using(
        'record',
        changed(fileOf('docs/start/first-topic.md', 'billing.mjs'), { 'console.log(': 'record(' }),
      ),
    },
    async act(run) {
      const { orders } = await load(run, 'topics.mjs')
      await orders.publish('placed', { id: run.id, at: new Date(2026, 5) }, { key: run.id })
    },
    check: run => expectRecorded(run, `invoice for order ${run.id}, placed in 2026`),
  },
  outbox: {
    tables: 'CREATE TABLE users (email text)',
    ready: 'listening',
    files: {
      'queues.js': queues,
      'main.ts': using(
        'record, serve',
        changed(part(outbox, 'import', 'const db ='), {
          'new pg.Pool({': 'new pg.Pool({ connectionString: process.env.DATABASE_URL,',
        }),
        "await mail.worker({ welcome: job => record(job.data.to + ' ' + job.id) })",
        'await serve(async email => {',
        changed(part(outbox, 'const db ='), { '{ to: email }': '{ to: email, at: new Date() }' }),
        '})',
        'await outbox.close()\nawait mail.close()\nawait pool.end()',
      ),
    },
    act: ({ url, id }) => post(url, `${id}@example.com`),
    /** There is one job for each transaction that has committed. */
    async check(run) {
      const query = 'SELECT FROM users WHERE email = $1'
      const { rowCount } = await run.db.query(query, [`${run.id}@example.com`])
      assert.notEqual(rowCount, 0)
      assert.equal(new Set(await recorded(run)).size, rowCount)
    },
  },
  steps: {
    files: {
      'queues.ts': changed(
        part(blockAfter('docs/queues/steps.md', '# Durable'), 'import', 'const fulfil'),
        {
          'const labels': 'export const labels',
          'const orders': 'export const orders',
        },
      ),
      'main.ts': using(
        'closeOnSigterm, record',
        "import { labels, orders } from './queues.ts'",
        'closeOnSigterm(orders, labels)',
        changed(
          part(blockAfter('docs/queues/steps.md', '# Durable'), 'const fulfil', 'const order ='),
          {
            'print: job => ': "print: async job => (await record(job.data + ' ' + job.id)) && ",
          },
        ),
      ),
    },
    async act(run) {
      const { orders } = await load(run, 'queues.ts')
      await orders.add('order', { item: run.id }, { jobId: run.id })
      await orders.signal(run.id, 'paid', { euros: 12 })
    },
    /** The order has its result, from one child. */
    async check(run) {
      const { orders } = await load(run, 'queues.ts')
      assert.equal((await orders.getJob(run.id))?.state, 'completed')
      assert.equal(await orders.waitUntilFinished(run.id), `label for ${run.id}`)
      assert.equal(new Set(await recorded(run)).size, 1)
    },
  },
}
