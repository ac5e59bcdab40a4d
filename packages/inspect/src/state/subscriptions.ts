// Reads subscriptions so that one that is unavailable does not hide the others.

import { KafkaError } from '@klamm/client'
import { type ClientCore, describeSubscription, listQueues } from '@klamm/client/internal'
import { parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
import { concurrently } from './concurrently.ts'
import { orError } from './or-error.ts'
import { withShortTimeout } from './short-timeout.ts'
import type { SubscriptionState } from './types.ts'

const parallelReads = 16

/** Of one topic or of all, sorted by their queues' names. */
export async function readSubscriptions(
  core: ClientCore,
  topic?: string,
): Promise<SubscriptionState[]> {
  const queues = (await listQueues(core)).filter(
    queue => topic === undefined || parseSubscriptionQueue(queue)?.topic === topic,
  )
  const states = await concurrently(queues, parallelReads, queue => readSubscription(core, queue))
  return states.filter(state => state !== undefined)
}

/** Undefined for an ordinary queue. */
export async function readSubscription(
  core: ClientCore,
  queue: string,
): Promise<SubscriptionState | undefined> {
  const named = parseSubscriptionQueue(queue)
  if (named === undefined) return undefined
  const info = await orError(describeSubscription(withShortTimeout(core), named.topic, named.name))
  if (!KafkaError.is(info)) return info
  if (info.code === 'UNKNOWN_TOPIC_OR_PARTITION') return undefined
  return { ...named, queue, error: info.message }
}

/** The subscription whose lag a consumer group shows. */
export async function subscriptionOfGroup(
  core: ClientCore,
  groupId: string,
): Promise<SubscriptionState | undefined> {
  if (parseSubscriptionQueue(groupId) === undefined) return undefined
  return (await listQueues(core)).includes(groupId) ? readSubscription(core, groupId) : undefined
}
