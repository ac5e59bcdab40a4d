// A thread of `BlockingThreads` for tests. A task fails with the id of its thread as the message,
// which is the only way for it to return a result. A small task fails with its contents.

import { parentPort, threadId, workerData } from 'node:worker_threads'
import { TaskMailbox } from '../node/task-mailbox.ts'

export interface TestTask {
  /** The task blocks until the first element is not 0. */
  readonly until?: Int32Array
  readonly exits?: boolean
}

const mailbox = new TaskMailbox(workerData as SharedArrayBuffer)
const fail = (failed: string): void => parentPort?.postMessage({ failed })

parentPort?.on('message', (task: TestTask | null) => {
  mailbox.messageReceived()
  if (task === null) return mailbox.serve(({ numbers, bytes }) => `${numbers[0]}:${bytes}`, fail)
  if (task.until !== undefined) Atomics.wait(task.until, 0, 0)
  if (task.exits === true) process.exit(1)
  fail(`${threadId}`)
})
parentPort?.postMessage(null)
