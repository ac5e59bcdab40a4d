// Runs message searches, exports and live tails against the cluster, and stores the search cursors.

import { randomBytes } from 'node:crypto'
import type { TopicInfo } from '@klamm/client/internal'
import { ApiError, isDenied } from '@klamm/cluster/http/json-api'
import { fetcherOf } from '@klamm/inspect/state/fetch'
import { countHeldBack, heldBackText } from '@klamm/inspect/state/record-counts'
import type { Messages } from '../../api/messages.ts'
import type { RequestContext } from '../context.ts'
import { ignoreKafkaError } from '../errors.ts'
import { searchBytes, searchMs, tailBytes } from '../limits.ts'
import { registryOf } from '../registry.ts'
import { partitionsOf, topicOf } from '../topics.ts'
import type { Decoder } from './decoder.ts'
import { groupRecordDecoder, offsetsTopic } from './group-records.ts'
import { Pacer } from './pacer.ts'
import type { MarkedRecord, Remainder } from './partition-scan.ts'
import { type Range, type RangeQuery, rangesOf } from './ranges.ts'
import { SchemaDecoder, withoutRegistry } from './schema-records.ts'
import { type Found, maxWarnings, type Search, search } from './search.ts'
import { type TailEvent, tailEvents } from './tail.ts'
import { matches, messageOf, type View } from './view.ts'

export interface PageQuery extends RangeQuery, View {
  readonly from: 'newest' | 'oldest' | 'offset' | 'time'
  readonly limit: number
  readonly cursor?: string | undefined
}

/**
 * The state needed to continue a search. It contains an offset for every partition, which makes it
 * too long for a URL, so it is stored on the server.
 */
interface Cursor {
  /** Identifies the search: topic name, topic id and the `from` parameter. */
  readonly searchId: string
  readonly remainders: readonly Remainder[]
  readonly warnings: readonly string[]
  readonly untilMs: number
}

type Start = Pick<Cursor, 'remainders' | 'warnings'>

const cursorMs = 10 * 60_000

/** Maximum number of search cursors per user. Beyond it, the oldest cursor is dropped. */
const maxCursors = 32

const newCursors = () => new Map<string, Cursor>()

/** The byte and time limits for one poll of a live tail. */
const poll = { maxBytes: 8 * 1024 * 1024, maxMs: 1_000 }

/** An export reads this many records, or scans this many bytes, before it writes them. */
const exportStep = { limit: 2_000, maxBytes: 16 * 1024 * 1024 }

/** Adds the decoder for the topic's records. It serves one request. */
export function withDecoder<V extends View>(
  context: RequestContext,
  topic: string,
  view: V,
): V & View {
  const decoderOf = (): Decoder => {
    if (topic === offsetsTopic) return groupRecordDecoder
    const registry = registryOf(context)
    if (registry === undefined) return withoutRegistry
    const parts = (['key', 'value'] as const).filter(part => view[`${part}Format`] === 'auto')
    return new SchemaDecoder(registry.decoder, context.clock, parts)
  }
  return { ...view, decoder: decoderOf() }
}

export async function readPage(
  context: RequestContext,
  name: string,
  query: PageQuery,
): Promise<Messages> {
  const topic = await topicOf(context, name)
  const searchId = `${name} ${topic.topicId} ${query.from}`
  const cursors = context.state(newCursors)
  let start: Start
  if (query.cursor === undefined) start = await startOf(context, topic, query)
  else {
    const cursor = cursors.get(query.cursor)
    if (cursor?.searchId !== searchId || cursor.untilMs < context.clock.monotonicMs()) {
      throw new ApiError('NOT_FOUND', 'the cursor has expired: start the search again')
    }
    start = cursor
  }
  const found = await step(context, name, query, start)
  const { records, remainders, stoppedBy, scanned, warnings } = found
  const cursor = remainders.length === 0 ? null : randomBytes(12).toString('base64url')
  if (cursor !== null) {
    const untilMs = context.clock.monotonicMs() + cursorMs
    const [oldest = ''] = cursors.set(cursor, { searchId, remainders, warnings, untilMs }).keys()
    if (cursors.size > maxCursors) cursors.delete(oldest)
  }
  const pacer = new Pacer(context.clock, context.call.signal)
  const items = await pacer.map(records, each => messageOf(each.partition, each.record, query))
  const heldBack = query.cursor === undefined ? await heldBackOf(context, topic, query) : undefined
  return { items, stoppedBy, cursor, scanned, warnings, heldBack }
}

/**
 * Resolves with the steps of the whole search, once the first has been read. So a request that
 * fails at once gets an error status instead of a file.
 */
export async function readAll(
  context: RequestContext,
  name: string,
  given: PageQuery,
): Promise<AsyncIterable<Found>> {
  const query = { ...given, limit: exportStep.limit }
  const topic = await topicOf(context, name)
  const { remainders, warnings } = await startOf(context, topic, query)
  const heldBack = await heldBackOf(context, topic, query)
  const start = {
    remainders,
    warnings: heldBack === undefined ? warnings : [heldBack, ...warnings],
  }
  let found = await step(context, name, query, start, exportStep.maxBytes)
  async function* steps(): AsyncGenerator<Found, void> {
    for (yield found; found.remainders.length > 0; yield found) {
      found = await step(context, name, query, found, exportStep.maxBytes)
    }
  }
  return steps()
}

