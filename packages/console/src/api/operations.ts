// The metadata quorum, partition reassignments and open transactions.

/** GET /api/v1/operations/quorum -> Quorum */
export interface Quorum {
  readonly leaderId: number
  readonly leaderEpoch: number
  readonly highWatermark: string
  /** The voters first, then the observers, each sorted by broker id. */
  readonly replicas: readonly QuorumReplica[]
}

export interface QuorumReplica {
  readonly brokerId: number
  readonly role: 'leader' | 'voter' | 'observer'
  readonly directoryId: string
  readonly logEndOffset: string | null
  /** How many records the replica is behind the leader. */
  readonly lag: number | null
  /** In ms since the epoch. */
  readonly lastFetchAt: number | null
}

/**
 * GET /api/v1/operations/reassignments?search=&sort=&page=&pageSize= -> Page<Reassignment>
 *
 * Sorts by `topic`, then by partition.
 */
export interface Reassignment {
  readonly topic: string
  readonly partition: number
  /** Includes the replicas that are being added and removed. */
  readonly replicas: readonly number[]
  readonly adding: readonly number[]
  readonly removing: readonly number[]
  /**
   * The combined log size of the replicas being added; null if a broker did not report its size.
   */
  readonly copiedBytes: number | null
  /** The size of the largest existing replica, times the number of added replicas. */
  readonly totalBytes: number | null
}

/**
 * GET /api/v1/operations/reassignments/plan?topic=&partitions=&brokers=&placement=
 *
 * `partitions` (default: all; at most 500) and `brokers` are lists with commas. The placement
 * `spread` balances the replicas over the brokers and keeps their number, and `exact` makes
 * `brokers` the replica list of each partition.
 */
export interface ReassignmentPlan {
  /** Only the partitions that change. */
  readonly moves: readonly Move[]
  readonly warnings: readonly string[]
}

export interface Move {
  readonly partition: number
  readonly before: readonly number[]
  /** The preferred leader comes first. */
  readonly replicas: readonly number[]
  /** Null if the leader did not report the size. */
  readonly copyBytes: number | null
}

/** POST /api/v1/operations/reassignments. Refused if `before` of a move is no longer true. */
export interface StartReassignmentRequest {
  readonly topic: string
  readonly moves: readonly Omit<Move, 'copyBytes'>[]
}

/** POST /api/v1/operations/reassignments/cancel -> {}. The partition keeps its old replicas. */
export interface CancelReassignmentRequest {
  readonly topic: string
  readonly partition: number
}

/**
 * GET /api/v1/operations/transactions?search=&sort=&page=&pageSize= -> Page<OpenTransaction>
 *
 * Sorts by `startedAt` (the default: oldest first) or `transactionalId`. With more than 2,000
 * matching transactions, the order is always by id.
 */
export interface OpenTransaction {
  readonly transactionalId: string
  readonly producerId: string
  /** `Ongoing`, `PrepareCommit` or `PrepareAbort`. */
  readonly state: string
  readonly coordinatorId: number
  /** In ms since the epoch. */
  readonly startedAt: number | null
  readonly timeoutMs: number | null
  readonly partitionCount: number
  /** The first 20 partitions of the transaction, as `topic-partition`. */
  readonly partitions: readonly string[]
}

/** POST /api/v1/operations/transactions/abort -> AbortResponse. Also fences the producer. */
export interface AbortRequest {
  readonly transactionalId: string
}

export interface AbortResponse {
  /** False if the transactional id had no open transaction, in which case nothing was changed. */
  readonly isFenced: boolean
  /** The transaction's state before the abort request. */
  readonly state: string
}

/**
 * GET /api/v1/operations/recovery -> Recovery. What a recovery from a lost quorum would keep and
 * give up. Fails while the cluster has a quorum.
 */
export interface Recovery {
  readonly id: string
  /** Whether the others could have accepted writes without that broker. */
  readonly mayLackWrites?: boolean
  /** The broker that would become the only voter. */
  readonly brokerId: number
  readonly address: string
  readonly givenUp: readonly {
    readonly brokerId: number
    readonly address?: string | undefined
    readonly isVoter: boolean
    /** Why it does not respond. Absent if it is running. */
    readonly problem?: string | undefined
  }[]
  readonly partitionCount: number
  readonly losses: readonly {
    readonly topic: string
    readonly copy: 'missing' | 'behind' | 'corrupt'
    readonly partitions: readonly number[]
  }[]
  /** The queues whose jobs may be lost or run again. */
  readonly queues: readonly string[]
  readonly warnings: readonly string[]
}

/** POST /api/v1/operations/recovery -> Recovery. Responds when the recovered broker serves. */
export interface RecoveryRequest {
  /** The `id` of the plan that the operator has read. */
  readonly confirm: string
}
