// Adds jobs to a job store: with AlterJobs, or as records of a transaction.

import { Buffer } from 'node:buffer'
import { untilAborted } from '@klamm/base/env'
import { jobDataOf } from '@klamm/protocol'
import {
  addedHeader,
  type FlowNode,
  type JobHeader,
  type NewJob,
  replacesHeader,
} from '@klamm/protocol/jobs'
import type { SendEvent } from '../../diagnostics.ts'
import { abortedError, invalid, KafkaError } from '../../errors.ts'
import type { Preparing } from '../../serde/prepare.ts'
import type { JobReceipt } from '../backend/backend.ts'
import { type Limit, whenPrepared } from '../backend/preparing.ts'
import { defaultDedupMs } from '../common/limits.ts'
import type { QueueOrder } from '../options/settings.ts'
import { warnOfSeconds } from '../options/unit-warnings.ts'
import { encodedHeaders } from '../payloads/job-headers.ts'
import { base64Of, rulesOf, runAtOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import { type IdKind, StoreIds } from '../store/store-ids.ts'
import type { AddOptions, BulkJob, JobOptions } from '../types/types.ts'
import { EarlyIds } from './early-ids.ts'
import { JobRouter } from './job-router.ts'
import { isDue, sendRecords } from './transaction-records.ts'

export interface StoreReceipt extends JobReceipt {
  /** Where the job is, or will be. */
  readonly partition?: number
  /** Whether the store has had the job. Undefined if only the id is known. */
  readonly isStored?: boolean
  /** For a job that is on its way, and whose id an earlier job may have: when it was added. */
  readonly addedAt?: number
  /** For such a job that replaces the earlier one: the partition that it is sent to. */
  readonly target?: number
  /** For such a job: whether it is debounced, so that an earlier one may run before it. */
  readonly isDebounced?: boolean
}

const noOptions: JobOptions = {}

export class JobAdder<Data> {
  readonly ids: StoreIds
  readonly earlyIds: EarlyIds
  readonly #store: Store<Data, unknown>
  /** Undefined if the user may not read the queue's settings. */
  readonly #order: QueueOrder
  readonly #router: JobRouter

  constructor(store: Store<Data, unknown>, order: QueueOrder) {
    this.#store = store
    this.#order = order
    this.ids = new StoreIds(store.context.core.env.random, store.leaders.topic)
    this.earlyIds = new EarlyIds(store.context.core.env.clock)
    this.#router = new JobRouter(store)
  }

  /** Resolves when the calls so far have sent their jobs, or those with the id. */
  sent(id?: string): Promise<void> | undefined {
    return this.#router.sent(id)
  }

  /** Like `sent`, for a call that may free space: in a full store it overtakes other jobs. */
  sentUnlessFull(id?: string): Promise<void> | undefined {
    return this.#router.sentUnlessFull(id)
  }

  /** Whether `whenSerializable` may have to wait. */
  get preparesData(): boolean {
    return this.#store.format.data.preparesEncoding
  }

  /** Waits for the serializer of the data, as a caller of `prepare` must. */
  whenSerializable(limit: Limit): Preparing {
    const { context, format } = this.#store
    return whenPrepared(context, format.data.prepareEncoding, limit)
  }

  /** Builds a job from validated options. Throws if the queue cannot take it. */
  prepare(
    { name, data, opts = noOptions }: BulkJob<Data>,
    kind: IdKind = 'early',
    addedAt?: number,
  ): NewJob {
    const { context } = this.#store
    const nowMs = context.core.env.clock.wallMs()
    const { jobId, key, debounce, dedupFor = debounce ? 0 : defaultDedupMs } = opts
    const id = jobId ?? this.ids.next(nowMs, kind)
    const bytes = jobDataOf(this.#store.format.data.encode(data, jobId ?? name))
    if (opts === noOptions && context.version === undefined) return { id, name, data: bytes }
    this.checkAllowed(opts)
    warnOfSeconds(context, 'runAt', opts.runAt)
    warnOfSeconds(context, 'dedupFor', opts.dedupFor)
    const job = {
      id,
      name,
      data: bytes,
      key: key === undefined ? undefined : base64Of(Buffer.from(key)),
      rules: rulesOf(opts, context.version),
      runAt: runAtOf(opts, nowMs),
      dedup: jobId === undefined ? undefined : dedupFor,
      debounce: debounce && { waitMs: debounce.wait, maxWaitMs: debounce.maxWait },
      headers: opts.headers && encodedHeaders(opts.headers),
    }
    if (jobId === undefined) return job
    // Only these can overtake an earlier job that they replace.
    const mayOvertake = dedupFor === 0 && (kind === 'stored' || isDue(job))
    const replaces = mayOvertake ? this.earlyIds.replacing(id)?.toString() : undefined
    const added =
      kind === 'early'
        ? `${this.earlyIds.adding(id, addedAt && Math.max(addedAt, Number(replaces ?? 0) + 1))}`
        : undefined
    if ((replaces ?? added) === undefined) return job
    return withHeaders(job, encodedHeaders({ [addedHeader]: added, [replacesHeader]: replaces }))
  }

  /** For a job that is about to go on its way, and whose store will not report a duplicate. */
  receiptOf(job: NewJob): StoreReceipt {
    const { id, dedup, debounce } = job
    const receipt = { id, duplicate: false, isStored: false }
    if (dedup !== 0 && dedup !== 'finished') return receipt
    // A wait must not take the end of an earlier job with this id for that of the new one.
    return {
      ...receipt,
      addedAt: this.#store.context.core.env.clock.wallMs(),
      ...(dedup === 0 && { target: this.partitionOf(job) }),
      ...(debounce && { isDebounced: true }),
    }
  }

  newId(): string {
    return this.ids.next(this.#store.context.core.env.clock.wallMs(), 'early')
  }

  checkAllowed({ key, group, priority = 0 }: JobOptions): void {
    const { name } = this.#store.context
    const { isOrdered, isExpected } = this.#order
    if (key !== undefined && isOrdered === false) {
      if (this.#order.isDeclared) {
        const problem = `queue ${name} is not ordered, because ordered: true could not be applied`
        throw invalid(`${problem}, so a job cannot have a key; see klamm queue settings`)
      }
      const plain = `without a definition, it requires kafka.queue('${name}', { ordered: true })`
      throw invalid(`the job option key requires ordered: true in defineQueue; ${plain}`)
    }
    if (key === undefined && !(isOrdered && isExpected)) return
    if (group !== undefined) {
      throw invalid(`queue ${name} is ordered, so its jobs have no group; each key takes its turn`)
    }
    if (priority === 0 || priority === 'normal') return
    throw invalid(`queue ${name} is ordered, so its jobs have no priority: they must not overtake`)
  }

  partitionOf({ id, rules }: Pick<NewJob, 'id' | 'rules'>): number {
    return this.#store.leaders.partitionOf(rules?.group ?? id)
  }

  /** Where a job goes that brokers will add. They correct a partition that is out of date. */
  placeOf(job: NewJob): Pick<FlowNode, 'topic' | 'partition' | 'partitions'> {
    const { leaders } = this.#store
    const partitions = job.rules?.group === undefined ? undefined : leaders.count
    return { topic: leaders.topic, partition: this.partitionOf(job), partitions }
  }

  add(jobs: readonly NewJob[], { transaction, signal }: AddOptions): Promise<StoreReceipt[]> {
    if (transaction !== undefined) return this.#produce(jobs, transaction)
    if (signal?.aborted) return Promise.reject(abortedError(signal))
    if (jobs.length === 0) return Promise.resolve([])
    const added = this.traced(jobs.length, headers =>
      this.send(headers === undefined ? jobs : jobs.map(job => withHeaders(job, headers))),
    )
    return untilAborted(added, signal, abortedAdd)
  }

  /** Traces the adding of jobs as a producer's `send`. `work` gets the headers for the jobs. */
  traced<T>(
    messages: number,
    work: (headers: readonly JobHeader[] | undefined) => Promise<T>,
  ): Promise<T> {
    const { clientId, diagnostics } = this.#store.context.core
    if (!diagnostics.producerSend.hasSubscribers) return work(undefined)
    const event: SendEvent = { clientId, topic: this.#store.leaders.topic, messages, headers: {} }
    const run = (): Promise<T> => work(encodedHeaders(event.headers))
    return diagnostics.producerSend.tracePromise(run, event)
  }

  /** Like `add`, but leaves the headers of the jobs as they are. */
  send(jobs: readonly NewJob[]): Promise<StoreReceipt[]> {
    return this.#router.send(jobs)
  }

  async #produce(
    jobs: readonly NewJob[],
    transaction: NonNullable<AddOptions['transaction']>,
  ): Promise<StoreReceipt[]> {
    const receipts = jobs.map(job => this.receiptOf(job))
    await sendRecords(this.#store, transaction, jobs, () => this.newId())
    return receipts
  }
}

/** The job's own headers come last, and so prevail. */
export function withHeaders(job: NewJob, headers: readonly JobHeader[] | undefined): NewJob {
  return headers === undefined ? job : { ...job, headers: [...headers, ...(job.headers ?? [])] }
}

/** An abort ends the wait, but not the request. */
export function abortedAdd({ reason: cause }: AbortSignal): KafkaError {
  return new KafkaError('ERR_ABORTED', 'aborted by the caller', { cause, mayBeStored: true })
}
