// DescribeSchedule (10000, Klamm only): lists the delayed jobs that wait in a schedule topic. Sent
// by the queue client and the CLI. The partition's leader responds with its state as of the log
// end. The inbox of a job store first waits until the store has its jobs, and then shows only cron
// schedules. So a client that looks in both places finds each job once.

import {
  DescribeSchedule,
  type DescribeScheduleRequest,
  type DescribeScheduleResponse,
  type ErrorName,
  errorCodes,
  type ItemOf,
  scheduleLists,
} from '@klamm/protocol'
import { handler, type RequestContext } from '../request/handler.ts'
import { isWaiting, type ListedEntry } from '../schedule/core/schedule-index.ts'
import { type ReadBudget, readEntries } from '../schedule/log-reads.ts'
import { dueJobOf } from '../schedule/move-plan.ts'
import type { ProduceContext } from '../schedule/produced-batch.ts'
import { idOf } from '../schedule/schedule-records.ts'
import { indexIsBehindMessage } from '../schedule/schedule-replica.ts'
import { firstOccurrenceFilter } from './deduplicate.ts'
import type { BrokerServices } from './services.ts'

type Needs = Pick<BrokerServices, 'clock' | 'jobStores' | 'partitions' | 'schedules'>
type Query = ItemOf<DescribeScheduleRequest['partitions']>
type Described = ItemOf<DescribeScheduleResponse['partitions']>
type ListName = keyof typeof scheduleLists

/** The limits for one request, summed over all its partitions. */
const limits = { entries: 1_000, readBytes: 64 * 1024 * 1024, recordBytes: 4 * 1024 * 1024 }
const noPosition = { dueMs: -1, offset: -1 }

interface Budget extends ReadBudget {
  entries: number
}

interface Call extends DescribeScheduleRequest {
  readonly sinceMs: number
  readonly budget: Budget
}

export const describeSchedule = handler({
  schema: DescribeSchedule,
  versions: [0, 0],
  async handle(needs: Needs, context, request) {
    const { topic } = request
    const call = { ...request, sinceMs: needs.clock.monotonicMs(), budget: { ...limits } }
    const isFirst = firstOccurrenceFilter()
    const described: Described[] = []
    for (const query of request.partitions) {
      if (isFirst(topic, query.partitionIndex))
        described.push(await describe(needs, context, call, query))
    }
    return { throttleTimeMs: 0, partitions: described }
  },
  refuse: ({ partitions }, errorCode) => ({
    throttleTimeMs: 0,
    partitions: partitions.map(query => ({ ...refused(query, 'NONE'), errorCode })),
  }),
})

async function describe(
  { partitions, schedules }: Needs,
  { listener }: RequestContext,
  { topic, list: code, sinceMs, budget }: Call,
  query: Query,
): Promise<Described> {
  const list = (Object.keys(scheduleLists) as ListName[]).find(name => scheduleLists[name] === code)
  if (list === undefined) {
    const message = `list must be 0 (waiting), 1 (cron) or 2 (blocked), got ${code}`
    return refused(query, 'INVALID_REQUEST', message)
  }
  const { partition, error } = partitions.find(undefined, topic, query.partitionIndex)
  if (partition === undefined) return refused(query, error)
  const inbox = list === 'cron' ? undefined : schedules.replicaOf(partition)?.inbox()
  if (inbox && !(await inbox.whenMoved(query.ids.slice(0, limits.entries).map(idOf)))) {
    const message = `jobs are still on their way from ${topic} to the job store; retry`
    return refused(query, 'REQUEST_TIMED_OUT', message)
  }
  for (;;) {
    const ready = schedules.replicaOf(partition)?.whenIndexed(sinceMs)
    if (ready === undefined) break
    await ready
  }
  if (partition.leader === undefined) return refused(query, 'NOT_LEADER_OR_FOLLOWER')
  const replica = schedules.replicaOf(partition)
  if (replica === undefined) {
    return refused(query, 'INVALID_REQUEST', `klamm.schedule.target is not set on ${topic}`)
  }
  const isInbox = inbox !== undefined
  const described = replica.read(context => ({
    ...describeIndex({ ...context, isInbox }, query, list, budget),
    isIdle: listener === 'peer' && replica.inbox()?.reportIdle() === true,
  }))
  return described ?? refused(query, 'LEADER_NOT_AVAILABLE', indexIsBehindMessage)
}

function describeIndex(
  { partition, index, targets, isInbox }: Omit<ProduceContext, 'wallMs'>,
  query: Query,
  list: ListName,
  budget: Budget,
): Described {
  const { ids, maxEntries, from } = query
  if (ids.length > budget.entries) {
    const message = `a request must have at most ${limits.entries} job ids`
    return refused(query, 'INVALID_REQUEST', message)
  }
  const count = ids.length > 0 ? ids.length : Math.min(Math.max(maxEntries, 0), budget.entries)
  budget.entries -= count
  const isShown = (entry: ListedEntry): boolean =>
    isInbox ? entry.kind === 'cron' : isWaiting(entry)
  let found: ListedEntry[] = []
  if (ids.length > 0) {
    found = [...new Set(ids.map(idOf))].map(id => ({ id, ...index.get(id) })).filter(isShown)
  } else if (maxEntries > 0) {
    const start = { dueMs: Math.max(from.dueMs, 0), offset: Math.max(from.offset, 0) }
    found = index.list(list, count + 1, undefined, start)
  }
  const read = readEntries(partition, found.slice(0, count), { ...budget, isAtomic: true }).filter(
    each => !each.followsSkippedEntry,
  )
  const next = found[read.length]
  if (ids.length > 0 && next !== undefined) {
    const message = 'the requested jobs exceed the response size limit; request fewer job ids'
    return refused(query, 'MESSAGE_TOO_LARGE', message)
  }
  const shown = read.filter(({ entry }) => isShown(entry))
  const { jobs, cron, blocked } = index.counts
  return {
    ...refused(query, 'NONE'),
    count: isInbox ? cron : jobs,
    cronCount: cron,
    blockedCount: blocked,
    nextDueMs: index.list('waiting', 1)[0]?.dueMs ?? -1,
    firstMoveOffset: index.list('move', 1)[0]?.offset ?? -1,
    entries: shown.map(each => {
      const { key, offset, value, headers } = each.record
      const due = each.entry.isBlocked ? dueJobOf(each, targets) : undefined
      const blockedReason = typeof due === 'string' ? due : null
      const { dueMs } = each.entry
      return { id: key, offset, dueMs, blockedReason, value: value ?? new Uint8Array(0), headers }
    }),
    next: next === undefined ? noPosition : { dueMs: next.dueMs, offset: next.offset },
  }
}

function refused({ partitionIndex }: Query, error: ErrorName, message?: string): Described {
  return {
    partitionIndex,
    errorCode: errorCodes[error],
    errorMessage: message ?? null,
    count: 0,
    cronCount: 0,
    blockedCount: 0,
    nextDueMs: -1,
    firstMoveOffset: -1,
    isIdle: false,
    entries: [],
    next: noPosition,
  }
}
