// Turns the batches of a read_committed fetch into the entries that a subscription takes.

import { Buffer } from 'node:buffer'
import { assert } from '@klamm/base'
import {
  type BatchHeader,
  headerInteger,
  headerText,
  isControlBatch,
  isTransactionalBatch,
  lastOffsetOf,
  openRecords,
  RecordsError,
  readBatchHeader,
  splitBatches,
  textHeader,
} from '@klamm/protocol'
import { jobLimits } from '@klamm/protocol/jobs'
import {
  eventHeader,
  eventIdHeader,
  eventJobId,
  eventVersionHeader,
  foreignEventId,
  onceHeader,
} from '@klamm/protocol/subscriptions'
import type { TopicEntry } from '../rules/subscribing.ts'
import {
  type ProducedRecord,
  producedJobOf,
  sizeOf,
  unreadableBatch,
} from '../serving/produced-jobs.ts'
import type { Subscription } from '../state/meta.ts'
import type { Fetched } from './topic-requests.ts'

/** The most that one commit takes, unless a single record is larger. */
const perCommit = { entries: 500, bytes: 256 * 1024 }

/** These would be options of the job, or pass for those of its dead letter. */
const reservedHeader = /^(?:klamm|__klamm|__dlq)\./

const orderedQueue = { isOrdered: true, hasState: false }

/** Yields the entries of one commit at a time, so that one batch at most is decompressed. */
export function* entriesOf(
  topic: string,
  all: readonly Fetched[],
  { offsets, generation }: Pick<Subscription, 'offsets' | 'generation'>,
): Generator<TopicEntry[]> {
  let entries: TopicEntry[] = []
  let bytes = 0
  for (const fetched of all) {
    const partition = fetched.partitionIndex
    let nextOffset = offsets[partition] ?? 0
    for (const { batch, header, isVisible } of batchesOf(fetched)) {
      const leaderEpoch = header.partitionLeaderEpoch
      for (const record of isVisible ? recordsOf(batch, header, nextOffset) : []) {
        assert(record.offset >= nextOffset, 'the events of a partition must ascend')
        const event = eventOf(topic, partition, generation, record)
        nextOffset = record.offset + 1
        entries.push({ partition, nextOffset, leaderEpoch, event })
        bytes += sizeOf(record)
        if (entries.length < perCommit.entries && bytes < perCommit.bytes) continue
        yield entries
        entries = []
        bytes = 0
      }
      if (nextOffset > lastOffsetOf(header)) continue
      nextOffset = lastOffsetOf(header) + 1
      entries.push({ partition, nextOffset, leaderEpoch })
    }
  }
  if (entries.length > 0) yield entries
}

function* batchesOf({ records, abortedTransactions }: Fetched) {
  const starts = (abortedTransactions ?? []).toSorted((a, b) => b.firstOffset - a.firstOffset)
  const aborting = new Set<number>()
  for (const batch of splitBatches(Buffer.concat(records ?? []))) {
    const header = readBatchHeader(batch)
    for (let next = starts.at(-1); next && next.firstOffset <= lastOffsetOf(header);) {
      aborting.add(next.producerId)
      starts.pop()
      next = starts.at(-1)
    }
    if (isControlBatch(header)) aborting.delete(header.producerId)
    const isAborted = isTransactionalBatch(header) && aborting.has(header.producerId)
    yield { batch, header, isVisible: !isAborted && !isControlBatch(header) }
  }
}

/** The offsets ascend within the batch, even in a topic that does not validate records. */
function* recordsOf(
  batch: Uint8Array,
  header: BatchHeader,
  from: number,
): Generator<ProducedRecord> {
  const lastOffset = lastOffsetOf(header)
  let previous = header.baseOffset - 1
  try {
    for (const cursor = openRecords(batch, header); cursor.next();) {
      const offset = header.baseOffset + cursor.offsetDelta
      if (offset <= previous || offset > lastOffset)
        throw new RecordsError('INVALID_RECORD', `a record has the wrong offset ${offset}`)
      const { key, value, timestamp } = cursor
      if (offset >= from) yield { offset, key, value, timestamp, headers: cursor.headers() }
      previous = offset
    }
  } catch (error) {
    if (!(error instanceof RecordsError)) throw error
    if (lastOffset > previous && lastOffset >= from) yield unreadableBatch(batch, lastOffset, error)
  }
}

export function eventOf(
  topic: string,
  partition: number,
  generation: number,
  record: ProducedRecord,
): TopicEntry['event'] {
  const headers = record.headers.filter(({ key }) => !reservedHeader.test(key))
  const [position, once] = [{ topic, partition, offset: record.offset }, onceOf(topic, record)]
  const eventId = ownIdOf(topic, record) ?? once?.[0] ?? foreignEventId(position, record.timestamp)
  headers.push(textHeader(eventIdHeader, eventId))
  const plain = { ...record, key: record.key?.length ? record.key : null, headers }
  const place = { topicName: topic, partitionIndex: partition }
  const { job, timestamp, error } = producedJobOf(place, plain, orderedQueue)
  const id = eventJobId(position, generation)
  const name = headerText(record.headers, eventHeader)?.slice(0, jobLimits.labelLength) ?? ''
  const version = headerInteger(record.headers, eventVersionHeader) ?? 0
  const isValid = version <= jobLimits.version
  const rules = isValid && version > 0 ? { ...job.rules, version } : job.rules
  return { job: { ...job, id, name, rules }, timestamp, error: isValid ? error : badVersion, once }
}

const badVersion = `the header ${eventVersionHeader} must be an integer up to ${jobLimits.version}`

function ownIdOf(topic: string, { headers }: ProducedRecord): string | undefined {
  const [, id, own] =
    /^(\S{1,128}?)(?:;topic=(\S+))?$/.exec(headerText(headers, eventIdHeader) ?? '') ?? []
  return (own ?? topic) === topic ? id : undefined
}

function onceOf(topic: string, { headers }: ProducedRecord): [string, number] | undefined {
  const text = headerText(headers, onceHeader)
  const [, token, ms, own] = (text && /^(\S{1,64}) (\d{1,10}) (\S+)$/.exec(text)) || []
  return token !== undefined && own === topic ? [token, Number(ms)] : undefined
}
