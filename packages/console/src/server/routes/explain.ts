// The Explain route: observes a group, queue or topic with the user's client, and returns a
// diagnosis of whether and why it is stuck.

import { ApiError } from '@klamm/http/errors'
import { explain } from '@klamm/inspect/explain/explain'
import { maxWindowMs, minWindowMs } from '@klamm/inspect/explain/limits'
import { Hono } from 'hono'
import { z } from 'zod'
import type { ConsoleEnv } from '../context.ts'
import { integerParameter, queryOf } from '../input.ts'

/**
 * The maximum number of diagnoses that one user can run at a time. Each diagnosis keeps the sampled
 * offsets of up to 10,000 partitions in memory.
 */
const maxExplanations = 4

const query = z.object({
  kind: z.enum(['group', 'queue', 'topic']),
  name: z.string().max(32_767),
  windowMs: integerParameter(minWindowMs, maxWindowMs).optional(),
})

const inProgress = () => ({ count: 0 })

export const explainRoutes = new Hono<ConsoleEnv>().get('/explain', async c => {
  const { core, call, state } = c.var.context
  const request = queryOf(c, query)
  const running = state(inProgress)
  if (running.count >= maxExplanations) {
    const message = `${maxExplanations} explanations are in progress; try again when one has finished`
    throw new ApiError('TOO_MANY_REQUESTS', message)
  }
  running.count += 1
  try {
    return c.json(await explain(core, { ...request, signal: call.signal }))
  } finally {
    running.count -= 1
  }
})
