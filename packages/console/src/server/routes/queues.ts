// The HTTP routes for job queues. They list queues, their settings and their jobs, reset settings,
// requeue dead letters, and cancel jobs.

import { KafkaError, type Queue, type SettingInfo, type StoredJob } from '@klamm/client'
import { overridable, QueueInspector } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { describeStuck } from '@klamm/inspect/state/core/stuck-text'
import { readLastFailure } from '@klamm/inspect/state/last-failure'
import { orError } from '@klamm/inspect/state/or-error'
import { type QueueState, readQueueState } from '@klamm/inspect/state/queue-state'
import { withShortTimeout } from '@klamm/inspect/state/short-timeout'
import { readSubscription } from '@klamm/inspect/state/subscriptions'
import { stuckInReplay, stuckWithoutHandler } from '@klamm/protocol/job-holds'
import { type Context, Hono } from 'hono'
import { z } from 'zod'
import type {
  CancelResponse,
  Job,
  JobData,
  JobState,
  QueueDetail,
  SettingList,
  StoreState,
} from '../../api/queues.ts'
import type { ConsoleEnv } from '../context.ts'
import { ignoreKafkaError } from '../errors.ts'
import { bodyOf } from '../input.ts'
import {
  clipped,
  label,
  limitParameter as limit,
  maxDataBytes,
  maxJobs,
  maxTextLength,
  queueNameIn,
  queueQueryOf,
  withoutQuery,
  withQueue,
} from '../open-queue.ts'
import { queuesPage } from '../queue-list.ts'
import { summaryOf } from '../queue-sweep.ts'

const jobsQuery = {
  state: z.enum(['waiting', 'delayed', 'dead']).default('waiting'),
  limit,
}
const ids = z.array(z.string().min(1).max(maxTextLength)).min(1).max(maxJobs)
const redriveBody = z.union([z.strictObject({ ids }), z.strictObject({ all: z.literal(true) })], {
  error: `must have either all: true, or ids with 1 to ${maxJobs} job ids`,
})
const settingBody = z.discriminatedUnion('action', [
  z.strictObject({ name: label, action: z.enum(['clear', 'remove']) }),
  z.strictObject({ name: label, action: z.literal('set'), value: z.json() }),
])

export const queueRoutes = new Hono<ConsoleEnv>()
  .get('/queues', async c => c.json(await queuesPage(c)))
  .get('/queues/:name', async c => {
    const { context } = c.var
    const name = queueNameIn(c)
    const queue = await QueueInspector.open(withShortTimeout(context.core), name)
    const [state, settings, subscription] = await Promise.all([
      readQueueState(queue, context.call),
      orError(queue.settings()),
      readSubscription(context.core, name),
    ])
    const store = queue.onKafka ? undefined : storeStateOf(state)
    const summary = { ...summaryOf(name, state), store, subscription }
    const detail: QueueDetail = KafkaError.is(settings)
      ? { ...summary, settings: null, error: summary.error ?? settings.message }
      : { ...summary, settings }
    const lastFailure = summary.counts && (await readLastFailure(queue).catch(ignoreKafkaError))
    return c.json({ ...detail, lastFailure: lastFailure ?? undefined } satisfies QueueDetail)
  })
  .get('/queues/:name/jobs', async c => {
    const { state, limit } = queueQueryOf(c, jobsQuery)
    const jobs = await withQueue(c, queue => listJobs(queue, state, limit + 1))
    return c.json({ items: jobs.slice(0, limit), hasMore: jobs.length > limit })
  })
  .get('/queues/:name/settings', async c => {
    const queue = await QueueInspector.open(withShortTimeout(c.var.context.core), queueNameIn(c))
    return c.json({ items: await queue.describeSettings() } satisfies SettingList)
  })
  .post('/queues/:name/setting', withoutQuery, async c => {
    const body = await bodyOf(c, settingBody)
    if (body.action === 'set') {
      // This opens it without options first, so that a wrong name does not create a queue.
      await withQueue(c, () => alter(c, body.name, body.value))
      return c.json({})
    }
    const { name, action } = body
    // The client checks the name.
    const names = [name as SettingInfo['name']]
    const changed = await withQueue(c, queue =>
      action === 'clear' ? queue.clearOverrides(names) : queue.removeSettings(names),
    )
    if (changed.length > 0) return c.json({})
    const missing = action === 'clear' ? 'override' : 'stored value'
    throw new ApiError('CONFLICT', `the setting ${name} has no ${missing}`)
  })
  .post('/queues/:name/redrive', withoutQuery, async c => {
    const selection = await bodyOf(c, redriveBody)
    return c.json({ redriven: await withQueue(c, queue => queue.deadLetters.redrive(selection)) })
  })
  .post('/queues/:name/cancel', withoutQuery, async c => {
    const body = await bodyOf(c, z.strictObject({ ids }))
    const results = await withQueue(c, queue =>
      concurrently([...new Set(body.ids)], 32, async id => ({
        id,
        result: await queue.cancel(id),
      })),
    )
    return c.json({ results } satisfies CancelResponse)
  })

/** Opening a queue with an option checks and writes it, as for `klamm queue alter`. */
async function alter(c: Context<ConsoleEnv>, name: string, value: unknown): Promise<void> {
  const [, option = '', member] = /^(\w+)(?:\.(\w+))?$/.exec(name) ?? []
  if (option !== 'partitions' && !overridable.includes(option)) {
    throw new ApiError('INVALID_REQUEST', `${name} is not a setting that can be changed`)
  }
  const settings = { [option]: member === undefined ? value : { [member]: value } }
  const options = { ...settings, isOverride: true }
  await using queue = await c.var.context.kafka.queue(queueNameIn(c), options)
  if (option !== 'partitions') return
  const { partitions } = await queue.getSettings()
  if (partitions !== value) throw new ApiError('CONFLICT', `the queue has ${partitions} partitions`)
}

function storeStateOf({ summary }: QueueState): StoreState | null {
  if (summary === undefined) return null
  const { counts, heldBy, tooNew, bytes, states, workers, bullmq } = summary
  const [unhandled, held] = [stuckWithoutHandler([summary]), stuckInReplay([summary])].map(
    stuck => stuck && describeStuck(stuck),
  )
  const space = { bytes, deadBytes: summary.deadBytes, keptResultBytes: summary.keptResultBytes }
  return { counts, heldBy, tooNew, unhandled, held, ...space, states, workers, bullmq }
}

async function listJobs(
  queue: Queue<JobData, JobData>,
  state: JobState,
  limit: number,
): Promise<Job[]> {
  switch (state) {
    case 'waiting':
      return (await queue.getWaiting({ limit })).map(job => jobOf(job, job.timestamp))
    case 'delayed':
      return (await queue.getDelayed({ limit })).map(job => jobOf(job, job.runAt))
    case 'dead':
      return (await queue.deadLetters.list({ limit })).map(job => jobOf(job, job.failedAt))
  }
}

function jobOf(
  job: StoredJob<JobData> & {
    readonly error?: string | undefined
    readonly stack?: string | undefined
  },
  time: number,
): Job {
  const { error, stack } = job
  const { id, name, key, priority, attemptsMade, data = null, dataError = null } = job
  return {
    id: clipped(id),
    name: clipped(name),
    key: key === undefined ? null : clipped(key),
    priority,
    attemptsMade,
    time,
    data,
    dataError: dataError && clipped(dataError),
    error: error === undefined ? null : clipped(error),
    stack: stack?.slice(0, maxDataBytes) ?? null,
  }
}
