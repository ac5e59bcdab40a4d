// Builds the copy of a dead job for the dead letter topic, in the form of a share group's.

import {
  copyGroupHeader,
  jobHeaders,
  type NewRecord,
  storeCopyHeader,
  textHeader,
} from '@klamm/protocol'
import type { Partition } from '../../partition/partition.ts'
import { type DeadLetterContent, deadLetter } from '../../retry/dead-letter.ts'
import { groupOf, readJob } from '../state/job.ts'
import type { DeadLetter } from '../state/outbox.ts'
import { payloadOf } from '../state/payloads.ts'
import type { Store } from '../state/store.ts'
import { recordOf } from './job-records.ts'

/** The offset in the copy's headers is the job's number. */
export function deadLetterCopy(
  store: Store,
  partition: Partition,
  message: string,
  form: DeadLetterContent,
): NewRecord {
  const { number, id, name, attemptsMade, failure, error, stack } = JSON.parse(
    message,
  ) as DeadLetter
  const job = readJob(store, number)
  // The readers of this topic may have no right to read that of a subscription.
  const isEvent = job?.extras?.event !== undefined
  const payload = job === undefined || isEvent ? { data: null } : payloadOf(store, job)
  const content = recordOf({ id, name, payload }, store.nowMs)
  const priority = job?.rules?.priority ?? 0
  if (store.rules.preventsStarvation && priority !== 0) {
    content.headers.push(textHeader(jobHeaders.priority, priority < 0 ? 'high' : 'low'))
  }
  if (job === undefined) content.headers.push(textHeader(jobHeaders.omitted, 'the job was removed'))
  if (isEvent) content.headers.push(textHeader(jobHeaders.omitted, 'the dead job has the event'))
  const failed = {
    groupId: partition.config.queueGroup ?? '',
    topic: partition.topicName,
    topicId: partition.topicId,
    partition: partition.partitionIndex,
    offset: number,
    lastDelivery: { deliveryCount: attemptsMade, failure, error, stack },
    content,
  }
  const copy = deadLetter(failed, form, store.nowMs)
  copy.headers.push(textHeader(storeCopyHeader, 'true'))
  // An erasure finds a handler's error by the key.
  const group = job && (isEvent && job.start === 0 ? '' : groupOf(job))
  if (group !== undefined) copy.headers.push(textHeader(copyGroupHeader, group))
  return copy
}
