// Runs the tasks of record-tasks.ts that are too expensive for the event loop.

import type { Clock } from '@klamm/base/env'
import { siblingUrl } from '@klamm/base/node'
import { WorkerThread } from '../background/worker-thread.ts'
import { type RecordTask, runRecordTask, type TaskResult } from './record-tasks.ts'

export interface RecordWorker extends AsyncDisposable {
  run<T extends RecordTask>(task: T): Promise<TaskResult<T>>
}

/**
 * Runs record tasks in a thread of its own. If the log cleaner shared this thread, producers would
 * have to wait for compaction.
 */
export class PooledRecordWorker implements RecordWorker {
  readonly #thread = new WorkerThread(siblingUrl('record-tasks', import.meta.url))

  run<T extends RecordTask>(task: T): Promise<TaskResult<T>> {
    // Copy the batch first: it is a view into the request buffer, and posting a view to the thread
    // would copy that whole buffer.
    const batch = new Uint8Array(task.batch)
    return this.#thread.run('runInThread', { ...task, batch }, [batch.buffer])
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#thread[Symbol.asyncDispose]()
  }
}

/** How long a task of the simulated worker takes. */
const simulatedTaskMs = 10

/** Replaces the worker thread under simulation: runs each task on the event loop after a delay. */
export function simulatedRecordWorker(clock: Clock): RecordWorker {
  const stopped = new AbortController()
  return {
    async run(task) {
      await clock.sleep(simulatedTaskMs, stopped.signal)
      return runRecordTask(task)
    },
    [Symbol.asyncDispose]: async () => stopped.abort(new Error('the record worker has stopped')),
  }
}
