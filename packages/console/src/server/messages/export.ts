// Streams the results of a search as JSON Lines. It reads the next records only when the browser
// has taken the last ones, so an export holds one step of the search in memory.

import { Buffer } from 'node:buffer'
import { type Clock, Deadline, type Logger, TimeoutError } from '@klamm/base/env'
import { failureOf } from '@klamm/cluster/http/json-api'
import type { ExportedRecord, Payload } from '../../api/messages.ts'
import { Pacer } from './pacer.ts'
import type { MarkedRecord } from './partition-scan.ts'
import { Decoded } from './payload.ts'
import type { Found } from './search.ts'
import { decodedPart, type View } from './view.ts'

/** What one export may take. A larger one is a job for `klamm consume`. */
export const exportLimits = {
  records: 100_000,
  writtenBytes: 256 * 1024 * 1024,
  scannedBytes: 4 * 1024 * 1024 * 1024,
  ms: 10 * 60_000,
}

/** Lines are sent in pieces of about this many characters. */
const chunkChars = 256 * 1024

export interface Export {
  /** The steps of the search. The last one has no remainders. */
  readonly steps: AsyncIterable<Found>
  readonly view: View
  readonly limits: typeof exportLimits
  readonly clock: Clock
  /** Aborting this signal ends the export, even if the browser is not reading it. */
  readonly closed: AbortSignal
  /** Called once, when the export ends. */
  readonly onEnd: () => void
  readonly log: Logger
}

export function exportStream(options: Export): ReadableStream<Uint8Array> {
  return linesStream(chunksOf(options), options)
}

/** `chunks` returns the reasons why the lines are incomplete. */
export function linesStream(
  chunks: AsyncIterator<string, readonly string[]>,
  { limits, clock, closed, onEnd, log }: Omit<Export, 'steps' | 'view'>,
): ReadableStream<Uint8Array> {
  const deadline = new Deadline(clock, limits.ms, 'the export', closed)
  let isEnded = false
  const release = (): void => {
    if (isEnded) return
    isEnded = true
    deadline[Symbol.dispose]()
    onEnd()
  }
  const end = (to: ReadableStreamDefaultController<Uint8Array>, gaps: readonly string[]): void => {
    if (isEnded) return
    release()
    if (gaps.length > 0) to.enqueue(Buffer.from(`${JSON.stringify({ incomplete: gaps })}\n`))
    to.close()
  }
  const start = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    const { signal } = deadline
    const late = `an export takes at most ${limits.ms / 60_000} minutes`
    const stop = (): void =>
      end(controller, [signal.reason instanceof TimeoutError ? late : 'the session has ended'])
    if (signal.aborted) stop()
    else signal.addEventListener('abort', stop)
  }
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    try {
      while (!isEnded) {
        const next = await chunks.next()
        if (next.done) return end(controller, next.value)
        if (next.value !== '' && !isEnded) return controller.enqueue(Buffer.from(next.value))
      }
    } catch (thrown) {
      const { error } = failureOf(thrown, 'the console')
      if (error.code === 'INTERNAL' && !isEnded) log.error('an export failed', { error: thrown })
      end(controller, [error.message])
    }
  }
  return new ReadableStream({ start, pull, cancel: release }, { highWaterMark: 0 })
}

/** Yields whole lines, at least once for each step. Returns why the export is incomplete. */
async function* chunksOf({ steps, view, limits, clock }: Export): AsyncGenerator<string, string[]> {
  const pacer = new Pacer(clock)
  const gaps = new Set<string>()
  const used = { records: 0, writtenBytes: 0, scannedBytes: 0 }
  const exceeded = (): string | undefined => {
    if (used.records >= limits.records) return `an export has at most ${limits.records} records`
    if (used.writtenBytes < limits.writtenBytes) return undefined
    return `an export has at most ${limits.writtenBytes} bytes`
  }
  for await (const { records, remainders, scanned, warnings } of steps) {
    for (const warning of warnings) if (gaps.size < 100) gaps.add(warning)
    let chunk = ''
    for (const { partition, record } of records) {
      const limit = exceeded()
      if (limit !== undefined) {
        yield chunk
        return [...gaps, limit]
      }
      if (pacer.isDue) await pacer.pause()
      const line = lineOf(partition, record, view)
      used.records += 1
      used.writtenBytes += Buffer.byteLength(line)
      chunk += line
      if (chunk.length < chunkChars) continue
      yield chunk
      chunk = ''
    }
    yield chunk
    used.scannedBytes += scanned.bytes
    if (remainders.length > 0 && used.scannedBytes >= limits.scannedBytes) {
      return [...gaps, `an export searches at most ${limits.scannedBytes} bytes`]
    }
  }
  return [...gaps]
}

function lineOf(partition: number, record: MarkedRecord, view: View): string {
  const { offset, timestamp, transaction } = record
  const [key, value] = [decodedPart(record, 'key', view), decodedPart(record, 'value', view)].map(
    part => part?.whole(),
  )
  const headers = record.headers.map(header => {
    const shown = header.value && new Decoded(header.value, 'text').whole()
    return { name: header.key, value: shown?.text ?? null, format: shown?.format }
  })
  const rest: Omit<ExportedRecord, 'key' | 'value'> = {
    partition,
    offset,
    timestamp,
    transaction,
    keyFormat: key?.format,
    keySchemaId: key?.schemaId,
    keyProblem: key?.problem ?? key?.ambiguity,
    valueFormat: value?.format,
    valueSchemaId: value?.schemaId,
    valueProblem: value?.problem ?? value?.ambiguity,
    headers,
  }
  return `${JSON.stringify(rest).slice(0, -1)},"key":${jsonOf(key)},"value":${jsonOf(value)}}\n`
}

/** JSON is copied, not parsed, to keep 64-bit numbers. Its line breaks are outside its strings. */
function jsonOf(payload: Payload | undefined): string {
  if (payload === undefined) return 'null'
  const { format, text } = payload
  const isJson = format !== 'text' && format !== 'hex'
  return isJson ? text.replaceAll(/[\r\n]\s*/g, '') : JSON.stringify(text)
}
