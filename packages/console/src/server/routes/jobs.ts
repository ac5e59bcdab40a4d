// The HTTP routes that find and change the jobs and groups of a job store.

import type { Duration, JobDetails, JobInfo, Queue, StepInfo } from '@klamm/client'
import { typedJson } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import { readFlow } from '@klamm/inspect/state/flow'
import { refusalText, searchJobs, timeOfState } from '@klamm/inspect/state/job-search'
import { withShortTimeout } from '@klamm/inspect/state/short-timeout'
import { findStoredJob } from '@klamm/inspect/state/stores'
import { holdText } from '@klamm/protocol/job-holds'
import { delayedStepError, jobLimits, jobStates } from '@klamm/protocol/jobs'
import { eventPositionOf, sourceTopicOf } from '@klamm/protocol/subscriptions'
import { Hono } from 'hono'
import { z } from 'zod'
import type { FoundJob } from '../../api/across-queues.ts'
import type {
  DrainResponse,
  Flow,
  JobDetail,
  JobGroupPage,
  JobPage,
  KeyStatePage,
  ListedJob,
} from '../../api/jobs.ts'
import type { JobData } from '../../api/queues.ts'
import { acrossQueues } from '../across-queues.ts'
import type { ConsoleEnv } from '../context.ts'
import { bodyOf } from '../input.ts'
import { outputOf } from '../job-output.ts'
import { jobsAddedBy } from '../linked-jobs.ts'
import {
  dataOfText,
  dataOfValue,
  filterFields,
  label,
  limitParameter,
  queueQueryOf,
  stepTimer,
  withoutQuery,
  withQueue,
} from '../open-queue.ts'

const groupsPerPage = 50
/** After this long, a job's page starts no further look-up of a job that it has added. */
const addedJobsMs = 3_000

const id = z
  .string()
  .min(1)
  .max(4 * jobLimits.labelLength)
const cursor = z.string().optional()
const integer = z.number().int().optional()
/** The client parses and checks it. */
const duration = z.union([z.number(), z.string()]) as z.ZodType<Duration>

const searchQuery = {
  ...filterFields,
  state: z.enum(jobStates).optional(),
  order: z.enum(['newest', 'oldest']).optional(),
  limit: limitParameter,
  cursor,
}

const jobBody = z.discriminatedUnion('action', [
  z.strictObject({ id, action: z.enum(['promote', 'remove']) }),
  z.strictObject({ id, action: z.literal('cancel'), children: z.boolean().optional() }),
  z.strictObject({
    id,
    action: z.literal('retry'),
    from: label.optional(),
    force: z.boolean().optional(),
  }),
  z.strictObject({ id, action: z.literal('signal'), name: label, value: z.string().optional() }),
  z.strictObject({
    id,
    action: z.literal('update'),
    data: z.string().optional(),
    priority: integer,
    attempts: integer,
    timeout: duration.optional(),
    runAt: integer,
  }),
])

const drainBody = z.strictObject({
  states: z
    .array(z.enum(jobStates).exclude(['active']))
    .min(1)
    .max(jobStates.length),
  group: label.optional(),
})

const rate = z.strictObject({ max: z.number(), duration })
const groupBody = z.strictObject({
  id: label,
  concurrency: z.union([z.number(), z.literal(false)]).nullish(),
  limiter: z.union([rate, z.literal(false)]).nullish(),
  paused: z.boolean().optional(),
})

