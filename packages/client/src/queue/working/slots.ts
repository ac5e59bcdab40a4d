// Starts a worker's claimed jobs, singly or in batches, while it has free slots. A job that finds
// no slot soon is released to other workers.

import { assert, TransientSet } from '@klamm/base'
import type { Clock, Timer } from '@klamm/base/env'
import type { ClaimedJob } from '@klamm/protocol/jobs'
import { suspicions } from '@klamm/protocol/suspicion'
import type { KafkaError } from '../../errors.ts'
import { allPrepared } from '../../serde/prepare.ts'
import { WaitingReads } from '../../serde/waiting-reads.ts'
import { aloneDelayMs, maxSurplusWaitMs } from '../../share/core/limits.ts'
import type { StoreHost } from '../adding/store-host.ts'
import { prepareJob, preparesJobs } from '../backend/preparing.ts'
import { workerClosedError } from '../errors/errors.ts'
import { errorFields, isUnrecoverable } from '../errors/thrown.ts'
import { wakerOf } from '../steps/job-steps.ts'
import { askedDelayMs } from '../steps/step-requests.ts'
import type { HeldJob } from '../store/claim-session.ts'
import { bytesOf } from '../store/job-format.ts'
import type { Store } from '../store/store.ts'
import { Attempt, type AttemptContext } from './attempt.ts'
import { isFailureJob } from './failure-runs.ts'
import { ForbiddenJobs } from './forbidden-jobs.ts'
import type { JobRun } from './job-run.ts'
import type { WorkerParts } from './job-source.ts'
import { KeyRuns } from './key-runs.ts'
import { RevokedRuns } from './revoked-runs.ts'
import { batchRun, singleRun } from './runs.ts'
import { SpaceWaits } from './space-waits.ts'
import { Suspects } from './suspects.ts'

export class Slots<Data, Result> {
  concurrency = 0
  /** No job starts while this is set. */
  isPaused = false
  /** The queue's setting; 0 while it is unknown, and every retry may be a job's last. */
  queueAttempts = 0
  /** The number of jobs that have started, and whose end the leader has not answered yet. */
  unsettled = 0
  readonly suspects: Suspects
  readonly #context: AttemptContext<Data, Result>
  readonly #clock: Clock
  readonly #onChange: () => void
  readonly #runs = new TransientSet<JobRun<Data, Result>>()
  /** Undefined unless a serde of the queue has an asynchronous step. */
  readonly #unprepared: WaitingReads<HeldJob> | undefined
  /** The runs whose slots only their `leftovers` still occupy. */
  readonly #blocked = new Set<JobRun<Data, Result>>()
  readonly #needSpace = new SpaceWaits()
  /** Claimed and ready to start, in order. */
  #waiting: HeldJob[] = []
  /**
   * The jobs of failed batches that would have become dead letters. Each runs in a batch of its
   * own. They keep their claims, because another worker would put them in a batch again.
   */
  readonly #spared: HeldJob[] = []
  #isBatchDue = false
  #batchTimer: Timer | undefined
  #surplusTimer: Timer | undefined
  #aloneTimer: Timer | undefined

