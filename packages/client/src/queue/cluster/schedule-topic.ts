// Asks the leader of a queue's `Q.later` what waits there. Its cron records are schedulers too: any
// Kafka producer can write one, and a migrated queue keeps its earlier schedulers there.

import {
  DescribeSchedule,
  type DescribeScheduleResponse,
  headerText,
  type ItemOf,
  jobHeaders,
  scheduleLists,
} from '@klamm/protocol'
import type { Producer } from '../../producer/producer.ts'
import { schedulerPrefix, textOf } from '../payloads/records.ts'
import type { JobScheduler } from '../types/types.ts'
import { partitionError, requestLeader } from './log-reader.ts'
import type { QueueContext } from './stored-queue.ts'

type Schedule = ItemOf<DescribeScheduleResponse['partitions']>
type Entry = ItemOf<Schedule['entries']>

const firstPage = { dueMs: -1, offset: -1 }

export async function listCronRecords(
  context: QueueContext,
  limit: number,
): Promise<JobScheduler[]> {
  return (await entriesOf(context, limit)).map(({ id, dueMs, headers }) => {
    const key = textOf(id)
    return {
      id: key.startsWith(schedulerPrefix) ? key.slice(schedulerPrefix.length) : key,
      name: headerText(headers, jobHeaders.name) ?? '',
      pattern: headerText(headers, jobHeaders.cron) ?? '',
      tz: headerText(headers, jobHeaders.timeZone),
      missed: (headerText(headers, jobHeaders.missed) ?? 'once') as JobScheduler['missed'],
      next: dueMs,
    }
  })
}

export class CronRecords {
  readonly #context: QueueContext
  readonly #producer: () => Producer

  constructor(context: QueueContext, producer: () => Producer) {
    this.#context = context
    this.#producer = producer
  }

  /** Resolves with false if there is no such scheduler. */
  remove(id: string): Promise<boolean> {
    return this.#delete(`${schedulerPrefix}${id}`)
  }

  /** Removes those whose jobs have one of these keys. */
  async removeWithKeys(keys: readonly string[]): Promise<void> {
    const wanted = new Set<string | undefined>(keys)
    const hasKey = ({ headers }: Entry) => wanted.has(headerText(headers, jobHeaders.key))
    for (const { id } of await entriesOf(this.#context, 2 ** 31 - 1, hasKey)) {
      await this.#delete(textOf(id))
    }
  }

  async #delete(key: string): Promise<boolean> {
    const tombstone = { topic: this.#context.topics.later, partition: 0, key, value: null }
    return (await this.#producer().enqueue(tombstone)).isDropped !== true
  }
}

async function entriesOf(
  context: QueueContext,
  limit: number,
  isWanted: (entry: Entry) => boolean = () => true,
): Promise<Entry[]> {
  const entries: Entry[] = []
  let from = firstPage
  do {
    const page = await describeSchedule(context, 'cron', from, Math.max(100, limit))
    entries.push(...page.entries.filter(isWanted))
    from = page.next
  } while (from.offset >= 0 && entries.length < limit)
  return entries.slice(0, limit)
}

export function describeSchedule(
  { core, topics }: QueueContext,
  list: keyof typeof scheduleLists,
  from: Schedule['next'] = firstPage,
  maxEntries = 0,
): Promise<Schedule> {
  const at = { topic: topics.later, partition: 0 }
  const partitions = [{ partitionIndex: 0, maxEntries, from, ids: [] }]
  const body = { topic: at.topic, list: scheduleLists[list], partitions }
  return requestLeader(core, at, {}, async (brokerId, { send }) => {
    const response = await send(brokerId, DescribeSchedule, body)
    const [schedule] = response.partitions
    return partitionError(at, 'describing', schedule) ?? (schedule as Schedule)
  })
}
