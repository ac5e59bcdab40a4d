// The verdicts that a queue is stuck or that its jobs hang, on the overview, the list and its page.

import type { ComponentChildren } from 'preact'
import type { QueueSummary, StuckQueue } from '../../../src/api/queues.ts'
import { Badge } from '../../components/layout.tsx'
import { Notice } from '../../components/states.tsx'
import { Plain } from '../../components/text.tsx'
import { href } from '../../lib/route.ts'

/** These may be intended, or part of a deploy. */
const mild: readonly StuckQueue['reason'][] = [
  'paused',
  'no_workers',
  'version',
  'no_handler',
  'group_paused',
]

function toneOf({ reason }: StuckQueue): 'warn' | 'bad' {
  return mild.includes(reason) ? 'warn' : 'bad'
}

export function StuckBadge({ stuck }: { stuck: StuckQueue | undefined }) {
  return stuck === undefined ? null : <Badge tone={toneOf(stuck)}>stuck: {stuck.label}</Badge>
}

export function StuckNotice({
  stuck,
  children,
}: {
  stuck: StuckQueue
  children?: ComponentChildren
}) {
  return (
    <Notice tone={toneOf(stuck)}>
      <strong>Stuck: {stuck.label}.</strong> <Plain text={stuck.text} maxLength={2_000} />{' '}
      {stuck.remedy}
      {children}
    </Notice>
  )
}

/** The page of a held job can promote it. */
export function HeldJobLinks({ queue, stuck }: { queue: string; stuck: StuckQueue }) {
  if (stuck.heldAfterCrash === undefined) return null
  return (
    <span class="row">
      {stuck.heldAfterCrash.map(({ id }) => (
        <a key={id} href={href(['queues', queue, 'jobs', id])}>
          Show "<Plain text={id} maxLength={60} />"
        </a>
      ))}
    </span>
  )
}

export function UnhandledNotice({ queue, stuck }: { queue: string; stuck: StuckQueue }) {
  return (
    <StuckNotice stuck={stuck}>
      <span class="row">
        {stuck.names
          ?.filter(({ name }) => name !== '')
          .map(({ name }) => (
            <a key={name} href={href(['queues', queue], { tab: 'waiting', name })}>
              Show "<Plain text={name} maxLength={60} />"
            </a>
          ))}
        <a href={href(['queues', queue], { tab: 'schedulers' })}>Show the schedulers</a>
      </span>
    </StuckNotice>
  )
}

export function OverdueBadge({ overdue }: Pick<QueueSummary, 'overdue'>) {
  return overdue === undefined ? null : <Badge tone="warn">{overdue.label}</Badge>
}

export function OverdueNotice({ queue: { name, overdue } }: { queue: QueueSummary }) {
  if (overdue === undefined) return null
  return (
    <Notice tone="warn">
      <strong>Jobs may be hanging.</strong> {overdue.text} {overdue.remedy}{' '}
      <a href={href(['queues', name], { tab: 'active', order: 'oldest' })}>Show the oldest</a>
    </Notice>
  )
}
