// Streams a live tail as server-sent events. Applies backpressure: each event is sent only when the
// browser is ready to receive it.

import { Buffer } from 'node:buffer'
import type { UnderlyingDefaultSource } from 'node:stream/web'
import { type Clock, Deadline, type Logger, TimeoutError } from '@klamm/base/env'
import { failureOf } from '@klamm/cluster/http/json-api'
import type { TailEvent } from './tail.ts'

export interface EventStream {
  /** Produces the events to send. `signal` aborts when the stream ends. */
  readonly events: (signal: AbortSignal) => AsyncIterator<TailEvent, void>
  readonly clock: Clock
  readonly maxMs: number
  /** Aborting this signal ends the stream, even if the browser is not reading it. */
  readonly closed: AbortSignal
  /** Called once, when the stream ends. */
  readonly onEnd: () => void
  readonly log: Logger
}

export function eventStream(options: EventStream): ReadableStream<Uint8Array> {
  const { clock, maxMs, closed, onEnd, log } = options
  const abort = new AbortController()
  const deadline = new Deadline(clock, maxMs, 'the tail', closed)
  const events = options.events(abort.signal)
  const release = (): void => {
    if (abort.signal.aborted) return
    abort.abort()
    deadline[Symbol.dispose]()
    onEnd()
  }
  const send = (to: ReadableStreamDefaultController<Uint8Array>, event: TailEvent): void => {
    if (abort.signal.aborted) return
    // Serialized JSON contains no raw newlines, so a record's content cannot inject another event.
    to.enqueue(Buffer.from(`event: ${event.name}\ndata: ${JSON.stringify(event.data)}\n\n`))
    if (event.name === 'messages') return
    release()
    to.close()
  }
  const ended: TailEvent = {
    name: 'failure',
    data: { error: { code: 'CLOSED', message: 'the session has ended' } },
  }
  const source: UnderlyingDefaultSource<Uint8Array> = {
    start(controller) {
      const { signal } = deadline
      const end = (): void => {
        const isTimeUp = signal.reason instanceof TimeoutError
        send(controller, isTimeUp ? { name: 'end', data: { stoppedBy: 'time' } } : ended)
      }
      if (signal.aborted) end()
      else signal.addEventListener('abort', end)
    },
    async pull(controller) {
      try {
        send(controller, (await events.next()).value ?? ended)
      } catch (thrown) {
        if (abort.signal.aborted) return
        const { error } = failureOf(thrown, 'the console')
        if (error.code === 'INTERNAL') log.error('a console live tail failed', { error: thrown })
        send(controller, { name: 'failure', data: { error } })
      }
    },
    cancel: release,
  }
  return new ReadableStream(source, { highWaterMark: 0 })
}
