// The messages with which the controller leads the brokers through a round, in their order.

import type { Extent, Piece } from './catalogue.ts'
import type { Round } from './names.ts'
import type { DiskFacts } from './writer-rules.ts'

/** A position in one broker's sequence of changes. */
export interface ChangePosition {
  /** The count starts anew with every run of the broker. */
  readonly incarnationId: string
  readonly changeCount: number
}

/** One partition, as its leader has it during the hold. */
export interface LogCut {
  /** From `logIdOf`, as are the ids below. */
  readonly id: string
  /** -1 if the broker no longer leads the partition. */
  readonly leaderEpoch: number
  /** The first offset that clients can read. */
  readonly startOffset: number
  /** Set if the records before this offset are only in the store. */
  readonly localStartOffset?: number
  /** The high watermark; -1 while it may be behind that of an earlier leader (KIP-207). */
  readonly endOffset: number
}

export interface BrokerCut {
  /** The next round passes it as `since`, if this one makes a point. */
  readonly mark: ChangePosition
  /** The last metadata record that the broker has applied. */
  readonly metadataOffset: number
  /** Whether `logs` has every partition that the broker leads, or only the changed ones. */
  readonly hasAll: boolean
  readonly logs: readonly LogCut[]
}

/** What the catalogue has of a partition. */
export interface UploadTask {
  readonly id: string
  readonly startOffset: number
  readonly endOffset: number
  /** The leader compares it with its own log, to notice an unclean election. */
  readonly lastEpoch: number
  /** Of all stored extents. */
  readonly sizeBytes: number
  /** Set if the extents from this offset on are to be replaced by fewer. */
  readonly mergeFrom: number | undefined
  /** The damaged extents to upload again, in offset order. */
  readonly repairs?: readonly Repair[]
  /** Set if the retained headers are to be uploaded although the start is the same. */
  readonly lacksHeaders?: true
  /** Set if the stored extents may have erased records, so that all must be replaced. */
  readonly hasErased?: true
}

export type Repair = Pick<Extent, 'from' | 'to' | 'isFinal'>

/** New extents for the offsets [from, to), which are the end or all of one damaged extent. */
export interface Repaired {
  readonly from: number
  readonly to: number
  readonly extents: readonly Extent[]
}

/** What a leader has stored of one partition. */
export interface Uploaded {
  readonly id: string
  readonly startOffset: number
  /** `extents` replace the stored ones that end after this offset. */
  readonly from: number
  readonly endOffset: number
  readonly lastEpoch: number
  readonly extents: readonly Extent[]
  /** `same` keeps the stored ones. Undefined if the log has retained none. */
  readonly headers: Piece | 'same' | undefined
  /** Whether `endOffset` is that of the cut. */
  readonly isComplete: boolean
  /** Whether the stored records are not the log's, so that any part of the log is better. */
  readonly hasDiverged: boolean
  readonly repaired?: readonly Repaired[]
}

export interface UploadReply {
  readonly logs: readonly Uploaded[]
  /** Set unless every task is complete. */
  readonly problem: string | undefined
}

/** The part of the `BackupStatus` that says whether the newest point can be restored. */
export interface Verdict {
  readonly verifiedMs?: number | undefined
  readonly damage?: string | undefined
  readonly incomplete?: string | undefined
}

/** What the controller knows of the `BackupStatus`. */
export interface RoundStatus extends Verdict {
  readonly pointMs: number | undefined
  readonly ageMs: number
  readonly problem: string | undefined
  readonly refusedCopy?: string | undefined
}

export interface Steps {
  /** Before a term's first round. */
  disk: { request: RoundStatus; reply: DiskFacts }
  /** Checks that the broker uses the same store. Replies whether it has changed `since`. */
  probe: { request: { storeId: string; since: ChangePosition | undefined }; reply: boolean }
  /** Stops the high watermarks for at most `holdMs`, and pins the logs that it reports. */
  hold: { request: { since: ChangePosition | undefined; holdMs: number }; reply: BrokerCut }
  /** Replies whether the hold lasted until now. */
  release: { request: unknown; reply: boolean }
  /** Uploads from the pinned logs, and releases them. */
  upload: { request: { history: string; tasks: readonly UploadTask[] }; reply: UploadReply }
  /** Ends the round, also a failed one, and passes on the state of the backup. */
  end: { request: RoundStatus; reply: true }
}

export type Step = keyof Steps

export type StepRequest = {
  [S in Step]: { readonly step: S; readonly round: Round; readonly body: Steps[S]['request'] }
}[Step]

export type StepReply<S extends Step> =
  { readonly reply: Steps[S]['reply'] } | { readonly problem: string }

/** An expected reason for which a round makes no restore point. */
export class RoundFailed extends Error {
  override readonly name = 'RoundFailed'
}