export const jobRoutes: Hono<ConsoleEnv> = new Hono<ConsoleEnv>()
  .get('/jobs', async c => {
    const query = queueQueryOf(c, { id })
    const found = await acrossQueues<FoundJob>(c, async ({ core, topic, onKafka }) => {
      if (onKafka) return { items: [], problem: 'Apache Kafka cannot look up a job by its id' }
      const { job } = (await findStoredJob(core, topic, query.id, [])) ?? {}
      return {
        items: job ? [{ id: job.id, name: job.name, state: job.state, addedAt: job.addedAt }] : [],
      }
    })
    return c.json(found)
  })
  .get('/queues/:name/search', async c => {
    const filter = { ...queueQueryOf(c, searchQuery), withSteps: true }
    const hasTime = stepTimer(c)
    const { jobs, cursor = null } = await withQueue(c, queue => searchJobs(queue, filter, hasTime))
    return c.json({
      items: jobs.map(job => ({ ...listedJobOf(job), ref: job.ref })),
      cursor,
    } satisfies JobPage)
  })
  .get('/queues/:name/job', async c => {
    const query = queueQueryOf(c, { id })
    const detail = await withQueue(c, async queue => {
      const job = await queue.getJob(query.id)
      if (job === undefined) throw refusal(queue.name, query.id, 'show', job)
      const core = withShortTimeout(c.var.context.core)
      const position = eventPositionOf(job.id)
      const event = position?.topic === sourceTopicOf(queue.topic) ? position : undefined
      return {
        ...detailOf(job),
        event,
        added: await jobsAddedBy(core, queue.topic, job, stepTimer(c, addedJobsMs)),
        output: await outputOf(queue, query.id),
      } satisfies JobDetail
    })
    return c.json(detail)
  })
  .get('/queues/:name/flow', async c => {
    const query = queueQueryOf(c, { id })
    const flow = await withQueue(c, async (queue): Promise<Flow> => {
      const jobs = await readFlow(withShortTimeout(c.var.context.core), queue.topic, query.id)
      if (jobs === undefined) throw refusal(queue.name, query.id, 'show', undefined)
      return { jobs }
    })
    return c.json(flow)
  })
  .post('/queues/:name/job', withoutQuery, async c => {
    const body = await bodyOf(c, jobBody)
    await withQueue(c, async queue => {
      if (await changeJob(queue, body)) return
      throw refusal(queue.name, body.id, body.action, await queue.getJob(body.id))
    })
    return c.json({})
  })
  .post('/queues/:name/pause', withoutQuery, async c => {
    const { isPaused } = await bodyOf(c, z.strictObject({ isPaused: z.boolean() }))
    await withQueue(c, queue => (isPaused ? queue.pause() : queue.resume()))
    return c.json({})
  })
  .post('/queues/:name/drain', withoutQuery, async c => {
    const body = await bodyOf(c, drainBody)
    const removed = await withQueue(c, queue => queue.drain(body))
    return c.json({ removed } satisfies DrainResponse)
  })
  .get('/queues/:name/groups', async c => {
    const { id, ...query } = queueQueryOf(c, { id: label.optional(), cursor })
    const options = { ...query, ...(id !== undefined && { id }), limit: groupsPerPage }
    const page = await withQueue(c, queue => queue.getGroups(options))
    return c.json({ items: page.groups, cursor: page.cursor ?? null } satisfies JobGroupPage)
  })
  .get('/queues/:name/states', async c => {
    const query = queueQueryOf(c, { prefix: label.optional(), cursor })
    const page = await withQueue(c, queue => queue.getStates({ ...query, limit: groupsPerPage }))
    const items = page.states.map(({ key, value = null, updatedAt, expiresAt = null }) => {
      return { key, value, updatedAt, expiresAt }
    })
    return c.json({ items, cursor: page.cursor ?? null } satisfies KeyStatePage)
  })
  .post('/queues/:name/groups', withoutQuery, async c => {
    const { id, ...options } = await bodyOf(c, groupBody)
    await withQueue(c, queue => queue.setGroup(id, options))
    return c.json({})
  })

