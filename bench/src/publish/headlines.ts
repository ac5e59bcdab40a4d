// The figures in the repository's README. It has the same rows whoever wins them.

import { type Line, valueText } from '../comparison.ts'
import { markdownTable } from '../report.ts'
import { keyOf, type Results, type Stored } from './stored.ts'

interface Headline {
  readonly title: string
  readonly part: string
  /** The titles of the part's lines that it shows. */
  readonly lines: readonly string[]
  /** Names by system. The best of them in the first line is shown. */
  readonly peers: Readonly<Record<string, string>>
}

const streams = { part: 'streams', peers: { kafka: 'Kafka' } }
const clients = {
  part: 'clients',
  peers: { kafkajs: 'KafkaJS', platformatic: 'Platformatic', confluent: 'Confluent' },
}
const rabbitMq = { part: 'service', peers: { rabbitmq: 'RabbitMQ' } }

const headlines: readonly Headline[] = [
  {
    ...streams,
    title: 'Java client, producing / consuming: MB/s',
    lines: ['produce-1k: MB/s', 'consume-1k: MB/s'],
  },
  {
    ...streams,
    title: 'broker CPU meanwhile, s/GB',
    lines: ['produce-1k: CPU s/GB', 'consume-1k: CPU s/GB'],
  },
  {
    ...streams,
    part: 'fsync',
    title: "producing with `fsync`, Klamm's default: MB/s",
    lines: ['produce-1k-fsync: MB/s'],
  },
  { ...streams, title: '200 records/s: p99 latency, ms', lines: ['latency: p99 ms'] },
  {
    ...streams,
    part: 'cold-reads',
    title: 'reading 300 MB of old records from disk, s',
    lines: ['large, disk: seconds'],
  },
  {
    ...streams,
    part: 'fail-over',
    title: 'fail-over after `kill -9` / from a silent host, ms',
    lines: ['kill: gap ms', 'freeze: gap ms'],
  },
  { ...clients, title: 'Node client, producing: MB/s', lines: ['produce 1 KiB, none: MB/s'] },
  { ...clients, title: 'Node client, consuming: MB/s', lines: ['consume 1 KiB, none: MB/s'] },
  {
    part: 'one-node',
    peers: { bullmq: 'BullMQ' },
    title: 'one node, concurrency 1 / 100: jobs/s',
    lines: ['process, one at a time, jobs/s', 'process, concurrency 100, jobs/s'],
  },
  {
    part: 'service',
    peers: { 'bullmq-3': 'BullMQ' },
    title: '20 queues, 1 / 30 / 300 jobs/s: CPU, % of a core',
    lines: ['1 job/s', '30 jobs/s', '300 jobs/s'].map(rate => `${rate}: CPU, % of a core`),
  },
  {
    ...rabbitMq,
    title: '20 queues, 30 / 300 jobs/s: p99 of `add`, ms',
    lines: [30, 300].map(rate => `${rate} jobs/s: p99 of add, ms`),
  },
  {
    ...rabbitMq,
    title: 'machine busy meanwhile, %',
    lines: [30, 300].map(rate => `${rate} jobs/s: machine busy, %`),
  },
]

const conditions = [
  "Against Kafka, Klamm's brokers are threads of one program; for the fail-over they are processes.",
  'Clusters keep three copies. Records are flushed only in the row that says so.',
  'Jobs are always flushed (RabbitMQ awaits two copies).',
]

/** Each row names its build unless all have the same. */
export function headlinesOf(results: Results): string {
  const sources = headlines.flatMap(({ part }) => results.get(part) ?? [])
  const isMixed = new Set(sources.map(keyOf)).size !== 1
  const rows = headlines.map(headline => {
    const stored = results.get(headline.part)
    const build = isMixed ? [stored?.build ?? '–'] : []
    return [headline.title, ...cellsOf(headline, stored), ...build]
  })
  const notes = new Set([
    ...conditions,
    isMixed
      ? '**The rows are from different builds or machines.**'
      : `All rows are from Klamm ${sources[0]?.build} on ${nodeOf(sources[0])}.`,
    ...sources.flatMap(({ caveats = [] }) => caveats),
  ])
  const table = markdownTable(['load', 'Klamm', 'other', ...(isMixed ? ['build'] : [])], rows)
  return `${table}\n\n${[...notes].join('\n')}`
}

function nodeOf(stored: Stored | undefined): string {
  return /Node v[\d.]+/.exec(stored?.machine ?? '')?.[0].replace('v', '') ?? 'an unknown Node'
}

function cellsOf({ lines: titles, peers }: Headline, stored: Stored | undefined): string[] {
  const lines = titles.map(title => stored?.lines.find(line => line.title === title))
  const first = lines.find(line => line !== undefined)
  if (first === undefined) return ['not measured', '–']
  const peer = bestOf(first, Object.keys(peers))
  const textOf = (system: string): string =>
    lines.map(line => (line ? valueText(line, system, ['klamm', peer]) : '–')).join(' / ')
  return [textOf('klamm'), `${peers[peer]}: ${textOf(peer)}`]
}

function bestOf({ values, better }: Line, systems: readonly string[]): string {
  const rising = systems.toSorted((a, b) => (values[a] ?? 0) - (values[b] ?? 0))
  return rising.at(better === 'more' ? -1 : 0) ?? ''
}

/** Replaces the text between the README's two comments. */
export function withHeadlines(readme: string, results: Results): string {
  const [begin, end] = ['<!-- measured -->', '<!-- end of measured -->']
  const [from, to] = [readme.indexOf(begin), readme.indexOf(end)]
  if (from < 0 || to < from) throw new Error(`README.md must have the lines ${begin} and ${end}`)
  return `${readme.slice(0, from)}${begin}\n\n${headlinesOf(results)}\n\n${readme.slice(to)}`
}
