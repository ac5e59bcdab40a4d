// When a share group fails to process a record, this module can copy the record to another topic:
// - The group's dead letter topic receives records that will not be retried.
// - The group's back-off topic holds records until their retry is due.
//
// The original record stays in flight until the copy is committed, however long that takes. See
// docs/internals/design/share-groups.md#dead-letters.

import { Backoff, murmur2, partitionOfHash } from '@klamm/base'
import { LogThrottle } from '@klamm/base/env'
import { type NewRecord, priorityTopicOf, type RecordCursor } from '@klamm/protocol'
import { shareBrokerConfig } from '../config/share-group-config.ts'
import { topicConfig } from '../config/topic-config.ts'
import type { Partition } from '../partition/partition.ts'
import {
  type DeadLetterContent,
  deadLetter,
  type FailedRecord,
  omissionOf,
} from '../retry/dead-letter.ts'
import type { RecordRange } from './core/record-ranges.ts'
import type { SharePartitionState } from './core/share-partition-state.ts'
import { copyBatchLimits, maxDecodedHeaders } from './limits.ts'
import { backoffJob } from './retry-copy.ts'
import type { ShareContext } from './share-context.ts'
import type { ShareGroup } from './share-group.ts'
import { ShareLogReader } from './share-log-reader.ts'

interface FailedShareRecord extends FailedRecord {
  readonly lastDelivery: RecordRange
}

export interface CopierOptions {
  /** This copier handles only the records that are in this delivery state. */
  readonly rangeState: 'deadLettering' | 'rescheduling'
  readonly group: ShareGroup
  readonly partition: Partition
  /** Undefined while the share partition is not loaded. */
  readonly state: () => SharePartitionState | undefined
  readonly onChange: () => void
  /** The copier has stopped at a failed read, and must be started again later. */
  readonly onUnreadable: () => void
}

/**
 * The records to copy, and the share partition state that they belong to. That state object is
 * replaced when the share partition is reloaded.
 */
interface Work {
  readonly state: SharePartitionState
  readonly records: readonly FailedShareRecord[]
  readonly signal: AbortSignal
}

const retryBackoff = { initialMs: 100, maxMs: 2_000 }
const warningIntervalMs = 60_000
const deadLetterTopicConfigs = new Map([['errors.deadletterqueue.group.enable', 'true']])

export class RecordCopier {
  /** Number of dead letters that were written without the original record, or without its value. */
  incompleteCopies = 0
  /** Whether the last search for records has passed one that is not in memory. */
  waitsForLoad = false
  readonly #context: ShareContext
  readonly #options: CopierOptions
  readonly #backoff: Backoff
  readonly #warnings: LogThrottle
  #isRunning = false

  constructor(context: ShareContext, options: CopierOptions) {
    this.#context = context
    this.#options = options
    this.#backoff = new Backoff(retryBackoff, context.random)
    this.#warnings = new LogThrottle(context.clock, warningIntervalMs)
  }

  get isIdle(): boolean {
    return !this.#isRunning
  }

