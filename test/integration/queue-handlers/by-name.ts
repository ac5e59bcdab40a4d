// A job handler that runs in a thread. The job's name selects its behaviour.

import { setTimeout as sleep } from 'node:timers/promises'
import { threadId } from 'node:worker_threads'
import type { Job, JobContext } from '@klamm/client'

export default async function handle(job: Job<number>, { signal }: JobContext): Promise<unknown> {
  if (job.name === 'exit') process.exit(1)
  if (job.name === 'function') return () => {}
  if (job.name === 'unrecoverable') {
    throw Object.assign(new Error('no address'), { name: 'UnrecoverableError' })
  }
  await job.updateProgress('started')
  if (job.name === 'wait') {
    signal.addEventListener('abort', () => void job.updateProgress(signal.reason.code))
    await sleep(3_600_000, undefined, { signal })
  }
  // Blocks the thread's event loop for `data` ms.
  for (const endMs = performance.now() + job.data; performance.now() < endMs; ) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
  }
  return { threadId, attemptsMade: job.attemptsMade }
}
