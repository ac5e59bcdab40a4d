// Downloads the logs of a restore point one after another, with many reads in flight, and checks
// that their batches fit together.

import { ObjectStoreError } from '@klamm/base/env'
import { readBatchHeader, splitBatches } from '@klamm/protocol'
import type { BatchHeader } from '@klamm/protocol/batch-header'
import { decode } from '../backup/codec.ts'
import type { Extent, StoredLog } from '../backup/core/catalogue.ts'
import type { History } from '../backup/history.ts'
import { ifDamage } from '../backup/verification-pass.ts'
import type { BatchInfo } from '../storage/segments/store-api.ts'

export interface WantedLog {
  readonly id: string
  /** For messages. */
  readonly name: string
  readonly stored: StoredLog
  /** An unreadable extent that ends by this offset is skipped, because its loss is known. */
  readonly lossEnd: number
}

export interface Batch {
  readonly bytes: Uint8Array
  readonly header: BatchHeader
}

/** Consecutive batches of a log. Every log has at least one part. */
export interface LogPart {
  readonly log: WantedLog
  /** In the first part only: the headers that the log had kept of deleted batches. */
  readonly retainedHeaders: readonly BatchInfo[] | undefined
  readonly batches: readonly Batch[]
  /** Set in place of batches if the offsets [from, to) are unreadable. */
  readonly lost?: { readonly from: number; readonly to: number } | undefined
  readonly isLast: boolean
  /** This part's share of the logs' `sizeBytes`. */
  readonly sizeBytes: number
}

interface Read {
  readonly log: WantedLog
  readonly extent: Extent | undefined
  readonly isFirst: boolean
  readonly isLast: boolean
}

interface Reading extends Read {
  readonly result: Promise<[batches: Uint8Array | undefined, headers: Uint8Array | undefined]>
}

/** The reads in flight, or waiting for their turn. */
const window = { reads: 32, bytes: 32 * 1024 * 1024 }

/** Rejects with ObjectStoreError. */
export async function* download(
  history: History,
  logs: readonly WantedLog[],
  outer: AbortSignal,
): AsyncGenerator<LogPart> {
  const ended = new AbortController()
  const signal = AbortSignal.any([outer, ended.signal])
  const readings: Reading[] = []
  let bytes = 0
  let offset = 0
  async function take(): Promise<LogPart> {
    const { log, extent, isFirst, isLast, result } = readings.shift() as Reading
    const [data, headers] = await result
    signal.throwIfAborted()
    const { startOffset, endOffset } = log.stored
    const batches = batchesIn(data).filter(
      ({ header }) => endOf(header) > startOffset && header.baseOffset < (extent?.to ?? 0),
    )
    bytes -= extent?.length ?? 0
    if (isFirst) offset = Math.min(startOffset, batches[0]?.header.baseOffset ?? startOffset)
    if (extent !== undefined && extent.from > Math.max(offset, startOffset)) {
      throw mismatch(history, log, `offsets ${offset} to ${extent.from - 1} are missing`)
    }
    for (const { header } of batches) {
      if (header.baseOffset < offset) throw mismatch(history, log, `offset ${offset} is repeated`)
      offset = endOf(header)
    }
    const isLost = extent !== undefined && data === undefined
    const lost = isLost ? { from: offset, to: extent.to } : undefined
    offset = lost?.to ?? offset
    if (isLast && offset !== endOffset) {
      throw mismatch(history, log, `it ends at offset ${offset} instead of ${endOffset}`)
    }
    const all = headers === undefined ? [] : decode<BatchInfo[]>(headers)
    const retainedHeaders = isFirst ? all.filter(each => endOf(each) <= startOffset) : undefined
    return { log, retainedHeaders, batches, lost, isLast, sizeBytes: extent?.sizeBytes ?? 0 }
  }
  try {
    for await (const read of readsOf(history, logs, signal)) {
      const { extent, isFirst, log } = read
      const headers = isFirst ? log.stored.headers : undefined
      const result = Promise.all([
        extent?.level === 0 ? unlessLost(history.read(extent, signal), extent, log) : undefined,
        headers && history.read(headers, signal),
      ])
      result.catch(() => undefined)
      readings.push({ ...read, result })
      bytes += extent?.length ?? 0
      while (readings.length >= window.reads || bytes >= window.bytes) yield await take()
    }
    while (readings.length > 0) yield await take()
  } finally {
    ended.abort()
  }
}

async function* readsOf(
  history: History,
  logs: readonly WantedLog[],
  signal: AbortSignal,
): AsyncGenerator<Read> {
  for (const log of logs) {
    let read: Read = { log, extent: undefined, isFirst: true, isLast: false }
    for await (const extent of leavesOf(history, log, log.stored.extents, signal)) {
      if (read.extent !== undefined) yield read
      read = { log, extent, isFirst: read.extent === undefined, isLast: false }
    }
    yield { ...read, isLast: true }
  }
}

/** Yields the extents of batches, and in place of its contents an index page that is lost. */
async function* leavesOf(
  history: History,
  log: WantedLog,
  extents: readonly Extent[],
  signal: AbortSignal,
): AsyncGenerator<Extent> {
  for (const extent of extents) {
    if (extent.to <= log.stored.startOffset) continue
    const page = extent.level > 0 && (await unlessLost(history.page(extent, signal), extent, log))
    if (page) yield* leavesOf(history, log, page, signal)
    else yield extent
  }
}

function unlessLost<T>(read: Promise<T>, { to }: Extent, log: WantedLog): Promise<T | undefined> {
  return to > log.lossEnd ? read : read.catch(error => void ifDamage(error))
}

function batchesIn(data: Uint8Array | undefined): Batch[] {
  return (data ? splitBatches(data) : []).map(bytes => ({ bytes, header: readBatchHeader(bytes) }))
}

function endOf(header: Pick<BatchHeader, 'baseOffset' | 'lastOffsetDelta'>): number {
  return header.baseOffset + header.lastOffsetDelta + 1
}

function mismatch({ store }: History, { name }: WantedLog, problem: string): Error {
  const message = `${name} in ${store.location} does not match its restore point: ${problem}`
  return new ObjectStoreError('corrupt', message)
}
