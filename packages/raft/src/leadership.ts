// Leader-only state: follower progress, pending reads and any leadership transfer in progress.
// Discarded when the node steps down.

import type { RaftConfig } from './config.ts'
import { Inflights } from './inflights.ts'
import { Progress } from './progress.ts'
import { ReadQueue } from './read-queue.ts'
import { type LogIndex, type VoterId, type VoterKey, voterKey } from './types.ts'

export interface Transfer {
  readonly to: VoterId
  readonly deadlineMs: number
  /** Whether `timeoutNow` has been sent to the target. */
  sentTimeoutNow: boolean
}

export class Leadership {
  readonly sinceMs: number
  /**
   * The index of this term's first entry. Once it is committed, the leader's commit index covers
   * everything that earlier leaders committed.
   */
  readonly firstIndex: LogIndex
  readonly reads = new ReadQueue()
  readonly #followers = new Map<VoterKey, Progress>()
  readonly #config: RaftConfig
  transfer: Transfer | undefined
  heartbeatDueMs: number
  /** Total size of the uncommitted entries. */
  uncommittedBytes = 0
  /**
   * Whether the next `Ready` should send appends, for example for new entries or a new commit
   * index.
   */
  needsBroadcast = true

  constructor(config: RaftConfig, firstIndex: LogIndex, nowMs: number) {
    this.#config = config
    this.firstIndex = firstIndex
    this.sinceMs = nowMs
    this.heartbeatDueMs = nowMs + config.heartbeatMs
  }

  /** Voters and observers, without the leader itself. */
  get followers(): Iterable<Progress> {
    return this.#followers.values()
  }

  get followerCount(): number {
    return this.#followers.size
  }

  follower(id: VoterId): Progress | undefined {
    return this.#followers.get(voterKey(id))
  }

  /**
   * Starts replicating to a node. The leader does not know yet how much of the log the node has, so
   * it probes backwards from `lastIndex`.
   */
  addFollower(id: VoterId, lastIndex: LogIndex, nowMs: number): Progress {
    const present = this.follower(id)
    if (present !== undefined) return present
    const { inflightAppendsMax, inflightBytesMax } = this.#config
    const inflights = new Inflights(inflightAppendsMax, inflightBytesMax)
    const progress = new Progress(id, lastIndex + 1, inflights, nowMs)
    this.#followers.set(voterKey(id), progress)
    return progress
  }

  forget(id: VoterId): void {
    this.#followers.delete(voterKey(id))
  }
}
