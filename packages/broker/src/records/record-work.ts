// Schedules the tasks that read record batches. The goal is that no client can block the event loop
// or starve other clients. Cheap tasks run on the event loop, where all requests share one CPU
// budget per iteration. Other tasks run one at a time in a worker thread, and connections take
// turns. All tasks of a request share one deadline and one limit on decompressed bytes. See
// docs/internals/design/replication.md#batch-validation.

import { present } from '@klamm/base'
import { type Clock, type Logger, NextTurn } from '@klamm/base/env'
import { inlineRecordBytes, maxDecompressedBytesPerRequest, maxRecordWorkMs } from '../limits.ts'
import {
  type RecordTask,
  runRecordTask,
  type TaskFailure,
  type TaskOutcome,
} from './record-tasks.ts'
import type { RecordWorker } from './record-worker.ts'

/** The deadline of one request, and the number of bytes that it may still decompress. */
export interface RequestBudget {
  readonly connectionId: number
  readonly deadlineMs: number
  remainingBytes: number
}

export class RecordWork implements AsyncDisposable {
  readonly #clock: Clock
  readonly #log: Logger
  readonly #worker: RecordWorker
  readonly #refill: NextTurn
  #inlineBytes: number = inlineRecordBytes.perIteration
  /** The waiting tasks of each connection. The connections are served round-robin in map order. */
  readonly #queues = new Map<number, (() => Promise<void>)[]>()
  #draining: Promise<void> | undefined
  #isStopped = false

  constructor(env: { readonly clock: Clock; readonly log: Logger }, worker: RecordWorker) {
    this.#clock = env.clock
    this.#log = env.log
    this.#worker = worker
    this.#refill = new NextTurn(env.clock, () => {
      this.#inlineBytes = inlineRecordBytes.perIteration
    })
  }

  /**
   * Creates the limits on how much time and decompression one request may use. `extraBytes` raises
   * the decompression limit, so that the limit can grow with the size of the request.
   */
  budget(connectionId: number, extraBytes: number): RequestBudget {
    return {
      connectionId,
      deadlineMs: this.#clock.monotonicMs() + maxRecordWorkMs,
      remainingBytes: maxDecompressedBytesPerRequest + extraBytes,
    }
  }

  /**
   * False once record processing has used up its CPU budget for this event loop iteration; see
   * `nextIteration`.
   */
  get mayRunInline(): boolean {
    return this.#inlineBytes >= inlineRecordBytes.perTask
  }

  /**
   * Records CPU time that the caller has used, for example to read a batch. The time counts toward
   * the limit on record processing in this event loop iteration. One unit of `costBytes` is the
   * time that it takes to decompress one byte.
   */
  spendInline(costBytes: number): void {
    this.#inlineBytes -= costBytes
    // Refilling the CPU budget requires a timer. Wait until the budget is low before setting that
    // timer, so that light traffic does not set one in every event loop iteration.
    if (this.#inlineBytes < inlineRecordBytes.refillBelow) this.#refill.schedule()
  }

  /** Yields to the event loop. Resolves with a failure if the request must not continue. */
  async nextIteration(budget: RequestBudget): Promise<TaskFailure | undefined> {
    await this.#clock.sleep(0)
    return this.#refusal(budget)
  }

  /**
   * Runs the task now if it is cheap enough. Otherwise returns undefined, and the caller must use
   * `runLater`.
   */
  runInline<T extends RecordTask>(task: T, budget: RequestBudget): TaskOutcome<T> | undefined {
    const allowedBytes = Math.min(this.#inlineBytes, inlineRecordBytes.perTask)
    const maxCostBytes = budget.remainingBytes > 0 ? Math.max(0, allowedBytes) : 0
    const { outcome, costBytes, decompressedBytes } = runRecordTask(task, maxCostBytes)
    this.spendInline(costBytes)
    if (outcome !== undefined) budget.remainingBytes -= decompressedBytes
    return outcome
  }

  /**
   * Queues a task for the worker thread, behind the earlier tasks of the same connection.
   * `makeTask` is called only when the task's turn comes, so that a waiting task keeps no batch in
   * memory. The promise rejects if `makeTask` throws.
   *
   * Set `mayBeCheap` if the task was deferred only because the event loop was busy with other
   * tasks. The task is then tried on the event loop before it is sent to the worker thread.
   */
  runLater<T extends RecordTask>(
    makeTask: () => T,
    budget: RequestBudget,
    mayBeCheap = false,
  ): Promise<TaskOutcome<T>> {
    const { promise, resolve, reject } = Promise.withResolvers<TaskOutcome<T>>()
    const queue = this.#queues.get(budget.connectionId) ?? []
    queue.push(() => this.#run(makeTask, budget, mayBeCheap).then(resolve, reject))
    this.#queues.set(budget.connectionId, queue)
    this.#draining ??= this.#drain()
    return promise
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true
    await this.#worker[Symbol.asyncDispose]()
    await this.#draining
  }

  async #drain(): Promise<void> {
    // A Map's iterator also visits the entries that are added meanwhile.
    for (const [connectionId, queue] of this.#queues) {
      await queue.shift()?.()
      this.#queues.delete(connectionId)
      if (queue.length > 0) this.#queues.set(connectionId, queue)
    }
    this.#draining = undefined
  }

  async #run<T extends RecordTask>(makeTask: () => T, budget: RequestBudget, mayBeCheap: boolean) {
    if (mayBeCheap && !this.mayRunInline) await this.#clock.sleep(0)
    const refusal = this.#refusal(budget)
    if (refusal !== undefined) return refusal
    const task = makeTask()
    const inline = mayBeCheap ? this.runInline(task, budget) : undefined
    if (inline !== undefined) return inline
    try {
      const { outcome, decompressedBytes } = await this.#worker.run(task)
      budget.remainingBytes -= decompressedBytes
      return present(outcome, 'the record worker returned no result for a task')
    } catch (error) {
      if (!this.#isStopped)
        this.#log.error('the worker thread that reads record batches failed', { error })
      return retryLater("the broker's worker thread failed to read the records")
    }
  }

  #refusal({ deadlineMs, remainingBytes }: RequestBudget): TaskFailure | undefined {
    if (this.#isStopped) return retryLater('the broker is stopping')
    if (remainingBytes <= 0)
      return retryLater('the request has exceeded its limit on decompressed bytes')
    if (this.#clock.monotonicMs() < deadlineMs) return undefined
    return retryLater(`the broker could not read the records within ${maxRecordWorkMs} ms`)
  }
}

/**
 * Returns a retriable error for a task that could not be completed. The batch itself may be valid,
 * so the error code is one that every client retries.
 */
export function retryLater(reason: string): TaskFailure {
  return { error: 'REQUEST_TIMED_OUT', message: `${reason}; retry`, recordErrors: [] }
}
