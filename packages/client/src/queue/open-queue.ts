// What is behind a public `Queue`: its backend, its workers, the order of its writes, and closing.
// Definitions and tools reach it through `queueLink`. While it is reachable, so is its `Queue`.

import { once } from '@klamm/base/env'
import { invalid } from '../errors.ts'
import { within } from '../network/with-timeout.ts'
import { Producer } from '../producer/producer.ts'
import { snapshot } from '../serde/owned.ts'
import type { Serde } from '../serde/serde.ts'
import { WaitingWrites } from '../serde/waiting-writes.ts'
import type { StoreHost } from './adding/store-host.ts'
import { KafkaQueue } from './apache-kafka/kafka-queue.ts'
import type { JobReceipt, QueueParts } from './backend/backend.ts'
import type { JobSelector } from './backend/selector.ts'
import type { QueueContext } from './cluster/stored-queue.ts'
import { deliveryMs, minFlushMs } from './common/limits.ts'
import { type DefinedSchedulers, waitForSchema } from './definitions/definitions.ts'
import { closedError, needsKlamm } from './errors/errors.ts'
import { schemaWaitMsOf } from './options/options.ts'
import { sendTimeoutOf, type Timed } from './options/send-timeout.ts'
import { insertJobs } from './outbox/jobs.ts'
import { Payloads } from './payloads/records.ts'
import { usedBy } from './queue-references.ts'
import { warnOf } from './setup/declaring.ts'
import type { OpenedQueue } from './setup/setup.ts'
import { StoreQueue } from './store-queue.ts'
import type { AddOptions, BulkJob, QueueOptions } from './types/types.ts'
import type { Backend } from './working/job-source.ts'
import {
  closeOverrunMs,
  defaultCloseMs,
  destroy,
  hasUnconfirmedResults,
  start,
  type Worker,
} from './working/worker.ts'

export class OpenQueue<Data, Result> {
  readonly context: QueueContext
  readonly opened: OpenedQueue
  readonly parts: QueueParts<Data, Result>
  readonly backend: Backend<Data, Result>
  readonly timed: Timed
  /** Undefined unless the serializer of the data has an asynchronous step. */
  readonly unprepared: WaitingWrites | undefined
  readonly #host: StoreHost
  readonly #schemaWaitMs: number | undefined
  readonly #outboxTable: string | undefined
  readonly #workers = new Set<Worker<Data, Result>>()
  readonly #lazy: { producer?: Producer } = {}
  #isClosing = false
  #closeAtMs = Number.POSITIVE_INFINITY

