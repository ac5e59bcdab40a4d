// One replica of a partition of a schedule topic (a topic of delayed jobs). The replica keeps its
// index of the jobs up to date. While it is the leader, it also checks produced batches and moves
// due jobs to their target topic.

import { Notifier } from '@klamm/base/env'
import { type BatchHeader, readBatchHeader } from '@klamm/protocol'
import { batchAt, batchesFrom } from '../log-index/log-batches.ts'
import type { ScheduleReport } from '../metrics/report.ts'
import type { BatchRejection, ScheduleHooks } from '../partition/hooks.ts'
import type { Partition } from '../partition/partition.ts'
import { ClockRepair } from './clock-repair.ts'
import { appendOwnRecords, DueJobs, type DueJobsOptions, type Step } from './due-jobs.ts'
import { DuplicateCheck } from './duplicate-check.ts'
import { Inbox, type InboxServices } from './inbox.ts'
import { cancellation, keepingEarlier } from './inbox-records.ts'
import type { LogIndexer } from './log-indexer.ts'
import { visitRecords } from './log-reads.ts'
import { checkProducedBatch, type ProduceContext } from './produced-batch.ts'
import { tombstone } from './schedule-records.ts'

export interface ScheduleReplicaOptions extends DueJobsOptions, InboxServices {
  /** Disposes of `owned` in the background. */
  readonly release: (owned: AsyncDisposable) => void
}

/** The maximum number of records that one call of `step` indexes. */
export const recordsPerStep = 2_500
/**
 * How long a request waits for the schedule index to catch up with the log before the request fails
 * with a retriable error.
 */
const maxIndexWaitMs = 10_000

export const indexIsBehindMessage =
  'the schedule index has not reached the end of the log yet; retry'

export class ScheduleReplica implements ScheduleHooks {
  readonly partition: Partition
  readonly indexer: LogIndexer
  readonly #options: ScheduleReplicaOptions
  readonly #progress: Notifier
  /** By the batch as its producer sent it. */
  readonly #duplicateChecks = new WeakMap<Uint8Array, DuplicateCheck>()
  readonly #unsubscribe: readonly (() => void)[]
  #leading:
    | {
        readonly leader: Partition['leader']
        readonly dueJobs: DueJobs
        readonly repair: ClockRepair
      }
    | undefined
  #inbox: { readonly leader: Partition['leader']; readonly inbox: Inbox } | undefined
  #isClosed = false

