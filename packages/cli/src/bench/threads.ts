// Runs each load generator in its own Piscina worker thread. All threads start together, and all
// stop if one fails.

import { MessageChannel } from 'node:worker_threads'
import { launchOptions, siblingUrl } from '@klamm/base/node'
import { KafkaError } from '@klamm/client'
import type { FromThread, ThreadTask, ToThread } from './bench-thread.ts'
import type { Interval, LoadSettings } from './settings.ts'

/** Waits for all threads to end. Resolves with the first error if any thread has failed. */
export async function runInThreads(
  connection: ThreadTask['connection'],
  loads: readonly LoadSettings[],
  signal: AbortSignal,
  onInterval: (interval: Interval) => void,
): Promise<unknown> {
  const { Piscina } = await import('piscina')
  const pool = new Piscina({
    ...launchOptions('thread'),
    filename: siblingUrl('bench-thread', import.meta.url).href,
    name: 'run',
    minThreads: loads.length,
    maxThreads: loads.length,
    atomics: 'disabled',
    recordTiming: false,
  })
  const threads = loads.map(settings => ({ settings, ...channel() }))
  const postToAll = (message: ToThread): void => {
    for (const { own } of threads) own.postMessage(message)
  }
  const stop = (): void => postToAll('stop')
  let failure: unknown
  const fail = (error: unknown): void => {
    failure ??= error
    stop()
  }
  pool.on('error', fail)
  if (signal.aborted) stop()
  signal.addEventListener('abort', stop)
  let ready = 0
  const ended = threads.map(async ({ settings, own, port }) => {
    const done = Promise.withResolvers<void>()
    own.on('message', (message: FromThread) => {
      if (message.type === 'interval') onInterval(message.interval)
      else if (message.type === 'ready') {
        if (++ready === threads.length) postToAll('start')
      } else if (message.error === undefined) done.resolve()
      else done.reject(new KafkaError(message.error.code, message.error.message))
    })
    const task: ThreadTask = { connection, settings, port }
    // Wait for both the task and the `done` message: Piscina's reply uses another port, and may
    // overtake the thread's last messages.
    await Promise.all([pool.run(task, { transferList: [port] }), done.promise]).catch(fail)
    own.close()
  })
  await Promise.all(ended)
  const firstFailure = failure
  signal.removeEventListener('abort', stop)
  await pool.destroy()
  return firstFailure
}

function channel() {
  const { port1: own, port2: port } = new MessageChannel()
  return { own, port }
}
