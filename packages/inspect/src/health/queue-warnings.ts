// The health warnings about a queue or one of its partitions, for brokers, the CLI and the console.

import type { Replaced } from '@klamm/protocol/declarations'
import {
  type StuckReason,
  stuckAfterMs,
  stuckInReplay,
  stuckWithoutHandler,
} from '@klamm/protocol/job-holds'
import type { StoreSummary } from '@klamm/protocol/jobs'
import { describeStuck } from '../state/core/stuck-text.ts'
import { invalidJobProblems } from './subscriptions.ts'

interface Facts
  extends Pick<
    StoreSummary,
    'stuck' | 'unhandled' | 'held' | 'heldAfterCrash' | 'invalid' | 'replaced'
  > {
  readonly oldestWaitingMs: number
}

/** The reasons that a deploy can cause, beside `unhandled` and `held`. */
const reported: readonly StuckReason[] = [
  'no_workers',
  'state',
  'quorum',
  'version',
  'group_failing',
]

export function queueWarnings(queue: string, facts: Facts): string[] {
  return queueProblems(facts).map(text => `queue ${queue}: ${text}`)
}

export function queueProblems(facts: Facts): string[] {
  const { stuck, oldestWaitingMs } = facts
  // A restart leaves a queue without workers for a moment.
  const isBrief = stuck?.reason === 'no_workers' && oldestWaitingMs < stuckAfterMs
  const first = stuck && reported.includes(stuck.reason) && !isBrief ? stuck : undefined
  const waits = [first, stuckWithoutHandler([facts]), stuckInReplay([facts])].flatMap(each => {
    if (each === undefined) return []
    const { text, remedy } = describeStuck(each, facts.heldAfterCrash)
    return each.reason === 'version' ? text : `${text} ${remedy}`
  })
  return [...waits, ...invalidJobProblems(facts.invalid), ...replacedProblems(facts.replaced)]
}

function replacedProblems(replaced: Replaced | undefined): string[] {
  if (replaced === undefined) return []
  const names = [
    ...replaced.schedulers.map(id => `the scheduler ${JSON.stringify(id)}`),
    ...replaced.settings.map(name => `the setting ${JSON.stringify(name)}`),
  ]
  return [
    `a process without a worker has changed or removed what a worker declared: ${names.join(', ')}. Unless that was intended, restart a worker. With defaults: '0.7', only workers make such changes.`,
  ]
}
