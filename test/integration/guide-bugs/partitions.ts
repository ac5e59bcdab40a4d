// Turns the sections of docs/streams/partitions.md into services, and says what each must achieve.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import type { TestCluster } from 'klamm/testing'
import type pg from 'pg'
import { readFile } from '../../../scripts/repository.ts'

const page = readFile('docs/streams/partitions.md')
export const topics = ['guide-views', 'guide-clicks']
const [partitions, messagesEach] = [[0, 1], 2]

interface Program {
  readonly heading: string
  /** Changes to its text. They store what it only prints, and make it save after few messages. */
  readonly changes?: Readonly<Record<string, string>>
  check(id: string, cluster: TestCluster, db: pg.Pool): Promise<void>
}

const namesOf = (id: string) =>
  partitions.flatMap(partition =>
    Array.from({ length: messagesEach }, (_, n) => ({
      partition,
      name: `${id}.${partition}.${n}`,
    })),
  )

export async function act(id: string, cluster: TestCluster, names: string[]): Promise<void> {
  await using producer = cluster.client().producer()
  const messages = namesOf(id).map(({ partition, name }) => ({ partition, key: name, value: name }))
  for (const topic of names) await producer.send({ topic, messages })
}

/** Every message of the topic counts once. */
const isCounted =
  (group: string): Program['check'] =>
  async (id, cluster, db) => {
    await using admin = cluster.client().admin()
    const ends = (await admin.fetchTopicOffsets('guide-views')).map(({ high }) => high)
    const query = 'SELECT total FROM counts WHERE id LIKE $1 ORDER BY id'
    const totals = (await db.query(query, [`${group}/%`])).rows.map(({ total }) => total)
    assert.ok(ends[0]! > 0, `${id} has no messages`)
    assert.deepEqual(totals, ends)
  }

const isStored =
  (column: string, table: string): Program['check'] =>
  async (id, _, db) => {
    const query = `SELECT ${column} AS text FROM ${table} WHERE ${column} LIKE $1`
    const text = (await db.query(query, [`%${id}.%`])).rows.map(row => row.text).join()
    assert.deepEqual(
      namesOf(id).filter(({ name }) => !text.includes(name)),
      [],
    )
  }

const recording = { 'console.log(': 'await record(' }
const hasResults = isStored('text', 'results')

export const programs: Readonly<Record<string, Program>> = {
  offsets: { heading: 'Offsets in your database', check: isCounted('exact') },
  batches: {
    heading: 'A batching sink',
    changes: {
      "console.log('insert', messages.length)": 'record(messages.map(m => m.value).join())',
    },
    check: hasResults,
  },
  buffer: {
    heading: 'A sink with its own buffer',
    changes: { '>= 500': '>= 1' },
    check: isStored('path', 'views'),
  },
  state: {
    heading: 'State per partition',
    changes: { '% 1_000': `% ${messagesEach}` },
    check: isCounted('state'),
  },
  join: { heading: 'Joining two topics', changes: recording, check: hasResults },
  keys: { heading: 'Concurrency by key', changes: recording, check: hasResults },
}

export const partitionCount = partitions.length

export const tables = [
  ...(page.match(/CREATE TABLE [^']+/g) ?? []),
  'CREATE TABLE results (text text)',
].join(';')

function blockOf(heading: string): string {
  const section = page.split(`\n## ${heading}\n`)[1] ?? assert.fail(`no section "${heading}"`)
  return /```ts \w+\n(.*?)```/s.exec(section)![1]!
}

export function sourceOf({ heading, changes = {} }: Program): string {
  const first = blockOf('Offsets in your database').replace('await using db = new PGlite()', '')
  const [helpers = '', offsets = ''] = first.split(/(?=const exact = )/)
  let code = heading === 'Offsets in your database' ? offsets : blockOf(heading)
  for (const [from, to] of Object.entries(changes)) {
    assert.ok(code.includes(from), `"${heading}" no longer has ${from}`)
    code = code.replace(from, to)
  }
  const service = JSON.stringify(join(import.meta.dirname, 'service.ts'))
  const views = /^const views = .*$/m.exec(page)![0]
  return [`import { db, kafka, record, runToEnd } from ${service}`, views, helpers, code].join('\n')
}
