// Finds the groups that only show the lag of a subscription. They never have members, so the
// verdict on them is that on the subscription's queue.

import { parseSubscriptionQueue } from '@klamm/protocol/subscriptions'
import type { UserContext } from '../context.ts'
import { allQueues } from '../queue-sweep.ts'

export async function subscriptionGroups(
  user: UserContext,
  groups: readonly { readonly groupId: string; readonly state: string }[],
): Promise<Set<string>> {
  const named = groups.filter(
    each => each.state === 'Empty' && parseSubscriptionQueue(each.groupId),
  )
  const queues = new Set(named.length > 0 ? await allQueues(user) : [])
  return new Set(named.map(each => each.groupId).filter(id => queues.has(id)))
}
