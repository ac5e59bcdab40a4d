// Functions to list, remove and redrive dead letters. A redrive adds the job to the queue again.
//
// A log cannot delete a single record. So a removal or redrive marks dead letters as handled, by
// writing their offsets to the queue's control topic. Each control record also repeats the offsets
// from all control records that its writer had read. So a reader needs only the last control
// record, plus any control records that were written concurrently.

import { Buffer } from 'node:buffer'
import type { StoredRecord } from '@klamm/protocol'
import { addedHeader } from '@klamm/protocol/jobs'
import type { TopicPartition } from '../../admin/leaders.ts'
import { KafkaError } from '../../errors.ts'
import type { Producer } from '../../producer/producer.ts'
import type { DeadLetterSource, SelectedIds } from '../backend/dead-letters.ts'
import type { OffsetRange } from '../cluster/log-reader.ts'
import { readRanges } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { hasCode, needsKlamm } from '../errors/errors.ts'
import { type Payloads, textOf } from '../payloads/records.ts'
import type { DeadLetter } from '../types/types.ts'
import { deadLetterFields, redriveMessage } from './dead-letter-record.ts'
import { eventMessage } from './events/job-event.ts'
import { merged, offsetRange, sizeOf, without } from './offset-ranges.ts'
import { controlPartitions, numberHeader, priorityOf, storedJob } from './records.ts'

/**
 * The name of a record header in the queue's `.job-control` topic. That topic stores which dead
 * letters were redriven or removed. A record with the header value N includes the contents of all
 * records below offset N, so a reader can skip those records.
 */
const includesHeader = 'klamm.includes'

/**
 * The handled offsets are one record, of at most 1 MiB. The rest is for the gaps that refused dead
 * letters leave, which are known only after a redrive.
 */
const maxHandledBytes = 900_000

export interface DeadLetterState {
  /**
   * The id of the dead letter topic. The offsets of handled dead letters are stored with this id,
   * so that they are ignored if the topic is re-created.
   */
  readonly topicId: string
  /**
   * The offset up to which the queue's `.job-control` topic was read. That topic lists the dead
   * letters that were redriven or removed.
   */
  readonly readUntil: number
  readonly handled: readonly OffsetRange[]
  readonly pending: readonly OffsetRange[]
}

interface Changed {
  done: number
  readonly refused: KafkaError[]
}

export class DeadLetterLog<Data> implements DeadLetterSource<Data> {
  readonly #context: QueueContext
  readonly #producer: Producer
  readonly #payloads: Payloads<Data>
  readonly #stamp: () => number

  /** `stamp` returns the time to put in the `klamm.added` header of a job that is added now. */
  constructor(
    context: QueueContext,
    producer: Producer,
    payloads: Payloads<Data>,
    stamp: () => number,
  ) {
    this.#context = context
    this.#producer = producer
    this.#payloads = payloads
    this.#stamp = stamp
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
      const { id, topic, error, stack, attemptsMade, omitted } = deadLetterFields(record)
      const priority = priorityOf(this.#context.topics, topic)
      const job = storedJob(this.#payloads, { ...record, id, priority })
      const missing = omitted === undefined ? {} : { data: undefined, dataError: omitted }
      const failedAt = record.timestamp
      return { ...job, ...missing, attemptsMade, error, ...(stack && { stack }), failedAt }
    })
  }

  async redrive(ids: SelectedIds): Promise<number> {
    const { done, refused } = await this.#changeAll('retry', ids)
    const [first] = refused
    if (first === undefined) return done
    const { name } = this.#context
    const problem = `added ${done} dead letters back to queue ${name}, but others were rejected`
    const advice = 'delete the rejected dead letters with deadLetters.remove()'
    const message = `${problem}: ${first.message}; ${advice}`
    throw new KafkaError(first.code, message, { errors: refused })
  }