  /** Starts copying, unless copying is already in progress. */
  start(): void {
    if (this.#isRunning) return
    this.#isRunning = true
    this.#context.scope.spawn('copying failed records', signal => this.#run(signal))
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { rangeState, group, partition, onChange } = this.#options
    const { clock, log } = this.#context
    for (let work = this.#nextWork(signal); work !== undefined; work = this.#nextWork(signal)) {
      const isDead = rangeState === 'deadLettering'
      const problem = await (isDead ? this.#deadLetter(work) : this.#reschedule(work))
      onChange()
      if (problem === undefined) {
        this.#backoff.succeeded()
        await clock.sleep(0, signal)
        continue
      }
      this.#warnings.log(() => {
        const about = { group: group.id, topic: partition.topicName, problem }
        log.warn(
          `cannot write to the ${isDead ? 'dead letter' : 'back-off'} topic; retrying`,
          about,
        )
      })
      await clock.sleep(this.#backoff.failed(), signal)
    }
    this.#isRunning = false
  }

  #nextWork(signal: AbortSignal): Work | undefined {
    const { rangeState, group, partition } = this.#options
    const state = this.#options.state()
    if (state === undefined) return undefined
    let isReadable = true
    const reader = new ShareLogReader(partition, this.#context.openedBatches, false, () => {
      isReadable = false
      this.#options.onUnreadable()
    })
    const { topicName: topic, topicId, partitionIndex } = partition
    const origin = { groupId: group.id, topic, topicId, partition: partitionIndex }
    const records: FailedShareRecord[] = []
    this.waitsForLoad = false
    let bytes = 0
    const isFull = () => {
      return (
        records.length >= copyBatchLimits.records ||
        bytes >= copyBatchLimits.bytes ||
        !reader.mayRead
      )
    }
    for (const range of state.ranges) {
      if (range.state !== rangeState || range.storage !== 'stored') continue
      for (let offset = range.first; offset < range.end && !isFull(); offset++) {
        // The share partition starts this copier again when the record has been loaded.
        const isLoading = reader.loadedEnd(offset) === offset
        this.waitsForLoad ||= isLoading
        if (isLoading) break
        const record = reader.record(offset)
        const content = 'problem' in record ? record.problem : contentOf(record)
        records.push({ ...origin, offset, lastDelivery: range, content })
        bytes += ('problem' in record ? 0 : record.sizeInBytes) + (range.error?.length ?? 0)
      }
    }
    // Copy nothing if a read above has failed. A later read, or after corruption another replica,
    // has the intact records.
    const isOnline = this.#options.state() === state
    return isOnline && isReadable && records.length > 0 ? { state, records, signal } : undefined
  }

  /** Writes dead letters. Like `#reschedule`, returns the reason if the write must be retried. */
  async #deadLetter({ state, records, signal }: Work): Promise<string | undefined> {
    const { deadLetterTopic: topic, copiesDeadLetters } = this.#options.group.config
    if (topic === undefined) {
      for (const record of records) state.cancelCopy(spanOf(record))
      return undefined
    }
    const problem = this.#deadLetterTopicProblem(topic)
    if (problem !== undefined) return problem
    const { clock, producer } = this.#context
    const partition = this.#options.partition.partitionIndex % this.#partitionCount(topic)
    const write = async (some: typeof records, form: DeadLetterContent, compression?: 'gzip') => {
      const wallMs = clock.wallMs()
      const letters = some.map(record => deadLetter(record, form, wallMs))
      const error = await producer.produce(
        { topic, partition, records: letters, compression },
        signal,
      )
      for (const record of error === 'NONE' ? some : []) {
        state.markCopied(spanOf(record))
        this.#reportOmission(record, form)
      }
      return error
    }
    const usual = copiesDeadLetters ? 'whole' : 'context'
    let error = await write(records, usual)
    for (const record of error === 'MESSAGE_TOO_LARGE' ? records : []) {
      if (this.#options.state() !== state) return undefined
      error = records.length > 1 ? await write([record], usual) : error
      if (error === 'MESSAGE_TOO_LARGE') error = await write([record], usual, 'gzip')
      const hasValue = copiesDeadLetters && error === 'MESSAGE_TOO_LARGE'
      if (hasValue) error = await write([record], 'withoutValue')
      if (error === 'MESSAGE_TOO_LARGE') error = await write([record], 'withoutRecord')
      if (error !== 'NONE') break
    }
    return error === 'NONE' ? undefined : `producing to ${topic} failed with ${error}`
  }

  async #reschedule({ state, records, signal }: Work): Promise<string | undefined> {
    const { clock, producer } = this.#context
    const { topic = '' } = this.#options.group.config.backoff
    const priority = this.#priorityIn(topic)
    const byPartition = new Map<
      number,
      { readonly record: FailedShareRecord; readonly job: NewRecord }[]
    >()
    for (const record of records) {
      const delayMs = Math.max(0, record.lastDelivery.dueMs - clock.monotonicMs())
      const job = priority && backoffJob(record, priority, delayMs, clock.wallMs())
      if (job === undefined) {
        state.cancelCopy(spanOf(record))
        continue
      }
      // Partition by the hash of the job id, because clients look for the job in that partition.
      const partition = partitionOfHash(murmur2(job.key), this.#partitionCount(topic))
      const jobs = byPartition.get(partition) ?? []
      jobs.push({ record, job })
      byPartition.set(partition, jobs)
    }
    // If the back-off topic rejects a batch as too large or invalid, resend the records one by one.
    // If a single record is also rejected, give up on moving it. The record then stays in its
    // original partition and waits there for its retry.
    const batches = [...byPartition]
    for (const [partition, batch] of batches) {
      const copies = batch.map(({ job }) => job)
      const error = await producer.produce({ topic, partition, records: copies }, signal)
      const isRejected = error === 'MESSAGE_TOO_LARGE' || error === 'INVALID_RECORD'
      if (error !== 'NONE' && !isRejected) return `producing to ${topic} failed with ${error}`
      for (const each of batch) {
        if (!isRejected) state.markCopied(spanOf(each.record))
        else if (batch.length > 1) batches.push([partition, [each]])
        else state.cancelCopy(spanOf(each.record))
      }
    }
    return undefined
  }

  #partitionCount(topic: string): number {
    return this.#context.image().topics.byName(topic)?.partitions.length ?? 1
  }

  /** Checks Kafka's requirements for a dead letter topic. Returns the reason if one is not met. */
  #deadLetterTopicProblem(topic: string): string | undefined {
    const { layers, topicsOnDemand } = this.#context
    const { deadLetterTopicPrefix: prefix, createsDeadLetterTopics } = shareBrokerConfig(layers())
    if (!topic.startsWith(prefix)) return `the topic name must start with ${prefix}, got ${topic}`
    const config = this.#configOf(topic)
    if (config === undefined) {
      if (createsDeadLetterTopics) topicsOnDemand.ensure(topic, { configs: deadLetterTopicConfigs })
      return `topic ${topic} does not exist`
    }
    if (config.acceptsDeadLetters) return undefined
    return `topic ${topic} must have errors.deadletterqueue.group.enable=true`
  }

  /**
   * Returns the priority that a record needs in order to return from the back-off topic `topic` to
   * its original topic. Returns undefined if no priority leads there.
   *
   * When a retry is due, the record's priority selects its destination. For example, if the
   * back-off topic's target is `orders`, the destination is `orders`, `orders.high` or
   * `orders.low`.
   */
  #priorityIn(topic: string) {
    const target = this.#configOf(topic)?.scheduleTarget
    const { topicName } = this.#options.partition
    return (['normal', 'high', 'low'] as const).find(priority => {
      return target !== undefined && priorityTopicOf(target, priority) === topicName
    })
  }

  #configOf(topic: string) {
    const { image, layers } = this.#context
    if (image().topics.byName(topic) === undefined) return undefined
    return topicConfig(image().configs.of('topic', topic), layers())
  }

  #reportOmission(record: FailedShareRecord, form: DeadLetterContent): void {
    const problem = omissionOf(record, form)
    if (problem === undefined) return
    this.incompleteCopies += 1
    const { groupId: group, topic, partition, offset } = record
    this.#warnings.log(suppressed => {
      const about = { group, topic, partition, offset, problem, suppressed }
      this.#context.log.warn('wrote a dead letter without the content of its record', about)
    })
  }
}

function spanOf({ offset }: FailedShareRecord) {
  return { first: offset, end: offset + 1 }
}

function contentOf(record: RecordCursor): FailedShareRecord['content'] {
  const { key, value, headerCount } = record
  if (headerCount <= maxDecodedHeaders) return { key, value, headers: record.headers() }
  return `it has ${headerCount} headers, and the limit is ${maxDecodedHeaders}`
}
