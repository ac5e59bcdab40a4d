// A job handler that runs in a thread. The job's name selects its behaviour.

import { execFileSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { threadId } from 'node:worker_threads'
import type { Job, JobContext } from '@klamm/client'

const mishaps: Record<string, () => void> = {
  throw: () => JSON.parse('mishap'),
  reject: () => void Promise.reject(new Error('mishap')),
  exit: () => process.exit(3),
}
let isAwaited = false

export default async function handle(job: Job<number>, { signal }: JobContext): Promise<unknown> {
  if (job.name === 'exit') process.exit(1)
  if (job.name === 'function') return () => {}
  if (job.name === 'unrecoverable') {
    throw Object.assign(new Error('no address'), { name: 'UnrecoverableError' })
  }
  if (job.name === 'fetch') {
    throw new TypeError('fetch failed', { cause: new AggregateError([new RangeError('port')]) })
  }
  if (job.name === 'exec')
    execFileSync(process.execPath, ['-e', `setTimeout(() => {}, ${job.data})`])
  const [when, what] = job.name.split(' ')
  const mishap = mishaps[what ?? '']
  if (when === 'later') {
    // Happens when the next job of this thread begins.
    const timer = setInterval(() => {
      if (!isAwaited) return
      isAwaited = false
      clearInterval(timer)
      mishap?.()
    }, 5)
    return threadId
  }
  if (when === 'own') setTimeout(() => mishap?.())
  if (when === 'own') await new Promise(() => {})
  if (when === 'next') {
    isAwaited = true
    await sleep(job.data)
    return job.attemptsMade
  }
  await job.updateProgress('started')
  if (job.name === 'wait') {
    signal.addEventListener('abort', () => void job.updateProgress(signal.reason.code))
    await sleep(3_600_000, undefined, { signal })
  }
  // Blocks the thread's event loop for `data` ms.
  for (const endMs = performance.now() + job.data; performance.now() < endMs;) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
  }
  return { threadId, attemptsMade: job.attemptsMade }
}
