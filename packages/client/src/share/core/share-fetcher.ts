// Decides which requests a share consumer sends to which partition leader, and divides the
// consumer's free handler slots (how many more records it can process now) among the leaders.

import type { Acquisition, LossReason, SharePartitionId } from './acquisition.ts'
import { type SessionOptions, type SharePlan, ShareSession } from './share-session.ts'

export interface ShareFetcherOptions<M> extends Omit<SessionOptions<M>, 'onFinished'> {
  readonly maxWaitMs: number
}

/** Returns -1 while the partition has no known leader. */
export type LeaderOf = (id: SharePartitionId) => number

export class ShareFetcher<M> {
  readonly #options: ShareFetcherOptions<M>
  /**
   * One share session per leader. Among the leaders that have a backlog, the one that was least
   * recently fetched from comes first.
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

  /** Whether the application has yet to acknowledge a record. */
  get hasUndecided(): boolean {
    return this.#sessions.some(session => session.allLocks().some(locks => locks.hasUndecided))
  }

  /** Applies a new assignment or new leaders. */
  assign(ids: readonly SharePartitionId[], leaderOf: LeaderOf): void {
    const byLeader = new Map<number, SharePartitionId[]>()
    for (const id of ids) {
      const leaderId = leaderOf(id)
      if (leaderId < 0) continue
      const led = byLeader.get(leaderId) ?? []
      byLeader.set(leaderId, led)
      led.push(id)
    }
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
   * A fetch from a leader with a backlog reserves one slot per requested record, and such fetches
   * divide up all slots that are not yet reserved. Every other leader gets a long-polling fetch for
   * an equal share of `freeSlots`. That fetch reserves no slots, as it usually returns nothing.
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

  /** Returns the locks that were lost or successfully acknowledged since the last call. */
  takeFinished(): readonly Acquisition<M>[] {
    const finished = this.#finished
    if (finished.length > 0) this.#finished = []
    return finished
  }

  /**
   * Abandons the locks of records that are still being processed. The broker releases those records
   * when the session closes.
   */
  loseUndecided(loss: LossReason): void {
    for (const session of this.#sessions) {
      for (const locks of session.allLocks()) locks.loseUndecided(loss)
    }
  }

  /** Ends all sessions without notifying the brokers. */
  abandon(): void {
    for (const session of this.#sessions) session.end('CLOSED')
    this.#sessions = []
  }

  /** When to call `takeRequests` again if nothing else happens; Infinity for never. */
  nextDeadlineMs(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY
    for (const session of this.#sessions) nextMs = Math.min(nextMs, session.nextDeadlineMs(nowMs))
    return nextMs
  }
}
