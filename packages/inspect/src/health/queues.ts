// Reads the health warnings about one queue, and about its subscription, through the client.

import {
  type ClientCore,
  describeSubscription,
  needsMigration,
  QueueInspector,
} from '@klamm/client/internal'
import { messagesOf } from '@klamm/protocol/health-codes'
import { parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
import { orError } from '../state/or-error.ts'
import { queueWarnings, unfinishedMigration } from './queue-warnings.ts'
import { subscriptionProblems } from './subscriptions.ts'

/** Appends to `warnings`, so that a caller which stops waiting has those found until then. */
export async function readQueueWarnings(
  core: ClientCore,
  name: string,
  warnings: string[],
): Promise<void> {
  const queue = await QueueInspector.open(core, name).catch((error: unknown) => {
    if (!needsMigration(error)) throw error
    warnings.push(error.message)
  })
  if (queue === undefined || queue.onKafka !== undefined) return
  if (await queue.isMigrating()) warnings.push(`queue ${name}: ${unfinishedMigration(name)}`)
  const summary = await queue.summary()
  const nowMs = core.env.clock.wallMs()
  const oldestWaitingMs = nowMs - (summary.oldestWaitingAt ?? nowMs)
  warnings.push(...messagesOf(queueWarnings(name, { ...summary, oldestWaitingMs })))
  const named = parseSubscriptionQueue(name)
  if (named === undefined) return
  const subscription = await orError(describeSubscription(core, named.topic, named.name))
  if (subscription instanceof Error) {
    // An ordinary queue may have such a name.
    if (!['UNKNOWN_TOPIC_OR_PARTITION', 'TOPIC_AUTHORIZATION_FAILED'].includes(subscription.code))
      warnings.push(`subscription ${name} could not be checked: ${subscription.message}`)
    return
  }
  for (const text of subscriptionProblems(subscription, nowMs))
    warnings.push(`subscription ${name}: ${text}`)
}