  constructor(
    store: Store<Data, Result>,
    host: StoreHost,
    worker: WorkerParts<Data, Result>,
    onChange: () => void,
  ) {
    const onSettled = (held: HeldJob): void => {
      assert(this.unsettled > 0, 'only a job that has started is settled')
      this.unsettled -= 1
      this.#needSpace.delete(held)
      this.suspects.clear(held)
      onChange()
    }
    const onDiskFull = (held: HeldJob, length: number, error: Error): void => {
      const isFirst = this.#needSpace.isEmpty
      this.#needSpace.add(held, length)
      if (isFirst) worker.onError(error)
    }
    this.#clock = store.context.core.env.clock
    const start = (held: HeldJob): void => void this.#waiting.unshift(held)
    const usesState = store.format.state !== undefined
    const keyRuns = usesState ? new KeyRuns(this.#clock, { start, release }) : undefined
    this.#context = {
      store,
      host,
      worker,
      wakeJob: wakerOf(store),
      onDiskFull,
      onSettled,
      keyRuns,
      revokedRuns: new RevokedRuns(),
    }
    this.#onChange = onChange
    this.suspects = new Suspects(this.#clock, onChange)
    this.#unprepared =
      preparesJobs(store.format) || store.format.steps.prepares ? this.#waitingReads() : undefined
  }

  get isHeld(): boolean {
    return this.isPaused || this.concurrency === 0 || this.suspects.hasAlone
  }

  /** The number of further jobs that could start now. */
  get free(): number {
    const size = this.#context.worker.batching?.size ?? 1
    if (this.isHeld || this.#unprepared?.isBusy === true) return 0
    return Math.max(0, (this.#freeSlots - this.#spared.length) * size - this.#waiting.length)
  }

  /** See `ClaimJobsBody.followers`. A follower could not wait for a serde. */
  get followers(): number | undefined {
    const { keyRuns } = this.#context
    return keyRuns && (this.#unprepared === undefined ? keyRuns.followers : 0)
  }

  get #freeSlots(): number {
    return this.concurrency - this.#runs.size - this.#blocked.size - this.#needSpace.slots
  }

  add(jobs: readonly HeldJob[]): void {
    for (const held of this.#context.keyRuns?.withoutFollowers(jobs) ?? jobs) {
      if (this.#unprepared === undefined) this.#enqueue(held)
      else this.#unprepared.add(held)
    }
    this.start()
  }

  start(): void {
    while (this.#spared.length > 0 && this.#freeSlots > 0 && !this.isHeld) {
      this.#run(this.#spared.splice(0, 1))
    }
    while (this.#waiting.length > 0 && this.#freeSlots > 0 && !this.isHeld) {
      const jobs = this.#take()
      if (jobs === undefined) break
      this.#run(jobs)
    }
    if (this.isHeld) {
      for (const held of this.#spared.splice(0)) if (!held.revoked) release(held, false)
      this.#waiting.push(...this.#context.revokedRuns.takeWaiting())
      this.#releaseWaiting()
      this.#releaseUnprepared()
      this.#context.keyRuns?.cutAll()
    }
    if (this.#waiting.length > 0 && this.#freeSlots <= 0) {
      this.#surplusTimer ??= this.#clock.setTimer(maxSurplusWaitMs, () => {
        this.#surplusTimer = undefined
        if (this.#freeSlots <= 0) this.#releaseWaiting()
      })
    } else if (this.#waiting.length === 0) this.#stopTimers()
  }

  /** Emits the cancellation of a job that has not started. */
  skip(held: HeldJob): void {
    const { store, worker } = this.#context
    if (isFailureJob(held.job)) return
    const emit = (): void => {
      const { job } = new Attempt(this.#context, held)
      // The job may have been released just before, and the answer to that ends no attempt.
      held.holder = undefined
      if (job !== undefined) worker.events.emit('cancelled', [job])
    }
    const preparing = this.#unprepared && store.format.data.prepareDecoding(bytesOf(held.job.data))
    if (preparing === undefined) emit()
    else preparing.then(emit, worker.onError)
  }

  whenStopped(held: HeldJob, listener: () => void): void {
    this.#context.revokedRuns.whenStopped(held, listener)
  }

  stopBetweenSteps(): void {
    for (const run of this.#runs.values()) run.stopBetweenSteps()
  }

  /** Returns the ids of the jobs, and of a batch the first. */
  abortAll(): string[] {
    const ids = [...this.#runs.values()].map(({ job }) => job.id)
    for (const run of this.#runs.values()) run.abort('closing', workerClosedError())
    return ids
  }

  /** Ends all runs now. */
  close(): void {
    this.isPaused = true
    this.#unprepared?.[Symbol.dispose]()
    this.abortAll()
    for (const run of this.#runs.values()) run.skipGracePeriod()
    for (const run of this.#blocked) run.stopWaiting()
    this.#context.keyRuns?.cutAll()
    this.#aloneTimer?.cancel()
    this.#stopTimers()
    this.suspects.clearAll()
  }

  #waitingReads(): WaitingReads<HeldJob> {
    const { store, worker } = this.#context
    const forbidden = new ForbiddenJobs(this.#clock, worker.onError)
    return new WaitingReads(store.context.core, {
      prepare: ({ job }) =>
        allPrepared([
          prepareJob(store.format, bytesOf(job.data), bytesOf(job.state)),
          store.format.steps.prepareJob(job),
        ]),
      pass: (held, failure) => {
        held.data = decodedNow(store, held, failure)
        this.#enqueue(held)
      },
      setAside: (held, error) => forbidden.postpone(held, error),
      onOutage: error => {
        // Another worker may be able to run the jobs, and no claim can be lost meanwhile.
        this.#releaseUnprepared()
        worker.onError(error)
      },
      onChange: this.#onChange,
    })
  }

  #enqueue(held: HeldJob): void {
    if (held.job.suspicion === suspicions.alone) this.#waiting.unshift(held)
    else this.#waiting.push(held)
  }

  #releaseUnprepared(): void {
    if (this.#unprepared === undefined) return
    for (const held of this.#unprepared.takeAll()) if (held.revoked === undefined) release(held)
  }

  /** Undefined while a batch should wait for more jobs. */
  #take(): HeldJob[] | undefined {
    const { batching } = this.#context.worker
    if (batching === undefined) return this.#waiting.splice(0, 1)
    const single = this.#waiting.findIndex(held => this.#mustRunSingly(held))
    if (single !== -1) return this.#waiting.splice(single, 1)
    if (this.#waiting.length < batching.size && batching.maxWaitMs > 0 && !this.#isBatchDue) {
      this.#batchTimer ??= this.#clock.setTimer(batching.maxWaitMs, () => {
        this.#isBatchDue = true
        this.start()
        this.#onChange()
      })
      return undefined
    }
    this.#stopTimers()
    return this.#waiting.splice(0, batching.size)
  }

  #mustRunSingly({ job }: HeldJob): boolean {
    if (isFailureJob(job)) return true
    return job.suspicion === suspicions.alone || (job.attemptsMade > 0 && this.#mayBeLast(job))
  }

  #mayBeLast({ isLastAttempt, attemptsMade, rules }: ClaimedJob): boolean {
    return isLastAttempt ?? attemptsMade + 1 >= (rules?.attempts ?? this.queueAttempts)
  }

  readonly #spare = (held: HeldJob, error: Error): boolean => {
    const fields = errorFields(error)
    // Running each job at once would defy the delay.
    if (askedDelayMs(fields, this.#clock) !== undefined && !isUnrecoverable(fields)) return false
    const isFinal = this.#mayBeLast(held.job) || isUnrecoverable(fields)
    if (!isFinal || held.revoked !== undefined) return false
    held.holder = undefined
    this.#spared.push(held)
    this.#context.onSettled(held)
    return true
  }

  #run(jobs: readonly HeldJob[]): void {
    assert(this.#freeSlots > 0, 'a run needs a free slot')
    const context = this.#context
    const attempts: Attempt<Data, Result>[] = []
    for (const held of jobs) {
      if (held.revoked !== undefined || context.revokedRuns.defers(held)) continue
      if (!this.suspects.admit(held)) release(held)
      else {
        this.unsettled += 1
        const attempt = new Attempt(context, held)
        if (attempt.job !== undefined) attempts.push(attempt)
      }
    }
    const [first] = attempts
    if (first === undefined) return
    const { batching } = context.worker
    const { run, start } =
      batching && !isFailureJob(first.held.job)
        ? batchRun(context, batching, attempts, this.#onEnd, this.#spare)
        : singleRun(context, first, this.#onEnd)
    this.#runs.add(run)
    if (first.held.job.suspicion !== suspicions.alone) context.worker.inScope(start)
    else this.#aloneTimer = this.#clock.setTimer(aloneDelayMs, () => context.worker.inScope(start))
  }

  readonly #onEnd = (run: JobRun<Data, Result>): void => {
    this.#runs.delete(run)
    if (run.leftovers.length === 0) {
      this.#onStopped(run)
      return
    }
    this.#blocked.add(run)
    this.#onChange()
    void Promise.all(run.leftovers).then(() => {
      this.#blocked.delete(run)
      this.#onStopped(run)
    })
  }

  #onStopped(run: JobRun<Data, Result>): void {
    for (const held of this.#context.revokedRuns.ended(run)) this.#enqueue(held)
    this.#onChange()
  }

  #releaseWaiting(): void {
    for (const held of this.#waiting) if (held.revoked === undefined) release(held)
    this.#waiting = []
    this.#stopTimers()
  }

  #stopTimers(): void {
    this.#batchTimer?.cancel()
    this.#surplusTimer?.cancel()
    this.#batchTimer = undefined
    this.#surplusTimer = undefined
    this.#isBatchDue = false
  }
}

/** When the job starts, a cache may have dropped what was loaded for it. */
function decodedNow(
  store: Store,
  { job }: HeldJob,
  failure: KafkaError | undefined,
): () => unknown {
  try {
    if (failure !== undefined) throw failure
    const data = store.format.data.decode(bytesOf(job.data), job.id)
    return () => data
  } catch (error) {
    return () => {
      throw error
    }
  }
}

function release(held: HeldJob, isUnstarted = true): void {
  held.session.report(held, { claim: held.job.claim, is: 'released', isUnstarted })
}
