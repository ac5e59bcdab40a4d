// Runs schema tasks one at a time in a worker thread, which is ended if a task takes too long or
// needs too much memory.

import { type Clock, Deadline } from '@klamm/base/env'
import { siblingUrl, systemCode } from '@klamm/base/node'
import { WorkerThread } from '../background/worker-thread.ts'
import { moreMemoryAdvice } from '../config/memory-limits.ts'
import { RegistryError } from './core/errors.ts'
import type { RunSchemaTask, SchemaTask, TaskKind, TaskOutcome } from './schema-tasks.ts'

const taskLimitMs = 5_000

/** The thread's heap is this part of the broker's memory budget, within a range. */
const heap = { fraction: 1 / 6, minMiB: 48, maxMiB: 256 } as const

export class SchemaThread implements AsyncDisposable {
  readonly #thread: WorkerThread
  readonly #heapMiB: number
  readonly #clock: Clock
  #tail: Promise<unknown> = Promise.resolve()

  constructor(clock: Clock, budgetBytes: number) {
    const partMiB = Math.floor((budgetBytes * heap.fraction) / 2 ** 20)
    this.#heapMiB = Math.min(Math.max(partMiB, heap.minMiB), heap.maxMiB)
    this.#thread = new WorkerThread(siblingUrl('schema-tasks', import.meta.url), this.#heapMiB)
    this.#clock = clock
  }

  readonly run: RunSchemaTask = (task, signal) => {
    const outcome = this.#tail.then(() => {
      signal?.throwIfAborted()
      return this.#run(task)
    })
    this.#tail = outcome.catch(() => undefined)
    return outcome
  };

  [Symbol.asyncDispose](): Promise<void> {
    return this.#thread[Symbol.asyncDispose]()
  }

  async #run<K extends TaskKind>(task: SchemaTask<K>): Promise<TaskOutcome<K>> {
    // Starting the thread and loading the format do not count toward the limit.
    const source = { schemaType: task.source.schemaType, schema: '', references: [] }
    await this.#thread.run('runSchemaTask', { kind: 'load', source })
    using deadline = new Deadline(this.#clock, taskLimitMs, 'the schema task')
    try {
      return await this.#thread.run('runSchemaTask', task, [], deadline.signal)
    } catch (error) {
      if (deadline.signal.aborted) {
        // The machine may only be busy, so this is no verdict on the schema.
        const problem = `Checking the schema took more than ${taskLimitMs / 1_000} s`
        throw new RegistryError('timedOut', `${problem}; try again, or simplify it`)
      }
      if (systemCode(error) !== 'ERR_WORKER_OUT_OF_MEMORY') throw error
      const problem = `checking it needs more than ${this.#heapMiB} MiB`
      return { problem: `${problem}; simplify it, or ${moreMemoryAdvice}` }
    }
  }
}
