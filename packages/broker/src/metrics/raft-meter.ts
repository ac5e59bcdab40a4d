// Rates and commit latency of the metadata log, as in Kafka's raft-metrics. They cover at least the
// last 30 seconds.

import type { Clock } from '@klamm/base/env'
import type { Entry } from '@klamm/raft'
import { SlidingWindow } from './sliding-window.ts'

export interface RaftRates {
  /**
   * Time from proposing an entry on this node to applying it, in ms; 0 if no such entry was applied
   * recently.
   */
  readonly commitLatencyMs: { readonly average: number; readonly max: number }
  /** Entries per second appended as the leader. */
  readonly appendRate: number
  /** Entries per second received from the leader while this node is a follower. */
  readonly fetchRate: number
}

class Sums {
  appended = 0
  fetched = 0
  committed = 0
  latencyMs = 0
  maxLatencyMs = 0
}

const intervalMs = 30_000

export class RaftMeter {
  readonly #clock: Clock
  readonly #recent: SlidingWindow<Sums>
  /** The time at which this node proposed each of its uncommitted entries, by Raft log index. */
  readonly #proposedMs = new Map<number, number>()
  #isLeader = false

  constructor(clock: Clock) {
    this.#clock = clock
    this.#recent = new SlidingWindow(intervalMs, clock.monotonicMs(), () => new Sums())
  }

  /**
   * Call this when the node's Raft role changes. It stops measuring the commit latency of pending
   * entries, because it is now up to the next leader whether they are committed.
   */
  roleChanged(isLeader: boolean): void {
    this.#isLeader = isLeader
    this.#proposedMs.clear()
  }

  proposed(index: number): void {
    this.#proposedMs.set(index, this.#clock.monotonicMs())
  }

  /** Counts entries written to disk: as "appended" on the leader, as "fetched" on other nodes. */
  written(entries: readonly Entry[]): void {
    const sums = this.#recent.at(this.#clock.monotonicMs())
    if (this.#isLeader) sums.appended += entries.length
    else sums.fetched += entries.length
  }

  applied(entries: readonly Entry[]): void {
    const nowMs = this.#clock.monotonicMs()
    const sums = this.#recent.at(nowMs)
    for (const { index } of entries) {
      const proposedMs = this.#proposedMs.get(index)
      if (proposedMs === undefined) continue
      this.#proposedMs.delete(index)
      sums.committed += 1
      sums.latencyMs += nowMs - proposedMs
      sums.maxLatencyMs = Math.max(sums.maxLatencyMs, nowMs - proposedMs)
    }
  }

  rates(): RaftRates {
    const { parts, spanMs } = this.#recent.until(this.#clock.monotonicMs())
    const sum = (of: (sums: Sums) => number) => parts.reduce((total, each) => total + of(each), 0)
    const seconds = Math.max(1, spanMs / 1_000)
    const average =
      sum(({ latencyMs }) => latencyMs) /
      Math.max(
        1,
        sum(each => each.committed),
      )
    return {
      commitLatencyMs: { average, max: Math.max(...parts.map(each => each.maxLatencyMs)) },
      appendRate: sum(({ appended }) => appended) / seconds,
      fetchRate: sum(({ fetched }) => fetched) / seconds,
    }
  }
}
