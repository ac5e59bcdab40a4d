// The health warnings about one queue: work that a deploy has left behind, and missed events.

import { type ClientCore, describeSubscription, QueueInspector } from '@klamm/client/internal'
import { stuckInReplay, stuckWithoutHandler } from '@klamm/protocol/job-holds'
import { parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
import { crashHoldWarnings, describeStuck } from '../state/core/stuck-text.ts'
import { orError } from '../state/or-error.ts'
import { replacedWarnings } from './declarations.ts'
import { invalidJobProblems, subscriptionProblems } from './subscriptions.ts'

/** Appends to `warnings`, so that a caller which stops waiting has those found until then. */
export async function readQueueWarnings(
  core: ClientCore,
  name: string,
  warnings: string[],
): Promise<void> {
  const queue = await QueueInspector.open(core, name)
  if (!queue.isStore) return
  const { stuck, unhandled, held, replaced, heldAfterCrash, invalid } = await queue.summary()
  warnings.push(...replacedWarnings(name, replaced))
  warnings.push(...crashHoldWarnings(name, { stuck, heldAfterCrash }))
  for (const text of invalidJobProblems(invalid)) warnings.push(`queue ${name}: ${text}`)
  if (stuck?.reason === 'version') warnings.push(`queue ${name}: ${describeStuck(stuck).text}`)
  for (const each of [stuckWithoutHandler([{ unhandled }]), stuckInReplay([{ held }])]) {
    if (each === undefined) continue
    const { text, remedy } = describeStuck(each)
    warnings.push(`queue ${name}: ${text} ${remedy}`)
  }
  const named = parseSubscriptionQueue(name)
  if (named === undefined) return
  const subscription = await orError(describeSubscription(core, named.topic, named.name))
  if (subscription instanceof Error) {
    // An ordinary queue may have such a name.
    if (!['UNKNOWN_TOPIC_OR_PARTITION', 'TOPIC_AUTHORIZATION_FAILED'].includes(subscription.code))
      warnings.push(`subscription ${name} could not be checked: ${subscription.message}`)
    return
  }
  for (const text of subscriptionProblems(subscription, core.env.clock.wallMs()))
    warnings.push(`subscription ${name}: ${text}`)
}
