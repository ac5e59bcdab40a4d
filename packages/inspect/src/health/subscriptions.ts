// The warnings about a subscription that the state of its queue does not show.

import type { SubscriptionInfo } from '@klamm/client/internal'
import { subscriptionNoticeMs } from '@klamm/protocol/subscriptions'
import { counted } from '../state/core/counts.ts'

/** A broker's report has only the required fields. */
type Facts = Pick<SubscriptionInfo, 'missed' | 'missedAt' | 'isFull'> & Partial<SubscriptionInfo>

/** Each text continues after the subscription's name and a colon. */
export function subscriptionProblems(facts: Facts, nowMs: number): string[] {
  const { missed, missedAt = nowMs, isFull, lag, unread, workers, partitions } = facts
  const { skipped, reset, unreadable, lacksNames } = facts
  const isRecent = (at: number): boolean => nowMs - at < subscriptionNoticeMs
  const problems: string[] = []
  if (missed > 0 && isRecent(missedAt)) {
    problems.push(
      `it has missed ${counted(missed, 'event')} that the topic deleted before they were read. Raise the topic's retention, or add workers.`,
    )
  }
  if (skipped && isRecent(skipped.at)) {
    const minutes = Math.max(1, Math.ceil((nowMs - skipped.since) / 60_000))
    problems.push(
      `it has skipped ${counted(skipped.count, 'event')} whose handler is gone. Unless that was removed on purpose, deploy it, and replay the last ${counted(minutes, 'minute')}.`,
    )
  }
  if (reset && isRecent(reset.at))
    problems.push(
      `its topic was ${reset.reason}, so it may have missed an unknown number of events.`,
    )
  if (unreadable) problems.push(`it cannot read partition ${unreadable.join(', ')} of its topic.`)
  if (lacksNames) {
    problems.push(
      'it has stopped, because thousands of records in a row have no event name. Give the topic a defaultEvent, or replay from a later time.',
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
