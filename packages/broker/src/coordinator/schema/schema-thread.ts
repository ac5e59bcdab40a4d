// Runs schema tasks one at a time in a worker thread, which is ended if a task takes too long or
// needs too much memory.

import { type Clock, Deadline } from '@klamm/base/env'
import { siblingUrl, systemCode } from '@klamm/base/node'
import { WorkerThread } from '../../background/worker-thread.ts'
import type { RunSchemaTask, SchemaTask, TaskKind, TaskOutcome } from './schema-tasks.ts'

const taskLimitMs = 5_000
const heapLimitMiB = 256

export class SchemaThread implements AsyncDisposable {
  readonly #thread = new WorkerThread(siblingUrl('schema-tasks', import.meta.url), heapLimitMiB)
  readonly #clock: Clock
  #tail: Promise<unknown> = Promise.resolve()

  constructor(clock: Clock) {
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
      const isTooLarge = systemCode(error) === 'ERR_WORKER_OUT_OF_MEMORY'
      if (!isTooLarge && !deadline.signal.aborted) throw error
      const limit = isTooLarge ? `${heapLimitMiB} MiB` : `${taskLimitMs / 1_000} s`
      return { problem: `checking it takes more than ${limit}; simplify it` }
    }
  }
}
