// The HTTP route for the charts of a queue. The brokers keep the figures, and the console none.

import { QueueInspector } from '@klamm/client/internal'
import { withShortTimeout } from '@klamm/inspect/state/short-timeout'
import { readStatistics } from '@klamm/inspect/state/stores'
import { Hono } from 'hono'
import { z } from 'zod'
import type { StatisticsResponse } from '../../api/queue-statistics.ts'
import type { ConsoleEnv } from '../context.ts'
import { queryOf } from '../input.ts'
import { queueNameIn } from '../open-queue.ts'

const query = z.object({ span: z.enum(['hour', 'day', 'week']).default('hour') })

export const queueStatisticsRoutes: Hono<ConsoleEnv> = new Hono<ConsoleEnv>().get(
  '/queues/:name/statistics',
  async c => {
    const { span } = queryOf(c, query)
    const queue = await QueueInspector.open(withShortTimeout(c.var.context.core), queueNameIn(c))
    const statistics = queue.onKafka ? null : await readStatistics(queue.core, queue.topic, span)
    return c.json({ statistics } satisfies StatisticsResponse)
  },
)
