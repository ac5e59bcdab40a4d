// Waits for records to arrive in a topic, and for a consumer group to commit all of them. On a
// timeout, the error describes how far the wait got.

import { type Clock, ConfigError, checkOptions, TimeoutError, untilAborted } from '@klamm/base/env'
import type { Admin, Deserializer, Kafka, Message, TopicPartition } from '@klamm/client'
import { startOffsetMetadata } from '@klamm/client/internal'
import { checkPositive, checkText } from '@klamm/cluster/internal/faults/checks'

/** Options of the test cluster's waiting methods. */
export interface WaitOptions {
  /**
   * The maximum wait, in ms. Default: 4 s, so that the wait fails with its own error before vitest
   * or Jest times out at 5 s.
   */
  readonly timeoutMs?: number | undefined
  /** Ends the wait, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** Which records `waitForRecords` waits for, and how it reads them. */
export interface RecordQuery<K = string, V = string> extends WaitOptions {
  /** How many records to wait for. Default: 1. */
  readonly count?: number | undefined
  /** A filter: only records for which it returns true are counted and returned. */
  readonly where?: ((message: Message<K, V>) => boolean | Promise<boolean>) | undefined
  /** Deserializers. Default: UTF-8 strings. */
  readonly key?: Deserializer<K> | undefined
  readonly value?: Deserializer<V> | undefined
}

const defaultTimeoutMs = 4_000
export const pollMs = 20

const utf8: Deserializer<string> = { deserialize: bytes => new TextDecoder().decode(bytes) }

/** Reads committed records from the start of the topic, which need not exist yet. */
export async function waitForRecords<K = string, V = string>(
  kafka: Kafka,
  clock: Clock,
  topic: string,
  query: RecordQuery<K, V> = {},
): Promise<Message<K, V>[]> {
  checkOptions('waitForRecords', query)
  const { count = 1, where } = query
  // K and V are string unless the caller passes a deserializer.
  const { key = utf8 as Deserializer<K>, value = utf8 as Deserializer<V> } = query
  checkText('topic', topic)
  checkPositive('count', count)
  const matches: Message<K, V>[] = []
  let read = 0
  const describe = (): string => {
    const found = where === undefined ? `${read}` : `${matches.length} matching out of ${read} read`
    return `for ${count} record(s) in topic '${topic}': found ${found}`
  }
  await withDeadline(clock, query, describe, async signal => {
    await waitForTopic(kafka, clock, topic, signal)
    const topics = [topic]
    await using consumer = kafka.consumer({
      fromBeginning: true,
      topics,
      partitions: 'all',
      key,
      value,
    })
    for await (const message of consumer.messages({ signal })) {
      read += 1
      const isMatch = where === undefined || where(message)
      if (await untilAborted(Promise.resolve(isMatch), signal)) matches.push(message)
      if (matches.length >= count) return
    }
    signal.throwIfAborted()
    throw new ConfigError(`the cluster was closed or reset while waiting ${describe()}`)
  })
  return matches
}

/** Polls until the topic exists, because a consumer would take seconds to notice a new topic. */
async function waitForTopic(kafka: Kafka, clock: Clock, topic: string, signal: AbortSignal) {
  await using admin = kafka.admin()
  while (!(await admin.listTopics({ includeInternal: true, signal })).includes(topic)) {
    await clock.sleep(pollMs, signal)
  }
}

/** A partition whose end offset is beyond the group's committed offset. */
interface Lag extends TopicPartition {
  readonly committed: number
  readonly end: number
}

/**
 * Resolves when the group's committed offsets have reached the end of every partition of the
 * topics. Unless `mayReadNothing` is set, the group must have read a record on its way there,
 * and one of each topic that has any.
 */
export async function waitForZeroLag(
  kafka: Kafka,
  clock: Clock,
  groupId: string,
  topics: string | readonly string[],
  options: WaitOptions = {},
  mayReadNothing = false,
): Promise<void> {
  checkOptions('waitForZeroLag', options)
  checkText('groupId', groupId)
  const names = Array.isArray(topics) && topics.length > 0 ? topics : [topics]
  for (const name of names) checkText('topics', name)
  let state = 'the offsets could not be read'
  const describe = (): string => `for group '${groupId}' to have no lag: ${state}`
  await withDeadline(clock, options, describe, async signal => {
    await using admin = kafka.admin()
    let checked = ''
    for (;;) {
      const { lags, skipped, hasRead } = await progressOf(admin, groupId, names, signal)
      state = lags.length > 0 ? describeLags(lags) : describeSkipped(skipped)
      const unread = mayReadNothing ? lags : [...lags, ...skipped]
      const offsets = JSON.stringify(unread)
      if ((hasRead || mayReadNothing) && offsets !== checked) {
        if (unread.length === 0 || (await areOnlyMarkers(kafka, unread, signal))) return
        checked = offsets
      }
      await clock.sleep(pollMs, signal)
    }
  })
}

function describeSkipped([first]: readonly Lag[]): string {
  if (!first) return 'it has read nothing, because the topics have no records; check their names'
  return `it has read nothing of ${first.topic}, because it started after the last record; set fromBeginning: true, or send after joined()`
}

/** `skipped` has the partitions with records, but without lag, of topics that were never read. */
async function progressOf(
  admin: Admin,
  groupId: string,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<{ lags: Lag[]; skipped: Lag[]; hasRead: boolean }> {
  const [lags, skipped]: [Lag[], Lag[]] = [[], []]
  let hasRead = false
  // Read committed offsets before end offsets, so a record that arrives in between counts as lag.
  for (const { topic, partitions } of await admin.fetchOffsets({ groupId, topics }, { signal })) {
    const isRead = partitions.some(each => each.offset > 0 && each.metadata !== startOffsetMetadata)
    hasRead ||= isRead
    const offsets = new Map(partitions.map(({ partition, offset }) => [partition, offset]))
    for (const { partition, low, high } of await admin.fetchTopicOffsets(topic, { signal })) {
      const committed = offsets.get(partition) ?? -1
      if (Math.max(committed, low) < high) lags.push({ topic, partition, committed, end: high })
      else if (!isRead && low < high) skipped.push({ topic, partition, committed: -1, end: high })
    }
  }
  return { lags, skipped, hasRead }
}

/**
 * Whether the remaining lag consists only of transaction markers and aborted records. These occupy
 * offsets but are never delivered, so a consumer may never commit past them.
 */
async function areOnlyMarkers(kafka: Kafka, lags: readonly Lag[], signal: AbortSignal) {
  const partitions = lags.map(({ topic, partition }) => ({ topic, partition }))
  await using consumer = kafka.consumer({ fromBeginning: true, partitions })
  for (const { topic, partition, committed } of lags) {
    if (committed >= 0) consumer.seek({ topic, partition, offset: committed })
  }
  const record = Promise.withResolvers<boolean>()
  const running = consumer.run({ eachBatch: () => record.resolve(false) }).then(() => false)
  const caughtUp = consumer.caughtUp({ signal }).then(() => true)
  return await Promise.race([record.promise, running, caughtUp])
}

function describeLags(lags: readonly Lag[]): string {
  const lines = lags.slice(0, 5).map(({ topic, partition, committed, end }) => {
    const offset = committed < 0 ? 'no committed offset' : `committed offset ${committed}`
    return `${topic}-${partition} has ${offset} (end offset ${end})`
  })
  if (lags.length > lines.length) {
    lines.push(`${lags.length - lines.length} more partitions have lag`)
  }
  return `${lines.join('; ')}. Most clients commit only every 5 s unless configured otherwise`
}

/** Rejects with TimeoutError, whose message ends with the result of `describe`. */
export async function withDeadline<T>(
  clock: Clock,
  { timeoutMs = defaultTimeoutMs, signal }: WaitOptions,
  describe: () => string,
  wait: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  checkPositive('timeoutMs', timeoutMs)
  signal?.throwIfAborted()
  const controller = new AbortController()
  const abort = (): void => controller.abort()
  const timer = clock.setTimer(timeoutMs, abort)
  signal?.addEventListener('abort', abort)
  try {
    return await wait(controller.signal)
  } catch (error) {
    if (!controller.signal.aborted) throw error
    signal?.throwIfAborted()
    throw new TimeoutError(`timed out after ${timeoutMs} ms waiting ${describe()}`)
  } finally {
    timer.cancel()
    signal?.removeEventListener('abort', abort)
  }
}
