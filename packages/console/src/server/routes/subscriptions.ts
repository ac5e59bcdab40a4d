// The HTTP routes that list a topic's subscriptions, replay one, and settle its passed-over events.

import {
  describeSubscription,
  replaySubscription,
  settlePassedOver,
  subscriptionPositionAt,
} from '@klamm/client/internal'
import { ApiError } from '@klamm/cluster/http/json-api'
import { readSubscriptions } from '@klamm/inspect/state/subscriptions'
import { parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
import { type Context, Hono } from 'hono'
import { z } from 'zod'
import type { ReplayPreview, SubscriptionsPage } from '../../api/subscriptions.ts'
import type { ConsoleEnv } from '../context.ts'
import { bodyOf } from '../input.ts'
import { label, queueNameIn, queueQueryOf, withoutQuery } from '../open-queue.ts'
import { pageOf } from '../paging.ts'
import { checkTopicName } from '../topics.ts'

const passedOverBody = z.strictObject({
  action: z.enum(['deliver', 'drop']),
  events: z.array(label).min(1).optional(),
})

export const subscriptionRoutes: Hono<ConsoleEnv> = new Hono<ConsoleEnv>()
  .get('/topics/:topic/subscriptions', async c => {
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
  })
  .get('/queues/:name/replay', async c => {
    const [core, topic, name] = subscriptionIn(c)
    const { from } = queueQueryOf(c, replayFields(c))
    const { partitions } = await describeSubscription(core, topic, name)
    const { offsets } = await subscriptionPositionAt(core, topic, from)
    const moves = partitions.map(({ partition, offset }) => (offsets[partition] ?? offset) - offset)
    const total = (sign: number): number => moves.reduce((sum, n) => sum + Math.max(0, sign * n), 0)
    return c.json({ repeated: total(-1), skipped: total(1) } satisfies ReplayPreview)
  })
  .post('/queues/:name/replay', withoutQuery, async c => {
    const { from } = await bodyOf(c, z.strictObject(replayFields(c)))
    await replaySubscription(...subscriptionIn(c), from)
    return c.json({})
  })
  .post('/queues/:name/passed-over', withoutQuery, async c => {
    const body = await bodyOf(c, passedOverBody)
    return c.json({ count: await settlePassedOver(...subscriptionIn(c), body) })
  })

function subscriptionIn(c: Context<ConsoleEnv>) {
  const named = parseSubscriptionQueue(queueNameIn(c))
  if (named !== undefined) return [c.var.context.core, named.topic, named.name] as const
  throw new ApiError('NOT_FOUND', `the queue ${queueNameIn(c)} is not a subscription`)
}

/** A future time would also skip the events that arrive after the preview. */
function replayFields(c: Context<ConsoleEnv>) {
  const isValid = (text: string): boolean =>
    text === 'start' || (/^\d+$/.test(text) && Number(text) <= c.var.context.clock.wallMs())
  const from = z.string().refine(isValid, { error: 'must be a time in the past, or start' })
  return { from: from.transform(text => (text === 'start' ? text : Number(text))) }
}
