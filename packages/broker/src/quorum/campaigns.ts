// Starts elections without waiting for Raft's election timeout, after startup until there is a
// leader, when the leader's process has exited, and after a split vote. Each attempt is a pre-vote,
// which does not disrupt an existing leader and costs one message per voter.

import type { Random } from '@klamm/base'
import type { Clock, Timer } from '@klamm/base/env'
import type { Status } from '@klamm/raft'

export interface CampaignsOptions {
  readonly clock: Clock
  readonly random: Random
  readonly status: () => Pick<Status, 'leader' | 'role' | 'term'>
  readonly campaign: () => void
}

/**
 * The delay between attempts to start an election, in ms. An election needs a pre-vote, a vote and
 * two disk flushes, which take a few ms on an idle disk. The delay is longer than that, but much
 * shorter than Raft's election timeout.
 */
const retry = { minMs: 100, spreadMs: 100 }

export class Campaigns implements Disposable {
  readonly #options: CampaignsOptions
  #timer: Timer | undefined
  /** The Raft term at the last check. */
  #term = 0
  /** The last term in which this node and one with a higher id were both candidates. */
  #splitTerm = -1

  constructor(options: CampaignsOptions) {
    this.#options = options
  }

  /** Starts an election after `delayMs`, and retries until there is a leader. */
  begin(delayMs: number): void {
    this.#timer?.cancel()
    this.#term = this.#options.status().term
    this.#schedule(delayMs)
  }

  /**
   * Call when the only other live voter asks for a vote, and has a higher id. If this node is a
   * candidate too, the vote is split. Only the lower id retries early, or it could split again.
   */
  rivalAsked(term: number): void {
    const status = this.#options.status()
    if (status.role !== 'candidate' || status.term !== term) return
    this.#splitTerm = term
    this.begin(retry.minMs)
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #schedule(delayMs: number): void {
    this.#timer = this.#options.clock.setTimer(delayMs, () => this.#check())
  }

  #check(): void {
    const { status, campaign, random } = this.#options
    const { leader, role, term } = status()
    if (leader !== undefined || role === 'unreadable') {
      this.#timer = undefined
      return
    }
    // Do not start an election if the term has changed since the last check, because one is already
    // in progress. Nor start one while this node is a candidate: voters may still be writing their
    // votes to disk, and a new election would discard the votes already granted. A split vote has
    // none to wait for.
    if (term === this.#term && (role !== 'candidate' || term === this.#splitTerm)) campaign()
    this.#term = term
    this.#schedule(retry.minMs + random.float() * retry.spreadMs)
  }
}