function changeJob(queue: Queue<JobData, JobData>, body: z.output<typeof jobBody>) {
  if (body.action === 'signal') {
    const parsed = body.value === undefined ? undefined : typedJson(body.value)
    if (typeof parsed === 'string') throw new ApiError('INVALID_REQUEST', `the value ${parsed}`)
    return queue.signal(body.id, body.name, parsed?.value)
  }
  if (body.action === 'cancel') return cancel(queue, body.id, body.children)
  if (body.action === 'retry') return queue.retry(body.id, { from: body.from, force: body.force })
  if (body.action !== 'update') return queue[body.action](body.id)
  const { id, data, priority, attempts, timeout, runAt } = body
  const changes = { priority, attempts, timeout, runAt }
  return queue.update(id, data === undefined ? changes : { ...changes, data: dataOfText(data) })
}

/** `Queue.cancel` does not tell whether the job had finished. */
async function cancel(queue: Queue<JobData, JobData>, id: string, children: boolean | undefined) {
  const before = await queue.getJob(id)
  if (before === undefined || before.finishedAt !== undefined) return false
  await queue.cancel(id, { children })
  const { state, undo } = (await queue.getJob(id)) ?? {}
  // A cancelled job is dead in a BullMQ queue, and if its undo has failed.
  const diesOfIt = before.bullmqOptions !== undefined || undo?.cause === 'cancelled'
  return state !== 'completed' && (state !== 'dead' || diesOfIt)
}

function refusal(...args: Parameters<typeof refusalText>): ApiError {
  return new ApiError(args[3] === undefined ? 'NOT_FOUND' : 'CONFLICT', refusalText(...args))
}

type Tried = Pick<StepInfo, 'error' | 'errors'>

/** At least this many, because only the last 10 failures are kept. */
function attemptsOf({ errors = [], error }: Tried): number {
  return errors.length + Number(error === undefined)
}

function listedJobOf(
  job: JobInfo<JobData, JobData> & { steps?: readonly Tried[] | undefined },
): ListedJob {
  const { id, name, state, attemptsMade, addedAt } = job
  const { worker = null, data = null, dataError = null, error = null, stack = null } = job
  return {
    ...{ id, name, state, attemptsMade, addedAt, worker, data, dataError, error, stack },
    group: (job.group ?? job.key)?.slice(0, jobLimits.labelLength) ?? null,
    priority: job.opts?.priority ?? 0,
    time: timeOfState(job),
    isPutOff: job.isPutOff,
    stepAttempts: Math.max(0, ...(job.steps ?? []).map(attemptsOf)),
    waitsFor: job.waitsFor?.map(stepOf),
  }
}

function stepOf(step: StepInfo): StepInfo & { isPutOff?: true } {
  return step.error === delayedStepError ? { ...step, error: undefined, isPutOff: true } : step
}

function detailOf(job: JobDetails<JobData, JobData>): Omit<JobDetail, 'output' | 'added'> {
  const { attempts, log, startedAt = null, result = null, flow = null, parent = null } = job
  // An event's list of types is not a header of the application.
  const headers = Object.entries(job.headers ?? {}).filter(([name]) => name !== 'klamm-types')
  return {
    ...listedJobOf(job),
    ...{ attempts, log, startedAt, result, flow, parent },
    error: job.error ?? job.resultError ?? null,
    ...{
      version: job.version,
      heldBy: job.heldBy,
      unhandled: job.unhandled,
      held: job.held && holdText(job.held),
      minWorkerVersion: job.minWorkerVersion,
      undo: job.undo,
      failureOf: job.failureOf,
    },
    options: job.opts ?? {},
    bullmq:
      job.bullmqOptions === undefined
        ? undefined
        : {
            options: dataOfText(job.bullmqOptions),
            isInFlow: parent !== null || job.dependencies.length > 0,
          },
    headers: headers.length > 0 ? dataOfValue(Object.fromEntries(headers)) : null,
    progress: dataOfValue(job.progress),
    steps: job.steps.map(step => ({
      ...stepOf(step),
      attempts: attemptsOf(step),
      value: dataOfValue(step.value),
    })),
  }
}
