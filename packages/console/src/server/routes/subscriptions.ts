// The HTTP route for the subscriptions of a topic.

import { readSubscriptions } from '@klamm/inspect/state/subscriptions'
import { Hono } from 'hono'
import type { SubscriptionsPage } from '../../api/subscriptions.ts'
import type { ConsoleEnv } from '../context.ts'
import { pageOf } from '../paging.ts'
import { checkTopicName } from '../topics.ts'

export const subscriptionRoutes: Hono<ConsoleEnv> = new Hono<ConsoleEnv>().get(
  '/topics/:topic/subscriptions',
  async c => {
    const { core, cached } = c.var.context
    const topic = c.req.param('topic')
    checkTopicName(topic)
    const found = await cached(`subscriptions ${topic}`, 2_000, () =>
      readSubscriptions(core, topic),
    )
    const page = pageOf(c, found, {
      search: each => each.name,
      sort: {
        name: each => each.name,
        lag: each => each.lag ?? null,
        dead: each => each.deadLetters ?? null,
        workers: each => each.workers ?? null,
      },
    })
    const isKnown = found.every(({ error }) => error === undefined)
    const all = {
      count: found.length,
      maxLag: isKnown ? found.reduce((most, { lag = 0 }) => Math.max(most, lag), 0) : null,
      deadLetters: isKnown
        ? found.reduce((sum, { deadLetters = 0 }) => sum + deadLetters, 0)
        : null,
    }
    return c.json({ ...page, all } satisfies SubscriptionsPage)
  },
)
