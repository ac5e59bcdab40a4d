// What tools read from the topics and the share group of a queue that is not a job store.

import { offsetAt, readPage } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { Payloads } from '../payloads/records.ts'
import type { DelayedJob, JobCounts } from '../types/types.ts'
import { deadLetterFields } from './dead-letter-record.ts'
import { countDeadLetters } from './dead-letters.ts'
import { describeDueJobs, type RecentOutcomes } from './due-jobs.ts'
import { countJobs } from './legacy-queue.ts'
import { listDelayed } from './schedule.ts'

const noData = { serialize: () => '', deserialize: () => undefined }

export class TopicInspector {
  readonly #context: QueueContext

  constructor(context: QueueContext) {
    this.#context = context
  }

  counts(): Promise<JobCounts> {
    return countJobs(this.#context)
  }

  /** One entry for each partition whose leader reports them. */
  async outcomes(): Promise<RecentOutcomes[]> {
    return (await describeDueJobs(this.#context)).flatMap(({ outcomes }) => outcomes ?? [])
  }

  /**
   * Lists delayed jobs without their data. Jobs that are due but cannot be written to their target
   * topic come first, then those that are due soonest.
   */
  async delayed(limit: number): Promise<DelayedJob<undefined>[]> {
    const { isKlamm, name } = this.#context
    return isKlamm
      ? await listDelayed(this.#context, new Payloads('data', name, noData), limit)
      : []
  }

  countDeadLetters(): Promise<number> {
    return countDeadLetters(this.#context)
  }

  /** The end offset of the dead letter topic. */
  deadLetterEnd(): Promise<number> {
    const { core, topics } = this.#context
    return offsetAt(core, { topic: topics.dead, partition: 0 }, 'latest')
  }

  async deadLetterAt(
    offset: number,
  ): Promise<{ id: string; error: string; failedAt: number } | undefined> {
    const { core, topics } = this.#context
    const { records } = await readPage(core, { topic: topics.dead, partition: 0 }, offset, 0)
    return records[0] && { ...deadLetterFields(records[0]), failedAt: records[0].timestamp }
  }
}
