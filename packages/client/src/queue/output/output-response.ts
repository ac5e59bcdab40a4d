// A job's output as server-sent events (HTML standard, section 9.2). An `EventSource` reconnects
// whenever a stream ends, and gives up at any status but 200. So an outage ends the stream, and the
// reconnection after the event `end` gets 204. No error's text is sent: it may have secrets.

import { Buffer } from 'node:buffer'
import type { Timer } from '@klamm/base/env'
import { invalid, KafkaError } from '../../errors.ts'
import { formatValue } from '../../option-checks.ts'
import { eventStreamMs } from '../common/limits.ts'
import { hasCode } from '../errors/errors.ts'
import { asError } from '../errors/thrown.ts'
import { checkJobId } from '../options/options.ts'
import type { Store } from '../store/store.ts'
import type { OutputRequest } from '../types/output-types.ts'
import type { OutputBatch, OutputReader } from './output-reader.ts'
import type { OutputReaders } from './output-readers.ts'

const endId = 'end'
const opening = `retry: ${eventStreamMs.reconnect}\n\n`
/** The last two keep proxies from compressing or buffering the stream. */
const headers = {
  'content-type': 'text/event-stream; charset=utf-8',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
}

export async function outputResponse(
  readers: OutputReaders,
  id: string,
  request: OutputRequest,
): Promise<Response> {
  const accept = headerOf(request, 'accept') ?? ''
  const lastId = headerOf(request, 'last-event-id')
  // Unlike `Last-Event-ID`, a page may send `Accept` to another origin without its permission.
  const after = lastId ?? /;\s*after=([^\s;,]+)/.exec(accept)?.[1]
  if (after === endId) return new Response(null, { status: 204, headers })
  let reader: OutputReader | undefined
  try {
    checkJobId(id)
    const options = { after, signal: signalOf(request), dropsVoid: /;\s*void=1/.test(accept) }
    reader = await readers.open(id, options, accept.includes('text/event-stream'))
    // The sender of a POST does not repeat it, so its stream gets the time of any other request.
    if (Reflect.get(request, 'method') !== 'POST') readers.closeOnExit(reader)
    const first = await reader.next()
    const start = after === lastId ? opening : `${opening}event: resumed\ndata: {}\n\n`
    return new Response(streamOf(reader, start, first, readers.store), { headers })
  } catch (error) {
    reader?.[Symbol.dispose]()
    if (hasCode(error, 'ERR_INVALID_ARGUMENT'))
      return refusal(400, 'the id or the cursor is invalid')
    if (hasCode(error, 'ERR_JOB_NOT_FOUND')) return refusal(404, 'there is no such job')
    if (hasCode(error, 'ERR_BUFFER_FULL')) return refusal(503, 'there are too many readers')
    if (isPassing(error)) return new Response(opening, { headers })
    throw error
  }
}

/**
 * The signal of a `node:http` request aborts as soon as its body has been read. The end of such a
 * connection cancels the stream instead.
 */
function signalOf(request: OutputRequest): AbortSignal | undefined {
  return 'httpVersion' in request ? undefined : request.signal
}

function headerOf(request: OutputRequest, name: string): string | undefined {
  const given = request?.headers
  if (typeof given !== 'object' || given === null) {
    throw invalid(`outputResponse needs the HTTP request, got ${formatValue(request)}`)
  }
  const value: unknown =
    typeof given.get === 'function' ? given.get(name) : Reflect.get(given, name)
  return value ? String(value) : undefined
}

function refusal(status: number, message: string): Response {
  const plain = { ...headers, 'content-type': 'text/plain; charset=utf-8' }
  return new Response(`${message}\n`, { status, headers: plain })
}

/** Whether another request, perhaps to another process, can succeed. */
function isPassing(error: unknown): boolean {
  if (hasCode(error, 'UNKNOWN_TOPIC_OR_PARTITION')) return false
  return hasCode(error, 'ERR_CLOSED', 'ERR_ABORTED') || (KafkaError.is(error) && error.retriable)
}

/** Reads only when the response is read, so a slow browser holds one page. */
function streamOf(
  reader: OutputReader,
  start: string,
  first: OutputBatch,
  store: Store,
): ReadableStream {
  const { clock, log } = store.context.core.env
  let unsent: OutputBatch | undefined = first
  let heartbeat: Timer | undefined
  let isCancelled = false
  const pull = async (stream: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    const beat = (): void => {
      if (stream.desiredSize === 0) stream.enqueue(Buffer.from(':\n\n'))
      heartbeat = clock.setTimer(eventStreamMs.heartbeat, beat)
    }
    let text = unsent === undefined ? '' : start
    let isLast = true
    heartbeat = clock.setTimer(eventStreamMs.heartbeat, beat)
    try {
      const batch = unsent ?? (await reader.next())
      text += eventsOf(batch, store)
      isLast = batch.end !== undefined
    } catch (error) {
      if (hasCode(error, 'ERR_JOB_NOT_FOUND')) text += endEvent('removed')
      else if (!isPassing(error)) {
        text += endEvent('unknown')
        const fields = { queue: store.context.name, error: asError(error).message }
        log.warn("the rest of a job's output cannot be read", fields)
      }
    }
    unsent = undefined
    heartbeat.cancel()
    if (isLast) reader[Symbol.dispose]()
    if (isCancelled) return
    if (text !== '') stream.enqueue(Buffer.from(text))
    if (isLast) stream.close()
  }
  const cancel = (): void => {
    isCancelled = true
    heartbeat?.cancel()
    reader[Symbol.dispose]()
  }
  return new ReadableStream({ pull, cancel }, { highWaterMark: 0 })
}

/** JSON has no line break, so a user's text cannot begin a field or an event. */
function eventsOf({ entries, voids, end }: OutputBatch, { format }: Store): string {
  const events = entries
    .map(entry => ({ ...entry, ...format.output.forBrowser(entry.value) }))
    .map(entry => `id: ${entry.cursor}\ndata: ${JSON.stringify(entry)}\n\n`)
  if (voids?.length) events.unshift(`event: void\ndata: ${JSON.stringify(voids)}\n\n`)
  return events.join('') + (end === undefined ? '' : endEvent(end.state))
}

function endEvent(state: string | undefined): string {
  return `event: end\nid: ${endId}\ndata: ${JSON.stringify({ state })}\n\n`
}
