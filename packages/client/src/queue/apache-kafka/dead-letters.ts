// Lists and removes dead letters. Apache Kafka cannot redrive them: it could not drop the second
// redrive of one dead letter.

import type { StoredRecord } from '@klamm/protocol'
import { KafkaError } from '../../errors.ts'
import type { Producer } from '../../producer/producer.ts'
import type { DeadLetterSource, SelectedIds } from '../backend/dead-letters.ts'
import { readRanges } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { needsKlamm } from '../errors/errors.ts'
import type { Payloads } from '../payloads/records.ts'
import { deadLetterFields } from '../topic-records/dead-letter-record.ts'
import {
  type DeadLetterState,
  includesHeader,
  rangesPartition,
  rangesText,
  readState,
} from '../topic-records/handled-dead-letters.ts'
import { storedJob } from '../topic-records/job-record.ts'
import { merged, sizeOf } from '../topic-records/offset-ranges.ts'
import type { DeadLetter } from '../types/types.ts'

/** The handled offsets are one record, of at most 1 MiB. */
const maxHandledBytes = 900_000

export class DeadLetterLog<Data> implements DeadLetterSource<Data> {
  readonly #context: QueueContext
  readonly #producer: Producer
  readonly #payloads: Payloads<Data>

  constructor(context: QueueContext, producer: Producer, payloads: Payloads<Data>) {
    this.#context = context
    this.#producer = producer
    this.#payloads = payloads
  }

  async list(limit: number): Promise<DeadLetter<Data>[]> {
    const letters: DeadLetter<Data>[] = []
    for await (const records of this.#read(await readState(this.#context))) {
      for (const letter of await this.decode(records.slice(0, limit - letters.length)))
        letters.push(letter)
      if (letters.length === limit) break
    }
    return letters
  }

  async decode(records: readonly StoredRecord[]): Promise<DeadLetter<Data>[]> {
    await this.#payloads.prepareListed(records.map(({ value }) => value))
    return records.map(record => {
      const { id, error, attemptsMade } = deadLetterFields(record)
      const job = storedJob(this.#payloads, { ...record, id })
      return { ...job, attemptsMade, error, failedAt: record.timestamp }
    })
  }

  redrive(): Promise<number> {
    return Promise.reject(needsKlamm('redriving dead letters'))
  }

  async remove(ids: SelectedIds): Promise<number> {
    const state = await readState(this.#context)
    const remove = this.remover(state)
    let count = 0
    for await (const page of this.#read(state)) {
      const records = page.filter(record => ids?.has(deadLetterFields(record).id) ?? true)
      await remove(records)
      count += records.length
    }
    return count
  }

  /** Returns a function that stores the offsets of records as handled. */
  remover(state: DeadLetterState): (records: readonly StoredRecord[]) => Promise<void> {
    const at = rangesPartition(this.#context)
    const headers = { [includesHeader]: `${state.readUntil}` }
    let { handled } = state
    return async records => {
      if (records.length === 0) return
      const ranges = records.map(({ offset }) => ({ start: offset, end: offset + 1 }))
      const after = merged([...handled, ...ranges])
      const value = rangesText(after)
      if (after.length > handled.length && value.length > maxHandledBytes) {
        const problem = `cannot remove more single dead letters of queue ${this.#context.name}`
        const reason = `the list of those removed would exceed ${maxHandledBytes} bytes`
        throw new KafkaError('MESSAGE_TOO_LARGE', `${problem}: ${reason}; remove all of them`)
      }
      handled = after
      await this.#producer.enqueue({ ...at, key: state.topicId, value, headers })
    }
  }

  #read({ pending }: DeadLetterState): AsyncIterable<readonly StoredRecord[]> {
    const { core, topics } = this.#context
    return readRanges(core, { topic: topics.dead, partition: 0 }, pending)
  }
}

export async function countDeadLetters(context: QueueContext): Promise<number> {
  return sizeOf((await readState(context)).pending)
}
