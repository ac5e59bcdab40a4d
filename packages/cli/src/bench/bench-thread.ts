// The entry point of a load-generating thread in the Piscina pool. Each thread has its own clients
// and connections.

import type { MessagePort } from 'node:worker_threads'
import { nodeClock } from '@klamm/base/node'
import { Kafka, KafkaError, type KafkaErrorCode } from '@klamm/client'
import { clientOptionsOf } from '../options.ts'
import { runLoad } from './run-load.ts'
import type { Interval, LoadSettings } from './settings.ts'

export interface ThreadTask {
  readonly connection: Parameters<typeof clientOptionsOf>[0]
  readonly settings: LoadSettings
  readonly port: MessagePort
}

export type ToThread = 'start' | 'stop'

/**
 * Messages from a load thread; `done` is the last. An error is sent as code and message, because
 * its class would be lost between threads.
 */
export type FromThread =
  | { readonly type: 'ready' }
  | { readonly type: 'interval'; readonly interval: Interval }
  | { readonly type: 'done'; readonly error?: { code: KafkaErrorCode; message: string } }

export async function run({ connection, settings, port }: ThreadTask): Promise<void> {
  const post = (message: FromThread): void => port.postMessage(message)
  const stop = new AbortController()
  const started = Promise.withResolvers<void>()
  port.on('message', (message: ToThread) => {
    if (message === 'stop') stop.abort()
    started.resolve()
  })
  try {
    await runLoad(settings, {
      kafka: new Kafka(await clientOptionsOf(connection)),
      clock: nodeClock,
      signal: stop.signal,
      ready() {
        post({ type: 'ready' })
        return started.promise
      },
      onInterval: interval => post({ type: 'interval', interval }),
    })
    post({ type: 'done' })
  } catch (error) {
    if (!KafkaError.is(error)) throw error
    post({ type: 'done', error: { code: error.code, message: error.message } })
  }
}
