// What the suite needs of a program, and the means to make one from the text of a page or example.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { string } from 'klamm'
import type { FindBugsOptions, TestCluster } from 'klamm/testing'
import type pg from 'pg'
import { readFile } from '../../../scripts/repository.ts'

export interface Run {
  readonly id: string
  readonly cluster: TestCluster
  readonly db: pg.Pool
  /** The first instance's HTTP server, if the program has one. */
  readonly url: string
  /** Holds the program's files. */
  readonly directory: string
}

export interface Program extends Pick<FindBugsOptions, 'topics' | 'ready' | 'skip'> {
  /** Texts by their names. The service is `main.ts`. */
  readonly files: Readonly<Record<string, string>>
  /** The folder whose `node_modules` it uses. Default: `test`. */
  readonly modulesOf?: string
  /** Statements that create its tables. */
  readonly tables?: string
  /** Whether it posts to `RECEIVER_URL`, which records each body. */
  readonly hasReceiver?: boolean
  act(run: Run): Promise<unknown>
  check(run: Run): Promise<void>
}

export type Programs = Readonly<Record<string, Program>>
export type Changes = Readonly<Record<string, string>>

/** The first block of code after `text` in a page. */
export function blockAfter(page: string, text: string): string {
  return /```[jt]s.*?\n(.*?)```/s.exec(part(readFile(page), text))![1]!
}

/** From `start` to before `end`, or to the end of the text. */
export function part(text: string, start: string, end?: string): string {
  const from = text.indexOf(start)
  const to = end === undefined ? text.length : text.indexOf(end, from)
  assert.ok(from >= 0 && to >= 0, `the text no longer has ${from < 0 ? start : end}`)
  return text.slice(from, to)
}

export function changed(text: string, changes: Changes): string {
  return Object.entries(changes).reduce((code, [from, to]) => {
    assert.ok(code.includes(from), `the text no longer has ${from}`)
    return code.replace(from, () => to)
  }, text)
}

/** A file that imports `names` from the program's copy of service.ts. */
export function using(names: string, ...code: string[]): string {
  return [`import { ${names} } from './support.ts'`, ...code].join('\n')
}

/** Imports a file of the program, such as its definitions. Those use the search's cluster. */
export function load({ directory }: Run, file: string) {
  return import(join(directory, file))
}

/** What the service has passed to `record` for this run, with repetitions. */
export async function recorded({ id, db }: Run): Promise<string[]> {
  const { rows } = await db.query('SELECT text FROM results WHERE text LIKE $1', [`%${id}%`])
  return rows.map(({ text }) => text)
}

/** Each of these texts was recorded at least once, and no other. */
export async function expectRecorded(run: Run, ...texts: string[]): Promise<void> {
  assert.deepEqual(new Set(await recorded(run)), new Set(texts))
}

export async function post(url: string, body: string): Promise<Response> {
  const response = await fetch(url, { method: 'POST', body })
  assert.ok(response.ok, `the service returned HTTP ${response.status}`)
  return response
}

/** Sends one message, whose key is the run's id. */
export async function send({ id, cluster }: Run, topic: string, value = id): Promise<void> {
  await using producer = cluster.client().producer()
  await producer.send({ topic, messages: [{ key: id, value }] })
}

/** The committed values of the messages that have the run's id as their key or value. */
export async function committed({ id, cluster }: Run, topic: string): Promise<unknown[]> {
  await using consumer = cluster.client().consumer({
    topics: [topic],
    partitions: 'all',
    fromBeginning: true,
    isolationLevel: 'read_committed',
    key: string(),
    value: string(),
  })
  const found: unknown[] = []
  await Promise.all([
    consumer.run({
      eachMessage({ key, value }) {
        if (key === id || value === id) found.push(value)
      },
    }),
    consumer.caughtUp().then(() => consumer.stop()),
  ])
  return found
}
