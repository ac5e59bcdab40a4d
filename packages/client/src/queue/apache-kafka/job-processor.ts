// Processes each attempt of a worker's jobs: decodes the job, skips it if it was cancelled, runs
// the handler, stores the result and acknowledges the record.

import { jobHeaders } from '@klamm/protocol'
import type { ShareMessage } from '../../share/share-message.ts'
import type { QueueParts } from '../backend/backend.ts'
import { cancelledError, lockLostError, needsKlamm, workerClosedError } from '../errors/errors.ts'
import { errorFields, isUnrecoverable } from '../errors/thrown.ts'
import { headersField, noHeaders } from '../payloads/job-headers.ts'
import { Payloads } from '../payloads/records.ts'
import type { JobEvent } from '../topic-records/job-event.ts'
import { orderKeyIn, positionId } from '../topic-records/job-record.ts'
import type { Job } from '../types/types.ts'
import { encodeResult, reportedResult } from '../working/job-result.ts'
import { JobRun, type RunEnd, type RunSettings } from '../working/job-run.ts'
import type { WorkerParts } from '../working/job-source.ts'
import { Cancellations } from './cancellations.ts'
import { EventWriter } from './events/event-writer.ts'
import { refusedEffects, refusedSteps } from './refusals.ts'

export class JobProcessor<Data, Result> {
  readonly #queue: QueueParts<Data, Result>
  readonly #options: WorkerParts<Data, Result>
  readonly #settings: RunSettings
  readonly #progress: Payloads<unknown>
  readonly #writer: EventWriter
  readonly #cancellations: Cancellations
  readonly #runs = new Map<ShareMessage, JobRun<Data, Result>>()
  /** Each function frees a slot that only a terminated thread still occupies. */
  readonly #blockedSlots = new Set<() => void>()
  #isClosing = false

  constructor(queue: QueueParts<Data, Result>, options: WorkerParts<Data, Result>) {
    const { context } = queue
    const { onError, timeoutMs } = options
    this.#queue = queue
    this.#options = options
    const steps = refusedSteps(() => needsKlamm('a step'))
    const effects = () => refusedEffects(feature => needsKlamm(feature))
    this.#settings = { clock: context.core.env.clock, timeoutMs, steps: () => steps, effects }
    this.#progress = new Payloads('progress', context.topics.events, undefined)
    this.#writer = new EventWriter(context, queue.producer(), onError)
    const onCancel = (event: JobEvent): void => this.#cancel(event)
    this.#cancellations = new Cancellations(context, { onCancel, onError })
  }

  /** Starts reading the queue's job cancellations. */
  async start(): Promise<void> {
    await this.#cancellations.catchUp(this.#settings.clock.wallMs())
  }

