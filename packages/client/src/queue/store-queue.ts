// The backend of a queue that is a job store. It puts together the other parts of this directory.

import type { ResultPlace } from '@klamm/protocol/jobs'
import { DeclaredSchedulers, type SchedulersToDeclare } from './adding/declared-schedulers.ts'
import { JobAdder, type StoreReceipt } from './adding/job-adder.ts'
import {
  pauseScheduler,
  removeScheduler,
  runScheduler,
  schedulersOf,
  setScheduler,
} from './adding/schedulers.ts'
import type { StoreHost } from './adding/store-host.ts'
import type { JobReceipt, QueueParts, Wait } from './backend/backend.ts'
import type { DeadLetterSource } from './backend/dead-letters.ts'
import type { JobSelector } from './backend/selector.ts'
import { CronRecords } from './cluster/schedule-topic.ts'
import { hasCode } from './errors/errors.ts'
import { EraseCall } from './finding/erasure/erase-call.ts'
import { Erasure } from './finding/erasure/erasure.ts'
import { JobControl } from './finding/job-control.ts'
import { JobReader } from './finding/job-reader.ts'
import { JobWaiter } from './finding/job-waiter.ts'
import { StateReader } from './finding/state-reader.ts'
import { StoreSelector } from './finding/store-selector.ts'
import { OutputReaders } from './output/output-readers.ts'
import type { Payloads } from './payloads/records.ts'
import type { OpenedQueue } from './setup/setup.ts'
import { Groups } from './store/groups.ts'
import { JobFormat } from './store/job-format.ts'
import { Leaders } from './store/leaders.ts'
import { Operations } from './store/operations.ts'
import type { Store } from './store/store.ts'
import type { EraseOptions, EraseResult, EraseTarget } from './types/lookup-types.ts'
import type {
  AddOptions,
  BulkJob,
  JobScheduler,
  JobTemplate,
  RepeatOptions,
} from './types/types.ts'
import { ClaimSource } from './working/claim-source.ts'
import type { Backend, JobSource, WorkerParts } from './working/job-source.ts'

export class StoreQueue<Data, Result> implements Backend<Data, Result> {
  readonly topic: string
  readonly results: Payloads<Result>
  readonly operations: Operations
  readonly adder: JobAdder<Data>
  readonly reader: JobReader<Data, Result>
  readonly control: JobControl<Data>
  readonly groups: Groups
  readonly states: StateReader
  readonly deadLetters: DeadLetterSource<Data>
  readonly #store: Store<Data, Result>
  readonly #host: StoreHost
  readonly #waiter: JobWaiter<Result>
  #outputs: OutputReaders | undefined
  #isClosed = false

  constructor(parts: QueueParts<Data, Result>, opened: OpenedQueue, host: StoreHost) {
    const { context, producer } = parts
    const leaders = new Leaders(context, host.polls)
    const operations = new Operations(leaders)
    const format = new JobFormat(parts, leaders.topic, opened.order)
    const cronRecords = new CronRecords(context, producer)
    const store: Store<Data, Result> = { context, leaders, operations, format, cronRecords }
    this.topic = leaders.topic
    this.results = parts.results
    this.operations = operations
    this.adder = new JobAdder(store, opened.order)
    this.reader = new JobReader(store)
    this.control = new JobControl(store, this.adder)
    this.groups = new Groups(leaders, operations)
    this.states = new StateReader(store)
    this.deadLetters = {
      list: limit => this.reader.dead(limit),
      redrive: ids => this.control.handleDead('retry', ids),
      remove: ids => this.control.handleDead('remove', ids),
    }
    this.#store = store
    this.#host = host
    this.#waiter = new JobWaiter(store, this.reader, this.adder.ids)
  }

  get outputs(): OutputReaders {
    this.#outputs ??= new OutputReaders(this.#store, this.reader, this.adder)
    if (this.#isClosed) this.#outputs.close()
    return this.#outputs
  }

  selector(): JobSelector<Data, Result> {
    return new StoreSelector(this.#store, this.reader, this.control)
  }

  add(jobs: readonly BulkJob<Data>[], options: AddOptions): Promise<JobReceipt[]> {
    const kind = options.transaction === undefined ? 'stored' : 'early'
    const prepared = jobs.map(job => this.adder.prepare(job, kind))
    return this.adder.add(prepared, options)
  }

  cancel(id: string): Promise<'removed' | 'requested'> {
    return this.control.cancel(id)
  }

  async erase(target: EraseTarget, options: EraseOptions): Promise<EraseResult> {
    using call = new EraseCall(this.#store, target, options)
    await this.adder.sent()
    return await call.run(() => new Erasure(call, this.#store, call.erased).run())
  }

  wait(job: Omit<StoreReceipt, 'duplicate'>, options: Wait): Promise<Result> {
    return this.#waiter.wait(job, options)
  }

  async storedResult(id: string, at: ResultPlace | undefined): Promise<string | undefined> {
    try {
      const [partition, number] = at ?? []
      if (partition !== undefined && number !== undefined)
        return (
          (await this.#store.leaders.query(partition, { op: 'result', id, number })) ?? undefined
        )
    } catch (error) {
      // During an upgrade, the partition may have gone back to a leader without that query.
      if (!hasCode(error, 'INVALID_REQUEST')) throw error
    }
    return (await this.reader.find(id, ['result']))?.job.result
  }

  setScheduler(id: string, repeat: RepeatOptions, template: JobTemplate<Data>): Promise<void> {
    this.adder.checkAllowed(template.opts ?? {})
    return setScheduler(this.#store, id, repeat, template)
  }

  removeScheduler(id: string, force?: boolean): Promise<boolean> {
    return removeScheduler(this.#store, id, force)
  }

  pauseScheduler(id: string, isPaused: boolean): Promise<boolean> {
    return pauseScheduler(this.#store, id, isPaused)
  }

  runScheduler(id: string): Promise<string | undefined> {
    return runScheduler(this.#store, id)
  }

  declaredSchedulers(options: SchedulersToDeclare): DeclaredSchedulers {
    return new DeclaredSchedulers(this.#store, { ...options, adder: this.adder })
  }

  schedulers(limit: number, withRemoved?: boolean): Promise<JobScheduler[]> {
    return schedulersOf(this.#store, limit, withRemoved)
  }

  source(worker: WorkerParts<Data, Result>): JobSource {
    return new ClaimSource(this.#store, this.#host, worker)
  }

  async close(timeoutMs: number): Promise<void> {
    this.#isClosed = true
    this.#waiter.close()
    this.#outputs?.close()
    await this.operations.close(timeoutMs, this.adder.sent())
    this.#store.leaders[Symbol.dispose]()
  }
}
