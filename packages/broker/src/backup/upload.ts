// Uploads what the catalogue lacks of the logs of one cut. What was stored before a failure or the
// time limit is reported too, so that the next round goes on from there.

import { assert, BufferOwner } from '@klamm/base'
import { type Clock, ObjectStoreError } from '@klamm/base/env'
import type { Pacer } from '../background/pacer.ts'
import type { TopicConfig } from '../config/topic-config.ts'
import { batchTimeOf } from '../log/core/append-time.ts'
import type { BatchInfo } from '../storage/segments/store-api.ts'
import { encode } from './codec.ts'
import type { Extent, Piece } from './core/catalogue.ts'
import {
  type Repaired,
  RoundFailed,
  type Uploaded,
  type UploadReply,
  type UploadTask,
} from './core/messages.ts'
import { hasHoles, lacksTier, type UploadPlan, uploadPlan } from './core/upload-plan.ts'
import type { ObjectWriter } from './object-writer.ts'
import type { Batches, PinnedLog } from './pinned-log.ts'

export interface UploadOptions {
  readonly clock: Clock
  readonly pacer: Pacer
  readonly writer: ObjectWriter
  readonly extentBytes: number
  /** Whether the round has used up its time. */
  readonly isLate: () => boolean
  readonly signal: AbortSignal
}

interface Work {
  readonly log: PinnedLog
  readonly task: UploadTask
  readonly plan: UploadPlan
  /** About how much there is to upload. */
  readonly sizeBytes: number
  /** Pieces with the same value are likely to become garbage at the same time. */
  readonly lifetime: string
  /** `plan.from`, or less if the log turns out to need a whole upload. */
  from: number
  readonly repaired: Repaired[]
  /** Unset until the work starts. */
  headers?: Piece | 'same' | undefined
  extents?: { readonly extent: Extent; readonly lastEpoch: number }[]
}

export async function upload(
  tasks: readonly (readonly [UploadTask, PinnedLog])[],
  options: UploadOptions,
): Promise<UploadReply> {
  const { writer } = options
  const lost = tasks.filter(([task, log]) => lacksTier(task, log.cut))
  const works = tasks
    .filter(each => !lost.includes(each))
    .flatMap(([task, log]) => workOf(task, log, options.extentBytes) ?? [])
  // Small logs go first, so that a backlog in one delays deletion in no other.
  const rank = ({ sizeBytes }: Work): number => (sizeBytes < options.extentBytes ? 0 : sizeBytes)
  works.sort((a, b) => rank(a) - rank(b) || compareText(a.lifetime, b.lifetime))
  // The extents of a tier are never uploaded again, so they must not keep others alive.
  const separates = works.some(
    ({ task, log }) => task.mergeFrom !== undefined || log.partition.hooks.remote,
  )
  let problem = lost[0] && lostTier(lost[0][1])
  const failed = (error: unknown): void => {
    if (!(error instanceof RoundFailed || error instanceof ObjectStoreError)) throw error
    problem ??= error.message
  }
  try {
    for (const [i, work] of works.entries()) {
      if (separates && work.lifetime !== works[i - 1]?.lifetime) await writer.endObject()
      await uploadLog(work, options)
      work.log.release()
    }
  } catch (error) {
    failed(error)
  }
  await writer.finish().catch(failed)
  return { logs: works.flatMap(work => resultOf(work, writer) ?? []), problem }
}

function lostTier({ partition, cut }: PinnedLog): string {
  return (
    `the backup lacks the tiered records of partition ${partition.partitionIndex} of ` +
    `${partition.topicName}: return to the store that has them, or delete the records before ` +
    `offset ${cut.localStartOffset}`
  )
}

function workOf(task: UploadTask, pinned: PinnedLog, extentBytes: number): Work | undefined {
  const { startOffset, endOffset } = pinned.cut
  const { log, config } = pinned.partition
  const { localStartOffset } = pinned
  pinned.check(localStartOffset)
  const plan = uploadPlan(task, {
    startOffset,
    localStartOffset,
    endOffset,
    epochAtStoredEnd: log.epochs.epochAt(task.endOffset - 1),
    wholeAboveBytes: config.isCompacted ? 2 * log.sizeBytes + extentBytes : Infinity,
  })
  if (plan === undefined) {
    pinned.release()
    return undefined
  }
  const sizeBytes = log.bytesBefore(endOffset) - log.bytesBefore(plan.from)
  return {
    log: pinned,
    task,
    plan,
    sizeBytes,
    lifetime: lifetimeOf(config, sizeBytes >= extentBytes / 16),
    from: plan.from,
    repaired: [],
  }
}

