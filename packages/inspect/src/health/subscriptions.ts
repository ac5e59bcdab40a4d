// The warnings about a subscription that the state of its queue does not show.

import type { SubscriptionInfo } from '@klamm/client/internal'
import { type Finding, type HealthCode, messagesOf } from '@klamm/protocol/health-codes'
import type { InvalidJobs } from '@klamm/protocol/job-holds'
import { type PassedOver, subscriptionNoticeMs } from '@klamm/protocol/subscriptions'
import { counted } from '../state/core/counts.ts'

/** A broker's report has `minLag` in place of `lag`, and no partitions. */
type Facts = Pick<SubscriptionInfo, 'missed' | 'missedAt' | 'isFull'> &
  Partial<SubscriptionInfo> & { readonly minLag?: number }

/** Each text continues after the subscription's name and a colon. */
export function subscriptionProblems(facts: Facts, nowMs: number): string[] {
  return messagesOf(subscriptionFindings(facts, nowMs))
}

export function subscriptionFindings(facts: Facts, nowMs: number): Finding[] {
  const { missed, missedAt = nowMs, isFull, lag, minLag = 0, workers, partitions } = facts
  const { skipped, reset, unreadable, lacksNames, passedOver, forgotten, heldKeys } = facts
  const isRecent = (at: number): boolean => nowMs - at < subscriptionNoticeMs
  const problems: Finding[] = []
  const add = (code: HealthCode, message: string): void => void problems.push({ code, message })
  if (missed > 0 && isRecent(missedAt)) {
    add(
      'subscription_missed',
      `it has missed ${counted(missed, 'event')} that the topic deleted before they were read. Raise the topic's retention, or add workers.`,
    )
  }
  if (skipped && isRecent(skipped.at)) {
    const minutes = Math.max(1, Math.ceil((nowMs - skipped.since) / 60_000))
    const advice = ` Unless that was removed on purpose, deploy it, and replay the last ${counted(minutes, 'minute')}.`
    add(
      'subscription_no_handler',
      `it has skipped ${counted(skipped.count, 'event')} whose handler is gone.${passedOver ? '' : advice}`,
    )
  }
  if (passedOver) add('subscription_no_handler', passedOverProblem(passedOver))
  if (forgotten && isRecent(forgotten.at)) {
    add(
      'subscription_missed',
      `it had no room to remember ${counted(forgotten.count, 'passed-over event')}, which only a replay delivers.`,
    )
  }
  if (heldKeys)
    add(
      'subscription_held_keys',
      `dead letters hold up ${counted(heldKeys, 'key')}. Redrive or discard them.`,
    )
  if (reset && isRecent(reset.at))
    add(
      'subscription_missed',
      `its topic was ${reset.reason}, so it may have missed an unknown number of events.`,
    )
  if (unreadable)
    add('subscription_stopped', `it cannot read partition ${unreadable.join(', ')} of its topic.`)
  if (lacksNames) {
    add(
      'subscription_stopped',
      'it has stopped, because thousands of records in a row have no event name. Give the topic a defaultEvent, or replay from a later time.',
    )
  }
  if (isFull) {
    add(
      'subscription_full',
      'it has as many unfinished jobs as it may have, so the events of all keys wait in the topic. Look for a key whose first job fails or is slow, and for jobs that sleep.',
    )
  }
  if (workers === 0 && (lag ?? minLag) > 0) {
    const backlog = `${lag === undefined ? 'at least ' : ''}${counted(lag ?? minLag, 'event')}`
    add(
      'subscription_no_workers',
      `no worker is connected, and it has a backlog of ${backlog}. Start its service, or delete the subscription.`,
    )
  }
  if (partitions?.length === 0) add('subscription_stopped', 'its topic does not exist.')
  return problems
}

function passedOverProblem({ count, due, names }: PassedOver): string {
  const listed = names.slice(0, 10).map(each => `${JSON.stringify(each.name)}: ${each.count}`)
  const advice =
    due === count
      ? 'They are being delivered.'
      : 'Deploy a handler, or list their names in the option skip. klamm subscription passed-over delivers or drops them.'
  const which = listed.length > 0 ? ` (${listed.join(', ')})` : ''
  return `it has passed over ${counted(count, 'event')} without a handler${which}. ${advice}`
}

/** For any queue. Each text continues after its name and a colon. */
export function invalidJobProblems(invalid: InvalidJobs | undefined): string[] {
  const texts = {
    waiting: 'waiting for a worker that accepts the data. Deploy one before schemaWait ends.',
    dead: 'now among the dead letters. Deploy a schema that accepts the data and redrive, or discard.',
  }
  return (['waiting', 'dead'] as const).flatMap(state =>
    invalid?.[state]
      ? `a schema has rejected ${counted(invalid[state], 'job')}, ${texts[state]}`
      : [],
  )
}