  async remove(ids: SelectedIds): Promise<number> {
    return (await this.#changeAll('remove', ids)).done
  }

  /** Returns a function that redrives or removes records, and stores their offsets as handled. */
  changer(action: 'retry' | 'remove', state: DeadLetterState) {
    if (action === 'retry' && !this.#context.isKlamm) throw needsKlamm('redriving dead letters')
    const at = rangesPartition(this.#context)
    const headers = { [includesHeader]: `${state.readUntil}` }
    let { handled } = state
    return async (records: readonly StoredRecord[]): Promise<Changed> => {
      const changed: Changed = { done: 0, refused: [] }
      if (records.length === 0) return changed
      this.#checkRoom(handled, records)
      const results = await Promise.allSettled(
        records.map(record => action === 'remove' || this.#redrive(record)),
      )
      const ranges = records.flatMap(({ offset }, i) => {
        const result = results[i] as PromiseSettledResult<boolean>
        if (result.status === 'fulfilled') changed.done += Number(result.value)
        else if (!hasCode(result.reason, 'MESSAGE_TOO_LARGE', 'INVALID_RECORD')) throw result.reason
        else changed.refused.push(result.reason)
        return result.status === 'fulfilled' ? { start: offset, end: offset + 1 } : []
      })
      handled = merged([...handled, ...ranges])
      const value = rangesText(handled)
      await this.#producer.enqueue({ ...at, key: state.topicId, value, headers })
      return changed
    }
  }

  /** A dead letter that is redriven, but cannot be stored as handled, would be redriven twice. */
  #checkRoom(handled: readonly OffsetRange[], records: readonly StoredRecord[]): void {
    const ranges = records.map(({ offset }) => ({ start: offset, end: offset + 1 }))
    const after = merged([...handled, ...ranges])
    if (after.length <= handled.length || rangesText(after).length <= maxHandledBytes) return
    const problem = `cannot change more single dead letters of queue ${this.#context.name}`
    const reason = `the list of those handled would exceed ${maxHandledBytes} bytes`
    const advice = 'redrive or remove all of them, or upgrade the queue to a job store'
    throw new KafkaError('MESSAGE_TOO_LARGE', `${problem}: ${reason}; ${advice}`)
  }

  /** Adds a dead letter's job to the queue again. Resolves with false if that was already done. */
  async #redrive(record: StoredRecord): Promise<boolean> {
    const { topics } = this.#context
    const { id, omitted } = deadLetterFields(record)
    if (omitted !== undefined) {
      const problem = `its dead letter does not contain the job data (${omitted})`
      throw new KafkaError('INVALID_RECORD', `cannot redrive job ${id}: ${problem}`)
    }
    // A cancellation applies only to jobs that were added before it. Give the job a new
    // `klamm.added` time, so that an old cancellation does not cancel the redriven job.
    const addedAt = Math.max(this.#stamp(), numberHeader(record.headers, addedHeader) ?? 0)
    const message = redriveMessage(topics, record, addedAt)
    const { isDropped } = await this.#producer.enqueue({ topic: topics.later, ...message })
    const value = Buffer.from(`${record.offset}`)
    const event = eventMessage({ type: 'redriven', id, addedAt, value })
    await this.#producer.enqueue({ topic: topics.events, ...event })
    return isDropped !== true
  }

  /** Keeps only the first refusals. */
  async #changeAll(action: 'retry' | 'remove', ids: SelectedIds): Promise<Changed> {
    const state = await readState(this.#context)
    const change = this.changer(action, state)
    const all: Changed = { done: 0, refused: [] }
    for await (const page of this.#read(state)) {
      const records = page.filter(record => ids?.has(deadLetterFields(record).id) ?? true)
      const { done, refused } = await change(records)
      all.done += done
      all.refused.push(...refused.slice(0, 100 - all.refused.length))
    }
    return all
  }

  #read({ pending }: DeadLetterState): AsyncIterable<readonly StoredRecord[]> {
    const { core, topics } = this.#context
    return readRanges(core, { topic: topics.dead, partition: 0 }, pending)
  }
}

/** The dead letters that were neither redriven nor removed, page by page. */
export async function pendingDeadLetters(
  context: QueueContext,
): Promise<AsyncIterable<readonly StoredRecord[]>> {
  const { pending } = await readState(context)
  return readRanges(context.core, { topic: context.topics.dead, partition: 0 }, pending)
}

export async function countDeadLetters(context: QueueContext): Promise<number> {
  return sizeOf((await readState(context)).pending)
}

function rangesPartition({ topics }: QueueContext): TopicPartition {
  return { topic: topics.control, partition: controlPartitions.redriven }
}

export async function readState(context: QueueContext): Promise<DeadLetterState> {
  const { core, topics } = context
  const at = rangesPartition(context)
  const [all, { start, end }] = await Promise.all([
    offsetRange(core, { topic: topics.dead, partition: 0 }),
    offsetRange(core, at),
  ])
  const { topicId } = await core.metadata.topic(topics.dead)
  // Start with every offset below the log start offset, because retention has deleted those dead
  // letters. Stored ranges below the log start offset then merge into this one range, which keeps
  // the list short.
  let handled: OffsetRange[] = [{ start: 0, end: all.start }]
  /**
   * Reads the `.job-control` records between the offsets `from` and `until`, and adds the dead
   * letter offsets that they contain to `handled`.
   *
   * Resolves with an offset N, taken from the `klamm.includes` header of the last record read. That
   * record includes the contents of all records below N, so the caller can skip those.
   */
  const merge = async (from: number, until: number): Promise<number> => {
    let includes = 0
    const ranges = merged([{ start: Math.max(start, from), end: until }])
    for await (const records of readRanges(core, at, ranges)) {
      for (const { key, value, headers } of records) {
        if (textOf(key) === topicId) handled = merged([...handled, ...rangesIn(value)])
        includes = numberHeader(headers, includesHeader) ?? 0
      }
    }
    return includes
  }
  await merge(await merge(end - 1, end), end - 1)
  return { topicId, readUntil: end, handled, pending: without(all, handled) }
}

function rangesText(ranges: readonly OffsetRange[]): string {
  return JSON.stringify(ranges.map(({ start, end }) => [start, end]))
}

function rangesIn(value: Uint8Array | null): OffsetRange[] {
  try {
    const pairs = JSON.parse(textOf(value) ?? '') as [number, number][]
    return pairs.map(([start, end]) => ({ start, end }))
  } catch {
    return [] // No dead letter is hidden by a record that Klamm has not written.
  }
}
