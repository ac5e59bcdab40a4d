// The leader's pending linearizable reads (ReadIndex, Raft thesis §6.4). A read waits until a
// majority acknowledges a heartbeat round that started after the read arrived, which proves that no
// newer leader had committed anything when the read arrived. Leader leases are not used, because
// they are unsafe if the process is paused.

import type { ReadState } from './ready.ts'
import type { LogIndex } from './types.ts'

interface WaitingRead {
  readonly requestId: number
  readonly index: LogIndex
  readonly round: number
}

export class ReadQueue {
  /**
   * Reads that arrived before the leader committed an entry in its term. Their read index is not
   * known yet.
   */
  #postponed: number[] = []
  /**
   * The reads that are waiting for a majority to acknowledge their heartbeat round. The oldest is
   * first, so the round numbers never decrease.
   */
  #waiting: WaitingRead[] = []
  #round = 0
  #needsRound = false

  get count(): number {
    return this.#postponed.length + this.#waiting.length
  }

  /** The current heartbeat round number, which is sent in every heartbeat. */
  get round(): number {
    return this.#round
  }

  /**
   * Whether a read is waiting for a heartbeat round that has not started yet. One round can confirm
   * several reads.
   */
  get needsRound(): boolean {
    return this.#needsRound
  }

  postpone(requestId: number): void {
    this.#postponed.push(requestId)
  }

  /**
   * Queues a read with `commitIndex` as its read index. Every write that was acknowledged before
   * the read arrived must be at or below that index.
   */
  add(requestId: number, commitIndex: LogIndex): void {
    this.#waiting.push({ requestId, index: commitIndex, round: this.#round + 1 })
    this.#needsRound = true
  }

  /** Starts the postponed reads, once the leader has committed an entry in its term. */
  startPostponed(commitIndex: LogIndex): void {
    for (const requestId of this.#postponed) this.add(requestId, commitIndex)
    this.#postponed = []
  }

  beginRound(): void {
    this.#round += 1
    this.#needsRound = false
  }

  /**
   * Removes and returns the oldest reads, stopping at the first read whose heartbeat round is not
   * confirmed yet.
   */
  takeConfirmed(isConfirmed: (round: number) => boolean): ReadState[] {
    let count = 0
    while (count < this.#waiting.length && isConfirmed(this.#waiting[count]?.round ?? 0)) count += 1
    const confirmed = this.#waiting.splice(0, count)
    return confirmed.map(({ requestId, index }) => ({ requestId, index }))
  }

  /**
   * Removes all reads and returns their ids. A node that has lost leadership cannot confirm them.
   */
  takeAll(): number[] {
    const ids = [...this.#postponed, ...this.#waiting.map(read => read.requestId)]
    this.#postponed = []
    this.#waiting = []
    this.#needsRound = false
    return ids
  }
}
