// The `JobSelector` of a queue on Apache Kafka, where only dead letters can be selected. Each
// call reads one page of their topic, oldest first. A cursor is the offset of the next page.

import type { StoredRecord } from '@klamm/protocol'
import {
  countError,
  dataContains,
  type ErrorGroup,
  errorContains,
  errorGroupId,
  errorPattern,
} from '@klamm/protocol/job-errors'
import type { JobAction, JobState } from '@klamm/protocol/jobs'
import {
  type ChangeStep,
  type CountStep,
  type Criteria,
  checkCriteria,
  type JobSelector,
  type Listing,
  numbersIn,
  packed,
  refOf,
  type SelectedPage,
  type Selection,
  unpacked,
} from '../backend/selector.ts'
import { readRanges } from '../cluster/log-reader.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { needsKlamm } from '../errors/errors.ts'
import { textOf } from '../payloads/records.ts'
import { deadLetterFields } from '../topic-records/dead-letter-record.ts'
import { type DeadLetterState, readState } from '../topic-records/handled-dead-letters.ts'
import { namesOf } from '../topic-records/job-record.ts'
import { sizeOf } from '../topic-records/offset-ranges.ts'
import type { DeadLetterLog } from './dead-letters.ts'

/** The id of the dead letter topic, and the offset after its last dead letter. */
type Snapshot = readonly [topicId: string, endOffset: number]

export class DeadLetterSelector<Data, Result> implements JobSelector<Data, Result> {
  readonly #context: QueueContext
  readonly #log: DeadLetterLog<Data>

  constructor(context: QueueContext, log: DeadLetterLog<Data>) {
    this.#context = context
    this.#log = log
  }

  async list(listing: Listing): Promise<SelectedPage<Data, Result>> {
    if (listing.order !== 'oldest') throw needsKlamm('listing the newest jobs first')
    const state = await this.#open([listing.state], listing)
    const page = await this.#page(state, listing, listing.cursor)
    const records = page.records.slice(0, listing.limit)
    const jobs = (await this.#log.decode(records)).map(({ failedAt: at, ...letter }, i) => ({
      ...letter,
      ...({ state: 'dead', addedAt: at, timestamp: at, finishedAt: at } as const),
      ref: refOf('t', records[i]?.offset ?? 0),
    }))
    const next = page.records[listing.limit]
    return { jobs, cursor: next === undefined ? page.cursor : packed(next.offset) }
  }

  async count(
    selection: Selection,
    byError: boolean,
    cursor: string | undefined,
  ): Promise<CountStep> {
    const state = await this.#open(selection.states, selection)
    const { topicId, pending } = state
    const { name, group, search, error, refs } = selection
    const { snapshot = packed([topicId, pending.at(-1)?.end ?? 0]) } = selection
    if (
      !byError &&
      (name ?? group ?? search ?? error ?? refs ?? selection.snapshot) === undefined
    ) {
      const tallies = [{ counts: { dead: sizeOf(pending) }, errors: [] }]
      return { tallies, snapshot, cursor: undefined }
    }
    const { records, cursor: next } = await this.#page(state, { ...selection, snapshot }, cursor)
    const groups = new Map<string, ErrorGroup>()
    if (byError)
      for (const each of records) countError(groups, deadLetterFields(each), each.timestamp)
    const tallies = [{ counts: { dead: records.length }, errors: [...groups.values()] }]
    return { tallies, snapshot, cursor: next }
  }

  async change(
    action: JobAction,
    selection: Selection,
    cursor: string | undefined,
  ): Promise<ChangeStep> {
    if (action !== 'remove') throw needsKlamm(`bulk ${action}`)
    const state = await this.#open(selection.states, selection)
    const { records, cursor: next } = await this.#page(state, selection, cursor)
    await this.#log.remover(state)(records)
    return { done: records.length, failed: 0, cursor: next }
  }

  async #open(
    states: readonly (JobState | undefined)[],
    criteria: Criteria,
  ): Promise<DeadLetterState> {
    checkCriteria(criteria)
    if (states.some(state => state !== 'dead')) {
      throw needsKlamm('selecting jobs that are not dead')
    }
    return await readState(this.#context)
  }

  async #page({ topicId, pending }: DeadLetterState, criteria: Criteria, cursor?: string) {
    const { core, topics } = this.#context
    const from = cursor === undefined ? 0 : unpacked<number>('cursor', cursor, Number.isSafeInteger)
    const [countedId, until] = snapshotOf(criteria) ?? [topicId, Number.POSITIVE_INFINITY]
    const offsets = numbersIn(criteria.refs, 't')
    const [low, high] = offsets ? [Math.min(...offsets), Math.max(...offsets) + 1] : [from, until]
    const ranges = (countedId === topicId ? pending : [])
      .map(({ start, end }) => ({
        start: Math.max(start, from, low),
        end: Math.min(end, until, high),
      }))
      .filter(({ start, end }) => start < end)
    for await (const page of readRanges(core, { topic: topics.dead, partition: 0 }, ranges)) {
      const next = (page.at(-1)?.offset ?? -1) + 1
      if (next === 0) continue
      const records = page.filter(
        record => offsets?.includes(record.offset) !== false && matches(record, criteria),
      )
      return { records, cursor: next < (ranges.at(-1)?.end ?? 0) ? packed(next) : undefined }
    }
    return { records: [], cursor: undefined }
  }
}

function snapshotOf({ snapshot }: Criteria): Snapshot | undefined {
  if (snapshot === undefined) return undefined
  const isValid = ([id, end]: Snapshot) => typeof id === 'string' && Number.isSafeInteger(end)
  return unpacked('snapshot', snapshot, isValid)
}

function matches(record: StoredRecord, { name, group, search, error }: Criteria): boolean {
  const fields = deadLetterFields(record)
  const own = namesOf(record)
  if ((name ?? own.name) !== own.name || (group ?? own.key) !== own.key) return false
  if (error !== undefined && error !== errorGroupId(errorPattern(fields))) return false
  if (search === undefined || errorContains(fields, search)) return true
  if (own.key === search || [fields.id, own.name].some(text => text?.includes(search))) return true
  return dataContains(textOf(record.value) ?? '', search)
}