  constructor(options: ScheduleReplicaOptions) {
    const { partition, indexer, clock, wake } = options
    this.partition = partition
    this.indexer = indexer
    this.#options = options
    this.#progress = new Notifier(clock)
    // These subscriptions report the leader's appends, high watermark changes and role changes.
    this.#unsubscribe = [
      partition.subscribe('follower', wake),
      partition.subscribe('consumer', wake),
    ]
  }

  get compactableEndOffset(): number {
    return this.indexer.storedOffset
  }

  /** Undefined unless this replica leads the schedule topic of a job store. */
  inbox(): Inbox | undefined {
    const leader = !this.#isClosed && this.#options.isInbox() ? this.partition.leader : undefined
    if (this.#inbox?.leader !== leader) {
      if (this.#inbox !== undefined) this.#options.release(this.#inbox.inbox)
      this.#inbox = leader && { leader, inbox: new Inbox(this.#options) }
      if (leader !== undefined) this.#options.wake()
    }
    return this.#inbox?.inbox
  }

  /**
   * Does a bounded amount of work. First adds new records from the log to the index of delayed
   * jobs. On the leader, then starts delivering the jobs that are due.
   */
  step(): Step {
    const { indexer, partition } = this
    const { wake } = this.#options
    if (this.#leading?.leader !== partition.leader) this.#stopLeading()
    const inbox = this.inbox()
    const work = indexer.advance(recordsPerStep)
    if (indexer.isCurrent || partition.leader === undefined) this.#progress.notify()
    // Request another step if the index is still behind, but only if this step made progress.
    // Otherwise the indexer is waiting for a disk write, and `wake` is called after that write.
    if (!indexer.isCurrent && work > 0) wake()
    if (!indexer.isCurrent || partition.leader === undefined) return { work }
    this.#leading ??= {
      leader: partition.leader,
      dueJobs: new DueJobs(this.#options),
      repair: new ClockRepair(this.#options),
    }
    let checked = this.#leading.repair.step()
    if (indexer.isCurrent) checked += inbox?.step() ?? 0
    if (!indexer.isCurrent) return { work: work + checked }
    const step = this.#leading.dueJobs.step()
    return { work: work + checked + step.work, nextMs: step.nextMs }
  }

  close(): void {
    this.#isClosed = true
    for (const unsubscribe of this.#unsubscribe) unsubscribe()
    this.#stopLeading()
    this.inbox()
    this.indexer.close()
    this.#progress.notify()
  }

  whenReady(sinceMs: number, sent: Uint8Array): Promise<unknown> | undefined {
    return this.inbox()?.beforeWrite() ?? this.whenIndexed(sinceMs) ?? this.#askStore(sent)
  }

  #askStore(sent: Uint8Array): Promise<void> | undefined {
    const inbox = this.inbox()
    if (inbox === undefined) return undefined
    const check = this.#duplicateChecks.getOrInsertComputed(sent, () => new DuplicateCheck(sent))
    return this.read(({ index }) => check.ask(inbox, index, this.#options.clock.wallMs()))
  }

  /** Like `whenReady`, for a request that only reads. */
  whenIndexed(sinceMs: number): Promise<unknown> | undefined {
    const { clock, wake } = this.#options
    const leftMs = sinceMs + maxIndexWaitMs - clock.monotonicMs()
    if (this.partition.leader === undefined || leftMs <= 0 || this.indexer.isCurrent) {
      return undefined
    }
    wake()
    this.#guarded(() => this.indexer.advance(recordsPerStep))
    // `advance` may have found that the index is corrupt. In that case, this replica object was
    // closed and replaced by one that rebuilds the index. Resolve immediately, so that the caller
    // asks again and waits on the replacement.
    if (this.#isClosed) return Promise.resolve()
    return this.indexer.isCurrent ? undefined : this.#progress.wait(leftMs)
  }

  prepare(
    batch: Uint8Array,
    header: BatchHeader,
    wallMs: number,
    sent: Uint8Array,
  ): Uint8Array | BatchRejection {
    const check = this.#duplicateChecks.get(sent)
    const useOf = check?.useOf.bind(check)
    const checked = this.read(context =>
      checkProducedBatch(batch, header, { ...context, wallMs, useOf }),
    )
    if (checked === undefined) {
      return { error: 'REQUEST_TIMED_OUT', message: indexIsBehindMessage, recordErrors: [] }
    }
    if (checked.error !== 'NONE') return checked
    // The producer cancelled these jobs too late: they have already moved to their target topic.
    // But the broker still remembers their ids to detect duplicates. Append tombstones, so that the
    // ids can be used again. The tombstones go before the producer's batch, so that they are
    // committed by the time the producer gets its response.
    const ended = checked.endedWindows.map(key =>
      this.inbox() !== undefined ? keepingEarlier(cancellation(key)) : tombstone(key),
    )
    if (ended.length > 0) appendOwnRecords(this.partition, ended, 1, wallMs)
    return checked.batch
  }

  /**
   * Returns the positions of the records that the leader dropped from the batch at `baseOffset`.
   * The leader drops duplicate jobs, and tombstones that have no job to cancel. Each dropped record
   * leaves an offset gap in the stored batch, and this method reads those gaps. So a producer that
   * retries gets the same result from any leader.
   */
  droppedFrom(baseOffset: number): number[] {
    const { partition } = this
    const info = batchAt(partition, baseOffset)
    if (info?.baseOffset !== baseOffset || info.recordCount > info.lastOffsetDelta) return []
    // If the batch may have been compacted, report no dropped records to the producer. Records
    // removed by compaction cannot be distinguished from those that the leader dropped on append,
    // such as duplicate jobs.
    if (baseOffset < partition.log.cleanEndOffset) return []
    const [batch] = this.#guarded(() => batchesFrom(partition, baseOffset, 0)) ?? []
    if (batch === undefined) return []
    const dropped = new Set(Array.from({ length: info.lastOffsetDelta + 1 }, (_, i) => i))
    visitRecords(
      batch,
      readBatchHeader(batch),
      () => true,
      ({ offset }) => dropped.delete(offset - baseOffset),
    )
    return [...dropped]
  }

  /**
   * Calls `use` with the schedule index. Returns undefined instead if the replica is closed, or the
   * index is behind the log end offset or cannot be read.
   */
  read<T>(use: (context: Omit<ProduceContext, 'wallMs'>) => T): T | undefined {
    const { partition, indexer } = this
    if (this.#isClosed || !indexer.isCurrent) return undefined
    const [targets, isInbox] = [this.#options.targets(), this.#options.isInbox()]
    return this.#guarded(() => use({ partition, index: indexer.index, targets, isInbox }))
  }

  /**
   * Returns the partition's job statistics, or undefined unless this replica is the leader. The
   * statistics come from the index, which may lag behind the log.
   */
  report(): ScheduleReport | undefined {
    const { partition, indexer } = this
    if (partition.leader === undefined) return undefined
    const wallMs = this.#options.clock.wallMs()
    const first = this.#guarded(() => {
      const { index } = indexer
      const delayed = index.list('waiting', 1, wallMs, { dueMs: 1, offset: 0 })
      return [...index.list('waiting', 1, 0), ...delayed, ...index.list('move', 1)]
    })
    const sinceMs = (first ?? []).map(({ dueMs, appendedMs }) => Math.max(dueMs, appendedMs))
    return {
      topic: partition.topicName,
      partition: partition.partitionIndex,
      jobs: indexer.index.counts.jobs,
      blocked: indexer.index.counts.blocked,
      overdueMs: wallMs - Math.min(wallMs, ...sinceMs),
      moved: (this.#leading?.dueJobs.movedCount ?? 0) + (this.#inbox?.inbox.movedCount ?? 0),
    }
  }

  /** For a test cluster's clock. Undefined unless this replica leads and its index is current. */
  pendingWork(): { readonly underWay: string[]; readonly dueMs: number | undefined } | undefined {
    if (this.partition.leader === undefined) return undefined
    return this.read(({ index, isInbox }) => ({
      underWay: [...index.list('move', 1), ...index.movable(isInbox ? 1 : 0, [])].map(
        ({ offset }) => `due jobs are being moved (${offset})`,
      ),
      dueMs: index.list('waiting', 1)[0]?.dueMs,
    }))
  }

  #stopLeading(): void {
    if (this.#leading !== undefined) this.#options.release(this.#leading.dueJobs)
    this.#leading = undefined
  }

  #guarded<T>(work: () => T): T | undefined {
    try {
      return work()
    } catch (error) {
      this.#options.onError(error)
      return undefined
    }
  }
}
