// What one attempt does if it completes its job: the change of its key's state, and the jobs that
// it enqueues. Nothing leaves before the outcome, so a failed or suspended run leaves no trace.

import { AsyncResource } from 'node:async_hooks'
import { assert, present } from '@klamm/base'
import { type EnqueuedJob, jobLimits, type StateChange } from '@klamm/protocol/jobs'
import { invalid, KafkaError } from '../../errors.ts'
import { checkInteger } from '../../option-checks.ts'
import type { Serde } from '../../serde/serde.ts'
import { withHeaders } from '../adding/job-adder.ts'
import type { AnyStore, StoreHost } from '../adding/store-host.ts'
import { inMs } from '../common/durations.ts'
import { lateInvokeMs, yearMs } from '../common/limits.ts'
import { checkedDataOf } from '../definitions/definitions.ts'
import { UnrecoverableError } from '../errors/errors.ts'
import { markOversize } from '../errors/thrown.ts'
import {
  checkCall,
  checkJobOptions,
  checkLabel,
  checkNames,
  jobOptionNames,
} from '../options/options.ts'
import { warnOfSeconds } from '../options/unit-warnings.ts'
import type { Payloads } from '../payloads/records.ts'
import type { HeldJob } from '../store/claim-session.ts'
import { base64Of, bytesOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import type { QueueReference } from '../types/flow-types.ts'
import type { EnqueueOptions } from '../types/state-types.ts'
import type { BulkJob } from '../types/types.ts'
import { copyable } from './copyable.ts'
import { type EffectHost, noStateError } from './handler-effects.ts'

/** A job whose queue has to be opened first, or whose serializer has an asynchronous step. */
interface Unprepared {
  readonly queue: QueueReference
  readonly given: BulkJob
  /** Has the trace context of the call. */
  readonly scope: AsyncResource
}

/** What an enqueued job needs in a request, beside its data and names. */
const jobOverhead = 300

export class JobEffects implements EffectHost {
  change: StateChange | undefined
  /** About the length of `enqueued` as JSON. */
  #jobsLength = 0
  readonly #store: Store
  readonly #host: StoreHost
  readonly #held: HeldJob
  readonly #onError: (error: unknown) => void
  readonly #jobs: (EnqueuedJob | Unprepared)[] = []
  #decoded: { readonly value: unknown } | undefined
  #hasReturned = false

  constructor(store: Store, host: StoreHost, held: HeldJob, onError: (error: unknown) => void) {
    this.#store = store
    this.#host = host
    this.#held = held
    this.#onError = onError
  }

  get enqueued(): readonly EnqueuedJob[] | undefined {
    assert(this.#hasReturned, 'enqueued jobs leave only after their handler has returned')
    return this.#jobs.length === 0 ? undefined : (this.#jobs as EnqueuedJob[])
  }

  get length(): number {
    return this.#jobsLength + (this.change?.value?.length ?? 0)
  }

  read(serde?: Serde<unknown>): unknown {
    if (this.#decoded !== undefined) return this.#decoded.value
    const [values, key] = this.#keyState()
    const bytes = bytesOf(this.change === undefined ? this.#held.job.state : this.change.value)
    this.#decoded = { value: bytes === null ? undefined : values.decode(bytes, key, serde) }
    return this.#decoded.value
  }

  set(value: unknown, given: { readonly ttl?: number | undefined } | undefined): void {
    if (this.#isLate('state.set')) return
    const [values, key] = this.#keyState()
    const options = inMs<typeof given>(given)
    if (options !== undefined) checkCall('state.set', options)
    if (options?.ttl !== undefined) checkInteger('ttl', options.ttl, 1, 100 * yearMs)
    warnOfSeconds(this.#store.context, 'ttl', given?.ttl)
    if (value === undefined)
      throw invalid('state.set needs a value; state.delete removes the state')
    this.change = { value: base64Of(sized(() => values.encode(value, key))), ttlMs: options?.ttl }
    this.#decoded = undefined
  }

  delete(): void {
    if (this.#isLate('state.delete')) return
    this.#keyState()
    this.change = { value: null }
    this.#decoded = undefined
  }

  enqueue(queue: QueueReference, name: string, data: unknown, options?: EnqueueOptions): void {
    if (this.#isLate('enqueue')) return
    checkLabel('the name of a job', name)
    const opts = inMs<typeof options>(options)
    if (opts !== undefined) {
      checkNames('enqueue', opts, jobOptionNames)
      checkJobOptions(opts)
    }
    if (this.#jobs.length >= jobLimits.enqueued) throw this.#tooMany(`${jobLimits.enqueued} jobs`)
    const target = this.#host.storeNow(queue)
    if (target !== undefined && !target.adder.preparesData) {
      this.#jobs.push(this.#prepare(target, { name, data, opts }))
    } else
      this.#jobs.push({
        queue,
        scope: new AsyncResource('KlammEnqueue'),
        given: { name, data: copyable(data), opts: copyable(opts) as EnqueueOptions },
      })
  }

  /** For a handler that has returned. Rejects if one of its jobs cannot be added. */
  finish(): Promise<void> | undefined {
    this.#hasReturned = true
    const queues = this.#jobs.flatMap(job => ('given' in job ? [job.queue] : []))
    if (queues.length === 0) return undefined
    return this.#host.withStores(queues, 'enqueue', async stores => {
      for (const [i, job] of this.#jobs.entries()) {
        if (!('given' in job)) continue
        const target = present(stores.shift(), 'each unprepared job has a store')
        await target.adder.whenSerializable({ timeoutMs: lateInvokeMs })
        const checked = checkedDataOf(job.queue)
        if (checked !== undefined) Object.assign(job.given, { data: await checked })
        this.#jobs[i] = job.scope.runInAsyncScope(() => this.#prepare(target, job.given))
      }
    })
  }

  #prepare({ adder }: AnyStore, given: BulkJob): EnqueuedJob {
    let job = sized(() => adder.prepare(given))
    void adder.traced(1, async headers => {
      job = withHeaders(job, headers)
    })
    const place = adder.placeOf(job)
    const labels = place.topic.length + job.name.length + 3 * (job.rules?.group?.length ?? 0)
    const named = job.headers === undefined ? 0 : JSON.stringify([job.id, job.headers]).length
    const length = this.#jobsLength + (job.data?.length ?? 0) + named + labels + jobOverhead
    if (length > jobLimits.enqueuedLength) {
      throw this.#tooMany(`${jobLimits.enqueuedLength} bytes, with the data in base64`)
    }
    this.#jobsLength = length
    return { ...place, job }
  }

  #tooMany(limit: string): unknown {
    const message = `job ${this.#held.job.id} enqueues more than the limit of ${limit}`
    return markOversize(new KafkaError('MESSAGE_TOO_LARGE', message))
  }

  #keyState(): [values: Payloads<unknown>, key: string] {
    const { id, rules } = this.#held.job
    const { state } = this.#store.format
    if (state === undefined) throw noStateError()
    if (rules?.group) return [state, rules.group]
    throw new UnrecoverableError(`job ${id} has no key, so it has no state; add it with { key }`)
  }

  /** Such a call comes from a timer or a promise, where an exception would end the process. */
  #isLate(what: string): boolean {
    if (!this.#hasReturned) return false
    const problem = `${what} was called after the handler of job ${this.#held.job.id} had returned`
    this.#onError(invalid(`${problem}, and has no effect; await the work that calls it`))
    return true
  }
}

function sized<T>(encode: () => T): T {
  try {
    return encode()
  } catch (error) {
    throw markOversize(error)
  }
}