async function uploadLog(work: Work, options: UploadOptions): Promise<void> {
  const { clock, writer, extentBytes, isLate, signal } = options
  const { log, task, plan } = work
  while (log.isBeingRewritten) await clock.sleep(5, signal)
  log.check(log.localStartOffset)
  const firstOffset = Math.max(plan.startOffset, log.localStartOffset)
  work.headers = plan.hasNewStart ? headersOf(log, writer) : 'same'
  const isRepaired = plan.hasDiverged || (await repair(work, firstOffset, options))
  if (!isRepaired) work.from = firstOffset
  work.extents = []
  let isFinal = task.mergeFrom !== undefined || work.sizeBytes >= extentBytes / 2
  // The next round could not go on from the middle of a compacted log.
  let mustFinish = !isRepaired || task.hasErased === true
  for (let offset = work.from; offset < log.cut.endOffset;) {
    if (isLate() && !mustFinish) throw new RoundFailed('the upload has not caught up yet')
    using owner = new BufferOwner()
    const batches = await log.read(offset, extentBytes, owner)
    mustFinish ||= hasHoles(offset, batches.infos)
    if (mustFinish && work.from > firstOffset) {
      offset = firstOffset
      work.from = offset
      work.extents = []
      isFinal = false
      continue
    }
    const extent = addExtent(offset, batches, isFinal, options)
    work.extents.push({ extent, lastEpoch: batches.infos.at(-1)?.partitionLeaderEpoch ?? -1 })
    offset = extent.to
    await makeRoom(extent, options)
  }
}

/**
 * Uploads the damaged extents again. Resolves with false if compaction has changed their records:
 * it may have removed the tombstone of a record in an earlier extent, so the log is uploaded whole.
 */
async function repair(work: Work, firstOffset: number, options: UploadOptions): Promise<boolean> {
  const { log, task, repaired } = work
  for (const { from: first, to, isFinal } of task.repairs ?? []) {
    const from = Math.max(first, firstOffset)
    // The upload that follows replaces all extents from `work.from` on.
    if (from >= to || to > work.from) continue
    const extents: Extent[] = []
    for (let offset = from; offset < to;) {
      using owner = new BufferOwner()
      const batches = log.has(offset, to)
        ? await log.read(offset, options.extentBytes, owner, to)
        : undefined
      if (batches === undefined || hasHoles(offset, batches.infos)) return false
      const extent = addExtent(offset, batches, isFinal, options)
      extents.push(extent)
      offset = extent.to
      await makeRoom(extent, options)
    }
    repaired.push({ from, to, extents })
  }
  return true
}

function addExtent(
  from: number,
  { chunks, infos, nextOffset: to }: Batches,
  isFinal: boolean,
  { writer, clock }: UploadOptions,
): Extent {
  assert(from < to, 'an extent must have an offset')
  const piece = writer.add(chunks)
  const times = timesOf(infos, clock.wallMs())
  return { ...piece, from, to, level: 0, sizeBytes: piece.length, ...times, isFinal }
}

async function makeRoom({ length }: Extent, options: UploadOptions): Promise<void> {
  const { pacer, writer, extentBytes, signal } = options
  // The bytes are read, and then sent.
  pacer.charge(2 * length)
  await writer.makeRoom()
  if (length >= extentBytes / 4) await pacer.turn(signal)
}

function timesOf(
  batches: readonly BatchInfo[],
  wallMs: number,
): Pick<Extent, 'maxTimestamp' | 'appendedMs'> {
  let [maxTimestamp, appendedMs] = [-1, -1]
  for (const batch of batches) {
    if (batch.maxTimestamp >= 0) maxTimestamp = Math.max(maxTimestamp, batch.maxTimestamp)
    else appendedMs = Math.max(appendedMs, batchTimeOf(batch) ?? wallMs)
  }
  return appendedMs > maxTimestamp ? { maxTimestamp, appendedMs } : { maxTimestamp }
}

function headersOf({ partition }: PinnedLog, writer: ObjectWriter): Piece | undefined {
  const headers = [...partition.log.retainedHeaders()]
  return headers.length === 0 ? undefined : writer.add([encode(headers)])
}

function resultOf(work: Work, writer: ObjectWriter): Uploaded | undefined {
  const { log, task, plan, from, headers, extents } = work
  if (extents === undefined) return undefined
  if (typeof headers === 'object' && !writer.isStored(headers)) return undefined
  // The catalogue has no gaps, so nothing after a failed put counts.
  const failed = extents.findIndex(({ extent }) => !writer.isStored(extent))
  const stored = failed < 0 ? extents : extents.slice(0, failed)
  const last = stored.at(-1)
  const endOffset = last?.extent.to ?? from
  const isComplete = endOffset === log.cut.endOffset
  if (last === undefined && !isComplete) return undefined
  const repaired = work.repaired.filter(each => each.extents.every(one => writer.isStored(one)))
  return {
    id: task.id,
    startOffset: plan.startOffset,
    from,
    endOffset,
    lastEpoch: last?.lastEpoch ?? task.lastEpoch,
    extents: stored.map(({ extent }) => extent),
    headers,
    isComplete,
    hasDiverged: plan.hasDiverged,
    ...(repaired.length > 0 && { repaired }),
  }
}

/**
 * Compacted logs and those of queues are shortened when they have grown, and not after a time. So a
 * quiet one can keep an object for days, and must not share it with a busy one.
 */
function lifetimeOf(config: TopicConfig, isBusy: boolean): string {
  const isQueue = config.isJobStore || config.queueGroup !== undefined
  if (!isQueue && !config.isCompacted) return `${config.retentionMs} ${config.retentionBytes}`
  if (!isBusy) return ''
  return isQueue ? 'busy queue' : 'busy compacted'
}

function compareText(a: string, b: string): number {
  return Number(a > b) - Number(a < b)
}
