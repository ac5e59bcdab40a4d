// Decides which requests a share consumer sends to which partition leader, and divides the
// consumer's free handler slots (how many more records it can process now) among the leaders.

import type { Acquisition, SharePartitionId } from './acquisition.ts'
import { type SessionOptions, type SharePlan, ShareSession } from './share-session.ts'

export interface ShareFetcherOptions<M> extends Omit<SessionOptions<M>, 'onFinished'> {
  readonly maxWaitMs: number
}

/** Returns -1 while the partition has no known leader. */
export type LeaderOf = (id: SharePartitionId) => number

export class ShareFetcher<M> {
  readonly #options: ShareFetcherOptions<M>
  /**
   * One share session for each broker that leads an assigned partition. Brokers that have records
   * waiting are served in the order of this array. A session that was served moves to the end of
   * the array, so that those brokers take turns.
   */
  #sessions: ShareSession<M>[] = []
  #leaderCount = 0
  #finished: Acquisition<M>[] = []

  constructor(options: ShareFetcherOptions<M>) {
    this.#options = options
  }

  /** Whether the fetcher has no open session and holds no lock. */
  get isUnused(): boolean {
    return this.#sessions.length === 0
  }

  /** Whether any fetched record is still waiting for the application to acknowledge it. */
  get hasUndecided(): boolean {
    return this.#sessions.some(session => session.allLocks().some(locks => locks.hasUndecided))
  }

  /** Makes the next requests renew every lock. */
  renewLocks(): void {
    for (const session of this.#sessions) for (const locks of session.allLocks()) locks.renewAll()
  }

  /** Applies a new assignment or new leaders. */
  assign(ids: readonly SharePartitionId[], leaderOf: LeaderOf): void {
    const byLeader = Map.groupBy(
      ids.filter(id => leaderOf(id) >= 0),
      id => leaderOf(id),
    )
    this.#leaderCount = byLeader.size
    const onFinished = (acquisition: Acquisition<M>): void => void this.#finished.push(acquisition)
    for (const leaderId of byLeader.keys()) {
      if (this.#sessions.some(({ brokerId }) => brokerId === leaderId)) continue
      this.#sessions.push(new ShareSession(leaderId, { ...this.#options, onFinished }))
    }
    for (const session of this.#sessions) {
      session.assign(byLeader.get(session.brokerId) ?? [])
      for (const locks of session.allLocks()) {
        const leaderId = leaderOf(locks.id)
        if (leaderId >= 0 && leaderId !== session.brokerId) locks.loseAll('NOT_LEADER_OR_FOLLOWER')
      }
    }
  }

  /**
   * Returns the requests to send now, in order. `freeSlots` is the number of additional records
   * that the consumer can process now.
   *
   * The size of a fetch depends on whether the broker has records waiting:
   * - If it has, the fetch reserves one slot for each record that it requests. Such brokers share
   *   equally the slots that earlier fetches have not reserved.
   * - If it has none, the fetch is a long poll for `freeSlots` divided by the number of brokers
   *   that lead assigned partitions. A long poll reserves no slots, because it usually returns
   *   nothing.
   */
  takeRequests(freeSlots: number, nowMs: number): SharePlan<M>[] {
    let unreserved = freeSlots
    let backlogs = 0
    for (const session of this.#sessions) {
      session.check(nowMs)
      unreserved -= session.reservedSlots(nowMs)
      if (session.hasBacklog && session.canFetch(nowMs)) backlogs += 1
    }
    const plans: SharePlan<M>[] = []
    const passed: ShareSession<M>[] = []
    const served: ShareSession<M>[] = []
    for (const session of this.#sessions) {
      if (session.hasBacklog && unreserved > 0 && session.canFetch(nowMs)) {
        // Fetch before acknowledging, so that handlers run while the broker stores the
        // acknowledgements.
        const maxRecords = Math.ceil(unreserved / backlogs)
        unreserved -= maxRecords
        backlogs -= 1
        plans.push(session.takeFetch(maxRecords, 0, nowMs))
        served.push(session)
      } else if (!session.isUnused) passed.push(session)
      const acknowledge = session.takeAcknowledge(nowMs)
      if (acknowledge !== undefined) plans.push(acknowledge)
      if (!session.hasBacklog && freeSlots > 0 && session.canFetch(nowMs)) {
        const maxRecords = Math.ceil(freeSlots / this.#leaderCount)
        plans.push(session.takeFetch(maxRecords, this.#options.maxWaitMs, nowMs))
      }
    }
    this.#sessions = passed.concat(served)
    return plans
  }

  /**
   * Returns the acquisitions that have ended since the last call. An acquisition ends when the
   * broker confirms its acknowledgement, or when its lock is lost.
   */
  takeFinished(): readonly Acquisition<M>[] {
    const finished = this.#finished
    if (finished.length > 0) this.#finished = []
    return finished
  }

  /**
   * Marks a record's lock as lost if the application has not acknowledged the record yet. The
   * broker releases these records when the share session closes, but counts that as a failed
   * attempt. With `releases`, they are released first, without using an attempt.
   */
  giveUpUndecided(releases: boolean): void {
    for (const session of this.#sessions) {
      for (const locks of session.allLocks()) locks.giveUpUndecided(releases)
    }
  }

  /**
   * Ends all sessions without waiting for the brokers. Returns the requests that tell them, which
   * are needed because a connection that other consumers share stays open.
   */
  abandon(): SharePlan<M>[] {
    const plans = this.#sessions.flatMap(session => session.takeClose() ?? [])
    for (const session of this.#sessions) session.end('CLOSED')
    this.#sessions = []
    return plans
  }

  /** When to call `takeRequests` again if nothing else happens; Infinity for never. */
  nextDeadlineMs(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const session of this.#sessions) nextMs = Math.min(nextMs, session.nextDeadlineMs(nowMs))
    return nextMs
  }
}