  /**
   * Processes one job. When the promise resolves, the worker can start another job, although the
   * record may not be acknowledged yet.
   */
  process(message: ShareMessage): Promise<void> | undefined {
    const job = this.#decode(message)
    if (job === undefined) return undefined
    const { promise, resolve } = Promise.withResolvers<void>()
    const run = new JobRun<Data, Result>(job, this.#settings, end => {
      this.#runs.delete(message)
      this.#finish(message, run, end)
      const free = (): void => {
        this.#blockedSlots.delete(free)
        run.stopWaiting()
        resolve()
      }
      if (run.leftovers.length === 0 || this.#isClosing) return free()
      this.#blockedSlots.add(free)
      void Promise.all(run.leftovers).then(free)
    })
    this.#runs.set(message, run)
    // Check whether the job has already been cancelled. If a cancellation arrives from now on,
    // `#cancel` finds the job in `#runs` and aborts it, even if the handler has not started yet.
    if (this.#cancellations.has(job.id)) {
      run.abort('cancelled', cancelledError(job.id))
      return promise
    }
    const catchingUp = this.#cancellations.catchUp(message.timestamp)
    if (catchingUp === undefined) run.start(this.#options.runner)
    else void catchingUp.then(() => run.start(this.#options.runner))
    return promise
  }

  lockLost(message: ShareMessage, cause: unknown): void {
    const run = this.#runs.get(message)
    run?.abort('lockLost', lockLostError(run.job.id, cause))
  }

  /** Call once no more jobs can start, so that closing waits only for running jobs. */
  freeBlockedSlots(): void {
    this.#isClosing = true
    for (const free of this.#blockedSlots) free()
  }

  /** Aborts the running jobs. They return to the queue. */
  abortAll(): void {
    const error = workerClosedError()
    for (const run of [...this.#runs.values()]) run.abort('closing', error)
  }

  /**
   * Call this after `abortAll`. Once it has resolved, no job has a pending timer or emits an event.
   */
  async close(): Promise<void> {
    for (const run of [...this.#runs.values()]) run.skipGracePeriod()
    await Promise.all([this.#cancellations.close(), this.#writer.flush()])
  }

  #decode(message: ShareMessage): Job<Data> | undefined {
    const { topic, headers, timestamp } = message
    const id =
      headers.get(jobHeaders.id)?.toString() ?? positionId(topic, message.partition, message.offset)
    let data: Data
    try {
      data = this.#queue.data.decode(message.value, id)
    } catch (error) {
      // Reject the record without a retry: decoding would fail in the same way on every attempt.
      const report = (): void => this.#options.onError(error)
      message.reject().then(report, report)
      return undefined
    }
    const job = {
      id,
      queueName: this.#queue.context.name,
      name: headers.get(jobHeaders.name)?.toString() ?? '',
      data,
      headers: headersField(headers)?.headers ?? noHeaders,
      key: orderKeyIn(message.key),
      priority: 'normal',
      attemptsMade: message.deliveryCount - 1,
      timestamp,
      updateProgress: async progress => {
        const value = this.#progress.encode(progress, id)
        await this.#writer.write({ type: 'progress', id, value })
      },
      log: () => Promise.reject(needsKlamm('job.log')),
      write: () => Promise.reject(needsKlamm('job.write')),
      dependencies: async () => ({}),
    } satisfies Omit<Job<Data>, 'isLastAttempt'>
    // A share group does not tell a worker the limit of its deliveries.
    const get = (): never => {
      throw needsKlamm('job.isLastAttempt')
    }
    return Object.defineProperty(job as Job<Data>, 'isLastAttempt', { get })
  }

  #cancel(event: JobEvent): void {
    for (const run of this.#runs.values()) {
      if (run.job.id !== event.id) continue
      run.abort('cancelled', cancelledError(run.job.id))
    }
  }

  #finish(message: ShareMessage, run: JobRun<Data, Result>, end: RunEnd<Result>): void {
    const { events } = this.#options
    const { job } = run
    if (end.type === 'returned') this.#complete(message, run, end.result)
    else if (end.type === 'closing' || end.type === 'suspended') void message.release()
    else if (end.type === 'lockLost') events.emit('failed', [job, end.error])
    else if (end.type === 'cancelled') {
      const report = (): void => events.emit('cancelled', [job])
      message.accept().then(report, report)
    } else {
      const report = (): void => events.emit('failed', [job, end.error])
      const isFinal = isUnrecoverable(errorFields(end.error))
      this.#options.warnings.failed(job, end.error, isFinal)
      const sent = isFinal ? message.reject() : message.release()
      sent.then(report, report)
    }
  }

  #complete(message: ShareMessage, { job }: JobRun<Data, Result>, result: Result): void {
    if (result === undefined) {
      this.#writer.completed(job.id)
      this.#accept(message, job, result)
      return
    }
    // Store the result before acknowledging the job, so that a crash in between cannot lose it.
    const encoded = encodeResult(this.#queue.results, job.id, result, this.#options.onError)
    const event = { type: 'completed', id: job.id, ...encoded } as const
    void this.#writer.write(event).then(() => this.#accept(message, job, reportedResult(result)))
  }

  #accept(message: ShareMessage, job: Job<Data>, result: Result): void {
    const { events } = this.#options
    message.accept().then(
      () => events.emit('completed', [job, result]),
      (cause: unknown) => events.emit('failed', [job, lockLostError(job.id, cause)]),
    )
  }
}
