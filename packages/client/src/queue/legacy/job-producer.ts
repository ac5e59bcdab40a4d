// Turns jobs into records and sends them. A plain job goes straight to the topic that workers read.
// A job with a `delay`, `runAt`, `jobId` or `key` option goes to the schedule topic, whose leader
// later moves the job to the topic that workers read.

import { jobHeaders } from '@klamm/protocol'
import { addedHeader } from '@klamm/protocol/jobs'
import { invalid } from '../../errors.ts'
import { isSerialized, type ProducerMessage, type RecordMetadata } from '../../producer/messages.ts'
import type { Producer } from '../../producer/producer.ts'
import type { QueueContext } from '../cluster/stored-queue.ts'
import { defaultDedupMs } from '../common/limits.ts'
import { needsKlamm, needsStore } from '../errors/errors.ts'
import type { Payloads } from '../payloads/records.ts'
import { schedulerPrefix } from '../payloads/records.ts'
import type { OpenedQueue } from '../setup/setup.ts'
import type {
  AddOptions,
  JobOptions,
  JobPriority,
  JobTemplate,
  RepeatOptions,
} from '../types/types.ts'
import { clockSkewMs } from './limits.ts'
import { identityKey, JobIds, routeHeaders } from './records.ts'

export interface OutgoingJob {
  readonly id: string
  readonly name: string
  /**
   * When the job was added: the value of its `klamm.added` header, or the time encoded in its
   * generated id.
   */
  readonly addedAt: number
  readonly topic: string
  readonly message: ProducerMessage
}

export class JobProducer<Data> {
  readonly #context: QueueContext
  readonly #producer: Producer
  readonly #payloads: Payloads<Data>
  readonly #ids: JobIds
  readonly #enabled: OpenedQueue
  #lastStamp = 0
  #isLastCancel = false

  constructor(
    context: QueueContext,
    producer: Producer,
    payloads: Payloads<Data>,
    enabled: OpenedQueue,
  ) {
    this.#context = context
    this.#producer = producer
    this.#payloads = payloads
    this.#ids = new JobIds(context.core.env.random)
    this.#enabled = enabled
  }

  /**
   * Returns the wall-clock timestamp for cancelling a job, or for adding a job under a known id.
   *
   * A cancellation applies to every job with the same id and an equal or earlier timestamp. Suppose
   * that a job is cancelled and added again within one millisecond. The new job would count as
   * cancelled, so it gets the next millisecond instead.
   */
  stamp(isCancel: boolean): number {
    const earliest = this.#lastStamp + (this.#isLastCancel && !isCancel ? 1 : 0)
    const wallMs = this.#context.core.env.clock.wallMs()
    // Follow a clock that was far ahead and has been corrected: delays count from this time.
    this.#lastStamp = earliest - wallMs > clockSkewMs ? wallMs : Math.max(earliest, wallMs)
    this.#isLastCancel = isCancel
    return this.#lastStamp
  }

  /** Builds a job's record, without sending it. Throws if the queue cannot take the job. */
  prepare(name: string, data: Data, options: JobOptions | undefined): OutgoingJob {
    if (options !== undefined) this.#check(options)
    const { topics, core, isKlamm } = this.#context
    const { delay, runAt, key, jobId, dedupFor } = options ?? noOptions
    const priority = (options?.priority ?? 'normal') as JobPriority
    const addedAt = jobId === undefined ? core.env.clock.wallMs() : this.stamp(false)
    const id = jobId ?? this.#ids.next(addedAt)
    const value = this.#payloads.encode(data, jobId ?? name)
    const headers: [string, string][] = [
      [jobHeaders.id, id],
      [jobHeaders.name, name],
    ]
    const atMs = delay ? addedAt + delay : runAt
    if (atMs === undefined && jobId === undefined && key === undefined) {
      const message = { key: isKlamm ? null : identityKey(id, name), value, headers }
      return { id, name, addedAt, topic: topics[priority], message }
    }
    if (atMs !== undefined) headers.push([jobHeaders.at, `${Math.ceil(Number(atMs))}`])
    headers.push(...routeHeaders(priority, key))
    if (jobId !== undefined) headers.push([addedHeader, `${addedAt}`])
    if (jobId !== undefined && dedupFor !== 0) {
      headers.push([jobHeaders.dedup, `${dedupFor ?? defaultDedupMs}`])
    }
    const message = { key: id, value, headers, partition: 0 }
    return { id, name, addedAt, topic: topics.later, message }
  }

