// All routes that need a session.

import type { Logger } from '@klamm/base/env'
import { Hono } from 'hono'
import type { ChartEvent } from '../../api/overview.ts'
import type { ConsoleEnv } from '../context.ts'
import type { Settings } from '../options.ts'
import { brokerRoutes } from './brokers.ts'
import { bulkJobRoutes } from './bulk-jobs.ts'
import { deleteRecordsRoutes } from './delete-records.ts'
import { explainRoutes } from './explain.ts'
import { faultRoutes } from './faults.ts'
import { groupRoutes } from './groups.ts'
import { jobRoutes } from './jobs.ts'
import { messageRoutes } from './messages.ts'
import { operationRoutes } from './operations.ts'
import { overviewRoutes } from './overview.ts'
import { queueStatisticsRoutes } from './queue-statistics.ts'
import { queueRoutes } from './queues.ts'
import { quotaRoutes } from './quotas.ts'
import { schedulerRoutes } from './schedulers.ts'
import { schemaRoutes } from './schemas.ts'
import { securityRoutes } from './security.ts'
import { startReassignmentRoutes } from './start-reassignment.ts'
import { subscriptionRoutes } from './subscriptions.ts'
import { topicRoutes } from './topics.ts'

export function apiRoutes(settings: Settings, log: Logger): Hono<ConsoleEnv> {
  const faultEvents: ChartEvent[] = []
  const all: readonly Hono<ConsoleEnv>[] = [
    overviewRoutes(settings, faultEvents, log),
    brokerRoutes,
    topicRoutes,
    subscriptionRoutes,
    deleteRecordsRoutes,
    messageRoutes(log),
    schemaRoutes,
    groupRoutes,
    queueRoutes,
    queueStatisticsRoutes,
    jobRoutes,
    schedulerRoutes,
    bulkJobRoutes(log),
    operationRoutes,
    startReassignmentRoutes,
    quotaRoutes,
    explainRoutes,
    securityRoutes,
    faultRoutes(settings, faultEvents, log),
  ]
  const api = new Hono<ConsoleEnv>()
  for (const routes of all) api.route('/', routes)
  return api
}
