// Reads one page of search results. Merges the records of all partitions by timestamp, within a
// byte limit and a time limit.

import type { Clock } from '@klamm/base/env'
import type { KafkaError } from '@klamm/client'
import { isDenied } from '@klamm/cluster/http/json-api'
import type { FetchAll } from '@klamm/inspect/state/fetch'
import type { Messages, Scanned } from '../../api/messages.ts'
import { ignoreKafkaError } from '../errors.ts'
import type { Loader } from './decoder.ts'
import { Pacer } from './pacer.ts'
import {
  type MarkedRecord,
  PartitionScan,
  type Remainder,
  type ScanOptions,
} from './partition-scan.ts'

export interface Search extends Pick<ScanOptions, 'isBackwards' | 'limit' | 'isMatch'> {
  readonly topic: string
  readonly remainders: readonly Remainder[]
  readonly maxBytes: number
  readonly maxMs: number
  readonly clock: Clock
  readonly signal?: AbortSignal | undefined
  readonly fetchAll: FetchAll
  /** The time that it takes does not count towards `maxMs`. It has its own limit. */
  readonly loader?: Loader | undefined
  /** The current log start offset; undefined if it is not available. */
  readonly startOf: (partition: number) => Promise<number | undefined>
}

export interface Found {
  readonly records: readonly { readonly partition: number; readonly record: MarkedRecord }[]
  readonly stoppedBy: Messages['stoppedBy']
  readonly remainders: readonly Remainder[]
  /** The number of offsets that could not be read. */
  readonly skippedOffsets: number
  readonly scanned: Scanned
  readonly warnings: readonly string[]
}

export const maxWarnings = 10

export async function search(options: Search): Promise<Found> {
  const { isBackwards, limit, isMatch, clock, loader } = options
  const scanned = { records: 0, bytes: 0 }
  const warnings: string[] = []
  const warn = (message: string): void => {
    if (warnings.length < maxWarnings && !warnings.includes(message)) warnings.push(message)
  }
  loader?.reset()
  const isReady = loader?.isReady.bind(loader)
  const pacer = new Pacer(clock, options.signal)
  const scanOptions = { isBackwards, limit, isMatch, isReady, pacer, scanned, warn }
  const scans = options.remainders.map(each => new PartitionScan(each, scanOptions))
  const records: Found['records'][number][] = []
  let endMs = clock.monotonicMs() + options.maxMs
  let spent: 'bytes' | 'time' | undefined
  let hasDecoded = false
  while (records.length < limit) {
    if (pacer.isDue) await pacer.pause()
    // Until one batch has been decoded, ignore the byte limit and double the time limit. Otherwise
    // the search could stop at the offsets where it started, and a request for the next page would
    // start at those same offsets again.
    if (hasDecoded && scanned.bytes >= options.maxBytes) spent ??= 'bytes'
    if (clock.monotonicMs() >= endMs + (hasDecoded ? 0 : options.maxMs)) spent ??= 'time'
    // Once a limit is reached, return the matches so far without reading the other partitions.
    const undecoded = spent === undefined ? scans.find(scan => scan.needs === 'decode') : undefined
    const empty =
      spent === undefined && undecoded === undefined
        ? scans.filter(scan => scan.needs === 'fetch')
        : []
    if (undecoded !== undefined) {
      let isDecoded: boolean
      do isDecoded = await undecoded.decodeBatch()
      while (
        isDecoded &&
        undecoded.needs === 'decode' &&
        scanned.bytes < options.maxBytes &&
        clock.monotonicMs() < endMs &&
        !pacer.isDue
      )
      if (isDecoded) hasDecoded = true
      else endMs += await timed(clock, loader?.load())
    } else if (empty.length > 0) {
      const before = scanned.bytes
      await refill(empty, options)
      if (scanned.bytes === before && empty.some(scan => !scan.isDone)) await clock.sleep(100)
    } else {
      const scan = nextScanByTimestamp(scans, isBackwards)
      const record = scan?.take()
      if (scan === undefined || record === undefined) break
      records.push({ partition: scan.partition, record })
    }
  }
  const remainders = scans.filter(scan => !scan.isDone).map(scan => scan.remainder)
  const stoppedBy =
    remainders.length === 0 ? 'end' : records.length === limit ? 'limit' : (spent ?? 'time')
  const skippedOffsets = scans.reduce((sum, scan) => sum + scan.skippedOffsets, 0)
  return { records, stoppedBy, remainders, skippedOffsets, scanned, warnings }
}

/** Resolves with the ms that `work` still took. */
async function timed(clock: Clock, work: Promise<void> | undefined): Promise<number> {
  const startMs = clock.monotonicMs()
  await work
  return clock.monotonicMs() - startMs
}

/**
 * Picks the partition scan that supplies the next search result. That is the scan with the oldest
 * pending record, or with the newest when the search runs backwards.
 */
function nextScanByTimestamp(
  scans: readonly PartitionScan[],
  isBackwards: boolean,
): PartitionScan | undefined {
  let first: PartitionScan | undefined
  let least = Number.POSITIVE_INFINITY
  for (const scan of scans) {
    const { next } = scan
    if (next === undefined) continue
    const rank = isBackwards ? -next.timestamp : next.timestamp
    if (rank < least) [first, least] = [scan, rank]
  }
  return first
}

/** Fetches more batches for each scan. An unreadable partition is skipped with a warning. */
async function refill(
  scans: readonly PartitionScan[],
  { topic, fetchAll, startOf }: Search,
): Promise<void> {
  const fetches = scans.map(scan => ({
    topic,
    partition: scan.partition,
    ...scan.nextFetch(),
    scan,
  }))
  const results = (await fetchAll(fetches)).map(async ({ key, value, error }) => {
    const { scan, partition, offset } = key
    if (error === undefined) return scan.receive(value)
    rethrowUnlessPartitionError(error)
    // OFFSET_OUT_OF_RANGE can mean that retention has deleted records since the search started. In
    // that case, continue at the new log start offset.
    const start = error.code === 'OFFSET_OUT_OF_RANGE' ? await startOf(partition) : undefined
    if (start !== undefined && start > offset) return scan.skipTo(start)
    scan.skipRest(error.message)
  })
  await Promise.all(results)
}

/**
 * Ignores an error that affects only one partition, so that the other partitions can still be read.
 * Rethrows any other error.
 */
export function rethrowUnlessPartitionError(error: KafkaError): void {
  if (isDenied(error) || error.code === 'UNKNOWN_TOPIC_OR_PARTITION') throw error
  ignoreKafkaError(error)
}