async function startOf(
  context: RequestContext,
  topic: TopicInfo,
  query: PageQuery,
): Promise<Start> {
  const offset = query.from === 'offset' ? query.offset : undefined
  const time = query.from === 'time' ? query.time : undefined
  const { ranges, warnings } = await rangesOf(context, topic, { ...query, offset, time })
  return { remainders: remaindersOf(ranges, query.limit), warnings }
}

/** The result has the warnings of `start` too. */
async function step(
  context: RequestContext,
  name: string,
  query: PageQuery,
  start: Start,
  maxBytes = searchBytes,
): Promise<Found> {
  const undecoded: string[] = []
  const onProblem = (problem: string): void => {
    undecoded[0] ??= `${undecodedWarning}: ${problem}`
  }
  const found = await search({
    ...searchOf(context, name, query),
    isMatch: record => matches(record, query, onProblem),
    remainders: start.remainders,
    isBackwards: query.from === 'newest',
    limit: query.limit,
    maxBytes,
  })
  const isWarned = start.warnings.some(warning => warning.startsWith(undecodedWarning))
  const all = [...start.warnings, ...(isWarned ? [] : undecoded), ...found.warnings]
  return { ...found, warnings: [...new Set(all)].slice(0, maxWarnings) }
}

const undecodedWarning = 'the search saw only the bytes of some records, and may have missed them'

async function heldBackOf(
  context: RequestContext,
  topic: TopicInfo,
  query: RangeQuery,
): Promise<string | undefined> {
  if (query.uncommitted) return undefined
  const shown = partitionsOf(topic).filter(
    ({ partition, leaderId }) => leaderId >= 0 && partition === (query.partition ?? partition),
  )
  const heldBack = await countHeldBack(context, shown)
  return heldBack && heldBackText(heldBack)
}

/**
 * Reads one record, even if its transaction is open or aborted. Throws NOT_FOUND if the record does
 * not exist or cannot be read.
 */
export async function readRecord(
  context: RequestContext,
  name: string,
  partition: number,
  offset: number,
  view: View,
): Promise<MarkedRecord> {
  const query = { ...view, partition, offset, uncommitted: true }
  const { ranges, warnings } = await rangesOf(context, await topicOf(context, name), query)
  const only = ranges.map(range => ({ ...range, end: Math.min(range.end, offset + 1) }))
  const remainders = remaindersOf(only, 1)
  const found = await search({
    ...searchOf(context, name, query),
    remainders,
    isBackwards: false,
    limit: 1,
  })
  const record = found.records[0]?.record
  if (record !== undefined) return record
  const [reason = 'it was deleted, compacted or never written'] = [...warnings, ...found.warnings]
  throw new ApiError(
    'NOT_FOUND',
    `no record at offset ${offset} of ${name}-${partition}: ${reason}`,
  )
}

export async function* readTail(
  context: RequestContext,
  name: string,
  query: RangeQuery & View & { readonly resume?: string | undefined },
): AsyncGenerator<TailEvent, void> {
  const { clock, call } = context
  const { partitions } = await topicOf(context, name)
  const newest = (ranges: readonly Range[], limit: number): Promise<Found> => {
    const remainders = remaindersOf(ranges, limit)
    return search({
      ...searchOf(context, name, query),
      ...poll,
      remainders,
      isBackwards: true,
      limit,
    })
  }
  // Check the Read permission now with an empty fetch. Listing offsets needs only Describe, so
  // otherwise a user without Read would not be denied until a record arrives.
  const probe = { topic: name, partition: query.partition ?? 0, offset: 0, maxBytes: 0 }
  const isLed = (partitions[probe.partition]?.leaderId ?? -1) >= 0
  for (const { error } of await fetcherOf(context, false)(isLed ? [probe] : [])) {
    if (isDenied(error)) throw error
  }
  yield* tailEvents({
    view: query,
    clock,
    signal: call.signal,
    maxBytes: tailBytes,
    partitions: partitions.length,
    resume: query.resume,
    ranges: async () => (await rangesOf(context, await topicOf(context, name), query)).ranges,
    heldBack: async () => heldBackOf(context, await topicOf(context, name), query),
    newest,
  })
}

function searchOf(
  context: RequestContext,
  topic: string,
  query: RangeQuery & View,
): Omit<Search, 'remainders' | 'isBackwards' | 'limit'> {
  const { admin, call, clock } = context
  return {
    topic,
    clock,
    signal: call.signal,
    maxBytes: searchBytes,
    maxMs: searchMs,
    isMatch: record => matches(record, query),
    loader: query.decoder?.loader,
    fetchAll: fetcherOf(context, !query.uncommitted),
    async startOf(partition) {
      const earliest = [{ topic, partition, at: 'earliest' } as const]
      return (await admin.listOffsets(earliest, call).catch(ignoreKafkaError))?.[0]?.offset
    },
  }
}

/**
 * Builds the initial scan state of each non-empty range. Scans start with small fetches, because
 * most searches have no filter and need only a few records.
 */
function remaindersOf(all: readonly Range[], limit: number): Remainder[] {
  const ranges = all.filter(({ start, end }) => start < end)
  const window = Math.ceil(limit / ranges.length)
  const fetchBytes = Math.min(256 * 1024, Math.max(4_096, Math.floor(2 ** 21 / ranges.length)))
  return ranges.map(range => ({ ...range, window, fetchBytes }))
}
