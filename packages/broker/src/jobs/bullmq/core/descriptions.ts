// What the console, the CLI and Klamm's own client are shown of a BullMQ queue.

import { type BullmqChild, childSets, type StoredScheduler } from '@klamm/protocol/bullmq'
import {
  type DescribedJob,
  type DescribedScheduler,
  type JobDependency,
  type JobPart,
  jobLimits,
  type Page,
  type PageQuery,
  type StoreSummary,
} from '@klamm/protocol/jobs'
import { queueHeldBy } from '../../rules/claiming.ts'
import { pageOf } from '../../rules/queries.ts'
import type { Job } from '../../state/job.ts'
import { kinds } from '../../state/keys.ts'
import type { Store } from '../../state/store.ts'
import { end } from '../../table/core/key-parts.ts'
import { isMaxed, limiterOf } from './claiming.ts'
import { setting } from './events.ts'
import { metaOf, storedFieldsOf } from './fields.ts'
import { childrenPrefix } from './relations.ts'

export function summarizeAsBullmq(store: Store, summary: StoreSummary): StoreSummary {
  const { oldestWaitingAt, nextDueAt, heldBy } = summary
  // A job that is due waits for a worker like any other, although it is still delayed.
  const isDueOlder = nextDueAt !== undefined && nextDueAt < (oldestWaitingAt ?? store.nowMs)
  return {
    ...summary,
    oldestWaitingAt: isDueOlder ? nextDueAt : oldestWaitingAt,
    isBullmq: true,
    limits: bullmqLimitsOf(store),
    heldBy: queueHeldBy(store) ?? bullmqHeldBy(store) ?? heldBy,
  }
}

export function describeAsBullmq(
  store: Store,
  job: Job,
  parts: readonly JobPart[],
  described: DescribedJob,
): DescribedJob {
  const { parent: own, options = '{}', children } = storedFieldsOf(job) ?? {}
  const parent = described.parent ?? (own && { topic: own.topic, partition: 0, id: own.id })
  if (!parts.includes('dependencies')) {
    return { ...described, parent, bullmqOptions: parts.includes('data') ? options : undefined }
  }
  const dependencies = children ? childrenAsDependencies(store, job) : described.dependencies
  return { ...described, parent, bullmqOptions: options, dependencies }
}

export function schedulersAsBullmq(store: Store, query: PageQuery): Page<DescribedScheduler> {
  const { items, cursor } = pageOf<StoredScheduler>(store, kinds.bullmqScheduler, query)
  return { items: items.map(asKlammScheduler), cursor }
}

/** Why BullMQ's own limits let no job start. */
function bullmqHeldBy(store: Store): StoreSummary['heldBy'] {
  if (isMaxed(store)) return 'concurrency'
  const limiter = limiterOf(store)
  // Without a global limit, that of the last worker counts.
  const max = setting(store, 'max') ?? metaOf(store).limiter?.[2] ?? 1
  return limiter !== undefined && limiter.count >= max ? 'rate' : undefined
}

function bullmqLimitsOf(store: Store): StoreSummary['limits'] {
  const [max, windowMs] = [setting(store, 'max'), setting(store, 'duration')]
  const rates = [store.rules.rate ?? [], max && windowMs ? { max, windowMs } : []].flat()
  const concurrencies = [store.rules.concurrency || [], setting(store, 'concurrency') ?? []].flat()
  return {
    concurrency: concurrencies.sort((a, b) => a - b)[0],
    rate: rates.sort((a, b) => a.max / a.windowMs - b.max / b.windowMs)[0],
  }
}

/** The first children of a job, in the form of a flow's dependencies. */
function childrenAsDependencies(store: Store, job: Job): JobDependency[] {
  const states = { unprocessed: undefined, processed: 'completed', ignored: 'dead', failed: 'dead' }
  const found: JobDependency[] = []
  for (const set of childSets) {
    const prefix = childrenPrefix(job, set)
    const state = states[set] as JobDependency['state']
    store.rows.tree.scan(prefix, prefix + end, (_, value) => {
      const { topic, queue, id } = JSON.parse(value) as BullmqChild
      return found.push({ ref: `${queue}:${id}`, topic, partition: 0, id, state }) < jobLimits.items
    })
  }
  return found
}

function asKlammScheduler(scheduler: StoredScheduler): DescribedScheduler {
  const { id, name, data, pattern, tz: timeZone, every: everyMs, next: nextAt } = scheduler
  return { id, name, data, pattern, timeZone, everyMs, nextAt, missed: 'once' }
}
