// One page of the list of queues, with their throughput, in any of its orders.

import { concurrently } from '@klamm/inspect/state/concurrently'
import { type Throughput, throughputOf } from '@klamm/inspect/state/core/statistics'
import { withShortTimeout } from '@klamm/inspect/state/short-timeout'
import { readStatistics } from '@klamm/inspect/state/stores'
import type { Context } from 'hono'
import type { Page } from '../api/common.ts'
import type { QueueSummary } from '../api/queues.ts'
import type { ConsoleEnv, RequestContext, UserContext } from './context.ts'
import { ignoreKafkaError } from './errors.ts'
import { sortMs } from './limits.ts'
import { findingOf } from './overview/attention.ts'
import { type Columns, matching, pageOf, sortedColumn } from './paging.ts'
import { allQueues, parallelQueues, readQueues, sweepQueues } from './queue-sweep.ts'
import { Sweep } from './sweep.ts'

const countColumns = ['waiting', 'active', 'delayed', 'suspended', 'blocked', 'dead'] as const
const activityColumns = ['attention', 'completed', 'failed']

/** An hour of statistics is read for each queue, so not with every refresh. */
const throughputFreshMs = 10_000

const unread = { counts: null, workers: null, error: 'not read yet' }

const columns: Columns<QueueSummary> = {
  search: ({ name }) => name,
  sort: {
    name: ({ name }) => name,
    ...Object.fromEntries(
      countColumns.map(column => [column, ({ counts }: QueueSummary) => counts?.[column] ?? null]),
    ),
    attention: rankOf,
    completed: ({ throughput }) => throughput?.completed ?? null,
    failed: ({ throughput }) => throughput?.failed ?? null,
  },
}

/** In the order by name, only the queues on the requested page are read. */
export async function queuesPage(c: Context<ConsoleEnv>): Promise<Page<QueueSummary>> {
  const { context } = c.var
  const names = matching(c, await allQueues(context), name => name)
  const column = sortedColumn(c)
  if (activityColumns.includes(column))
    return pageOf(c, await withActivity(context, names), columns)
  const isByCount = countColumns.some(each => each === column)
  const sweep = isByCount ? await sweepQueues(context, names, sortMs, context.call) : undefined
  const rows = names.map((name): QueueSummary => sweep?.get(name)?.summary ?? { name, ...unread })
  const page = pageOf(c, rows, columns)
  const shown = page.items.map(({ name }) => name)
  if (c.req.query('activity') === 'true')
    return { ...page, items: await withActivity(context, shown, sweep) }
  if (isByCount) return page
  const read = await readQueues(context, shown, context.call)
  return { ...page, items: read.map(({ summary }) => summary) }
}

/** Queues of one rank are sorted by name, so that rows do not move with each refresh. */
function rankOf({
  failures,
  throughput,
  stuck,
  overdue,
  isPaused,
  counts,
  error,
}: QueueSummary): number | null {
  if (error === unread.error) return null
  const signs = [
    failures === 'dying',
    failures,
    error,
    stuck ?? overdue,
    throughput?.failed,
    isPaused,
    counts?.dead,
  ]
  return [...signs, true].findIndex(Boolean)
}

const newSweep = ({ clock }: UserContext) => new Sweep<Throughput | null>(clock)

async function withActivity(
  context: RequestContext,
  names: readonly string[],
  swept?: Awaited<ReturnType<typeof sweepQueues>>,
): Promise<QueueSummary[]> {
  const { core, clock, call } = context
  const queues = swept ?? (await sweepQueues(context, names, sortMs, call))
  const read = async (name: string): Promise<Throughput | null> => {
    const topic = queues.get(name)?.storeTopic
    const statistics =
      topic && (await readStatistics(withShortTimeout(core), topic, 'hour').catch(ignoreKafkaError))
    return statistics ? throughputOf(statistics, clock.wallMs()) : null
  }
  const throughputs = context.state(newSweep)
  throughputs.keepOnly(await allQueues(context))
  await throughputs.advance({
    names: names.filter(name => queues.get(name) !== undefined),
    budgetMs: sortMs / 4,
    chunkSize: parallelQueues,
    freshMs: throughputFreshMs,
    read: chunk => concurrently(chunk, parallelQueues, read),
  })
  return names.map(name => {
    const queue = queues.get(name)
    const kind = queue && findingOf(queue, clock.wallMs())?.kind
    return {
      ...(queue?.summary ?? { name, ...unread }),
      failures: kind === 'dying' || kind === 'failing' ? kind : undefined,
      throughput: throughputs.get(name) ?? null,
    }
  })
}
