// Runs the cleaner in a worker thread, so that compaction does not block the broker's event loop.

import { siblingUrl } from '@klamm/base/node'
import { WorkerThread } from '../background/worker-thread.ts'
import type { Cleaner, CleanResult, CleanTask, IndexKeysTask } from './cleaner.ts'

export class PooledCleaner implements Cleaner {
  readonly #thread = new WorkerThread(siblingUrl('cleaner', import.meta.url))

  indexKeys(task: IndexKeysTask): Promise<void> {
    return this.#thread.run('indexKeys', task, [task.batches.buffer as ArrayBuffer])
  }

  clean(task: CleanTask): Promise<readonly CleanResult[]> {
    return this.#thread.run('clean', task, [task.batches.buffer as ArrayBuffer])
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#thread[Symbol.asyncDispose]()
  }
}
