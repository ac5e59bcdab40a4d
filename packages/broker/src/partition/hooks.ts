// What the features that are built on the core may attach to a replica. ARCHITECTURE.md lists these
// with all other places where a feature changes the core's behaviour.

import type { BatchHeader, RecordError } from '@klamm/protocol'
import type { ErrorName } from '@klamm/protocol/errors'
import type { RemoteLog } from './remote-log.ts'

/** A feature sets its hook while it applies to the replica. An ordinary topic has none. */
export class PartitionHooks {
  /** Set while the topic is a schedule topic, that is, one that stores scheduled jobs. */
  schedule: ScheduleHooks | undefined
  /** Set while a backup has yet to read the log of a cut. */
  pin: LogPin | undefined
  /** Set while this broker leads a partition of a tiered topic. */
  remote: RemoteLog | undefined
  /** Called when a consumer reads or waits. A queue's events are written only while one does. */
  onConsumer: (() => void) | undefined
  /** Delays the response to a client's stored write outside a transaction. It never rejects. */
  afterProduce: (() => Promise<void> | undefined) | undefined
}

/** How a backup watches and delays the partitions that this broker leads. */
export interface BackupHooks<Partition> {
  /** False during a cut, after which the backup calls `Partition.resumeCommits`. */
  mayCommit(partition: Partition): boolean
  /** Called when the leader epoch, the high watermark or the log start offset has changed. */
  changed(partition: Partition): void
}

/** Keeps a log as it was at a cut, until it has been read for the upload. */
export interface LogPin {
  /** True if the records before `offset` must stay for now. The pin then deletes them later. */
  defers(offset: number): boolean
  readonly released: Promise<void>
}

export interface BatchRejection {
  readonly error: Exclude<ErrorName, 'NONE'>
  readonly message: string
  /** The invalid records, if known. */
  readonly recordErrors: readonly RecordError[]
}

/** Produce and compaction hooks for a schedule topic, which is a topic of delayed jobs. */
export interface ScheduleHooks {
  /**
   * The saved index of delayed jobs reflects the log up to this offset. Compaction must stop here,
   * or it could remove records and tombstones before their effect on the index is saved.
   */
  readonly compactableEndOffset: number
  /**
   * Lets a request wait until the index of delayed jobs has caught up with the log. Await the
   * result and call again until it is undefined. The wait is limited and starts at `sinceMs`.
   * `sent` is the batch as the client sent it, which may also have to wait for a job store.
   */
  whenReady(sinceMs: number, sent: Uint8Array): Promise<unknown> | undefined
  /** Checks a client's batch and rewrites it for the log. Append the result in the same tick. */
  prepare(
    batch: Uint8Array,
    header: BatchHeader,
    wallMs: number,
    sent: Uint8Array,
  ): Uint8Array | BatchRejection
  /** The indexes of the records that `prepare` dropped from the batch at this offset. */
  droppedFrom(baseOffset: number): readonly number[]
}
