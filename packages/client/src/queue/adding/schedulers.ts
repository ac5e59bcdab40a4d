// The schedulers of a job store. It also lists and removes the cron records of `Q.later`.

import { type DescribedScheduler, jobLimits, type SchedulerDefinition } from '@klamm/protocol/jobs'
import { invalid, KafkaError } from '../../errors.ts'
import { listCronRecords } from '../cluster/schedule-topic.ts'
import { deliveryMs, maxListed } from '../common/limits.ts'
import { encodedHeaders } from '../payloads/job-headers.ts'
import { randomId } from '../payloads/records.ts'
import { base64Of, rulesOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import type { JobScheduler, JobTemplate, RepeatOptions } from '../types/types.ts'

export function schedulerDefinitionOf<Data>(
  { context, format }: Pick<Store<Data, unknown>, 'context' | 'format'>,
  id: string,
  { pattern, every, tz, missed = 'once', overlap }: RepeatOptions,
  { name = id, data, opts = {} }: JobTemplate<Data>,
): SchedulerDefinition {
  const rules = rulesOf(opts, context.version)
  const headers = encodedHeaders(opts.headers)
  const job = { name, headers, data: base64Of(format.data.encode(data as Data, name)), rules }
  const times = { pattern, timeZone: tz, everyMs: every, missed }
  return { id, ...times, skipsOverlap: overlap === 'skip' || undefined, ...job }
}

export async function setScheduler<Data>(
  store: Store<Data, unknown>,
  id: string,
  repeat: RepeatOptions,
  template: JobTemplate<Data>,
): Promise<void> {
  const scheduler = schedulerDefinitionOf(store, id, repeat, template)
  await whenDelivered(store, id, await store.operations.run(0, { op: 'placeScheduler', scheduler }))
  await store.cronRecords.remove(id)
}

/** Waits until all partitions have the scheduler's messages from partition 0. */
async function whenDelivered({ leaders }: Store, id: string, sequence: number): Promise<void> {
  if (sequence === 0 || (await leaders.poll(0, { op: 'delivered', sequence }, deliveryMs))) return
  const problem = `not all partitions have got scheduler ${id} within ${deliveryMs} ms`
  const message = `queue ${leaders.name}: ${problem}; it takes effect when they are available`
  throw new KafkaError('ERR_DELIVERY_TIMEOUT', message, { mayBeStored: true })
}

export async function removeScheduler(
  store: Store,
  id: string,
  force: boolean | undefined,
): Promise<boolean> {
  const { leaders, operations } = store
  const operation = { op: 'removeScheduler', id, force: force || undefined } as const
  const removed = await Promise.all([
    leaders.each(at => operations.run(at, operation)),
    store.cronRecords.remove(id),
  ])
  return removed.flat().includes(true)
}

export async function pauseScheduler(
  store: Store,
  id: string,
  isPaused: boolean,
): Promise<boolean> {
  const own = await partitionWith(store, id, 'pausing or resuming')
  if (own === undefined) return false
  // Partition 0 passes the pause on when the scheduler moves.
  for (const at of new Set([0, own]))
    await store.operations.run(at, { op: 'pauseScheduler', id, isPaused })
  return true
}

export async function runScheduler(store: Store, id: string): Promise<string | undefined> {
  const own = await partitionWith(store, id, 'running')
  if (own === undefined) return undefined
  const jobId = `${id}:run-${randomId(store.context.core.env.random, 12)}`
  return (await store.operations.run(own, { op: 'runScheduler', id, jobId })) ? jobId : undefined
}

async function partitionWith(
  store: Store,
  id: string,
  action: string,
): Promise<number | undefined> {
  const { context, leaders } = store
  const answers = await leaders.each(at => leaders.query(at, { op: 'declarations', ids: [id] }))
  const own = answers.findIndex(({ existing }) => existing.length > 0)
  if (own !== -1) return own
  if (!(await schedulersOf(store, maxListed)).some(each => each.id === id)) return undefined
  const problem =
    'BullMQ has created it, or it is a cron record of the schedule topic, so it can only be replaced or removed'
  throw invalid(`${action} scheduler ${id} of queue ${context.name} is not possible: ${problem}`)
}

/** Returns those that are due soonest among the first `limit` of each partition. */
export async function schedulersOf(
  store: Pick<Store, 'leaders' | 'context'>,
  limit: number,
  withRemoved = false,
): Promise<JobScheduler[]> {
  const { leaders } = store
  const stored = await leaders.each(async partition => {
    const found: DescribedScheduler[] = []
    const query = { op: 'schedulers', limit: Math.min(limit, jobLimits.items) } as const
    let cursor: string | undefined
    do {
      const page = await leaders.query(partition, { ...query, cursor })
      found.push(...page.items.filter(({ override }) => withRemoved || override !== 'removed'))
      cursor = page.cursor
    } while (cursor !== undefined && found.length < limit)
    return found.map(publicForm)
  })
  const all = [...stored.flat(), ...(await listCronRecords(store.context, limit))]
  return all.sort((a, b) => a.next - b.next).slice(0, limit)
}

function publicForm(scheduler: DescribedScheduler): JobScheduler {
  const { id, name, pattern = '', everyMs, timeZone: tz, missed, nextAt: next } = scheduler
  const overlap = scheduler.skipsOverlap && ({ overlap: 'skip' } as const)
  const { isDeclared: declared, isOmitted: undeclared, override } = scheduler
  const flags = {
    ...(declared && { declared }),
    ...(undeclared && { undeclared }),
    ...(override && { [override]: true }),
  }
  return {
    id,
    name,
    pattern,
    ...(everyMs && { every: everyMs }),
    ...overlap,
    tz,
    missed,
    next,
    ...flags,
  }
}
