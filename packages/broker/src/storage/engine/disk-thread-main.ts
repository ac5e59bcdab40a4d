// Entry point of a disk thread; see disk-threads.ts.

import { parentPort, workerData } from 'node:worker_threads'
import { collectAfterGrowth, collectOnceQuiet } from '@klamm/base/collect-garbage'
import { flushCompileCache, openCompileCache } from '@klamm/base/compile-cache'
import { uninterrupted } from '@klamm/base/safe-worker'
import { TaskMailbox } from '@klamm/base/task-mailbox'
import type { DiskTask } from './disk-tasks.ts'

async function serve(): Promise<void> {
  // Loading lmdb's addon must not be interrupted either.
  using _ = uninterrupted()
  const { runTask, runWrite } = await import('./disk-tasks.ts')
  const postponeCollection = collectOnceQuiet()
  const collectIfGrown = collectAfterGrowth()
  const mailbox = new TaskMailbox(workerData as SharedArrayBuffer)
  const reply = (result: unknown): void => parentPort?.postMessage(result)
  parentPort?.on('message', (task: DiskTask | null) => {
    mailbox.messageReceived()
    if (task === null) mailbox.serve(runWrite, reply)
    else reply(runTask(task))
    postponeCollection()
    collectIfGrown()
  })
  parentPort?.postMessage(null)
  flushCompileCache()
}

openCompileCache()
void serve()
