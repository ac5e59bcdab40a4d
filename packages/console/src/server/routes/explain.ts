// The Explain route: observes a group, queue or topic with the user's client, and returns a
// diagnosis of whether and why it is stuck.

import { explain } from '@klamm/inspect/explain/explain'
import { maxWindowMs, minWindowMs } from '@klamm/inspect/explain/limits'
import { Hono } from 'hono'
import { z } from 'zod'
import type { ConsoleEnv } from '../context.ts'
import { integerParameter, queryOf } from '../input.ts'
import { slotsFor } from '../slots.ts'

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

const inProgress = () => slotsFor(maxExplanations, 'explanations')

export const explainRoutes = new Hono<ConsoleEnv>().get('/explain', async c => {
  const { core, call, state } = c.var.context
  const request = queryOf(c, query)
  using _slot = state(inProgress).take()
  return c.json(await explain(core, { ...request, signal: call.signal }))
})
