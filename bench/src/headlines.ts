// Chooses and formats the README's figures. It has the same rows whoever wins them.

import type { Run as StreamRun } from './against/metrics.ts'
import { summaryOf } from './against/summary.ts'
import { wasWarm } from './against/targets.ts'
import type { Run as QueueRun } from './queues/results.ts'
import { markdownTable, numberText } from './report.ts'

const queueRows = [
  {
    title: 'one node, concurrency 100: jobs processed per second',
    line: 'process, concurrency 100, jobs/s',
    system: 'bullmq',
    peer: 'BullMQ',
    durability: 'one copy, flushed',
  },
  {
    title: '300 jobs/s: CPU per job, µs',
    line: '20 queues, 300 jobs/s: CPU per job, µs',
    system: 'bullmq-3',
    peer: 'BullMQ',
    durability: 'three copies, flushed',
  },
  {
    title: '300 jobs/s: p99 of `add`, ms',
    line: '20 queues, 300 jobs/s: p99 of add, ms',
    system: 'rabbitmq',
    peer: 'RabbitMQ',
    durability: 'three copies, flushed; RabbitMQ awaits two',
  },
] as const

/** Less is better in each. */
const streamRows = [
  ['producing: broker CPU, s/GB', 'produce-1k', 'CPU s/GB'],
  ['consuming: broker CPU, s/GB', 'consume-1k', 'CPU s/GB'],
  ['200 records/s: p99 latency, ms', 'latency', 'p99 ms'],
] as const

/** `versionAt` returns the version in a commit's `package.json`. */
export function headlinesOf(
  queues: readonly QueueRun[],
  streams: StreamRun,
  versionAt: (commit: string) => string,
): string {
  const sources: (QueueRun | StreamRun)[] = [streams]
  const rows = queueRows.map(({ title, line, system, peer, durability }) => {
    const run = queues.find(({ lines }) => lines.some(each => each.title === line))
    const { values, better } = run?.lines.find(each => each.title === line) ?? {}
    if (run !== undefined) sources.push(run)
    const cells = cellsOf(values?.klamm, values?.[system], peer, better === 'more')
    return [title, ...cells, run?.durability === 'os' ? 'not flushed' : durability]
  })
  for (const [title, row, metric] of streamRows) {
    const { klamm, other } = summaryOf(streams.results, row, metric, { system: 'kafka', row }) ?? {}
    const cells = cellsOf(klamm?.median, other?.median, 'Kafka', false)
    rows.push([title, ...cells, 'three copies, not flushed'])
  }
  const commits = new Set(sources.flatMap(run => /Klamm (\S+)/.exec(`${run.versions}`)?.[1] ?? []))
  const builds = [...Map.groupBy(commits, versionAt)].map(
    ([version, some]) => `${version} (${some.join(', ')})`,
  )
  const notes = [
    `These figures are from development builds of ${builds.join(' and ')}.`,
    !wasWarm(streams, 'kafka') && 'Kafka was not always fully warm, which probably favours Klamm.',
    sources.some(run => run.isQuick) && '**Some are from a smoke test, and say little.**',
    sources.some(run => 'wasBusy' in run && run.wasBusy) && '**Other work ran on the machine.**',
  ]
  const table = markdownTable(['load', 'Klamm', 'other', 'durability'], rows)
  return `${table}\n\n${notes.filter(Boolean).join('\n')}`
}

function cellsOf(
  own: number | undefined,
  theirs: number | undefined,
  peer: string,
  isMoreBetter: boolean,
): string[] {
  if (own === undefined || theirs === undefined) return ['not measured', peer]
  const best = isMoreBetter ? Math.max(own, theirs) : Math.min(own, theirs)
  const textOf = (n: number): string => (n === best ? `**${numberText(n)}**` : numberText(n))
  return [textOf(own), `${peer}: ${textOf(theirs)}`]
}
