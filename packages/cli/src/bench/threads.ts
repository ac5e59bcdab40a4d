// Runs each load generator in its own Piscina worker thread. All threads start together, and all
// stop if one fails.

import { MessageChannel } from 'node:worker_threads'
import { launchOptions, siblingUrl } from '@klamm/base/node'
import { KafkaError } from '@klamm/client'
import type { FromThread, ThreadReport, ThreadTask, ToThread } from './bench-thread.ts'
import type { Interval, LoadSettings } from './settings.ts'

interface ThreadEvents {
  readonly signal: AbortSignal
  /** Called when the load starts. */
  readonly onStart: () => void
  readonly onInterval: (interval: Interval) => void
}

interface Ended {
  /** The first error, if any thread has failed. */
  readonly failure: unknown
  /** By thread; undefined for one that has crashed. */
  readonly reports: readonly (ThreadReport | undefined)[]
}

/** Waits for all threads to end. */
export async function runInThreads(
  connection: ThreadTask['connection'],
  loads: readonly LoadSettings[],
  { signal, onStart, onInterval }: ThreadEvents,
): Promise<Ended> {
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
    let report: ThreadReport | undefined
    own.on('message', (message: FromThread) => {
      if (message.type === 'interval') onInterval(message.interval)
      else if (message.type === 'ready') {
        if (++ready < threads.length) return
        postToAll('start')
        onStart()
      } else {
        report = message.report
        if (message.error === undefined) done.resolve()
        else done.reject(new KafkaError(message.error.code, message.error.message))
      }
    })
    const task: ThreadTask = { connection, settings, port }
    // Wait for both the task and the `done` message: Piscina's reply uses another port, and may
    // overtake the thread's last messages.
    await Promise.all([pool.run(task, { transferList: [port] as never }), done.promise]).catch(fail)
    own.close()
    return report
  })
  const reports = await Promise.all(ended)
  const firstFailure = failure
  signal.removeEventListener('abort', stop)
  await pool.destroy()
  return { failure: firstFailure, reports }
}

function channel() {
  const { port1: own, port2: port } = new MessageChannel()
  return { own, port }
}