  /** Sends the jobs, and resolves with one result per job, in the same order. */
  async sendAll(jobs: readonly OutgoingJob[], options: AddOptions): Promise<RecordMetadata[]> {
    const byTopic = new Map<string, ProducerMessage[]>()
    const places = jobs.map(({ topic, message }) => {
      const messages = byTopic.get(topic) ?? []
      byTopic.set(topic, messages)
      return messages.push(message) - 1
    })
    const sends = [...byTopic].map(async ([topic, messages]) => {
      return [topic, await this.send(topic, messages, options)] as const
    })
    await Promise.allSettled(sends)
    const stored = new Map(await Promise.all(sends))
    return jobs.map(({ topic }, i) => stored.get(topic)?.[places[i] as number] as RecordMetadata)
  }

  send(
    topic: string,
    messages: readonly ProducerMessage[],
    { transaction, signal }: AddOptions,
  ): Promise<RecordMetadata[]> {
    if (transaction === undefined) return this.#producer.send({ topic, messages }, { signal })
    const record = { topic, messages: messages as ProducerMessage<never, never>[] }
    return transaction.send({ ...record, ...{ [isSerialized]: true } })
  }

  /** Builds the record that creates or replaces a scheduler. */
  scheduler(id: string, repeat: RepeatOptions, template: JobTemplate<Data>): ProducerMessage {
    const { pattern, every, tz, missed, overlap } = repeat
    const { name = id, data, opts = {} } = template
    if (every !== undefined) throw needsStore(this.#context, 'the scheduler option every')
    if (overlap === 'skip') throw needsStore(this.#context, 'the scheduler option overlap')
    this.#check(opts)
    const headers: [string, string | undefined][] = [
      [jobHeaders.name, name],
      [jobHeaders.cron, pattern],
      [jobHeaders.timeZone, tz],
      [jobHeaders.missed, missed],
      ...routeHeaders(opts.priority as JobPriority | undefined, opts.key),
    ]
    const value = this.#payloads.encode(data as Data, name)
    return { key: `${schedulerPrefix}${id}`, value, headers, partition: 0 }
  }

  #check(options: JobOptions): void {
    const feature = storeFeatureIn(options)
    if (feature !== undefined) throw needsStore(this.#context, feature)
    this.#checkAllowed(options)
    if (this.#context.isKlamm) return
    const given = { delay: options.delay || undefined, runAt: options.runAt, jobId: options.jobId }
    const name = Object.entries(given).find(([, value]) => value !== undefined)?.[0]
    if (name !== undefined) throw needsKlamm(`the job option ${name}`)
  }

  /** Throws unless the queue has the settings that these options need. */
  #checkAllowed({ key, priority = 'normal' }: JobOptions): void {
    const { isKlamm, name } = this.#context
    const { ordered, priorities } = this.#enabled
    const hasKeyProblem = key !== undefined && !ordered
    if (!hasKeyProblem && (priority === 'normal' || priorities)) return
    const [option, setting] = hasKeyProblem ? ['key', 'ordered'] : ['priority', 'priorities']
    if (!isKlamm) throw needsKlamm(`the job option ${option}`)
    throw invalid(`the job option ${option} requires kafka.queue('${name}', { ${setting}: true })`)
  }
}

const noOptions: JobOptions = {}

function storeFeatureIn(options: JobOptions): string | undefined {
  if (typeof options.priority === 'number') return 'a numeric priority'
  if (options.dedupFor === 'finished') return "dedupFor: 'finished'"
  const name = storeOptionNames.find(each => options[each] !== undefined)
  return name && `the job option ${name}`
}

const storeOptionNames = ['group', 'attempts', 'backoff', 'timeout', 'debounce', 'headers'] as const