  constructor(
    context: QueueContext,
    host: StoreHost,
    opened: OpenedQueue,
    options: QueueOptions<Data, Result>,
  ) {
    const { core, name, topics } = context
    this.context = context
    this.#host = host
    this.opened = opened
    this.#outboxTable = options.outboxTable
    this.timed = sendTimeoutOf(`queue ${name}`, options.sendTimeout, core)
    this.#schemaWaitMs = schemaWaitMsOf(options.schemaWait)
    this.parts = {
      context,
      data: new Payloads('data', topics.normal, options.data),
      results: new Payloads('result', topics.events, options.result),
      output: new Payloads('output value', `${topics.normal}.output`, options.output),
      stepValues:
        options.steps &&
        new Payloads('step value', `${topics.normal}.steps`, options.steps as Serde<unknown>),
      state: options.state && new Payloads('state', `${topics.normal}.state`, options.state),
      producer: lazyProducer(context, this.#lazy),
    }
    if (this.parts.data.preparesEncoding) this.unprepared = new WaitingWrites(core, deliveryMs)
    this.backend = context.isKlamm
      ? new StoreQueue(this.parts, opened, host)
      : new KafkaQueue(this.parts)
    closeWithCore(context, this.backend, this.unprepared)
  }

  get isOpen(): boolean {
    return !this.#isClosing && !this.context.core.scope.signal.aborted
  }

  /** A definition calls it once, also without schedulers. */
  async declareSchedulers(schedulers: DefinedSchedulers | undefined): Promise<void> {
    const { declaring } = this.opened
    if (schedulers?.size && !this.context.isKlamm) {
      const { message } = needsKlamm('the option schedulers')
      warnOf(this.context, `the declared schedulers are not running: ${message}`)
    }
    if (declaring?.build === undefined) return
    const { build, isRestart } = declaring
    await declaring.add(this.store('').declaredSchedulers({ build, isRestart, schedulers }))
  }

  /** A definition calls it before it starts a worker. */
  async beforeWorker(): Promise<void> {
    const { declaring, workerRefusal } = this.opened
    if (workerRefusal !== undefined) throw invalid(workerRefusal)
    await declaring?.onWorker()
  }

  /** Returns the store, or throws that `feature` needs Klamm. */
  store(feature: string): StoreQueue<Data, Result> {
    if (this.backend instanceof StoreQueue) return this.backend
    throw needsKlamm(feature)
  }

  selector(): JobSelector<Data, Result> {
    return usedBy(this.backend.selector(), this)
  }

  async close(timeoutMs: number): Promise<void> {
    const nowMs = this.context.core.env.clock.monotonicMs()
    this.#isClosing = true
    this.#closeAtMs = Math.min(this.#closeAtMs, nowMs + timeoutMs)
    await this.closeWorkers(timeoutMs)
    await this.#shutDown()
  }

  closeWorkers(timeoutMs: number): Promise<unknown> {
    return Promise.all([...this.#workers].map(worker => worker.close({ timeoutMs })))
  }

  readonly #shutDown = once(async () => {
    const { core } = this.context
    const { clock } = core.env
    const untilMs = Math.max(clock.monotonicMs() + minFlushMs, this.#closeAtMs)
    if (this.unprepared !== undefined) {
      const leftMs = untilMs - clock.monotonicMs()
      // After the timeout, `abandon` rejects each call.
      await within(this.unprepared.started, clock, leftMs, 'closing').catch(() => {})
      this.unprepared.abandon(closedError(this.context.name))
    }
    await this.backend.close(untilMs - clock.monotonicMs())
    await this.#lazy.producer?.close({ timeoutMs: Math.max(0, untilMs - clock.monotonicMs()) })
    await core[Symbol.asyncDispose]()
  })

  add(jobs: readonly BulkJob<Data>[], options: AddOptions): Promise<JobReceipt[]> {
    return this.timed(limit => {
      if (this.unprepared === undefined) return this.#addNow(limit.sending(jobs), options)
      let copy = jobs
      return this.write(
        options.signal,
        async () => await this.#addNow(limit.sending(copy), options),
        () => {
          copy = snapshot(jobs)
        },
      )
    }, options)
  }

  /** Starts a call that serializes job data, after the earlier ones. */
  write<T>(
    signal: AbortSignal | undefined,
    start: () => Promise<T>,
    hold = (): void => {},
  ): Promise<T> {
    if (this.unprepared === undefined || this.context.core.scope.signal.aborted) return start()
    const prepare = this.parts.data.prepareEncoding
    const topics = [this.context.topics.normal]
    return this.unprepared.run({ topics, signal, prepare, hold, start })
  }

  #addNow(jobs: readonly BulkJob<Data>[], options: AddOptions): Promise<JobReceipt[]> {
    if (options.db === undefined) return this.backend.add(jobs, options)
    this.requireOpen()
    const { adder } = this.store('the option db')
    const target = { queue: this.context.name, table: this.#outboxTable }
    return insertJobs(adder, target, jobs, options)
  }

  requireOpen(): void {
    if (!this.isOpen) throw closedError(this.context.name)
  }

  start(worker: Worker<Data, Result>): Worker<Data, Result> {
    const closed = new AbortController()
    const close = (timeoutMs: number): Promise<void> => worker.close({ timeoutMs })
    this.#host.owner?.adopt({
      isConsumer: true,
      kind: 'worker',
      closed: closed.signal,
      close,
      defaultCloseMs,
      closeOverrunMs,
      hasUnconfirmedResults: () => worker[hasUnconfirmedResults](),
      destroy: () => worker[destroy](),
    })
    this.#workers.add(worker)
    worker[waitForSchema](this.#schemaWaitMs)
    void this.opened.declaring?.onWorker()
    void worker[start]().finally(() => {
      this.#workers.delete(worker)
      closed.abort()
    })
    return worker
  }
}

// The core holds the closures of the next two functions. Inside the class they would hold the queue
// too; see queue-references.ts.

function closeWithCore(
  { core, name }: QueueContext,
  backend: Pick<Backend<unknown, unknown>, 'close'>,
  unprepared: WaitingWrites | undefined,
): void {
  core.scope.signal.addEventListener('abort', () => {
    unprepared?.abandon(closedError(name))
    void backend.close(0)
  })
}

function lazyProducer({ core }: QueueContext, lazy: { producer?: Producer }): () => Producer {
  return () => (lazy.producer ??= new Producer(core, { allowAutoTopicCreation: false }))
}
