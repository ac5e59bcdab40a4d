// What one broker knows of its link to another. A healthy link carries one round trip per interval:
// Raft's heartbeat if one end is the controller, and otherwise a ping from the lower id.

import { Delays } from './delays.ts'
import type { LinkReading } from './judge.ts'

/** Both ends of a healthy link get a frame at least this often, in ms. */
export const maxSilenceMs = 300

/** Heartbeats have no ids, so one is timed at a time. The response to any ping ends the wait. */
const heartbeatId = 0

export class Link {
  readonly #peerId: number
  readonly #pingsFirst: boolean
  #trips = new Delays()
  /** From pings only, because the response to a heartbeat may belong to an earlier one. */
  #shortestMs: number | undefined
  /** When any frame last arrived, and when a heartbeat or its response did. */
  #heardMs: number | undefined
  #heartbeatMs = Number.NEGATIVE_INFINITY
  /** For how long a frame had been overdue when the oldest unanswered ping was sent. */
  #overdueMs = 0

  constructor(brokerId: number, peerId: number) {
    this.#peerId = peerId
    this.#pingsFirst = brokerId < peerId
  }

  /** Call for a break in measuring, during which neither silence nor a lost ping is a stall. */
  reset(): void {
    this.#trips = new Delays()
    this.#heardMs = undefined
    this.#overdueMs = 0
  }

  heard(nowMs: number): void {
    this.#heardMs = nowMs
    this.#overdueMs = 0
  }

  heartbeatSent(nowMs: number): void {
    if (!this.#trips.isWaiting) this.#trips.began(heartbeatId, nowMs)
  }

  /** Call for a heartbeat, and for the response to one. */
  heartbeatReceived(nowMs: number): void {
    this.heard(nowMs)
    this.#heartbeatMs = nowMs
    this.#trips.ended(heartbeatId, nowMs)
  }

  needsPing(nowMs: number): boolean {
    if (this.#heardMs === undefined || this.#shortestMs === undefined) return true
    return nowMs - (this.#pingsFirst ? this.#heartbeatMs : this.#heardMs) > maxSilenceMs
  }

  /** Here and in `tick`, this process did not run for the last `pausedMs`. */
  pingSent(id: number, nowMs: number, pausedMs: number): void {
    if (!this.#trips.isWaiting && this.#heardMs !== undefined)
      this.#overdueMs = Math.max(0, Math.round(nowMs - pausedMs - this.#heardMs - maxSilenceMs))
    this.#trips.began(id, nowMs)
  }

  answered(id: number, nowMs: number): void {
    this.heard(nowMs)
    const tookMs = this.#trips.ended(id, nowMs)
    this.#trips.lostBefore(id)
    if (tookMs !== undefined) this.#shortestMs = Math.min(this.#shortestMs ?? tookMs, tookMs)
  }

  tick(nowMs: number, pausedMs: number): LinkReading {
    const { stalledMs, sustainedMs, usualMs } = this.#trips.tick(nowMs, pausedMs)
    return {
      peerId: this.#peerId,
      shortestMs: Math.round(this.#shortestMs ?? 0),
      stalledMs: stalledMs + this.#overdueMs,
      sustainedMs,
      usualMs: usualMs + this.#overdueMs,
    }
  }
}
