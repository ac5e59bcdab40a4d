// Follows an event to its jobs in a subscription, and a job to those that it has added. Both are
// look-ups by id, so their cost does not depend on the size of a queue.

import { Buffer } from 'node:buffer'
import { type JobDetails, KafkaError } from '@klamm/client'
import { type ClientCore, QueueInspector, queueNameOf } from '@klamm/client/internal'
import { concurrently } from '@klamm/inspect/state/concurrently'
import { orError } from '@klamm/inspect/state/or-error'
import { describeJobs, findStoredJob } from '@klamm/inspect/state/stores'
import { headerText, type StoredRecord } from '@klamm/protocol'
import type { DescribedJob } from '@klamm/protocol/jobs'
import * as events from '@klamm/protocol/subscriptions'
import type { JobDetail, LinkedJob } from '../api/jobs.ts'
import type { Found } from './across-queues.ts'
import { clipped } from './open-queue.ts'

/** Each replay gives an event's job a new id. This many of the newest ids are tried. */
const maxGenerations = 100
/** Each look-up asks all partitions of a queue, and a job's page repeats it every few seconds. */
const lookUps = { most: 50, parallel: 8 }

export async function jobsOfEvent(
  { core, topic, onKafka }: QueueInspector,
  position: events.EventPosition,
  record: StoredRecord,
): Promise<Found<Omit<LinkedJob, 'queue'>>> {
  const at = { topic, partition: 0 }
  const own = !onKafka && (await describeJobs(core, at, { op: 'summary' })).subscription
  if (!own) return { items: [] }
  const { generation, offsets } = own
  const length = Math.min(generation + 1, maxGenerations)
  const ids = Array.from({ length }, (_, i) => events.eventJobId(position, generation - i))
  const found = await describeJobs(core, at, { op: 'find', ids, parts: ['data'] })
  const items = found.flatMap(job => (job && isJobOf(job, position, record) ? linkOf(job) : []))
  if (!found[0] && position.offset >= (offsets[position.partition] ?? 0))
    items.unshift({ id: '', note: 'The subscription has yet to read this event.' })
  if (found.length <= generation)
    return { items, problem: `only the newest ${found.length} replays were searched` }
  return { items: items.length > 0 ? items : [{ id: '', note: whyNoJob(own, record) }] }
}

/** Another record has had the same offset if the topic was truncated or created again. */
function isJobOf(job: DescribedJob, position: events.EventPosition, record: StoredRecord): boolean {
  const stored = job.payload?.headers?.findLast(([key]) => key === events.eventIdHeader)?.[1]
  // Stored jobs may lack the header.
  if (!stored) return true
  const given = headerText(record.headers, events.eventIdHeader)?.split(';topic=')[0]
  const token = headerText(record.headers, events.onceHeader)?.split(' ')[0]
  const ids = [given, token, events.foreignEventId(position, record.timestamp)]
  return ids.includes(Buffer.from(stored, 'base64').toString())
}

function whyNoJob(own: events.SubscriptionSummary, { headers }: StoredRecord): string {
  const name = headerText(headers, events.eventHeader)
  if (own.notices.passedOver?.names.some(each => each.name === name))
    return 'The subscription has passed over events with this name.'
  if (name && own.events?.includes(name) === false)
    return 'The subscription has no handler for this event.'
  return 'The job has left the history, or the subscription skipped the event or began after it.'
}

function linkOf({ id, name, state, error }: DescribedJob): Omit<LinkedJob, 'queue'> {
  return { id, name, state, note: error && clipped(error) }
}

export async function jobsAddedBy(
  core: ClientCore,
  topic: string,
  job: Pick<JobDetails, 'id' | 'state' | 'steps'>,
  hasTime: () => boolean,
): Promise<JobDetail['added']> {
  // Jobs are enqueued in the commit that completes their parent.
  const isDone = job.state === 'completed'
  const own = isDone ? await orError(findStoredJob(core, topic, job.id, ['enqueued'])) : undefined
  const enqueued = (!KafkaError.is(own) && own?.job.enqueued) || []
  const links = [
    ...job.steps.flatMap(({ child }) => child ?? []),
    ...enqueued.map(each => ({ queue: queueNameOf(each.topic), id: each.id })),
  ]
  let left = lookUps.most
  const items = await concurrently(links, lookUps.parallel, async link => {
    if (left-- <= 0 || !hasTime()) return { ...link, note: 'Not looked up; open the job.' }
    const opening = QueueInspector.open(core, link.queue)
    const found = await orError(opening.then(its => findStoredJob(core, its.topic, link.id, [])))
    if (KafkaError.is(found)) return { ...link, note: found.message }
    const note = 'It has not reached its queue yet, or has left the history.'
    return { ...link, ...(found ? linkOf(found.job) : { note }) }
  })
  return KafkaError.is(own) ? { items, problem: own.message } : { items }
}
