// The HTTP routes that list the schedulers of one queue or of all, and that change one.

import type { JobScheduler } from '@klamm/client'
import type { QueueInspector } from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import { describeJobs } from '@klamm/inspect/state/stores'
import { Hono } from 'hono'
import { z } from 'zod'
import type { AllSchedulers, QueueKind } from '../../api/across-queues.ts'
import type { Scheduler, SchedulerRequest, SchedulerResponse } from '../../api/queues.ts'
import { acrossQueues, type Found } from '../across-queues.ts'
import type { ConsoleEnv } from '../context.ts'
import { bodyOf } from '../input.ts'
import {
  clipped,
  limitParameter,
  maxJobs,
  maxTextLength,
  type OpenQueue,
  queueNameIn,
  queueQueryOf,
  withoutQuery,
  withQueue,
} from '../open-queue.ts'

const changeBody = z.strictObject({
  id: z.string().min(1).max(maxTextLength),
  action: z.enum(['pause', 'resume', 'remove', 'run']),
})

export const schedulerRoutes: Hono<ConsoleEnv> = new Hono<ConsoleEnv>()
  .get('/schedulers', async c => {
    const { search } = queueQueryOf(c, { search: z.string().max(1_000).default('') })
    const all: AllSchedulers = await acrossQueues(c, queue => matching(queue, search.toLowerCase()))
    return c.json(all)
  })
  .get('/queues/:name/schedulers', async c => {
    const { limit } = queueQueryOf(c, { limit: limitParameter })
    const removed = c.req.query('removed') === 'true'
    const all = await withQueue(c, queue => queue.getJobSchedulers({ limit: limit + 1, removed }))
    return c.json({ items: all.slice(0, limit).map(schedulerOf), hasMore: all.length > limit })
  })
  .post('/queues/:name/scheduler', withoutQuery, async c => {
    const body = await bodyOf(c, changeBody)
    const result = await withQueue(c, queue => change(queue, body))
    if (!result)
      throw new ApiError('NOT_FOUND', `queue ${queueNameIn(c)} has no scheduler ${body.id}`)
    return c.json({ jobId: result === true ? undefined : result } satisfies SchedulerResponse)
  })

function change(
  queue: OpenQueue,
  { id, action }: SchedulerRequest,
): Promise<boolean | string | undefined> {
  if (action === 'remove') return queue.removeJobScheduler(id, { force: true })
  return queue[`${action}JobScheduler`](id)
}

/** In the order of their ids, so that no row moves away under the pointer with a tick. */
async function matching(
  queue: QueueInspector,
  search: string,
): Promise<Found<Scheduler & { kind: QueueKind }>> {
  const all = await queue.schedulers(maxJobs + 1)
  const problem = all.length > maxJobs ? `only ${maxJobs} of its schedulers were read` : undefined
  const found = all
    .slice(0, maxJobs)
    .filter(({ id, name }) =>
      [id, name, queue.name].some(text => text.toLowerCase().includes(search)),
    )
    .sort((a, b) => (a.id < b.id ? -1 : 1))
  if (found.length === 0) return { items: [], problem }
  const kind = await kindOf(queue)
  return { items: found.map(each => ({ ...schedulerOf(each), kind })), problem }
}

async function kindOf({ core, topic }: QueueInspector): Promise<QueueKind> {
  const { isBullmq } = await describeJobs(core, { topic, partition: 0 }, { op: 'summary' })
  return isBullmq ? 'bullmq' : 'store'
}

function schedulerOf(scheduler: JobScheduler): Scheduler {
  const { id, name, pattern, every, tz = null, next } = scheduler
  const { declared, undeclared, paused, removed } = scheduler
  const state = { declared, undeclared, paused, removed }
  return { id: clipped(id), name: clipped(name), pattern, every, tz, next, ...state }
}
