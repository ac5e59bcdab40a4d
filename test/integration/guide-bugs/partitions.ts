// Turns the sections of docs/streams/partitions.md into services, and says what each must achieve.

import assert from 'node:assert/strict'
import { readFile } from '../../../scripts/repository.ts'
import {
  blockAfter,
  type Changes,
  changed,
  type Program,
  type Programs,
  type Run,
  using,
} from './program.ts'

const path = 'docs/streams/partitions.md'
const page = readFile(path)
const topics = ['guide-views', 'guide-clicks']
const [partitions, messagesEach] = [[0, 1], 2]

interface Section {
  readonly heading: string
  /** Changes to its text. They store what it only prints, and make it save after few messages. */
  readonly changes?: Changes
  readonly check: Program['check']
}

const namesOf = (id: string) =>
  partitions.flatMap(partition =>
    Array.from({ length: messagesEach }, (_, n) => ({
      partition,
      name: `${id}.${partition}.${n}`,
    })),
  )

async function act({ id, cluster }: Run, names: string[]): Promise<void> {
  await using producer = cluster.client().producer()
  const messages = namesOf(id).map(({ partition, name }) => ({ partition, key: name, value: name }))
  for (const topic of names) await producer.send({ topic, messages })
}

/** Every message of the topic counts once. */
const isCounted =
  (group: string): Program['check'] =>
  async ({ id, cluster, db }) => {
    await using admin = cluster.client().admin()
    const ends = (await admin.fetchTopicOffsets('guide-views')).map(({ high }) => high)
    const query = 'SELECT total FROM counts WHERE id LIKE $1 ORDER BY id'
    const totals = (await db.query(query, [`${group}/%`])).rows.map(({ total }) => total)
    assert.ok(ends[0]! > 0, `${id} has no messages`)
    assert.deepEqual(totals, ends)
  }

const isStored =
  (column: string, table: string): Program['check'] =>
  async ({ id, db }) => {
    const query = `SELECT ${column} AS text FROM ${table} WHERE ${column} LIKE $1`
    const text = (await db.query(query, [`%${id}.%`])).rows.map(row => row.text).join()
    assert.deepEqual(
      namesOf(id).filter(({ name }) => !text.includes(name)),
      [],
    )
  }

const recording = { 'console.log(': 'await record(' }
const hasResults = isStored('text', 'results')

const sections: Readonly<Record<string, Section>> = {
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

function sourceOf({ heading, changes = {} }: Section): string {
  const blockOf = (heading: string) => blockAfter(path, `\n## ${heading}\n`)
  const first = blockOf('Offsets in your database').replace('await using db = new PGlite()', '')
  const [helpers = '', offsets = ''] = first.split(/(?=const exact = )/)
  const code = heading === 'Offsets in your database' ? offsets : blockOf(heading)
  const views = /^const views = .*$/m.exec(page)![0]
  return using('db, kafka, record, runToEnd', views, helpers, changed(code, changes))
}

export const partitionPrograms: Programs = Object.fromEntries(
  Object.entries(sections).map(([name, section]): [string, Program] => [
    name,
    {
      files: { 'main.ts': sourceOf(section) },
      topics: Object.fromEntries(topics.map(each => [each, { numPartitions: partitions.length }])),
      tables: page.match(/CREATE TABLE [^']+/g)!.join(';'),
      act: run => act(run, topics.slice(0, name === 'join' ? 2 : 1)),
      check: section.check,
    },
  ]),
)
