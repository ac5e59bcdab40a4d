// The entry point of a load-generating thread in the Piscina pool. Each thread has its own clients
// and connections.

import { performance } from 'node:perf_hooks'
import type { MessagePort } from 'node:worker_threads'
import { nodeClock } from '@klamm/base/node'
import { Kafka, KafkaError, type KafkaErrorCode } from '@klamm/client'
import { type ConnectionOptions, clientOptionsOf } from '../options.ts'
import { Ledger, type LedgerData } from './ledger.ts'
import { runLoad } from './run-load.ts'
import type { Interval, LoadSettings } from './settings.ts'

export interface ThreadTask {
  readonly connection: ConnectionOptions
  readonly settings: LoadSettings
  readonly port: MessagePort
}

/** What a thread reports at its end. */
export interface ThreadReport {
  readonly ledger: LedgerData
  /** The share of the load's time that the thread's event loop was busy. */
  readonly utilization: number
}

export type ToThread = 'start' | 'stop'

/**
 * Messages from a load thread; `done` is the last. An error is sent as code and message, because
 * its class would be lost between threads.
 */
export type FromThread =
  | { readonly type: 'ready' }
  | { readonly type: 'interval'; readonly interval: Interval }
  | {
      readonly type: 'done'
      readonly report: ThreadReport
      readonly error?: { code: KafkaErrorCode; message: string }
    }

export async function run({ connection, settings, port }: ThreadTask): Promise<void> {
  const post = (message: FromThread): void => port.postMessage(message)
  const stop = new AbortController()
  const started = Promise.withResolvers<void>()
  port.on('message', (message: ToThread) => {
    if (message === 'stop') stop.abort()
    started.resolve()
  })
  const ledger = new Ledger()
  let atStart = performance.eventLoopUtilization()
  let utilization = 0
  const report = (): ThreadReport => ({ ledger: ledger.data, utilization })
  try {
    await runLoad(settings, {
      kafka: new Kafka(await clientOptionsOf(connection)),
      clock: nodeClock,
      signal: stop.signal,
      ledger,
      async ready() {
        post({ type: 'ready' })
        await started.promise
        atStart = performance.eventLoopUtilization()
      },
      onInterval(interval) {
        if (interval.phase === 'warm-up') atStart = performance.eventLoopUtilization()
        if (interval.phase === 'measured')
          ({ utilization } = performance.eventLoopUtilization(atStart))
        if (settings.workload !== 'replay' || interval.replay !== undefined)
          post({ type: 'interval', interval })
      },
    })
    post({ type: 'done', report: report() })
  } catch (error) {
    if (!KafkaError.is(error)) throw error
    post({ type: 'done', report: report(), error: { code: error.code, message: error.message } })
  }
}
