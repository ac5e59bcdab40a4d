// Turns the records that leave `Q.later` into jobs, and sends them to the partitions of the store.

import { Buffer, isUtf8 } from 'node:buffer'
import { present } from '@klamm/base'
import {
  headerBytes,
  headerInteger,
  headerText,
  jobHeaders,
  maxScheduleTimeMs,
  retryKeyPrefix,
  textHeader,
} from '@klamm/protocol'
import { addedHeader, jobLimits } from '@klamm/protocol/jobs'
import { isTrue, nameOf } from '../../config/topic-config.ts'
import type { Partition } from '../../partition/partition.ts'
import type { KeyUse } from '../../schedule/core/batch-admission.ts'
import type { Place, StoreFeed } from '../../schedule/inbox.ts'
import type { InboxRecord } from '../../schedule/inbox-records.ts'
import { type KeyedRecord, keepEarlierHeader, movedJobOf } from '../../schedule/schedule-records.ts'
import type { Forwarded } from '../forwarding/core/forwarded.ts'
import { otherKeys } from '../forwarding/forwarded-records.ts'
import { type FeedServices, feed, sourceOf } from '../forwarding/forwarders.ts'
import type { ScheduledItem } from '../rules/scheduled.ts'
import { producedJobOf } from '../serving/produced-jobs.ts'
import type { ProducedJob } from '../state/adapters.ts'
import { isGeneratedId } from '../state/ids.ts'
import { inboxSourceSuffix } from '../state/keys.ts'
import { partitionOfKey } from '../state/placement.ts'
import { holdersOf } from './id-holders.ts'

/** A producer waits for the announcement. A store that misses it learns from the first move. */
const announceMs = 500
const deliverMs = 10_000

export class InboxFeed implements StoreFeed {
  readonly #partition: Partition
  readonly #services: FeedServices
  readonly #topic: string
  readonly #leadership: Pick<Forwarded, 'epoch' | 'epochStart'>

  constructor(partition: Partition, services: FeedServices) {
    const { leaderEpoch } = present(partition.leader, 'only the leader of an inbox sends its jobs')
    this.#partition = partition
    this.#services = services
    this.#topic = present(partition.config.scheduleTarget, 'an inbox must have a target')
    this.#leadership = { epoch: leaderEpoch, epochStart: partition.log.logEndOffset }
  }

