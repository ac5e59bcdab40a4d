// What tools read from the topics and the share group of a queue on Apache Kafka.

import { offsetAt, readPage } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { deadLetterFields } from '../topic-records/dead-letter-record.ts'
import type { JobCounts } from '../types/types.ts'
import { countDeadLetters } from './dead-letters.ts'
import { countJobs } from './due-jobs.ts'

export class TopicInspector {
  readonly #context: QueueContext

  constructor(context: QueueContext) {
    this.#context = context
  }

  counts(): Promise<JobCounts> {
    return countJobs(this.#context)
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
