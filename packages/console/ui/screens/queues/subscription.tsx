// The parts of a queue's pages that lead to the topic which feeds it.

import type { EventPosition } from '../../../src/api/jobs.ts'
import type { QueueDetail } from '../../../src/api/queues.ts'
import type { SubscriptionState } from '../../../src/api/subscriptions.ts'
import { Notice } from '../../components/states.tsx'
import { Plain, TextLink } from '../../components/text.tsx'
import { queueUrl } from '../../lib/api.ts'
import { count } from '../../lib/format.ts'
import { href } from '../../lib/route.ts'
import { useApi } from '../../lib/use-api.ts'

export function SubscriptionNotices({
  topic,
  lag,
  unread,
  missed = 0,
  isFull,
  workers,
  error,
}: SubscriptionState) {
  if (error !== undefined) {
    return (
      <Notice tone="warn">
        If this queue is a subscription, its lag is unknown: <Plain text={error} />
      </Notice>
    )
  }
  const isStopped = workers === 0 && lag !== 0
  return (
    <>
      <Notice tone={isFull || isStopped ? 'warn' : 'info'}>
        A subscription to the topic{' '}
        <TextLink href={href(['topics', topic], { tab: 'subscriptions' })} text={topic} />. Lag:{' '}
        {count(lag)}, with {count(unread)} still in the topic.
        {isStopped && " Start its service before the topic's retention ends."}
        {isFull && ' It is full, and reads no further event until some of its jobs finish.'}
      </Notice>
      {missed > 0 && (
        <Notice tone="bad">
          <strong>Missed events: {count(missed)}.</strong> They were deleted from the topic before
          this subscription read them.
        </Notice>
      )}
    </>
  )
}

/** For the dialogs that retry jobs. */
export function OrderNotice({ queue }: { queue: string }) {
  const { data } = useApi<QueueDetail>(queue.includes(':') ? queueUrl(queue, '') : undefined, 0)
  if (!data?.subscription) return null
  return (
    <Notice tone="warn">
      A retried event runs after the later events of its key, and may overwrite their effects,
      unless it is a dead letter that holds up its key.
    </Notice>
  )
}

export function EventLink({ topic, partition, offset }: EventPosition) {
  return (
    <a
      href={href(['topics', topic], { partition, from: 'offset', offset })}
      title="Show the record in its topic"
    >
      {offset} in partition {partition}
    </a>
  )
}
