// The warnings about a subscription that the state of its queue does not show.

import type { SubscriptionInfo } from '@klamm/client/internal'
import { counted } from '../state/core/counts.ts'

/** Missed events cannot be brought back, so only time or a replay ends their warning. */
const missedShownMs = 7 * 86_400_000

/** A broker's report has only the required fields. */
type Facts = Pick<SubscriptionInfo, 'missed' | 'missedAt' | 'isFull'> & Partial<SubscriptionInfo>

/** Each text continues after the subscription's name and a colon. */
export function subscriptionProblems(facts: Facts, nowMs: number): string[] {
  const { missed, missedAt = nowMs, isFull, lag, unread, workers, partitions } = facts
  const problems: string[] = []
  if (missed > 0 && nowMs - missedAt < missedShownMs) {
    problems.push(
      `it has missed ${counted(missed, 'event')} that the topic deleted before they were read. Raise the topic's retention, or add workers.`,
    )
  }
  if (isFull) {
    problems.push(
      'it has as many unfinished jobs as it may have, so the events of all keys wait in the topic. Look for a key whose first job fails or is slow, and for jobs that sleep.',
    )
  }
  if (workers === 0 && unread && lag === unread)
    problems.push(`no worker is connected, and it has ${counted(unread, 'unread event')}.`)
  if (partitions?.length === 0) problems.push('its topic does not exist.')
  return problems
}
