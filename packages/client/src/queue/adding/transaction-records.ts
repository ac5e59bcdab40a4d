// Sends jobs as the records of a Kafka transaction. A job that is not due goes to `Q.later`, so
// that consumers of the queue's topic do not see it yet.

import { jobHeaders } from '@klamm/protocol'
import type { NewJob } from '@klamm/protocol/jobs'
import { isSerialized, type ProducerMessage } from '../../producer/messages.ts'
import { bytesOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import type { AddOptions } from '../types/types.ts'

type Header = [string, Uint8Array | string | null | undefined]

export function isDue({ runAt, debounce }: NewJob): boolean {
  return (runAt ?? debounce) === undefined
}

/** `Q.later` keeps only the last record of a key, so `newKey` must never repeat itself. */
export async function sendRecords(
  { context: { topics }, leaders }: Store,
  transaction: NonNullable<AddOptions['transaction']>,
  jobs: readonly NewJob[],
  newKey: () => string,
): Promise<void> {
  const messageOf = (job: NewJob): ProducerMessage => {
    const { id, name, rules, dedup } = job
    const headers: Header[] = [
      ...(job.headers ?? []).map(([key, value]): Header => [key, bytesOf(value)]),
      [jobHeaders.id, id],
      [jobHeaders.name, name],
      [jobHeaders.rules, rules && JSON.stringify(rules)],
      optionsHeader(job),
    ]
    const value = bytesOf(job.data)
    if (!isDue(job)) {
      headers.push([jobHeaders.key, bytesOf(job.key) ?? undefined])
      return {
        // With the id as its key, a tombstone can cancel the job.
        key: dedup || job.debounce ? newKey() : id,
        value,
        headers,
        partition: 0,
      }
    }
    if ((dedup ?? rules?.group) !== undefined) {
      headers.push([jobHeaders.partitions, `${leaders.count}`])
    }
    return {
      key: bytesOf(job.key),
      value,
      headers,
      partition: leaders.partitionOf(rules?.group ?? id),
    }
  }
  const records = [
    { topic: topics.normal, messages: jobs.filter(isDue).map(messageOf) },
    { topic: topics.later, messages: jobs.filter(job => !isDue(job)).map(messageOf) },
  ] as { topic: string; messages: ProducerMessage<never, never>[] }[]
  const sends = records
    .filter(({ messages }) => messages.length > 0)
    .map(record => transaction.send({ ...record, ...{ [isSerialized]: true } }))
  await Promise.allSettled(sends)
  await Promise.all(sends)
}

function optionsHeader({ runAt, dedup, debounce }: NewJob): Header {
  const options = debounce
    ? { debounce: { wait: debounce.waitMs, maxWait: debounce.maxWaitMs } }
    : { runAt, dedupFor: dedup }
  return [jobHeaders.options, (runAt ?? dedup) === undefined ? undefined : JSON.stringify(options)]
}