  placeOf(record: KeyedRecord, wallMs: number): Place {
    const { job, delayMs } = this.#jobOf({ ...record, value: null })
    const { id, rules, runAt } = job
    const partition =
      adoptionOf(record)?.partition ?? partitionOfKey(rules?.group ?? id, this.#count)
    const key = Buffer.from(record.key).toString()
    // Nobody can send a key again that the queue client has made up, unless it is the job's id.
    if (key !== id && isGeneratedId(key)) return { partition, dueMs: undefined }
    const dueMs = delayMs ? wallMs + delayMs : runAt
    return { partition, dueMs: dueMs && Math.min(Math.ceil(dueMs), maxScheduleTimeMs) }
  }

  async announce(signal: AbortSignal): Promise<void> {
    await this.#send(0, () => [], announceMs, signal)
  }

  async usesOf(keys: readonly Uint8Array[], signal: AbortSignal): Promise<KeyUse[]> {
    const ids = keys.map(key => Buffer.from(key).toString())
    const all = await holdersOf(this.#services, this.#topic, ids, signal)
    return keys.map((key, i) => {
      const holders = all.map(each => each?.[i])
      if (!mayBeJobId(key) || holders.includes('inbox') || holders.includes('other'))
        return 'reserved'
      if (holders.includes(undefined)) return 'unknown'
      return holders.includes('waiting') ? 'waiting' : 'free'
    })
  }

  async deliver(
    offset: number,
    records: readonly InboxRecord[],
    signal: AbortSignal,
  ): Promise<boolean> {
    const count = this.#count
    const all = records.map(each => ({ ...each, item: this.#itemOf(offset, each) }))
    const unique = count > 1 ? all.filter(each => each.item.isDeduplicated) : []
    if (unique.length > 0) {
      const ids = unique.map(each => each.item.key)
      const found = await holdersOf(this.#services, this.#topic, ids, signal)
      if (found.includes(undefined)) return false
      for (const [i, each] of unique.entries()) {
        const holders = found.map(ofPartition => ofPartition?.[i])
        const isIdUsed = holders.some(
          (holder, at) => holder && at !== (each.partition ?? 0) % count,
        )
        each.item = { ...each.item, isDuplicate: holders.includes('other'), isIdUsed }
      }
    }
    const itemsFor = (target: number): ScheduledItem[] =>
      all.flatMap(({ partition, item }) => {
        if (partition !== undefined && partition % count === target) return item
        const { is, key, earlier, isDeduplicated } = item
        // No earlier job has a generated key, so an offline partition need not hold this one up.
        const isNew = earlier === 'replaced' && isGeneratedId(key)
        return earlier === undefined || isNew ? [] : { is, offset, key, earlier, isDeduplicated }
      })
    return await this.#send(offset + 1, itemsFor, deliverMs, signal)
  }

  get #count(): number {
    return this.#services.image().topics.byName(this.#topic)?.partitions.length ?? 1
  }

  async #send(
    end: number,
    itemsFor: (target: number) => ScheduledItem[],
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<boolean> {
    const store = this.#services.image().topics.byName(this.#topic)
    if (store === undefined) return false
    const { topicId, partitionIndex: partition } = this.#partition
    const source = sourceOf({ topicId, partition }) + inboxSourceSuffix
    const sent = store.partitions.map(async (_, partitionIndex) => {
      const message = { ...this.#leadership, end, items: itemsFor(partitionIndex) }
      if (end > 0 && message.items.length === 0) return true
      const to = { store, partitionIndex, source, timeoutMs }
      return ((await feed(this.#services, to, message, signal)) ?? -1) >= end
    })
    return (await Promise.all(sent)).every(Boolean)
  }

  #itemOf(offset: number, { record, partition, noteOffset }: InboxRecord): ScheduledItem {
    const key = Buffer.from(record.key).toString()
    const common = { is: 'scheduled', offset, key } as const
    const kept = headerBytes(record.headers, keepEarlierHeader) && 'kept'
    if (partition === undefined) return { ...common, earlier: kept ?? 'cancelled' }
    const { job, ...produced } = this.#jobOf(record)
    const adoption = adoptionOf(record)
    const runAt = adoption?.runAt ?? job.runAt ?? headerInteger(record.headers, jobHeaders.at)
    const windowMs = headerInteger(record.headers, jobHeaders.dedup) || undefined
    const hasWindow = windowMs !== undefined
    // A retry or a redrive from before a migration has another key, and replaces no job.
    const dedup = job.dedup ?? (hasWindow || job.id !== key ? undefined : 0)
    // Such a producer was told that its job is stored, and would await a dropped one in vain.
    const isFromOldClient =
      produced.isFromOldClient && headerBytes(record.headers, jobHeaders.id) !== undefined
    return {
      ...common,
      earlier: (job.dedup ?? produced.error) === undefined ? (kept ?? 'replaced') : undefined,
      produced: { ...produced, job: { ...job, runAt, dedup }, isFromOldClient, isScheduled: true },
      note: noteOffset === undefined ? undefined : [this.#partition.partitionIndex, noteOffset],
      isDeduplicated: hasWindow && job.id === key && !isFromOldClient,
      windowMs: mayBeJobId(record.key) ? windowMs : undefined,
      ageMs: Math.floor(this.#services.clock.wallMs()) - record.timestamp,
      token: adoption?.token,
      error: headerText(record.headers, jobHeaders.error)?.slice(0, jobLimits.errorLength),
    }
  }

  #jobOf(record: KeyedRecord): ProducedJob {
    const { configs } = this.#services.image()
    const groupId = nameOf(configs.of('topic', this.#topic).get('klamm.queue.group'))
    const group = configs.of('group', groupId ?? '')
    const key = headerBytes(record.headers, jobHeaders.key) ?? null
    const headers = [...(movedJobOf(record, { key }).headers ?? [])]
    // With its time, a job gets the cancellation or the signals that have overtaken it.
    const isChosen = !isGeneratedId(headerText(headers, jobHeaders.id) ?? '')
    if (isChosen && headerBytes(headers, addedHeader) === undefined) {
      headers.push(textHeader(addedHeader, record.timestamp))
    }
    const queue = {
      isOrdered: isTrue(group.get('klamm.ordered')),
      hasState: isTrue(group.get('klamm.state')),
    }
    return producedJobOf(this.#partition, { ...record, key, headers }, queue)
  }
}

/** The windows of other keys stay with `Q.later`. */
function mayBeJobId(key: Uint8Array): boolean {
  const text = Buffer.from(key).toString()
  return isUtf8(key) && ![retryKeyPrefix, ...otherKeys].some(prefix => text.startsWith(prefix))
}

/** See `jobHeaders.adoption`. */
function adoptionOf({ headers }: KeyedRecord) {
  const text = headerText(headers, jobHeaders.adoption) ?? ''
  const [, token, partition, runAt] = /^(\w{1,64}) (\d{1,9}) (\d{1,15})$/.exec(text) ?? []
  if (token === undefined) return undefined
  return { token, partition: Number(partition), runAt: Number(runAt) }
}
