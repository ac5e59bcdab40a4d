// Raft timeouts and limits, with their defaults.

import { assert } from '@klamm/base'

export interface RaftConfig {
  /**
   * A voter starts an election if it has not heard from a leader for a random time between one and
   * two times this timeout. It does not vote for other candidates until this timeout has passed
   * since the leader's last message.
   */
  readonly electionTimeoutMs: number
  /** The leader's heartbeat interval. It must be at most half of `electionTimeoutMs`. */
  readonly heartbeatMs: number
  /**
   * A leader steps down after this long without contact with a majority: it may have been replaced.
   */
  readonly checkQuorumMs: number
  /** A leadership transfer is aborted if it does not complete within this time. */
  readonly transferTimeoutMs: number
  /**
   * The leader drops an observer after this long without contact. The observer can register again.
   */
  readonly observerTimeoutMs: number
  /** Maximum number of observers the leader replicates to. Further observers are ignored. */
  readonly observersMax: number
  /** Maximum size of the entries in one append message. The first entry may exceed it. */
  readonly appendBytesMax: number
  /** Maximum number of in-flight append messages per follower. */
  readonly inflightAppendsMax: number
  /** Maximum in-flight bytes per follower. One message may exceed it. */
  readonly inflightBytesMax: number
  /** Maximum size of one proposal. */
  readonly entryBytesMax: number
  /** Maximum size of the leader's uncommitted entries. Beyond it, `propose` rejects proposals. */
  readonly uncommittedBytesMax: number
  /**
   * The maximum total size of the entries in `Ready.apply`. An entry that is larger than this limit
   * is still returned, on its own.
   */
  readonly applyBytesMax: number
  /** Size of a snapshot chunk. One chunk is in flight per follower. */
  readonly snapshotChunkBytes: number
  /** Largest snapshot accepted from a leader. */
  readonly snapshotBytesMax: number
  /**
   * The number of entries retained before the snapshot index, so that a slightly lagging follower
   * does not need a snapshot.
   */
  readonly compactionMarginEntries: number
  /** Maximum number of pending linearizable reads. */
  readonly pendingReadsMax: number
  /**
   * A node can be added as a voter only if it lags behind the leader by at most this many entries.
   * A new voter counts toward the quorum immediately, so a lagging one could delay commits.
   */
  readonly newVoterLagMaxEntries: number
}

const mebibyte = 1024 * 1024

export const defaultRaftConfig: RaftConfig = {
  electionTimeoutMs: 1000,
  heartbeatMs: 100,
  checkQuorumMs: 1500,
  transferTimeoutMs: 1000,
  observerTimeoutMs: 10_000,
  observersMax: 1000,
  appendBytesMax: mebibyte,
  inflightAppendsMax: 64,
  inflightBytesMax: 8 * mebibyte,
  entryBytesMax: 8 * mebibyte,
  uncommittedBytesMax: 64 * mebibyte,
  applyBytesMax: 8 * mebibyte,
  snapshotChunkBytes: mebibyte,
  snapshotBytesMax: 512 * mebibyte,
  compactionMarginEntries: 1000,
  pendingReadsMax: 10_000,
  newVoterLagMaxEntries: 1000,
}

/** Fills in the defaults and validates the result. */
export function raftConfig(overrides: Partial<RaftConfig> = {}): RaftConfig {
  const config = { ...defaultRaftConfig, ...overrides }
  for (const [name, value] of Object.entries(config)) {
    const least = name === 'compactionMarginEntries' || name === 'newVoterLagMaxEntries' ? 0 : 1
    assert(
      Number.isSafeInteger(value) && value >= least,
      `Raft limit must be an integer >= ${least}`,
      () => `${name} is ${value}`,
    )
  }
  assert(
    config.heartbeatMs * 2 <= config.electionTimeoutMs,
    'electionTimeoutMs must be at least twice heartbeatMs',
  )
  assert(
    config.checkQuorumMs >= config.electionTimeoutMs,
    'checkQuorumMs must be at least electionTimeoutMs',
  )
  return config
}
